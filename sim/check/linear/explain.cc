// Words for a failure: which operation could not be next, what the object could be at that moment,
// and why each open operation does not help.
#include "sim/check/linear/explain.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "sim/check/history/printable.h"

namespace lockstep::check {

namespace {

constexpr std::size_t kLinesMax = 12;

std::string subject(const Complaint& complaint) {
  return complaint.part.object.empty() ? ""
                                       : fmt::format("Key {}: ", printable(complaint.part.object));
}

std::string possible_states(const Problem& problem, const std::vector<Stuck>& stuck) {
  std::set<std::string> states;
  for (const Stuck& s : stuck) states.insert(problem.describe_state(s.state));
  std::string out;
  std::size_t shown = 0;
  for (const std::string& s : states) {
    if (shown++ == kLinesMax) {
      out += fmt::format(", or one of {} more", states.size() - kLinesMax);
      break;
    }
    out += (out.empty() ? "" : ", or ") + s;
  }
  return out;
}

// One line for each operation open at the failure: what it would need.
std::string open_operations(const Complaint& complaint, const Problem& problem,
                            const Judged& judged) {
  const Position& p = problem.positions[judged.failed_at];
  std::string out;
  std::size_t shown = 0;
  const auto line = [&](const Candidate& c) {
    if (c.step == judged.failed_step || shown++ >= kLinesMax) return;
    const Operation& o = complaint.history.operations[problem.operations[c.step]];
    std::string need;
    if (c.code == Code::cas) need = ": needs " + problem.describe_state(c.a);
    out += fmt::format("  concurrent: {}{}\n", describe(o, complaint.history.unit), need);
  };
  for (std::uint32_t i = p.writers_begin; i < p.writers_end; ++i) line(problem.writers[i]);
  for (std::uint32_t i = p.readers_begin; i < p.readers_end; ++i) line(problem.readers[i]);
  if (shown > kLinesMax) out += fmt::format("  and {} more\n", shown - kLinesMax);
  return out;
}

std::string list_core(const Complaint& complaint, const Counterexample& example) {
  std::string out;
  std::vector<std::uint32_t> order = example.core;
  std::ranges::sort(order, {}, [&](std::uint32_t i) {
    return std::pair(complaint.history.operations[i].called, i);
  });
  out += fmt::format("Counterexample ({} operations, * marks the failing one):\n", order.size());
  const std::size_t skipped = order.size() > 2 * kLinesMax ? order.size() - 2 * kLinesMax : 0;
  if (skipped > 0) out += fmt::format("  ... {} earlier operations\n", skipped);
  for (std::size_t i = skipped; i < order.size(); ++i) {
    const Operation& o = complaint.history.operations[order[i]];
    out += fmt::format("  {} {}\n", order[i] == example.failed ? '*' : ' ',
                       describe(o, complaint.history.unit));
  }
  return out;
}

// The operations that tried to write the value that `seen` observed, and why each does not count.
std::string attempts_to_write(const History& history, const Operation& seen) {
  if (seen.kind != Kind::read && seen.kind != Kind::cas) return "";
  const Value& value = seen.kind == Kind::cas ? seen.expected : seen.value;
  std::string out;
  std::size_t shown = 0;
  for (const Operation& o : history.operations) {
    if ((o.kind != Kind::write && o.kind != Kind::cas) || o.key != seen.key || o.value != value)
      continue;
    const char* reason = nullptr;
    if (o.called > seen.returned) reason = "was invoked later";
    if (o.outcome == Outcome::fail) reason = "was reported as failed";
    if (o.kind == Kind::cas && o.outcome == Outcome::ok && !o.matched)
      reason = "reported a mismatch, as it would if it had run twice";
    if (reason != nullptr && shown++ < kLinesMax)
      out += fmt::format("An attempt to write that value {}:\n  {}\n", reason,
                         describe(o, history.unit));
  }
  return out;
}

}  // namespace

Counterexample explain_made_up(const Complaint& complaint, std::uint32_t operation) {
  Counterexample out{.object = complaint.part.object, .failed = operation, .core = {}, .words = {}};
  out.core.push_back(operation);
  const Operation& seen = complaint.history.operations[operation];
  out.words = fmt::format(
      "{}{}.\nIt observed a value that no operation invoked before its return could have "
      "written.\n",
      subject(complaint), describe(seen, complaint.history.unit));
  out.words += attempts_to_write(complaint.history, seen);
  return out;
}

Counterexample explain(const Complaint& complaint, const Problem& problem, const Judged& judged,
                       const std::vector<Stuck>& stuck) {
  Counterexample out{.object = complaint.part.object,
                     .failed = problem.operations[judged.failed_step],
                     .core = {},
                     .words = {}};
  std::uint64_t spent = 0;
  out.core = minimise(complaint, out.failed, spent);
  const Operation& failed = complaint.history.operations[out.failed];
  out.words = fmt::format("{}{}\ncannot be linearized.\n", subject(complaint),
                          describe(failed, complaint.history.unit));
  out.words +=
      fmt::format("Possible states when it returned: {}\n", possible_states(problem, stuck));
  out.words += open_operations(complaint, problem, judged);
  out.words += list_core(complaint, out);
  return out;
}

}  // namespace lockstep::check
