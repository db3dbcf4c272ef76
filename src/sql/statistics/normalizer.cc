#include "sql/statistics/normalizer.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <initializer_list>

#include "base/bugs.h"

namespace lockstep::sql {
namespace {

using namespace std::string_view_literals;

// What a byte can begin. The first three may also continue a name.
enum class Lead : std::uint8_t {
  letter,
  digit,
  dollar,
  space,
  parameter,
  string,
  double_quote,
  name_quote,
  open,
  close,
  ambiguous,  // A comment, a number or an operator.
  other,
  end,
};

constexpr std::array<Lead, 256> kLeads = [] {
  std::array<Lead, 256> leads{};
  const auto set = [&](std::string_view bytes, Lead lead) {
    for (const char c : bytes) leads.at(static_cast<unsigned char>(c)) = lead;
  };
  std::fill_n(leads.begin(), 128, Lead::other);
  set("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_", Lead::letter);
  set("0123456789", Lead::digit);
  set("$", Lead::dollar);
  set(" \t\n\v\f\r", Lead::space);
  set("?:@#", Lead::parameter);
  set("'", Lead::string);
  set("\"", Lead::double_quote);
  set("`[", Lead::name_quote);
  set("(", Lead::open);
  set(")", Lead::close);
  set("-+/.", Lead::ambiguous);
  leads[0] = Lead::end;
  return leads;
}();

constexpr std::string_view kList = "(...)";
constexpr std::string_view kCut = "...";
constexpr char kCaseBit = 0x20;

Lead lead_of(char c) {
  return kLeads[static_cast<unsigned char>(c)];
}

bool continues_name(char c) {
  return lead_of(c) <= Lead::dollar;
}

// `keyword` has only lower-case letters.
bool is_keyword(std::string_view word, std::string_view keyword) {
  if (word.size() != keyword.size()) return false;
  for (std::size_t i = 0; i < word.size(); ++i)
    if ((word[i] | kCaseBit) != keyword[i]) return false;
  return true;
}

bool is_any_keyword(std::string_view word, std::initializer_list<std::string_view> keywords) {
  return std::ranges::any_of(keywords, [word](auto each) { return is_keyword(word, each); });
}

bool is_listed(std::string_view name, std::string_view names) {
  const auto folded = [](char c) { return c >= 'A' && c <= 'Z' ? c | kCaseBit : c; };
  for (std::size_t end = 0; (end = names.find('\0')) != std::string_view::npos;
       names.remove_prefix(end + 1))
    if (std::ranges::equal(name, names.substr(0, end), {}, folded, folded)) return true;
  return false;
}

// Each of these returns the end of the token that begins at `at`, as SQLite's tokenizer finds it.

const char* after_name(const char* at) {
  while (continues_name(*at)) ++at;
  return at;
}

const char* after_quoted(const char* at) {
  const char quote = *at == '[' ? ']' : *at;
  for (;;) {
    const char* const found = std::strchr(at + 1, quote);
    if (found == nullptr) return at + std::strlen(at);
    at = found + 1;
    if (quote == ']' || *at != quote) return at;
  }
}

const char* after_number(const char* at) {
  at = after_name(at);
  if (*at == '.') at = after_name(at + 1);
  const bool has_signed_exponent =
      (*at == '+' || *at == '-') && (at[-1] | kCaseBit) == 'e' && lead_of(at[1]) == Lead::digit;
  return has_signed_exponent ? after_name(at + 1) : at;
}

// A name may have Tcl's forms, `$a::b` and `$a(anything)`.
const char* after_parameter(const char* at) {
  if (*at++ == '?') {
    while (lead_of(*at) == Lead::digit) ++at;
    return at;
  }
  for (at = after_name(at); at[0] == ':' && at[1] == ':';) at = after_name(at + 2);
  if (*at != '(') return at;
  while (*at != '\0' && *at != ')' && lead_of(*at) != Lead::space) ++at;
  return *at == ')' ? at + 1 : at;
}

// Returns `at` if no comment begins there.
const char* after_comment(const char* at) {
  const bool is_line = at[0] == '-' && at[1] == '-';
  if (!is_line && (at[0] != '/' || at[1] != '*')) return at;
  const char* const found = std::strstr(at + 2, is_line ? "\n" : "*/");
  if (found == nullptr) return at + std::strlen(at);
  return found + (is_line ? 1 : 2);
}

const char* after_spaces(const char* at) {
  while (lead_of(*at) == Lead::space) ++at;
  return at;
}

bool begins_number(const char* at) {
  return lead_of(at[*at == '.' ? 1 : 0]) == Lead::digit;
}

bool begins_blob(const char* at) {
  return (at[0] | kCaseBit) == 'x' && at[1] == '\'';
}

// Returns null if no literal or parameter begins at `at`.
const char* after_value(const char* at) {
  switch (lead_of(*at)) {
    case Lead::digit:
      return after_number(at);
    case Lead::dollar:
    case Lead::parameter:
      return after_parameter(at);
    case Lead::string:
    case Lead::double_quote:
      return after_quoted(at);
    case Lead::ambiguous:
      if (*at == '-' || *at == '+') ++at;
      return begins_number(at) ? after_number(at) : nullptr;
    case Lead::letter: {
      if (begins_blob(at)) return after_quoted(at + 1);
      const char* const end = after_name(at);
      return is_any_keyword({at, end}, {"null", "true", "false"}) ? end : nullptr;
    }
    default:
      return nullptr;
  }
}

// Returns null unless the parenthesis at `at` holds only values.
const char* after_list(const char* at) {
  do {
    at = after_value(after_spaces(at + 1));
    if (at == nullptr) return nullptr;
    at = after_spaces(at);
  } while (*at == ',');
  return *at == ')' ? at + 1 : nullptr;
}

// One statement's way through the normalizer. It looks back at its own output for context, so that
// an ordinary word costs only its copy.
class NormalizerPass {
 public:
  // The byte before `out` is a space.
  NormalizerPass(const char* sql, std::string_view names, char* out, std::size_t capacity)
      : in_(sql), names_(names), capacity_(capacity), begin_(out), out_(out) {}

