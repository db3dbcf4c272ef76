// An idempotency key that says how old it can be. Its form is `lockstep-after.INDEX.ANYTHING`,
// where INDEX is a decimal log index that was committed before the key was first sent. Only a later
// entry can have stored the key, so the leader can tell whether it may have dropped it. Pure.
#pragma once

#include <charconv>
#include <optional>
#include <string_view>

#include "base/ids.h"

namespace lockstep::sql {

// The error of the whole request. Nodes recognize it by this text, which must never change.
inline constexpr std::string_view kKeyExpiredError =
    "the Idempotency-Key may have expired, so the request may or may not take effect: this attempt "
    "did not run, but an earlier one may have committed. Check the data before you use a new key";

// Returns nullopt for a key of any other form.
inline std::optional<LogIndex> index_before_key(std::string_view key) {
  constexpr std::string_view kPrefix = "lockstep-after.";
  if (!key.starts_with(kPrefix)) return std::nullopt;
  key.remove_prefix(kPrefix.size());
  const std::size_t length = key.find('.');
  if (length == std::string_view::npos) return std::nullopt;
  LogIndex index;
  const auto [end, error] = std::from_chars(key.begin(), key.begin() + length, index.value);
  return error == std::errc() && end == key.begin() + length ? std::optional(index) : std::nullopt;
}

}  // namespace lockstep::sql
