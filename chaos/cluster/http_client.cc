#include "chaos/cluster/http_client.h"

#include <fmt/format.h>

#include <cctype>
#include <cstdlib>
#include <utility>

#include "chaos/util/deadline.h"

namespace lockstep::chaos {
namespace {

using sim::Fate;

// The workloads compare header names as the node spells them, such as X-Rqlite-Served-By.
api::Response response_of(client::Answer answer) {
  api::Response response{.status = answer.status, .headers = {}, .body = std::move(answer.body)};
  for (auto& [name, value] : answer.headers) {
    for (std::size_t i = 0; i < name.size(); ++i)
      if (i == 0 || name[i - 1] == '-') name[i] = static_cast<char>(std::toupper(name[i]));
    response.headers.emplace_back(std::move(name), std::move(value));
  }
  return response;
}

}  // namespace

std::string bytes_of(const api::Request& request, const Place& place) {
  std::string bytes =
      fmt::format("{} {} HTTP/1.1\r\nHost: {}\r\n", request.method, request.target, place.name);
  for (const auto& [name, value] : request.headers) bytes += name + ": " + value + "\r\n";
  bytes += fmt::format("Content-Length: {}\r\n\r\n", request.body.size()) + request.body;
  return bytes;
}

sim::Exchange HttpClient::ask(const api::Request& request, Duration timeout) {
  const Deadline deadline = std::chrono::steady_clock::now() + timeout;
  if (!connection_ || !connection_->usable()) {
    connection_.reset();
    auto opened =
        client::HttpConnection::open({place_.address, place_.http_port}, timeout_at(deadline));
    // Nothing was sent as long as there is no connection.
    if (!opened) return {.fate = Fate::refused, .response = {}};
    connection_ = std::move(*opened);
  }
  auto answer = connection_->exchange({.method = request.method,
                                       .target = request.target,
                                       .headers = {request.headers.begin(), request.headers.end()},
                                       .body = request.body},
                                      timeout_at(deadline));
  if (answer) return {.fate = Fate::answered, .response = response_of(std::move(*answer))};
  connection_.reset();
  return {.fate = Fate::timed_out, .response = {}};
}

std::optional<std::string> get_page(const Place& place, const std::string& target,
                                    Duration timeout) {
  HttpClient client(place);
  sim::Exchange exchange =
      client.ask({.method = "GET", .target = target, .headers = {}, .body = {}}, timeout);
  if (exchange.fate != Fate::answered || exchange.response.status != 200) return std::nullopt;
  return std::move(exchange.response.body);
}

std::optional<double> get_metric(const Place& place, const std::string& name) {
  const std::string page = get_page(place, "/metrics").value_or("");
  const std::size_t at = page.find("\n" + name + " ");
  if (at == std::string::npos) return std::nullopt;
  return std::strtod(page.c_str() + at + name.size() + 2, nullptr);
}

Result<std::string> order(const Place& place, const api::Request& request, Duration timeout) {
  const sim::Exchange exchange = HttpClient(place).ask(request, timeout);
  if (exchange.fate != Fate::answered) return fail(Errc::refused, "no response");
  const std::string text =
      fmt::format("HTTP {} {}", exchange.response.status, exchange.response.body);
  if (exchange.response.status / 100 != 2) return fail(Errc::refused, text);
  return text;
}

Result<std::string> commit_nothing(const Place& place) {
  const auto request = json_request("POST", "/db/execute", R"(["DELETE FROM noise WHERE id < 0"])");
  TRY_ASSIGN(std::string answer, order(place, request, seconds(3)));
  if (answer.contains("\"error\"")) return fail(Errc::refused, answer);
  return answer;
}

api::Request json_request(std::string method, std::string target, std::string body) {
  return {.method = std::move(method),
          .target = std::move(target),
          .headers = {{"content-type", "application/json"}},
          .body = std::move(body)};
}

}  // namespace lockstep::chaos
