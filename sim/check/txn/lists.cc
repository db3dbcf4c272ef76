#include "sim/check/txn/lists.h"

#include <fmt/format.h>

#include "sim/check/history/printable.h"

namespace lockstep::check {

namespace {

// A list longer than this is shown without its middle.
constexpr std::size_t kShownMax = 12;

std::string describe_list(const std::vector<Name>& list, const Names& names) {
  std::string out = "[";
  for (std::size_t i = 0; i < list.size(); ++i) {
    if (i > 0) out += " ";
    if (list.size() > kShownMax && i == kShownMax / 2) {
      out += "... ";
      i = list.size() - kShownMax / 2;
    }
    out += printable(names.text(list[i]));
  }
  return out + "]";
}

}  // namespace

Name Names::of(const std::string& text) {
  const auto [at, is_new] = names_.try_emplace(text, static_cast<Name>(texts_.size()));
  if (is_new) texts_.push_back(text);
  return at->second;
}

std::string describe(const Transaction& transaction, const ListHistory& history) {
  std::string out;
  for (const ListStep& step : transaction.steps) {
    const std::string key = printable(history.names.text(step.key));
    if (step.appends) {
      out += fmt::format("append {} {}, ", key, printable(history.names.text(step.element)));
    } else {
      const std::string seen = step.known ? describe_list(step.seen, history.names) : "?";
      out += fmt::format("read {} = {}, ", key, seen);
    }
  }
  out += fmt::format("by process {}, {} to {}", transaction.process,
                     describe_time(transaction.called, history.unit),
                     describe_time(transaction.returned, history.unit));
  if (transaction.outcome != Outcome::ok)
    out += fmt::format(", {}", outcome_name(transaction.outcome));
  return out;
}

}  // namespace lockstep::check
