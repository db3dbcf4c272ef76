// ClientErrors: the errors that clients received in a run, grouped by status and message. Messages
// that differ only in their numbers form one group. Memory is bounded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "sim/machine/trace_event.h"

namespace lockstep::sim {

// The text of a JSON string, without the escapes of its printable ASCII characters.
std::string unescaped_json(std::string_view text);

class ClientErrors {
 public:
  // Takes the responses of a trace, and ignores other events.
  void add(const TraceEvent& event);
  // `response` is the status and the message, or says why there was no response. A successful
  // status without a message is ignored.
  void add(TimePoint time, const std::string& node, std::string_view response);

  // A heading and the `limit` most frequent groups; those that still occurred in the five seconds
  // before `moment` come first. Empty if there was no error. Control characters are escaped.
  [[nodiscard]] std::vector<std::string> lines(TimePoint moment, std::size_t limit) const;
  // All groups in that order, below a row of headings. Empty if there was no error.
  [[nodiscard]] std::vector<std::vector<std::string>> table(TimePoint moment) const;

 private:
  struct Group {
    std::string response;  // The first one.
    std::uint64_t count = 0;
    TimePoint first{};
    TimePoint last{};
    std::set<std::string> nodes = {};
  };
  std::map<std::string, Group> groups_;
  std::set<std::uint64_t> timed_out_;  // The newest requests whose clients have stopped waiting.
  std::uint64_t count_ = 0;
};

}  // namespace lockstep::sim
