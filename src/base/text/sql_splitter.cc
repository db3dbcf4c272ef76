#include "base/text/sql_splitter.h"

#include <algorithm>
#include <utility>

namespace lockstep {
namespace {

// More text could change a finished token that only `after` follows. That includes "1e" before a
// sign, and "$a" before a colon.
bool may_grow(std::string_view token, std::string_view after) {
  return token != ";" && (after.empty() || after == "+" || after == "-" || after == ":");
}

}  // namespace

bool StatementEnd::advance(std::string_view token) {
  using enum State;
  if (token == ";") {
    if (state_ == trigger || state_ == trigger_semicolon) {
      state_ = trigger_semicolon;
      return false;
    }
    if (open_parentheses_ > 0) return false;
    state_ = start;
    return true;
  }
  switch (state_) {
    case start:
      state_ = is_keyword(token, "create")    ? create
               : is_keyword(token, "explain") ? explain
                                              : plain;
      break;
    case explain:
      if (is_keyword(token, "create"))
        state_ = create;
      else if (is_one_of(token, {"explain", "temp", "temporary", "trigger", "end"}))
        state_ = plain;
      break;
    case create:
      if (is_keyword(token, "trigger"))
        state_ = trigger;
      else if (is_keyword(token, "virtual"))
        state_ = virtual_table;
      else if (!is_one_of(token, {"temp", "temporary"}))
        state_ = plain;
      break;
    case virtual_table:
      if (token == "(") ++open_parentheses_;
      if (token == ")" && open_parentheses_ > 0) --open_parentheses_;
      break;
    case trigger_semicolon:
      state_ = is_keyword(token, "end") ? trigger_end : trigger;
      break;
    case trigger_end:
      state_ = trigger;
      break;
    case plain:
    case trigger:
      break;
  }
  return false;
}

std::optional<SqlSpan> find_statement(std::string_view sql) {
  SqlTokens tokens(sql);
  std::string_view token = tokens.next();
  while (token == ";") token = tokens.next();
  if (token.empty()) return std::nullopt;
  SqlSpan span{.begin = tokens.begin()};
  for (StatementEnd end; !token.empty(); token = tokens.next()) {
    span.end = tokens.end();
    span.has_semicolon = end.is_at(token);
    if (span.has_semicolon) break;
  }
  return span;
}

void SqlSplitter::add(std::string_view text) {
  // Text that has been taken is dropped here, and not after each statement of a long piece.
  const std::size_t done = std::min(at_, start_);
  text_.erase(0, done);
  at_ -= done;
  if (start_ != kNone) start_ -= done;
  if (semicolon_ != kNone) semicolon_ -= done;
  text_ += text;
}

std::optional<SplitStatement> SqlSplitter::rest() {
  std::optional<SplitStatement> statement = scan(true);
  // A statement that ends inside quotes is returned as it is, and SQLite reports the error.
  if (!statement) statement = take(text_.size());
  text_.clear();
  at_ = 0;
  closing_ = {};
  return statement;
}

bool SqlSplitter::is_nested() const {
  return (!closing_.empty() && closing_ != "\n") || open_parentheses_ > 0 || end_.is_in_trigger();
}

bool SqlSplitter::can_end() const {
  if (!closing_.empty() && closing_ != "\n") return false;
  return end_.is_in_module_arguments() || StatementEnd(end_).is_at(";");
}

std::optional<SplitStatement> SqlSplitter::scan(bool is_last) {
  if (!finish_token()) return std::nullopt;
  const std::size_t base = at_;
  const std::string_view text = std::string_view(text_).substr(base);
  // `at_` follows only where the line is needed.
  for (SqlTokens tokens(text);;) {
    const std::size_t previous_end = base + tokens.end();
    const std::string_view token = tokens.next();
    const std::size_t begin = base + tokens.begin();
    if (token.empty() || semicolon_ != kNone) {
      move_to(previous_end);
      if (read_blanks(begin)) return take(semicolon_);
      if (token.empty()) return std::nullopt;
    }
    if (text.size() - tokens.end() <= 1) {
      closing_ = first_sql_token(token).missing();
      if (!is_last && closing_.empty() && may_grow(token, text.substr(tokens.end()))) {
        move_to(begin);
        return std::nullopt;
      }
    }
    if (end_.is_at(token)) {
      move_to(begin + 1);
      if (auto statement = take(begin)) return statement;
      continue;
    }
    if (start_ == kNone) {
      move_to(begin);
      start_ = begin;
      start_line_ = line_;
    }
    semicolon_ = end_.is_in_module_arguments() && token == ";" ? begin : kNone;
    if (token.front() == '(') ++open_parentheses_;
    if (token.front() == ')') --open_parentheses_;
  }
}

// Reads the white space and comments before `end`. Returns true at the end of a line whose last
// token is a semicolon in module arguments.
bool SqlSplitter::read_blanks(std::size_t end) {
  while (at_ < end) {
    const SqlToken blank = first_sql_token(std::string_view(text_).substr(at_));
    if (blank.is_unfinished) {
      closing_ = blank.missing();
      // A last star may begin the end of the comment, unless it is the one that has opened it.
      const bool has_star = closing_ == "*/" && blank.text.size() > 2 && blank.text.back() == '*';
      move_to(has_star ? end - 1 : end);
      return false;
    }
    move_to(at_ + blank.text.size());
    if (semicolon_ != kNone && blank.kind == SqlToken::Kind::space && blank.text.contains('\n'))
      return true;
  }
  return false;
}

// Reads the rest of a token that an earlier piece has begun. Returns false if it goes on. A doubled
// quote may be read as the end of one token and the start of another, which moves no semicolon.
bool SqlSplitter::finish_token() {
  if (closing_.empty()) return true;
  const std::size_t found = text_.find(closing_, at_);
  if (found == std::string::npos) {
    // The last byte may be the star of "*/".
    move_to(std::max(at_, text_.size() - std::min(text_.size(), closing_.size() - 1)));
    return false;
  }
  const std::string_view closing = std::exchange(closing_, {});
  move_to(closing == "\n" ? found : found + closing.size());
  return true;
}

void SqlSplitter::move_to(std::size_t offset) {
  const std::string_view passed = std::string_view(text_).substr(at_, offset - at_);
  for (auto at = passed.find('\n'); at != std::string_view::npos; at = passed.find('\n', at + 1))
    ++line_;
  at_ = offset;
}

std::optional<SplitStatement> SqlSplitter::take(std::size_t end) {
  end_ = {};
  open_parentheses_ = 0;
  semicolon_ = kNone;
  if (start_ == kNone) return std::nullopt;
  const std::size_t begin = std::exchange(start_, kNone);
  while (is_sql_space(text_[end - 1])) --end;
  return SplitStatement{.sql = text_.substr(begin, end - begin), .line = start_line_};
}

}  // namespace lockstep
