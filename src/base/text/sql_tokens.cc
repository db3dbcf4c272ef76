#include "base/text/sql_tokens.h"

#include <algorithm>
#include <array>

namespace lockstep {
namespace {

constexpr std::string_view kSqlByteOrderMark = "\xEF\xBB\xBF";

// A byte can have several of these classes.
constexpr std::uint8_t kSpaceByte = 1;
constexpr std::uint8_t kNameByte = 2;
constexpr std::uint8_t kDigitByte = 4;
constexpr std::uint8_t kHexByte = 8;
constexpr std::uint8_t kSeparatorByte = 16;  // It may stand between digits, as in 1_000.
constexpr std::uint8_t kBlankStartByte = 32;

constexpr auto kSqlByteClasses = [] {
  std::array<std::uint8_t, 256> classes{};
  const auto add = [&classes](std::string_view bytes, std::uint8_t byte_class) {
    for (const char c : bytes) classes[static_cast<unsigned char>(c)] |= byte_class;
  };
  add(" \t\n\v\f\r", kSpaceByte | kBlankStartByte);
  add("-/\xEF", kBlankStartByte);
  add("0123456789", kNameByte | kDigitByte | kHexByte);
  add("abcdefABCDEF", kNameByte | kHexByte);
  add("ghijklmnopqrstuvwxyzGHIJKLMNOPQRSTUVWXYZ$", kNameByte);
  add("_", kNameByte | kSeparatorByte);
  for (std::size_t byte = 0x80; byte < classes.size(); ++byte) classes[byte] |= kNameByte;
  return classes;
}();

bool has_byte_class(char c, std::uint8_t classes) {
  return (kSqlByteClasses[static_cast<unsigned char>(c)] & classes) != 0;
}

char ascii_lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

// Reads one token. Offsets count from its first byte.
class TokenReader {
 public:
  using Kind = SqlToken::Kind;

  // Precondition: the text is not empty.
  TokenReader(const char* begin, std::size_t size) : text_(begin, size) {}

  // Returns an empty token unless the text begins with white space or a comment.
  [[nodiscard, gnu::always_inline]] SqlToken blank() const {
    const char first = text_[0];
    if (!has_byte_class(first, kBlankStartByte)) return {};
    if (has_byte_class(first, kSpaceByte)) return token(Kind::space, skip(1, kSpaceByte));
    if (first == '-' && at(1) == '-') return until(Kind::comment, text_.find('\n', 2), 0);
    if (first == '/' && at(1) == '*') return until(Kind::comment, text_.find("*/", 2), 2);
    return text_.starts_with(kSqlByteOrderMark) ? token(Kind::space, kSqlByteOrderMark.size())
                                                : SqlToken{};
  }

  // Precondition: blank() has found nothing.
  [[nodiscard, gnu::always_inline]] SqlToken other() const {
    switch (const char first = text_[0]) {
      case '(':
      case ')':
      case ',':
      case ';':
      case '+':
      case '*':
      case '/':
      case '%':
      case '&':
      case '~':
        return token(Kind::sign, 1);
      case '-':
        return token(Kind::sign, at(1) != '>' ? 1 : at(2) != '>' ? 2 : 3);
      case '=':
      case '|':
        return token(Kind::sign, at(1) == first ? 2 : 1);
      case '<':
      case '>':
        return token(Kind::sign, at(1) == '=' || at(1) == '>' || at(1) == first ? 2 : 1);
      case '!':
        return at(1) == '=' ? token(Kind::sign, 2) : token(Kind::illegal, 1);
      case '.':
        return is(1, kDigitByte) ? number() : token(Kind::sign, 1);
      case '\'':
        return quoted(Kind::string);
      case '"':
      case '`':
        return quoted(Kind::quoted_name);
      case '[':
        return until(Kind::quoted_name, text_.find(']'), 1);
      case '?':
        return token(Kind::parameter, skip(1, kDigitByte));
      case '$':
      case '@':
      case ':':
      case '#':
        return named_parameter();
      case 'x':
      case 'X':
        return at(1) == '\'' ? blob() : word();
      default:
        if (has_byte_class(first, kDigitByte)) return number();
        return has_byte_class(first, kNameByte) ? word() : token(Kind::illegal, 1);
    }
  }

