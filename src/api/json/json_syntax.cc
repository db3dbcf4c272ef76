#include "api/json/json_syntax.h"

#include <boost/json/parser.hpp>
#include <set>
#include <vector>

#include "api/text/user_text.h"

namespace lockstep::api {
namespace {

constexpr std::string_view kJsonSpace = " \t\r\n";

// `previous` is the last character before `rest` that is not white space, or 0.
std::string_view likely_cause(char previous, std::string_view rest) {
  if (rest.empty())
    return "unexpected end of the text; a closing quote, bracket or brace is missing";
  if (rest.starts_with("//") || rest.starts_with("/*") || rest.starts_with('#'))
    return "JSON does not allow comments";
  if (rest.starts_with('\'') || rest.starts_with("\u201c") || rest.starts_with("\u201d"))
    return "strings must be in straight double quotes (\")";
  if (rest.starts_with("\u00a0")) return "unexpected no-break space; use an ordinary space";
  if (previous == '\\') return R"(invalid escape sequence; write a backslash as \\)";
  if (rest.starts_with('\n') || rest.starts_with('\r') || rest.starts_with('\t'))
    return R"(line break or tab inside a string; close the string, or write \n or \t)";
  const bool after_value = previous != 0 && !std::string_view("[{,:").contains(previous);
  if (after_value && std::string_view("\"[{").contains(rest.front()))
    return "a comma or colon is missing before this value";
  return "unexpected character";
}

}  // namespace

std::string explain_json_error(std::string_view text, std::size_t offset) {
  const std::string_view before = text.substr(0, offset);
  const std::string_view rest = text.substr(before.size());
  const std::size_t last = before.find_last_not_of(kJsonSpace);
  const char previous = last == std::string_view::npos ? '\0' : before[last];
  if (previous == ',' && (rest.starts_with(']') || rest.starts_with('}')))
    return position_in(text, last) + ": JSON does not allow a trailing comma";
  return position_in(text, before.size()) + ": " + std::string(likely_cause(previous, rest));
}

Result<std::string_view> checked_json(std::string_view text) {
  const auto invalid = [](const std::string& why) {
    return fail(Errc::invalid, "invalid JSON: " + why);
  };
  text = without_bom(text);
  if (const auto encoding = check_utf8(text); !encoding) return invalid(encoding.error().text);
  if (text.find_first_not_of(kJsonSpace) == std::string_view::npos)
    return invalid("the text is empty");
  boost::json::parser parser;
  boost::system::error_code error;
  const std::size_t used = parser.write(text.data(), text.size(), error);
  if (!error) return text;
  if (error == boost::json::error::incomplete)
    return invalid(explain_json_error(text, text.size()));
  if (error == boost::json::error::too_deep)
    return invalid(position_in(text, used) + ": arrays and objects are nested too deeply");
  if (error == boost::json::error::extra_data && std::string_view("[{").contains(text[used]))
    return invalid(position_in(text, used) + ": a second value follows the end of the first");
  return invalid(explain_json_error(text, used));
}

Status check_unique_keys(std::string_view json) {
  std::vector<std::set<std::string_view>> open_objects;
  std::string_view last_string;
  for (std::size_t at = 0; at < json.size(); ++at) {
    if (json[at] == '"') {
      const std::size_t start = at++;
      while (json[at] != '"') at += json[at] == '\\' ? 2 : 1;
      last_string = json.substr(start, at - start);
    } else if (json[at] == '{') {
      open_objects.emplace_back();
    } else if (json[at] == '}') {
      open_objects.pop_back();
    } else if (json[at] == ':' && !open_objects.back().insert(last_string).second) {
      const auto start = static_cast<std::size_t>(last_string.data() - json.data());
      return fail(Errc::invalid, position_in(json, start) +
                                     ": the object already has this key; remove one of them, or "
                                     "begin a new object");
    }
  }
  return {};
}

}  // namespace lockstep::api
