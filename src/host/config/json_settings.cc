#include "host/config/json_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <cctype>
#include <utility>

#include "api/json/json_syntax.h"
#include "base/duration.h"
#include "host/config/byte_size.h"
#include "host/config/json_variables.h"

namespace lockstep::host {
namespace {

// Long limits are easier to read in days.
std::string limit_text(Duration limit) {
  constexpr std::chrono::days kDay(1);
  return limit >= kDay ? std::to_string(limit / kDay) + "d" : to_string(limit);
}

bool is_same_key(std::string_view one, std::string_view other) {
  return std::ranges::equal(one, other, [](unsigned char left, unsigned char right) {
    return std::tolower(left) == std::tolower(right);
  });
}

}  // namespace

JsonSettings::JsonSettings(std::shared_ptr<const boost::json::value> object, std::string prefix)
    : object_(std::move(object)), prefix_(std::move(prefix)) {}

Result<JsonSettings> JsonSettings::parse(std::string_view text) {
  TRY_ASSIGN(const std::string expanded, expand_json_variables(text));
  TRY_ASSIGN(const std::string_view json, api::checked_json(expanded));
  auto value = std::make_shared<const boost::json::value>(boost::json::parse(json));
  if (!value->is_object()) return fail(Errc::invalid, "the configuration must be a JSON object");
  return JsonSettings(std::move(value), "");
}

std::unexpected<Error> JsonSettings::invalid(std::string_view key, std::string_view problem) const {
  return fail(Errc::invalid, fmt::format("\"{}{}\" {}", prefix_, key, problem));
}

Status JsonSettings::allow_only(std::initializer_list<std::string_view> keys) const {
  for (const auto& member : object_->get_object()) {
    if (std::ranges::none_of(keys, [&](auto key) { return is_same_key(key, member.key()); }))
      return invalid(member.key(), fmt::format("is not a known key; the keys are {}",
                                               fmt::join(keys.begin(), keys.end(), ", ")));
  }
  return {};
}

const boost::json::value* JsonSettings::find(std::string_view key) const {
  for (const auto& member : object_->get_object()) {
    if (is_same_key(key, member.key()) && !member.value().is_null()) return &member.value();
  }
  return nullptr;
}

Status JsonSettings::read(std::string_view key, std::string& value) const {
  const auto* found = find(key);
  if (found == nullptr) return {};
  if (!found->is_string()) return invalid(key, "must be a string in double quotes");
  const auto is_control = [](unsigned char each) { return each < ' '; };
  if (!key.ends_with("_pem") && std::ranges::any_of(found->get_string(), is_control))
    return invalid(key, R"(has a control character; write a backslash as \\, and check that no )"
                        "variable ends with a line break");
  if (!found->get_string().empty()) value = found->get_string();
  return {};
}

Status JsonSettings::read(std::string_view key, bool& value) const {
  const auto* found = find(key);
  if (found == nullptr) return {};
  if (!found->is_bool()) return invalid(key, "must be true or false, without quotes");
  value = found->get_bool();
  return {};
}

Status JsonSettings::read(std::string_view key, std::uint64_t& value) const {
  const auto* found = find(key);
  if (found == nullptr) return {};
  if (!found->is_int64() || found->get_int64() < 0)
    return invalid(key, "must be a whole number that is not negative, without quotes");
  value = static_cast<std::uint64_t>(found->get_int64());
  return {};
}

Status JsonSettings::read(std::string_view key, std::int64_t& value) const {
  const auto* found = find(key);
  if (found == nullptr) return {};
  if (!found->is_int64()) return invalid(key, "must be a whole number, without quotes");
  value = found->get_int64();
  return {};
}

Status JsonSettings::read(std::string_view key, std::vector<std::string>& value) const {
  const auto* found = find(key);
  if (found == nullptr) return {};
  if (!found->is_array() ||
      !std::ranges::all_of(found->get_array(), &boost::json::value::is_string))
    return invalid(key, "must be an array of strings");
  value.clear();
  for (const auto& element : found->get_array()) value.emplace_back(element.get_string());
  return {};
}

Status JsonSettings::read(std::string_view key, const DurationRule& rule, Duration& value) const {
  const auto* found = find(key);
  if (found == nullptr || *found == "") return {};
  std::optional<Duration> duration;
  if (found->is_string()) {
    if (const auto parsed = parse_duration(found->get_string())) duration = *parsed;
  } else if (found->is_int64() && rule.number != DurationRule::Number::refused) {
    duration = Duration(found->get_int64());
    if (rule.number == DurationRule::Number::round_nanoseconds &&
        *duration < std::chrono::minutes(1) && *duration % milliseconds(10) != Duration::zero())
      return invalid(key,
                     fmt::format("is a number, which counts nanoseconds and so means {}; write "
                                 R"(a string with a unit, such as "90s" or "30d")",
                                 to_string(*duration)));
  }
  if (rule.zero_is_default && duration == Duration::zero()) return {};
  if (!duration || *duration < rule.least || *duration > rule.most)
    return invalid(key, fmt::format(R"(must be a duration from "{}" to "{}", as a string with a )"
                                    "unit of ms, s, m, h or d",
                                    limit_text(rule.least), limit_text(rule.most)));
  value = *duration;
  return {};
}

Status JsonSettings::read_size(std::string_view key, std::uint64_t& value) const {
  const auto* found = find(key);
  if (found == nullptr || *found == "" || read(key, value)) return {};
  const auto bytes = found->is_string() ? parse_byte_size(found->get_string()) : std::nullopt;
  if (!bytes) return invalid(key, fmt::format("must be a size {}", kSizeExamples));
  value = *bytes;
  return {};
}

Result<JsonSettings> JsonSettings::object(std::string_view key) const {
  const auto* found = find(key);
  if (found != nullptr && !found->is_object()) return invalid(key, "must be an object");
  return JsonSettings(std::make_shared<const boost::json::value>(
                          found != nullptr ? found->get_object() : boost::json::object()),
                      fmt::format("{}{}.", prefix_, key));
}

}  // namespace lockstep::host
