#include "host/config/json_variables.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cctype>
#include <cstdlib>
#include <optional>

#include "api/json/json_syntax.h"
#include "api/text/user_text.h"

namespace lockstep::host {
namespace {

struct VariableReference {
  std::string name;
  std::size_t length = 0;          // In the JSON text, from the dollar sign on.
  std::string_view modifier = {};  // What stands between the name and the closing brace.
};

// `text` begins with a dollar sign. Returns nothing if that is an ordinary character.
std::optional<VariableReference> parse_reference(std::string_view text) {
  const bool has_brace = text.starts_with("${");
  const std::size_t start = has_brace ? 2 : 1;
  std::size_t end = start;
  while (end < text.size() &&
         (std::isalnum(static_cast<unsigned char>(text[end])) != 0 || text[end] == '_'))
    ++end;
  if (end == start) return std::nullopt;
  std::string name(text.substr(start, end - start));
  if (!has_brace) return VariableReference{std::move(name), end};
  const std::size_t close = text.find('}', end);
  if (close == std::string_view::npos || !std::string_view("}:-?+=#%/").contains(text[end]))
    return std::nullopt;
  return VariableReference{std::move(name), close + 1, text.substr(end, close - end)};
}

// Release 0.2.0 read a value as JSON text even inside a string, so some values were escaped by
// hand. Such a value cannot be told from one that really has two backslashes.
bool may_be_escaped(const std::string& value) {
  const bool has_escape = value.contains(R"(\\)") || value.contains(R"(\")") ||
                          value.contains(R"(\/)") || value.contains(R"(\u)");
  return has_escape && api::checked_json('"' + value + '"').has_value();
}

// Returns the JSON text that replaces the reference.
Result<std::string> replacement_for(const VariableReference& reference, bool in_string) {
  // A name with lower-case letters may be part of a password, so errors give only its position.
  const bool is_usual = std::ranges::none_of(
      reference.name, [](unsigned char each) { return std::islower(each) != 0; });
  const auto refuse = [&](std::string_view problem) {
    return fail(Errc::invalid, fmt::format("the environment variable {} {}",
                                           is_usual ? reference.name : "after \"$\"", problem));
  };
  const std::string_view modifier = reference.modifier;
  const bool has_default = modifier.starts_with(":-") && !modifier.contains('$') &&
                           !(in_string && modifier.contains('"'));
  if (!modifier.empty() && !has_default)
    return refuse("has an unsupported form; write $NAME, ${NAME} or ${NAME:-default}");
  const char* const found = std::getenv(reference.name.c_str());
  if (has_default && (found == nullptr || *found == '\0')) return std::string(modifier.substr(2));
  if (found == nullptr)
    return refuse(R"(is not set; set it, even if to nothing, or write a literal $ as \u0024)");
  std::string value = found;
  if (!api::check_utf8(value)) return refuse("is not valid UTF-8");
  if (!in_string) return value;
  if (may_be_escaped(value))
    return refuse(
        "looks escaped for JSON, but inside a string it is used as it is. Remove the escapes, or "
        "use the variable outside the quotes and give it a whole JSON string as its value");
  const std::string quoted = boost::json::serialize(boost::json::string_view(value));
  return quoted.substr(1, quoted.size() - 2);
}

}  // namespace

Result<std::string> expand_json_variables(std::string_view json) {
  std::string expanded;
  bool in_string = false;
  for (std::size_t at = 0; at < json.size();) {
    const auto reference = json[at] == '$' ? parse_reference(json.substr(at)) : std::nullopt;
    if (reference) {
      const auto text = replacement_for(*reference, in_string);
      if (!text) return fail(Errc::invalid, api::position_in(json, at) + ": " + text.error().text);
      expanded += *text;
      at += reference->length;
      continue;
    }
    if (json[at] == '"') in_string = !in_string;
    const std::size_t length = in_string && json[at] == '\\' ? 2 : 1;
    expanded += json.substr(at, length);
    at += length;
  }
  return expanded;
}

}  // namespace lockstep::host
