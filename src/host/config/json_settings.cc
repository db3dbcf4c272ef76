#include "host/config/json_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <cctype>
#include <cstdlib>
#include <utility>

#include "api/json/json_syntax.h"
#include "api/text/user_text.h"

namespace lockstep::host {
namespace {

bool is_variable_character(char character) {
  return std::isalnum(static_cast<unsigned char>(character)) != 0 || character == '_';
}

// A name with lower-case letters may be part of a password, so the error gives only its position.
std::unexpected<Error> unset_variable(const std::string& name, const std::string& position) {
  const bool is_usual =
      std::ranges::none_of(name, [](unsigned char each) { return std::islower(each) != 0; });
  return fail(Errc::invalid,
              fmt::format("{}: the environment variable {} is not set; set it, even if to nothing",
                          position, is_usual ? name : "after \"$\""));
}

Result<std::string> expand_variables(const std::string_view whole) {
  std::string_view text = whole;
  std::string expanded;
  while (!text.empty()) {
    const std::size_t start = text.starts_with("${") ? 2 : 1;
    std::size_t end = start;
    while (text.front() == '$' && end < text.size() && is_variable_character(text[end])) ++end;
    if (end == start || (start == 2 && !text.substr(end).starts_with('}'))) {
      expanded += text.front();
      text.remove_prefix(1);
      continue;
    }
    const std::string name(text.substr(start, end - start));
    const char* value = std::getenv(name.c_str());
    if (value == nullptr)
      return unset_variable(name, api::position_in(whole, whole.size() - text.size()));
    expanded += value;
    text.remove_prefix(start == 2 ? end + 1 : end);
  }
  return expanded;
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
  TRY_ASSIGN(const std::string expanded, expand_variables(text));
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
      return invalid(member.key(),
                     fmt::format("is not a known key; the keys are {}", fmt::join(keys, ", ")));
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

Result<JsonSettings> JsonSettings::object(std::string_view key) const {
  const auto* found = find(key);
  if (found != nullptr && !found->is_object()) return invalid(key, "must be an object");
  return JsonSettings(std::make_shared<const boost::json::value>(
                          found != nullptr ? found->get_object() : boost::json::object()),
                      fmt::format("{}{}.", prefix_, key));
}

}  // namespace lockstep::host
