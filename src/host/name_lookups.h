// NameLookups: finds where names are, some at a time and each on a thread of its own. Asio has one
// thread for all, behind which a name whose server is silent keeps every other waiting.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <functional>
#include <memory>
#include <string>

namespace lockstep::host {

class Loop;

// Strand thread.
class NameLookups {
 public:
  using Found = boost::asio::ip::tcp::resolver::results_type;
  using Done = std::function<void(boost::system::error_code, const Found&)>;

  // `loop` outlives it.
  NameLookups(Loop& loop, unsigned at_once);
  // Waits for none.
  ~NameLookups();
  NameLookups(const NameLookups&) = delete;
  NameLookups& operator=(const NameLookups&) = delete;

  // `done` is called at most once, later, on the strand; with host_not_found_try_again if too many
  // are under way.
  void find(std::string host, std::string port, Done done);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace lockstep::host
