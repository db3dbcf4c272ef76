#include "sim/report/client_errors.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <tuple>

#include "sim/check/history/printable.h"
#include "sim/machine/trace.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kErrorGroupsMax = 200;  // Further kinds of error share one group.
constexpr std::size_t kErrorBytesMax = 300;
constexpr std::size_t kErrorBytesInLine = 110;
constexpr std::size_t kTimedOutRequestsMax = 1'000;
constexpr Duration kRecentErrors = seconds(5);
constexpr std::string_view kOtherErrors = "other errors";

// The first error message of a response of the HTTP API or of Hrana. The trace may have cut the
// body short, so it is not parsed as JSON.
std::string error_message_in(std::string_view body) {
  for (const std::string_view key : {R"("error":")", R"("error":{"message":")"}) {
    const std::size_t found = body.find(key);
    if (found == std::string_view::npos) continue;
    const std::size_t begin = found + key.size();
    std::size_t end = begin;
    while (end < body.size() && body[end] != '"') end += body[end] == '\\' ? 2 : 1;
    return unescaped_json(body.substr(begin, end - begin));
  }
  return "";
}

// The status, and the message with one zero for each run of digits.
std::string error_key(std::string_view response) {
  const std::size_t status_end = std::min(response.find(' '), response.size());
  std::string key(response.substr(0, status_end));
  for (const char c : response.substr(status_end)) {
    const bool is_digit = c >= '0' && c <= '9';
    if (!is_digit || !key.ends_with('0')) key += is_digit ? '0' : c;
  }
  return key;
}

}  // namespace

std::string unescaped_json(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    unsigned code = 0;
    if (text.starts_with("\\u00") && text.size() >= 6)
      std::from_chars(&text[4], &text[5] + 1, code, 16);
    const bool is_coded = code >= ' ' && code <= '~';
    if (text.starts_with(R"(\")") || text.starts_with(R"(\\)")) text.remove_prefix(1);
    plain += is_coded ? static_cast<char>(code) : text.front();
    text.remove_prefix(is_coded ? 6 : 1);
  }
  return plain;
}

void ClientErrors::add(const TraceEvent& event) {
  // The requests of an application's own test have no `http` events.
  if (event.kind == EventKind::client && !event.text("route").empty() &&
      event.text("client") != "late requests")
    return add(event.time, event.node, event.text("result"));
  if (event.kind != EventKind::http) return;
  const std::uint64_t id = event.number("id").value_or(0);
  if (event.type == "timeout") {
    timed_out_.insert(id);
    if (timed_out_.size() > kTimedOutRequestsMax) timed_out_.erase(timed_out_.begin());
    return add(event.time, event.node, "no response before the client's timeout");
  }
  if (timed_out_.contains(id)) return;
  if (event.type == "refused") return add(event.time, event.node, "connection refused");
  if (event.type != "response") return;
  const std::uint64_t status = event.number("status").value_or(0);
  const std::string body = event.text("text");
  std::string message = error_message_in(body);
  if (message.empty() && status >= 400) message = body.substr(0, body.find('\n'));
  add(event.time, event.node, fmt::format("{}{}{}", status, message.empty() ? "" : " ", message));
}

void ClientErrors::add(TimePoint time, const std::string& node, std::string_view response) {
  if (response.empty() || (response.size() == 3 && response < "400")) return;
  std::string shown = abbreviate(response, kErrorBytesMax);
  std::string key = error_key(shown);
  if (groups_.size() >= kErrorGroupsMax && !groups_.contains(key)) key = shown = kOtherErrors;
  Group& group = groups_.try_emplace(key, Group{.response = shown, .first = time}).first->second;
  ++group.count;
  ++count_;
  group.last = time;
  group.nodes.insert(node);
}

std::vector<std::vector<std::string>> ClientErrors::table(TimePoint moment) const {
  if (groups_.empty()) return {};
  std::vector<const Group*> ranked;
  for (const auto& [key, group] : groups_) ranked.push_back(&group);
  std::ranges::sort(ranked, std::ranges::greater(), [moment](const Group* group) {
    return std::tuple(group->last >= moment - kRecentErrors, group->count, group->last);
  });
  std::vector<std::vector<std::string>> rows{
      {"count", "first and last (s)", "nodes", "error that clients received"}};
  for (const Group* group : ranked)
    rows.push_back(
        {std::to_string(group->count),
         seconds_text(group->first) + (group->count == 1 ? "" : " to " + seconds_text(group->last)),
         fmt::format("{}", fmt::join(group->nodes, ",")), group->response});
  return rows;
}

std::vector<std::string> ClientErrors::lines(TimePoint moment, std::size_t limit) const {
  const auto rows = table(moment);
  if (rows.empty()) return {};
  const std::size_t shown = std::min(limit, groups_.size());
  std::vector<std::string> lines{fmt::format("errors that clients received: {}", count_)};
  if (shown < groups_.size())
    lines[0] +=
        fmt::format("; {} of {} kinds follow, and --report lists all", shown, groups_.size());
  for (std::size_t i = 1; i <= shown; ++i)
    lines.push_back(fmt::format("  {} x at {} s on {}: {}", rows[i][0], rows[i][1], rows[i][2],
                                check::printable(abbreviate(rows[i][3], kErrorBytesInLine))));
  return lines;
}

}  // namespace lockstep::sim
