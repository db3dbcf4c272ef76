// FeedStreams holds the responses of GET /db/changes that go on after their headers. For the
// session such a request is finished once its headers exist. The rest of the body waits here until
// the owner of the client's connection takes it. A feed pauses while 1 MiB is waiting.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "api/http/message.h"
#include "base/ids.h"
#include "sim/machine/machine.h"
#include "sim/machine/outlet.h"

namespace lockstep::sim {

struct FeedPiece {
  // `broken`: the node has died, so the client must not get the end of the body.
  enum class State : std::uint8_t { open, ended, broken };
  std::string bytes = {};
  State state = State::open;
};

class FeedStreams {
 public:
  // Like Machine::handle(). If the node begins a stream, `answer` gets its headers and first bytes
  // in a later poll(), and contains() is true from then on.
  bool open(std::uint64_t id, Machine& machine, api::Request request, api::Responder::Sink answer);
  // Call this after every event. Returns whether a stream has something new for its client.
  bool poll();
  // Returns the bytes since the last call. A stream that is no longer open is forgotten.
  // Precondition: contains(id).
  FeedPiece take(std::uint64_t id);
  // The client has gone. Does nothing for another request.
  void close(std::uint64_t id);

  [[nodiscard]] bool contains(std::uint64_t id) const;
  [[nodiscard]] bool empty() const { return streams_.empty(); }
  // Whether the node of a stream has yet to apply `committed`.
  [[nodiscard]] bool lags_behind(LogIndex committed) const;

 private:
  struct Stream {
    const Machine* machine = nullptr;
    std::shared_ptr<Gate> process;
    std::shared_ptr<sql::Demand> demand;
    std::shared_ptr<SimOutlet> outlet = {};
    api::Responder::Sink answer;  // Empty once it has got the headers.
    FeedPiece waiting = {};
    bool has_new_end = false;
  };

  void end(std::uint64_t id, api::Response response);

  std::map<std::uint64_t, Stream> streams_;  // By the ID of the request.
};

}  // namespace lockstep::sim
