#include "host/config/flag_kinds.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>

#include "base/duration.h"
#include "host/config/byte_size.h"

namespace lockstep::host::flag_kinds {

Flag text(Text name, Text argument, Text meaning, std::string Config::* member) {
  return {name, argument, std::string(meaning),
          [member](Config& config, Text value) -> Trouble {
            config.*member = value;
            return {};
          },
          [member](const Config& config) { return config.*member; }};
}

std::optional<std::uint64_t> parse_number(Text value) {
  std::uint64_t n = 0;
  const auto [end, error] = std::from_chars(value.begin(), value.end(), n);
  if (error != std::errc() || end != value.end() || value.empty()) return std::nullopt;
  return n;
}
std::string not_a_number(Text value) {
  return fmt::format("\"{}\" is not a valid number; write digits only, without a unit", value);
}

Flag number(Text name, Text meaning, std::uint64_t Config::* member) {
  return {name, "n", std::string(meaning),
          [member](Config& config, Text value) -> Trouble {
            const auto n = parse_number(value);
            if (!n) return not_a_number(value);
            config.*member = *n;
            return {};
          },
          [member](const Config& config) { return std::to_string(config.*member); }};
}

Flag size(Text name, Text meaning, std::uint64_t Config::* member) {
  return {name, "size", std::string(meaning),
          [member](Config& config, Text value) -> Trouble {
            const auto bytes = parse_byte_size(value);
            if (!bytes) return fmt::format("\"{}\" is not a valid size {}", value, kSizeExamples);
            config.*member = *bytes;
            return {};
          },
          [member](const Config& config) { return std::to_string(config.*member); }};
}

Flag duration(Text name, Text meaning, Duration Config::* member) {
  return {name, "duration", std::string(meaning),
          [member](Config& config, Text value) -> Trouble {
            const auto parsed = parse_duration(value);
            if (!parsed) return parsed.error().text;
            config.*member = *parsed;
            return {};
          },
          [member](const Config& config) { return to_string(config.*member); }};
}

std::optional<bool> parse_boolean(Text value) {
  constexpr std::array<Text, 6> kTrue{"1", "t", "T", "true", "TRUE", "True"};
  constexpr std::array<Text, 6> kFalse{"0", "f", "F", "false", "FALSE", "False"};
  if (std::ranges::find(kTrue, value) != kTrue.end()) return true;
  if (std::ranges::find(kFalse, value) != kFalse.end()) return false;
  return std::nullopt;
}
std::string not_boolean(Text value) {
  return fmt::format("\"{}\" is neither true nor false", value);
}

Flag boolean(Text name, Text meaning, bool Config::* member) {
  return {name, "", std::string(meaning),
          [member](Config& config, Text value) -> Trouble {
            const auto parsed = parse_boolean(value);
            if (!parsed) return not_boolean(value);
            config.*member = *parsed;
            return {};
          },
          [member](const Config& config) { return config.*member ? "true" : "false"; }};
}

Flag positive(Flag flag, Duration Config::* member) {
  flag.set = [set = flag.set, member](Config& config, Text value) -> Trouble {
    if (auto trouble = set(config, value)) return trouble;
    if (config.*member <= Duration{}) return "must be greater than 0";
    return {};
  };
  return flag;
}

Flag patience(Text name, Text meaning, Duration Config::* member) {
  Flag flag = positive(duration(name, meaning, member), member);
  flag.show = [](const Config&) { return std::string("not set"); };
  return flag;
}

Flag idle(Text name, Text argument, Text why) {
  return {name, argument, "Accepted for compatibility with rqlite; has no effect.",
          [name, why](Config& config, Text) -> Trouble {
            config.notes.push_back(fmt::format("-{} has no effect: {}", name, why));
            return {};
          },
          [](const Config&) { return std::string(); }};
}

Flag switched_off(Text name) {
  return {name, "0s", "Accepted for compatibility with rqlite; only 0 is supported.",
          [](Config&, Text value) -> Trouble {
            if (parse_duration(value) == Duration::zero()) return {};
            return "only 0 is supported";
          },
          [](const Config&) { return std::string(); }};
}

Flag with_default(Flag flag, Text description) {
  flag.show = [description](const Config&) { return std::string(description); };
  return flag;
}

Flag alias(Text name, const Flag& flag) {
  Flag other = flag;
  other.name = name;
  other.meaning = "Older name of -" + std::string(flag.name) + ".";
  other.show = [](const Config&) { return std::string(); };
  other.set = [name, set = flag.set, now = flag.name](Config& config, Text value) {
    config.notes.push_back(fmt::format("-{} is the older name of -{}", name, now));
    return set(config, value);
  };
  return other;
}

}  // namespace lockstep::host::flag_kinds