  std::string_view run() {
    while (*in_ != '\0') take_token();
    while (out_ > begin_ && (out_[-1] == ' ' || out_[-1] == ';')) --out_;
    if (is_cut_) out_ = std::ranges::copy(kCut, out_).out;
    return {begin_, out_};
  }
  [[nodiscard]] bool is_cut() const { return is_cut_; }

 private:
  enum class Place : std::uint8_t {
    body,
    start,           // The kind of statement is not known yet.
    insert_target,   // A parenthesis would begin the list of columns.
    insert_columns,  // Only names can occur.
    keywords_only,   // Every other word is an argument.
    before_arguments,
  };

  void take_token() {
    switch (lead_of(*in_)) {
      case Lead::letter:
        return take_word();
      case Lead::space:
        return put_space(in_ + 1);
      case Lead::digit:
        return put_value(after_number(in_));
      case Lead::dollar:
      case Lead::parameter:
        return put_value(after_parameter(in_));
      case Lead::string:
        return put_value(after_quoted(in_));
      case Lead::double_quote:
      case Lead::name_quote:
        return take_quoted();
      case Lead::open:
        return take_open();
      case Lead::close:
        return take_close();
      case Lead::ambiguous:
        return take_ambiguous();
      default:
        if (place_ == Place::before_arguments && *in_ == '=') return put("= ?", "");
        if (place_ == Place::start && *in_ == ';') return put_space(in_ + 1);
        return copy(in_ + 1);
    }
  }

  // Appends `text`, and goes on reading at `next`.
  void put(std::string_view text, const char* next) {
    if (text.size() + kCut.size() + static_cast<std::size_t>(out_ - begin_) > capacity_) {
      is_cut_ = true;
      in_ = "";
      return;
    }
    std::memcpy(out_, text.data(), text.size());
    out_ += text.size();
    in_ = next;
  }
  void copy(const char* end) { put({in_, end}, end); }
  void put_value(const char* end) { put("?", end); }
  void put_space(const char* next) {
    if (out_[-1] == ' ')
      in_ = next;
    else
      put(" ", next);
  }

  // The output up to `end`, without a final space.
  [[nodiscard]] std::string_view written(const char* end) const {
    return {begin_, end > begin_ && end[-1] == ' ' ? end - 1 : end};
  }
  // Empty if the last token is no word.
  [[nodiscard]] std::string_view last_word() const {
    const std::string_view text = written(out_);
    std::size_t at = text.size();
    while (at > 0 && continues_name(text[at - 1])) --at;
    return text.substr(at);
  }
  // Whether the output up to `end` ends with `group` and a comma.
  [[nodiscard]] bool follows(std::string_view group, const char* end) const {
    const std::string_view text = written(end);
    return text.ends_with(',') && written(text.data() + text.size() - 1).ends_with(group);
  }

  void take_word() {
    if (begins_blob(in_)) return put_value(after_quoted(in_ + 1));
    // SQLite takes a byte order mark for white space.
    if (in_[0] == '\xEF' && in_[1] == '\xBB' && in_[2] == '\xBF') return put_space(in_ + 3);
    const char* const end = after_name(in_);
    const std::string_view word(in_, end);
    if (place_ != Place::body && !note_word(word)) return put_value(end);
    const bool is_value = is_keyword(word, "true") || is_keyword(word, "false") ||
                          (is_keyword(word, "null") && !is_any_keyword(last_word(), {"is", "not"}));
    return is_value ? put_value(end) : copy(end);
  }

