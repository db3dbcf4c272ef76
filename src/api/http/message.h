// HTTP requests and responses, independent of the transport that carries them.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "sql/util/lane_locks.h"

namespace lockstep::api {

using Headers = std::vector<std::pair<std::string, std::string>>;

// What is still to come of a body that is taken as it comes.
class BodyRest {
 public:
  using Got = std::move_only_function<void(Result<std::string>)>;
  virtual ~BodyRest() = default;
  // `got` is called once, in this turn or a later one, with the next bytes, which are empty at the
  // end only. Errc::io: its client is gone. No more is read from the client than is asked for, but
  // for a little. Precondition: nobody waits, and the end has not come. Turns.
  virtual void next(Got got) = 0;
};

// The headers of a request that mean something here. Others need not be passed on.
inline constexpr std::string_view kHeededHeaders[] = {"accept",
                                                      "authorization",
                                                      "content-type",
                                                      "idempotency-key",
                                                      "last-event-id",
                                                      "x-lockstep-cluster-id",
                                                      "x-lockstep-node",
                                                      "x-lockstep-options",
                                                      "x-lockstep-position",
                                                      "x-lockstep-read-level",
                                                      "x-namespace",
                                                      "x-namespace-bin",
                                                      "x-request-id"};

struct Request {
  std::string method;  // "GET", "POST", ...
  std::string target;  // path and query, as on the request line
  Headers headers;     // names in lower case
  std::string body;
  // Ends when the client goes away; null: nobody would notice.
  std::shared_ptr<sql::Demand> demand = nullptr;
  // "host:port" of who sent it; null: nobody wants to know.
  std::shared_ptr<const std::string> client = nullptr;
  // `body` is its beginning. Null: it is whole.
  std::shared_ptr<BodyRest> rest = nullptr;
  // The handler sets it once the client waits for a write. The server must not evict such a client,
  // because that would roll the write back. May be null.
  std::shared_ptr<sql::SharedWord<bool>> awaits_write = nullptr;
};
// A request may come without the end of its body: with `method` and `target` it may become one, and
// does if the body, as far as it has come, begins so.
bool may_come_in_parts(std::string_view method, std::string_view target);
bool comes_in_parts(const Request& request);

struct Response {
  unsigned status = 200;
  Headers headers;  // in sending order, without Content-Length and Connection
  std::string body;
  std::shared_ptr<const Headers> common = {};  // what every response carries; sent first
  // What went out of it by an Outlet is all there is: its client must see that it is cut short.
  bool is_broken = false;
};

// Where a long answer goes while it is being made.
class Outlet {
 public:
  virtual ~Outlet() = default;
  // The worker that produces the response calls begin() with the headers, and then put() with each
  // piece of the body. put() spools what the client has not read yet, and blocks if it cannot. It
  // returns false once the outlet is closed.
  virtual void begin(Response head) = 0;
  virtual bool put(std::string piece) = 0;
  // Whether put() would return without blocking. If so, the event loop may call it too.
  [[nodiscard]] virtual bool has_room() { return true; }
  // Any lane, any turn: put() returns false, now and from now on.
  virtual void close() = 0;
};

// Answers one request, exactly once: destroying it unanswered answers 503, so that no client waits
// for ever. Moved, never copied. Turns only.
class Responder {
 public:
  using Sink = std::move_only_function<void(Response&&)>;
  explicit Responder(Sink&& sink, std::shared_ptr<Outlet> outlet = nullptr)
      : sink_(std::move(sink)), outlet_(std::move(outlet)) {}
  Responder(Responder&& other) noexcept
      : sink_(std::exchange(other.sink_, nullptr)), outlet_(std::move(other.outlet_)) {}
  // Precondition: this one has answered or was moved from.
  Responder& operator=(Responder&& other) noexcept;
  ~Responder() {
    if (sink_) abandon();
  }
  // Precondition: not answered yet. After Outlet::begin() only the body counts, which is the rest.
  void answer(Response&& response);
  // Null: the answer can only be given whole.
  [[nodiscard]] const std::shared_ptr<Outlet>& outlet() const { return outlet_; }

 private:
  void abandon();

  Sink sink_;
  std::shared_ptr<Outlet> outlet_;
};

}  // namespace lockstep::api
