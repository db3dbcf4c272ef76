// Handshakes: where TLS connections begin. A handshake takes a hundred times the work of a request
// and as long as the other side likes, so none of it is done on the strand: a thread of its own
// does them all, and hands on what is ready. There is a bound on how many are under way; beyond it
// the oldest goes of the address that has the most: whoever dawdles costs only himself. Who sends
// an HTTP request where a server of HTTPS listens is told so, in plain HTTP.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/time.h"
#include "tls/channel.h"

namespace lockstep::host {

class Loop;

class Handshakes {
 public:
  struct Outcome {
    // A connected, non-blocking socket, which whoever takes it closes. -1: there was no handshake.
    int fd = -1;
    std::unique_ptr<tls::Channel> channel = {};
    std::string trouble = {};
    // It left without a word, as those do who only look whether somebody listens. Not a failure.
    bool only_looked = false;
  };
  using Done = std::function<void(Outcome)>;

  // `loop` outlives this object. Among `pending_max` that are under way, each may take `timeout`.
  Handshakes(Loop& loop, std::size_t pending_max, Duration timeout);
  ~Handshakes();  // stop()
  Handshakes(const Handshakes&) = delete;
  Handshakes& operator=(const Handshakes&) = delete;

  // Strand thread. Takes over the connected, non-blocking socket. `server`: as in tls::Channel.
  // `done` is called on the strand thread, once, never inside this call; not after stop().
  void begin(int fd, std::shared_ptr<const tls::Context> context, const std::string& server,
             Done done);
  // Strand thread. Closes those that are under way.
  void stop();
  // Strand thread: begun, and not reported. More than `pending_max` are so for a moment, before the
  // oldest have gone; whoever may be flooded begins none beyond twice as many.
  [[nodiscard]] std::size_t under_way() const;

  // So far; any thread.
  [[nodiscard]] std::uint64_t failed() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace lockstep::host
