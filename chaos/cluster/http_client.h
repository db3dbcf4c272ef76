// HttpClient: asks one node, over a connection that it keeps, and tells what became of the request
// as the simulator's clients are told: answered, certainly not executed, or nobody knows.
#pragma once

#include <optional>
#include <string>

#include "api/handler.h"
#include "chaos/cluster/cluster.h"
#include "client/http.h"
#include "sim/world/client_link.h"

namespace lockstep::chaos {

class HttpClient {
 public:
  // `place` outlives it.
  explicit HttpClient(const Place& place) : place_(place) {}
  // Gives up if the response has not begun within `timeout`, or then pauses for that long.
  sim::Exchange ask(const api::Request& request, Duration timeout);

 private:
  const Place& place_;
  std::optional<client::HttpConnection> connection_;
};

// GET of one page by a connection of its own; the body, if the status is 200.
std::optional<std::string> get_page(const Place& place, const std::string& target,
                                    Duration timeout = seconds(1));

// The value of a metric without labels; nothing: the node does not tell it within a second.
std::optional<double> get_metric(const Place& place, const std::string& name);

// A request as it is sent.
std::string bytes_of(const api::Request& request, const Place& place);

// One request by a connection of its own: status and body, if the status is 2xx. Errc::refused: it
// is another one, or there was no answer in time.
Result<std::string> order(const Place& place, const api::Request& request, Duration timeout);
// A write that changes nothing, and is an entry of the log all the same. Errc::refused: it is not
// known to be committed within three seconds.
Result<std::string> commit_nothing(const Place& place);
// With a body of JSON, or none.
api::Request json_request(std::string method, std::string target, std::string body = {});

}  // namespace lockstep::chaos
