// RequestNote: what a node does for whoever has to find one request among many: its client's
// X-Request-Id comes back with the answer, and a request for SQL that took long gets a line in the
// log. It also adds a Warning header if the SQL in the `q` parameter is not UTF-8.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "api/http/message.h"
#include "api/http/options.h"

namespace lockstep::api {

// Characters of an X-Request-Id; a longer one, or one that is not plain text, is not taken.
inline constexpr std::size_t kRequestIdMax = 128;

class RequestNote {
 public:
  // Null: there is nothing to note. `options.log` outlives it. `asks_for_sql`: the request may be
  // reported as slow. `q` is the decoded parameter of that name.
  static std::unique_ptr<RequestNote> make(const HandlerOptions& options, const Request& request,
                                           bool asks_for_sql, std::string_view q);

  // Adds the headers to the answer, and reports the request if it took as long as that.
  void finish(Response& response, Duration took) const;
  // The same for an answer that goes out in pieces; `outlet` may be null.
  [[nodiscard]] std::shared_ptr<Outlet> tag(std::shared_ptr<Outlet> outlet) const;

 private:
  RequestNote() = default;

  LogSink* log_ = nullptr;
  Duration slow_{};   // 0: nothing is reported
  std::string id_;    // "": none was given
  Headers headers_;   // They are added to the response.
  std::string what_;  // the request in a line, if it may be reported
};

}  // namespace lockstep::api
