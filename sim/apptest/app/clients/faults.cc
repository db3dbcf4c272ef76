#include "sim/apptest/app/clients/faults.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <charconv>

#include "base/duration.h"
#include "base/rng.h"
#include "sim/plan/fault_names.h"

namespace lockstep::sim {
namespace {

constexpr auto kAppFaultNames = std::to_array<std::string_view>(
    {"lose_response", "lose_request", "stall_retry", "kill_in_request", "kill_leader",
     "kill_follower", "partition", "stale_read", "delay_request", "delay_response", "pause_client",
     "kill_app_before", "kill_app_after", "abort_transaction"});
// A seed gives a fault to one request in so many.
constexpr auto kFaultIntervals = std::to_array<std::uint64_t>({4, 10, 25});
// In seconds. They exceed the usual lengths of a lease.
constexpr auto kPauseLengths = std::to_array<std::int64_t>({2, 12, 35, 70});

// A seed aims a pause at one in so many of the requests that invite one.
constexpr auto kAimedPauseIntervals = std::to_array<std::uint64_t>({2, 3, 10});

// A stall costs real time, so only the last of every so many seeds has one.
constexpr std::uint64_t kStallingSeeds = 4;
// Such a seed loses the response to one in so many commits, until it has stalled a retry.
constexpr auto kAimedLossIntervals = std::to_array<std::uint64_t>({3, 8, 30});

// Seeds take turns to abort at one in so many statements. With 0 they abort only at COMMIT, which a
// long transaction would otherwise reach only in its last attempt.
constexpr auto kAbortIntervals = std::to_array<std::uint64_t>({16, 4, 0});
constexpr std::uint64_t kCommitAbortInterval = 3;

Duration draw_pause(Rng& rng) {
  return seconds(kPauseLengths.at(rng.below(kPauseLengths.size())));
}

bool read_positive(std::string_view text, std::uint64_t& value) {
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), value);
  return problem == std::errc{} && end == text.data() + text.size() && value > 0;
}

// `text` is "STEP[.ATTEMPT][:LENGTH]".
std::optional<AppFault> placed_fault(AppFaultKind kind, std::string_view text) {
  AppFault fault{.kind = kind, .length = has_length(kind) ? seconds(1) : Duration::zero()};
  if (const std::size_t colon = text.find(':'); colon != std::string_view::npos) {
    const auto length = parse_duration(text.substr(colon + 1));
    if (!length || !has_length(kind) || *length > kAppFaultLengthMax) return std::nullopt;
    fault.length = *length;
    text = text.substr(0, colon);
  }
  const std::size_t dot = text.find('.');
  if (dot != std::string_view::npos && !read_positive(text.substr(dot + 1), fault.place.attempt))
    return std::nullopt;
  return read_positive(text.substr(0, dot), fault.place.step) ? std::optional(fault) : std::nullopt;
}

Status add_fault_item(std::string_view item, FaultChoice& choice) {
  if (item == "all") {
    for (const std::string_view name : kAppFaultNames)
      if (!is_opt_in(*app_fault_kind(name))) TRY(add_fault_item(name, choice));
    return {};
  }
  const std::size_t at = item.find('@');
  const auto kind = app_fault_kind(item.substr(0, at));
  if (!kind)
    return fail(Errc::invalid, fmt::format("unknown fault \"{}\"; the faults are {}",
                                           item.substr(0, at), fmt::join(kAppFaultNames, ", ")));
  if (at == std::string_view::npos) {
    if (kind == AppFaultKind::abort_transaction)
      return fail(Errc::invalid,
                  "pass --test-retries to let seeds draw abort_transaction, or name a request, as "
                  "in abort_transaction@7");
    choice.kinds.push_back(*kind);
    return {};
  }
  const auto fault = placed_fault(*kind, item.substr(at + 1));
  if (!fault)
    return fail(Errc::invalid,
                fmt::format("{}: expected a request such as {}@7 or {}@7.2{}", item, name_of(*kind),
                            name_of(*kind), has_length(*kind) ? ":800ms" : ""));
  if (std::ranges::count(choice.listed, fault->place, &AppFault::place) > 0)
    return fail(Errc::invalid, fmt::format("{}: that request already has a fault", item));
  choice.listed.push_back(*fault);
  return {};
}

}  // namespace

std::string_view name_of(AppFaultKind kind) {
  return kAppFaultNames.at(static_cast<std::size_t>(kind));
}

std::optional<AppFaultKind> app_fault_kind(std::string_view name) {
  const auto* const found = std::ranges::find_if(kAppFaultNames, [name](std::string_view each) {
    return each == current_fault_name(name) || hyphenated(each) == name;
  });
  if (found == kAppFaultNames.end()) return std::nullopt;
  return static_cast<AppFaultKind>(found - kAppFaultNames.begin());
}

bool has_length(AppFaultKind kind) {
  return is_node_fault(kind) || kind == AppFaultKind::pause_client;
}

bool is_node_fault(AppFaultKind kind) {
  return kind >= AppFaultKind::kill_in_request && kind <= AppFaultKind::stale_read;
}

bool is_opt_in(AppFaultKind kind) {
  return kind > AppFaultKind::stale_read;
}

