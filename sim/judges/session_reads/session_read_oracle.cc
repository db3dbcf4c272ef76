#include "sim/judges/session_reads/session_read_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/machine/trace.h"

namespace lockstep::sim {
namespace {

constexpr Rule kSessionReadRule{"session read misses what its client saw"};
constexpr Rule kCurrentReadRule{"not linearizable"};
constexpr Rule kListOrderRule{"not strictly serializable"};

}  // namespace

void SessionReadOracle::read(TimePoint now, const Began& began,
                             std::span<const std::int64_t> items) {
  for (std::size_t i = 0; i < items.size(); ++i) check_place(now, i + 1, items[i]);
  const auto report = [&](Rule rule, const std::string& why) {
    violations_.report(now, rule,
                       fmt::format("session client {} read {} items at {} s, although {}",
                                   began.client, items.size(), seconds_text(began.at), why));
  };
  const Seen& seen = seen_[began.client];
  violations_.judged(kSessionReadRule);
  if (items.size() < seen.length)
    report(kSessionReadRule, fmt::format("it had {} item {}", seen.how, seen.length));
  if (began.is_linearizable) violations_.judged(kCurrentReadRule);
  if (began.is_linearizable && items.size() < began.length)
    report(kCurrentReadRule,
           fmt::format("it sent no usable position, and a client had seen item {}", began.length));
  saw(began.client, items.size(), "read");
}

void SessionReadOracle::appended(TimePoint now, const Began& began, std::int64_t item,
                                 std::size_t place, std::optional<std::size_t> length_read) {
  check_place(now, place, item);
  const auto report = [&](const std::string& why) {
    violations_.report(now, kListOrderRule,
                       fmt::format("session client {} committed item {} at {} s, although {}",
                                   began.client, place, seconds_text(began.at), why));
  };
  if (place <= began.length) report(fmt::format("a client had seen item {}", began.length));
  if (length_read && *length_read + 1 != place)
    report(fmt::format("its transaction had read {} items", *length_read));
  saw(began.client, place, "written");
}

void SessionReadOracle::probed(TimePoint now, const Began& began, bool is_refused) {
  violations_.judged(kListOrderRule);
  if (is_refused) return saw(began.client, began.length, "got a constraint error from");
  violations_.report(
      now, kListOrderRule,
      fmt::format("a write of session client {} at {} s missed item {}, which a client had seen",
                  began.client, seconds_text(began.at), began.length));
}

void SessionReadOracle::check_place(TimePoint now, std::size_t place, std::int64_t item) {
  violations_.judged(kListOrderRule);
  const std::int64_t known = items_.emplace(place, item).first->second;
  if (known != item)
    violations_.report(now, kListOrderRule,
                       fmt::format("session clients saw both {} and {} as item {} of their list",
                                   known, item, place));
}

void SessionReadOracle::saw(std::size_t client, std::size_t length, std::string how) {
  length_ = std::max(length_, length);
  if (length > seen_[client].length) seen_[client] = {.length = length, .how = std::move(how)};
}

}  // namespace lockstep::sim