  // Returns whether the word may be shown.
  bool note_word(std::string_view word) {
    if (place_ == Place::start) {
      place_ = place_after(word);
    } else if (place_ == Place::insert_target) {
      if (is_keyword(word, "values") || is_keyword(word, "select") || is_keyword(word, "with") ||
          is_keyword(word, "default"))
        place_ = Place::body;
    } else if (place_ == Place::keywords_only) {
      return is_any_keyword(word, {"savepoint", "transaction", "to", "database", "as", "into"});
    }
    return true;
  }

  static Place place_after(std::string_view word) {
    if (is_keyword(word, "select") || is_keyword(word, "update")) return Place::body;
    if (is_keyword(word, "insert") || is_keyword(word, "replace")) return Place::insert_target;
    if (is_any_keyword(word, {"explain", "query", "plan", "create"})) return Place::start;
    if (is_any_keyword(word, {"pragma", "virtual"})) return Place::before_arguments;
    if (is_any_keyword(word, {"savepoint", "release", "rollback", "attach", "detach", "vacuum"}))
      return Place::keywords_only;
    return Place::body;
  }

  void take_quoted() {
    const char* const end = after_quoted(in_);
    const bool is_shown = place_ != Place::keywords_only && (*in_ != '"' || is_name(end));
    return is_shown ? copy(end) : put_value(end);
  }

  // Whether the token in double quotes, which ends at `end`, is certainly no string.
  [[nodiscard]] bool is_name(const char* end) const {
    if (place_ == Place::insert_target || place_ == Place::insert_columns) return true;
    if (out_[-1] == '.' || (*end == '.' && !begins_number(end))) return true;
    if (LOCKSTEP_BUG(statistics_show_quoted_values)) return true;
    return is_any_keyword(last_word(), {"as", "column"}) ||
           (end - in_ >= 2 && is_listed({in_ + 1, end - 1}, names_));
  }

  void take_ambiguous() {
    if (const char* const end = after_comment(in_); end != in_) return put_space(end);
    const std::string_view before = written(out_);
    const bool may_be_sign = !before.empty() && "(,=<>"sv.contains(before.back());
    const char* const end = *in_ == '.' || may_be_sign ? after_value(in_) : nullptr;
    return end != nullptr ? put_value(end) : copy(in_ + 1);
  }

  void take_open() {
    if (place_ == Place::before_arguments) return put(kList, "");
    if (place_ == Place::insert_target) {
      place_ = Place::insert_columns;
    } else if (take_list()) {
      return;
    }
    if (depth_ < groups_.size()) groups_[depth_] = out_;
    ++depth_;
    copy(in_ + 1);
  }

  // Returns false if the parenthesis begins no list of values.
  bool take_list() {
    const std::string_view word = last_word();
    const bool is_rows = word.empty() ? follows(kList, out_) || written(out_).ends_with('(')
                                      : is_keyword(word, "values");
    if (!is_rows && !is_keyword(word, "in")) return false;
    const char* end = after_list(in_);
    if (end == nullptr) return false;
    while (is_rows) {
      const char* next = after_spaces(end);
      if (*next != ',') break;
      next = after_spaces(next + 1);
      next = *next == '(' ? after_list(next) : nullptr;
      if (next == nullptr) break;
      end = next;
    }
    char* const group = out_;
    put(kList, end);
    drop_if_repeated(group);
    return true;
  }

  void take_close() {
    if (place_ == Place::insert_columns) place_ = Place::body;
    copy(in_ + 1);
    if (depth_ > 0 && --depth_ < groups_.size()) drop_if_repeated(groups_[depth_]);
  }

  // Rows of VALUES that have expressions are no lists, but equal ones are shown once.
  void drop_if_repeated(char* group) {
    if (is_cut_ || !follows({group, out_}, group)) return;
    const std::string_view before = written(group);
    out_ = begin_ + written(before.data() + before.size() - 1).size();
  }

  const char* in_;
  const std::string_view names_;
  const std::size_t capacity_;
  char* const begin_;
  char* out_;
  Place place_ = Place::start;
  bool is_cut_ = false;
  std::size_t depth_ = 0;
  std::array<char*, 8> groups_{};  // Where the outermost open parentheses are in the output.
};

}  // namespace

// Inlining the whole pass keeps its state in registers.
[[gnu::flatten]] std::string_view Normalizer::normalize(const char* sql, std::string_view names) {
  for (;; buffer_.resize(std::min(4 * buffer_.size(), kBytesMax))) {
    NormalizerPass pass(sql, names, buffer_.data() + 1, buffer_.size() - 1);
    const std::string_view text = pass.run();
    if (!pass.is_cut() || buffer_.size() == kBytesMax) return text;
  }
}

}  // namespace lockstep::sql
