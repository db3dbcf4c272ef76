// LinkDial: one attempt to reach the Raft port of another node. It finds the place that the address
// names, connects, and makes the TLS handshake where nodes have keys. Strand thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/time.h"
#include "host/net/name_lookups.h"
#include "host/net/stream.h"

namespace lockstep::host {

class Handshakes;
class Loop;
struct NodeKeys;

class LinkDial {
 public:
  using Place = boost::asio::ip::tcp::endpoint;
  struct Target {
    std::string address;             // "host:port"
    std::optional<Place> place{};    // where that is; nothing: the name tells
    NameLookups* lookups = nullptr;  // who finds that out; null: Asio does
  };
  struct Outcome {
    std::shared_ptr<Stream> stream = {};  // null: the attempt failed
    Place place = {};
    std::string trouble = {};
    bool is_refused = false;  // the other side was there, and will not have this link
  };
  using Done = std::function<void(Outcome)>;

  // Begins. `done` is called once, never inside this call, and not after this object is gone, which
  // it may be inside `done`. `keys` null: without TLS, and then without `handshakes`; both outlive
  // this object, as `loop` does.
  LinkDial(Loop& loop, const NodeKeys* keys, Handshakes* handshakes, Target target,
           Duration timeout, Done done);
  ~LinkDial();
  LinkDial(const LinkDial&) = delete;
  LinkDial& operator=(const LinkDial&) = delete;

 private:
  class Attempt;
  std::shared_ptr<Attempt> attempt_;
};

}  // namespace lockstep::host
