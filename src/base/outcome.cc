#include "base/outcome.h"

#include <algorithm>
#include <array>
#include <cstddef>

namespace lockstep {
namespace {

// Both are in the order of their enums.
constexpr auto kEffectNames = std::to_array<std::string_view>({"unknown", "none", "executed"});
constexpr auto kReasonNames = std::to_array<std::string_view>(
    {"", "fault", "operator", "idle", "limit", "key-expired", "left-open", "too-large"});

// Returns the enum's first value if no value has this name.
template <class Enum, class Names>
Enum value_named(const Names& names, std::string_view name) {
  const auto found = std::ranges::find(names, name);
  return static_cast<Enum>(found == names.end() ? 0 : found - names.begin());
}

}  // namespace

std::string_view name_of(Effect effect) {
  return kEffectNames.at(static_cast<std::size_t>(effect));
}

std::string_view name_of(Reason reason) {
  return kReasonNames.at(static_cast<std::size_t>(reason));
}

Effect effect_named(std::string_view name) {
  return value_named<Effect>(kEffectNames, name);
}

Reason reason_named(std::string_view name) {
  return value_named<Reason>(kReasonNames, name);
}

WriteOutcome outcome_of_write(const Error& error) {
  switch (error.code) {
    case Errc::no_space:
    case Errc::over_quota:
      return {Effect::none, Reason::limit};
    case Errc::not_leader:
    case Errc::no_leader:
    case Errc::refused:
    case Errc::busy:
    case Errc::out_of_service:
    case Errc::invalid:
      return {Effect::none, error.reason};
    default:
      return {Effect::unknown, error.reason};
  }
}

}  // namespace lockstep