 private:
  [[nodiscard]] char at(std::size_t offset) const {
    return offset < text_.size() ? text_[offset] : '\0';
  }
  [[nodiscard]] bool is(std::size_t offset, std::uint8_t classes) const {
    return has_byte_class(at(offset), classes);
  }
  // Returns the first offset from `offset` on whose byte has none of the classes.
  [[nodiscard]] std::size_t skip(std::size_t offset, std::uint8_t classes) const {
    while (offset < text_.size() && has_byte_class(text_[offset], classes)) ++offset;
    return offset;
  }
  [[nodiscard]] SqlToken token(Kind kind, std::size_t size) const {
    return {.text = {text_.data(), size}, .kind = kind};
  }
  // The token's closing bytes are at `found`. Only a comment is legal without them.
  [[nodiscard]] SqlToken until(Kind kind, std::size_t found, std::size_t closing_bytes) const {
    if (found != std::string_view::npos) return token(kind, found + closing_bytes);
    return {
        .text = text_, .kind = kind == Kind::comment ? kind : Kind::illegal, .is_unfinished = true};
  }

  [[nodiscard]] SqlToken word() const { return token(Kind::word, skip(1, kNameByte)); }

  [[nodiscard]] SqlToken quoted(Kind kind) const {
    const char quote = text_[0];
    std::size_t found = text_.find(quote, 1);
    while (found != std::string_view::npos && at(found + 1) == quote)
      found = text_.find(quote, found + 2);
    return until(kind, found, 1);
  }

  [[nodiscard]] SqlToken blob() const {
    const std::size_t end = skip(2, kHexByte);
    if (at(end) == '\'' && end % 2 == 0) return token(Kind::blob, end + 1);
    return until(Kind::illegal, text_.find('\'', end), 1);
  }

  [[nodiscard]] SqlToken number() const {
    constexpr std::uint8_t kDigits = kDigitByte | kSeparatorByte;
    std::size_t end = skip(0, kDigits);
    if (text_[0] == '0' && ascii_lower(at(1)) == 'x' && is(2, kHexByte)) {
      end = skip(2, kHexByte | kSeparatorByte);
    } else {
      if (at(end) == '.') end = skip(end + 1, kDigits);
      if (ascii_lower(at(end)) == 'e') {
        const std::size_t exponent = end + (at(end + 1) == '+' || at(end + 1) == '-' ? 2 : 1);
        if (is(exponent, kDigitByte)) end = skip(exponent, kDigits);
      }
    }
    return is(end, kNameByte) ? token(Kind::illegal, skip(end, kNameByte))
                              : token(Kind::number, end);
  }

  // As in Tcl, a name may contain "::" and end with an index, in which quotes, comments and
  // semicolons have no meaning.
  [[nodiscard]] SqlToken named_parameter() const {
    std::size_t end = skip(1, kNameByte);
    bool has_name = end > 1;
    while (at(end) == ':' && at(end + 1) == ':') {
      has_name = has_name || is(end + 2, kNameByte);
      end = skip(end + 2, kNameByte);
    }
    if (!has_name) return token(Kind::illegal, end);
    if (at(end) != '(') return token(Kind::parameter, end);
    while (at(end) != ')' && at(end) != '\0' && !is(end, kSpaceByte)) ++end;
    return at(end) == ')' ? token(Kind::parameter, end + 1) : token(Kind::illegal, end);
  }

