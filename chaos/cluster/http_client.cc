#include "chaos/cluster/http_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <string_view>

namespace lockstep::chaos {
namespace {

using sim::Fate;

bool same_name(std::string_view a, std::string_view b) {
  const auto lower = [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  };
  return std::ranges::equal(a, b, {}, lower, lower);
}

// "HTTP/1.1 200 OK" and the header lines, without the empty one.
void read_head(std::string_view head, api::Response& response) {
  response.status = 0;
  if (head.size() >= 12) std::from_chars(head.data() + 9, head.data() + 12, response.status);
  while (true) {
    const std::size_t line_end = head.find("\r\n");
    if (line_end == std::string_view::npos) return;
    head.remove_prefix(line_end + 2);
    const auto line = head.substr(0, head.find("\r\n"));
    const std::size_t colon = line.find(": ");
    if (colon != std::string_view::npos)
      response.headers.emplace_back(line.substr(0, colon), line.substr(colon + 2));
  }
}

std::size_t body_bytes(const api::Response& response) {
  std::size_t bytes = 0;
  for (const auto& [name, value] : response.headers) {
    if (same_name(name, "Content-Length"))
      std::from_chars(value.data(), value.data() + value.size(), bytes);
  }
  return bytes;
}

}  // namespace

Result<api::Response> receive(Socket& socket, Deadline deadline) {
  std::string bytes;
  std::size_t head = std::string::npos;
  while ((head = bytes.find("\r\n\r\n")) == std::string::npos) {
    TRY_ASSIGN(const bool more, socket.receive(bytes, deadline));
    if (!more) return fail(Errc::io, "connection closed");
  }
  api::Response response;
  read_head(std::string_view(bytes).substr(0, head), response);
  const std::size_t size = head + 4 + body_bytes(response);
  while (bytes.size() < size) {
    TRY_ASSIGN(const bool more, socket.receive(bytes, deadline));
    if (!more) return fail(Errc::io, "connection closed");
  }
  response.body = bytes.substr(head + 4, size - head - 4);
  return response;
}

std::string bytes_of(const api::Request& request, const Place& place) {
  std::string bytes =
      fmt::format("{} {} HTTP/1.1\r\nHost: {}\r\n", request.method, request.target, place.name);
  for (const auto& [name, value] : request.headers) bytes += name + ": " + value + "\r\n";
  bytes += fmt::format("Content-Length: {}\r\n\r\n", request.body.size()) + request.body;
  return bytes;
}

sim::Exchange HttpClient::ask(const api::Request& request, Duration timeout) {
  const Deadline deadline = std::chrono::steady_clock::now() + timeout;
  // Nothing was sent as long as there is no connection.
  if (!socket_.fresh() && !socket_.open(place_.address, place_.http_port, deadline))
    return {.fate = Fate::refused, .response = {}};
  const Status sent = socket_.send(bytes_of(request, place_), deadline);
  auto response = sent ? receive(socket_, deadline) : std::unexpected(sent.error());
  if (response) return {.fate = Fate::answered, .response = std::move(*response)};
  socket_.close();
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
