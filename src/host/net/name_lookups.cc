#include "host/net/name_lookups.h"

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <map>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "host/runtime/loop.h"

namespace lockstep::host {

namespace asio = boost::asio;

struct NameLookups::State : std::enable_shared_from_this<State> {
  State(Loop& the_loop, unsigned most) : loop(&the_loop), at_once(most) {}

  // Any thread.
  void tell(std::uint64_t number, Found found) {
    const std::lock_guard lock(mutex);
    if (loop == nullptr) return;
    loop->post_from_any_thread([self = shared_from_this(), number, all = std::move(found)] {
      if (auto waiter = self->waiting.extract(number)) waiter.mapped()(all);
    });
  }

  // On a thread of its own.
  void look_up(std::uint64_t number, const std::function<Found()>& lookup) {
    Found found = lookup();
    --under_way;
    tell(number, std::move(found));
  }

  std::mutex mutex;
  Loop* loop;  // guarded by it; null: nobody listens any more
  const unsigned at_once;
  std::atomic<unsigned> under_way = 0;
  std::uint64_t asked = 0;
  std::map<std::uint64_t, Done> waiting;  // the strand's, as all that they own
};

NameLookups::NameLookups(Loop& loop, unsigned at_once)
    : state_(std::make_shared<State>(loop, at_once)) {}

NameLookups::~NameLookups() {
  state_->waiting.clear();
  const std::lock_guard lock(state_->mutex);
  state_->loop = nullptr;
}

void NameLookups::find(std::string host, Done done) {
  auto lookup = [host = std::move(host)]() -> Found {
    asio::io_context unused;
    boost::system::error_code error;
    std::vector<std::string> found;
    for (const auto& each : asio::ip::tcp::resolver(unused).resolve(host, "", error))
      found.push_back(each.endpoint().address().to_string());
    if (error) return fail(Errc::not_found, error.message());
    return found;
  };
  run(std::move(lookup), std::move(done));
}

void NameLookups::run(std::function<Found()> lookup, Done done) {
  const std::uint64_t number = ++state_->asked;
  state_->waiting.emplace(number, std::move(done));
  try {
    if (++state_->under_way <= state_->at_once)
      return std::thread(&State::look_up, state_, number, std::move(lookup)).detach();
  } catch (const std::system_error&) {
    // The machine has no thread for it.
  }
  --state_->under_way;
  state_->tell(number, fail(Errc::busy, "too many DNS lookups are in progress"));
}

}  // namespace lockstep::host