  std::string_view text_;
};

// Returns the offset of the first byte from `at` on that is neither white space nor in a comment.
[[gnu::always_inline]] inline std::size_t skip_sql_blanks(std::string_view sql, std::size_t at) {
  while (at < sql.size() && has_byte_class(sql[at], kBlankStartByte)) {
    const std::size_t size =
        sql[at] == ' ' ? 1 : TokenReader(sql.data() + at, sql.size() - at).blank().text.size();
    if (size == 0) break;
    at += size;
  }
  return at;
}

[[gnu::noinline]] std::string_view skip_empty_statements(std::string_view sql) {
  std::size_t at = skip_sql_blanks(sql, 0);
  while (at < sql.size() && sql[at] == ';') at = skip_sql_blanks(sql, at + 1);
  return sql.substr(at);
}

}  // namespace

std::string_view SqlToken::missing() const {
  if (!is_unfinished) return {};
  if (kind == Kind::comment) return text.front() == '-' ? "\n" : "*/";
  if (text.front() == '[') return "]";
  return text.front() == '"' ? "\"" : text.front() == '`' ? "`" : "'";
}

SqlToken first_sql_token(std::string_view sql) {
  if (sql.empty()) return {.text = sql};
  const TokenReader reader(sql.data(), sql.size());
  const SqlToken blank = reader.blank();
  return blank.text.empty() ? reader.other() : blank;
}

std::string_view SqlTokens::next() {
  begin_ = end_ = skip_sql_blanks(sql_, end_);
  if (begin_ == sql_.size()) {
    kind_ = SqlToken::Kind::end;
    return {sql_.data() + begin_, 0};
  }
  const SqlToken token = TokenReader(sql_.data() + begin_, sql_.size() - begin_).other();
  kind_ = token.kind;
  end_ += token.text.size();
  return token.text;
}

std::string_view next_token(std::string_view& sql) {
  SqlTokens tokens(sql);
  const std::string_view token = tokens.next();
  sql.remove_prefix(tokens.end());
  return token;
}

std::string_view skip_to_statement(std::string_view sql) {
  // Most statements begin with their first keyword.
  if (sql.empty() || (sql[0] != ';' && !has_byte_class(sql[0], kBlankStartByte))) return sql;
  return skip_empty_statements(sql);
}

bool is_sql_space(char c) {
  return has_byte_class(c, kSpaceByte);
}

bool is_in_sql_name(char c) {
  return has_byte_class(c, kNameByte);
}

bool is_keyword(std::string_view token, std::string_view word) {
  return token.size() == word.size() &&
         std::equal(token.begin(), token.end(), word.begin(),
                    [](char given, char lower) { return ascii_lower(given) == lower; });
}

bool is_one_of(std::string_view token, std::initializer_list<std::string_view> words) {
  for (const std::string_view word : words)
    if (is_keyword(token, word)) return true;
  return false;
}

bool is_named(std::string_view token, std::string_view name) {
  if (!is_in_quotes(token)) return is_keyword(token, name);
  // Only a name that has quotes of its own is spelled differently inside quotes.
  return name.contains(token.back()) ? bare_name(token) == name
                                     : is_keyword(token.substr(1, token.size() - 2), name);
}

bool is_in_quotes(std::string_view token) {
  if (token.size() < 2) return false;
  const char first = token.front();
  if (first == '[') return token.back() == ']';
  return (first == '\'' || first == '"' || first == '`') && token.back() == first;
}

std::string unquoted(std::string_view token) {
  if (!is_in_quotes(token)) return std::string(token);
  std::string value;
  value.reserve(token.size() - 2);
  for (std::size_t at = 1; at + 1 < token.size(); ++at) {
    value += token[at];
    if (token[at] == token.back() && token[at + 1] == token.back()) ++at;
  }
  return value;
}

std::string bare_name(std::string_view token) {
  std::string name = unquoted(token);
  for (char& c : name) c = ascii_lower(c);
  return name;
}

}  // namespace lockstep