bool drops_request(AppFaultKind kind) {
  using enum AppFaultKind;
  return kind == lose_request || kind == delay_request || kind == kill_app_before;
}

bool drops_response(AppFaultKind kind) {
  using enum AppFaultKind;
  return kind == lose_response || kind == stall_retry || kind == delay_response ||
         kind == kill_app_after;
}

bool is_delay(AppFaultKind kind) {
  return kind == AppFaultKind::delay_request || kind == AppFaultKind::delay_response;
}

bool kills_application(AppFaultKind kind) {
  return kind == AppFaultKind::kill_app_before || kind == AppFaultKind::kill_app_after;
}

bool FaultChoice::may_kill_application() const {
  return std::ranges::any_of(kinds, kills_application) ||
         std::ranges::any_of(listed, kills_application, &AppFault::kind);
}

std::string place_text(RequestPlace place) {
  return place.attempt == 1 ? std::to_string(place.step)
                            : fmt::format("{}.{}", place.step, place.attempt);
}

std::string faults_text(const std::vector<AppFault>& faults) {
  std::string text;
  for (const AppFault& fault : faults) {
    text += fmt::format("{}{}@{}", text.empty() ? "" : ",", name_of(fault.kind),
                        place_text(fault.place));
    if (has_length(fault.kind)) text += ":" + to_string(fault.length);
  }
  return text.empty() ? "none" : text;
}

std::optional<AppFault> FaultChoice::at(std::uint64_t seed, RequestPlace place) const {
  if (const auto found = std::ranges::find(listed, place, &AppFault::place); found != listed.end())
    return *found;
  std::vector<AppFaultKind> drawn = kinds;
  std::erase(drawn, AppFaultKind::stall_retry);
  if (drawn.empty()) return std::nullopt;
  const Rng of_seed = Rng(seed).derive("application faults");
  std::uint64_t interval =
      kFaultIntervals.at(of_seed.derive("interval").below(kFaultIntervals.size()));
  // Faults that were asked for by name would be rare among the rest, so half the seeds have no
  // others.
  if (std::ranges::any_of(kinds, is_opt_in) && of_seed.derive("focus").chance(1, 2)) {
    std::erase_if(drawn, [](AppFaultKind kind) { return !is_opt_in(kind); });
    interval = kFaultIntervals.front();
  }
  Rng rng = of_seed.derive("step", place.step).derive("attempt", place.attempt);
  if (!rng.chance(1, interval)) return std::nullopt;
  AppFault fault{.kind = drawn[rng.below(drawn.size())], .place = place};
  if (is_node_fault(fault.kind)) fault.length = milliseconds(100 * rng.between(1, 20));
  if (fault.kind == AppFaultKind::pause_client) fault.length = draw_pause(rng);
  return fault;
}

std::optional<AppFault> FaultChoice::aimed_pause(std::uint64_t seed, RequestPlace place) const {
  if (std::ranges::count(kinds, AppFaultKind::pause_client) == 0) return std::nullopt;
  const Rng of_seed = Rng(seed).derive("aimed pauses");
  const std::uint64_t interval =
      kAimedPauseIntervals.at(of_seed.derive("interval").below(kAimedPauseIntervals.size()));
  Rng rng = of_seed.derive("step", place.step).derive("attempt", place.attempt);
  if (!rng.chance(1, interval)) return std::nullopt;
  return AppFault{.kind = AppFaultKind::pause_client, .place = place, .length = draw_pause(rng)};
}

bool FaultChoice::stalls_retry(std::uint64_t seed) const {
  const auto named = std::ranges::count(kinds, AppFaultKind::stall_retry);
  return named > 0 && (named == std::ssize(kinds) || (seed + 1) % kStallingSeeds == 0);
}

std::optional<AppFault> FaultChoice::aimed_loss(std::uint64_t seed, RequestPlace place) {
  const Rng of_seed = Rng(seed).derive("aimed losses");
  const std::uint64_t interval =
      kAimedLossIntervals.at(of_seed.derive("interval").below(kAimedLossIntervals.size()));
  Rng rng = of_seed.derive("step", place.step).derive("attempt", place.attempt);
  if (!rng.chance(1, interval)) return std::nullopt;
  return AppFault{.kind = AppFaultKind::lose_response, .place = place};
}

bool FaultChoice::aborts(std::uint64_t seed, RequestPlace place, bool is_commit) const {
  const std::uint64_t interval =
      is_commit ? kCommitAbortInterval : kAbortIntervals.at(seed % kAbortIntervals.size());
  Rng rng = Rng(seed).derive("aborts").derive("step", place.step).derive("attempt", place.attempt);
  return tests_retries && interval != 0 && rng.chance(1, interval);
}

Result<FaultChoice> parse_faults(std::string_view text) {
  FaultChoice choice;
  if (text == "none") return choice;
  for (std::size_t from = 0; from <= text.size();) {
    const std::size_t end = std::min(text.find(',', from), text.size());
    TRY(add_fault_item(text.substr(from, end - from), choice));
    from = end + 1;
  }
  return choice;
}

}  // namespace lockstep::sim
