#include "shell/util/splitter.h"

#include <algorithm>

#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

bool is_space(char c) {
  return c == ' ' || (c >= '\t' && c <= '\r');
}

bool is_word(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == '$' || static_cast<unsigned char>(c) >= 0x80;
}

}  // namespace

void Splitter::add(std::string_view text) {
  // What was taken is forgotten here, not with each statement of a long text.
  const std::size_t done = std::min(at_, start_);
  text_.erase(0, done);
  at_ -= done;
  if (start_ != kNone) start_ -= done;
  text_ += text;
}

std::optional<Statement> Splitter::rest() {
  auto statement = scan(true);
  // A text that ends in quotes is sent as it is: the server says what is wrong.
  if (!statement && start_ != kNone) statement = take(text_.size());
  text_.clear();
  at_ = 0;
  start_ = kNone;
  within_ = 0;
  return statement;
}

bool Splitter::is_nested() const {
  const bool in_trigger = trigger_ == Trigger::body || trigger_ == Trigger::body_semicolon ||
                          trigger_ == Trigger::body_end;
  return (within_ != 0 && within_ != '\n') || parentheses_ > 0 || in_trigger;
}

std::optional<Statement> Splitter::scan(bool last) {
  while (at_ < text_.size()) {
    if (within_ != 0) {
      if (!skip_quoted(last)) return std::nullopt;
      continue;
    }
    const char c = text_[at_];
    const bool may_open_comment = c == '-' || c == '/';
    if (may_open_comment && at_ + 1 == text_.size() && !last) return std::nullopt;
    if (may_open_comment && at_ + 1 < text_.size()) {
      const char after = text_[at_ + 1];
      if (c == '-' && after == '-') {
        open('\n', 2);
        continue;
      }
      if (c == '/' && after == '*') {
        open('*', 2);
        continue;
      }
    }
    if (is_space(c)) {
      if (c == '\n') ++line_;
      ++at_;
      continue;
    }
    if (c == ';') {
      ++at_;
      if (!ends_here()) continue;
      if (auto statement = take(at_ - 1)) return statement;
      continue;
    }
    if (start_ == kNone) {
      start_ = at_;
      start_line_ = line_;
    }
    if (is_word(c)) {
      std::size_t end = at_ + 1;
      while (end < text_.size() && is_word(text_[end])) ++end;
      // The word may go on in what is still to come.
      if (end == text_.size() && !last) return std::nullopt;
      see_word(std::string_view(text_).substr(at_, end - at_));
      at_ = end;
      continue;
    }
    see_other();
    if (c == '(') ++parentheses_;
    if (c == ')') --parentheses_;
    if (c == '\'' || c == '"' || c == '`' || c == '[') {
      open(c == '[' ? ']' : c, 1);
    } else {
      ++at_;
    }
  }
  return std::nullopt;
}

void Splitter::open(char closing, std::size_t bytes) {
  within_ = closing;
  at_ += bytes;
}

// Moves behind what ends the quotes. False: that is still to come. Two quotes, which stand for one
// in a string, are an end and a beginning.
bool Splitter::skip_quoted(bool last) {
  const std::size_t found = within_ == '*' ? text_.find("*/", at_) : text_.find(within_, at_);
  std::size_t end = found + (within_ == '*' ? 2 : 1);
  if (found == std::string::npos) {
    // The star may be the first half of the end.
    end = within_ == '*' && text_.back() == '*' && !last ? text_.size() - 1 : text_.size();
    end = std::max(end, at_);
  }
  line_ += static_cast<std::uint64_t>(std::count(text_.begin() + static_cast<std::ptrdiff_t>(at_),
                                                 text_.begin() + static_cast<std::ptrdiff_t>(end),
                                                 '\n'));
  at_ = end;
  if (found == std::string::npos) return false;
  within_ = 0;
  return true;
}

void Splitter::see_word(std::string_view word) {
  switch (trigger_) {
    case Trigger::start:  // EXPLAIN QUERY PLAN CREATE TEMP TRIGGER
      if (same_word(word, "create")) {
        trigger_ = Trigger::create;
      } else if (!same_word(word, "explain") && !same_word(word, "query") &&
                 !same_word(word, "plan")) {
        trigger_ = Trigger::none;
      }
      return;
    case Trigger::create:
      if (same_word(word, "trigger")) {
        trigger_ = Trigger::head;
      } else if (!same_word(word, "temp") && !same_word(word, "temporary")) {
        trigger_ = Trigger::none;
      }
      return;
    case Trigger::head:
      if (same_word(word, "begin")) trigger_ = Trigger::body;
      return;
    case Trigger::body_semicolon:
      trigger_ = same_word(word, "end") ? Trigger::body_end : Trigger::body;
      return;
    case Trigger::body_end:
      trigger_ = Trigger::body;
      return;
    case Trigger::body:
    case Trigger::none:
      return;
  }
}

void Splitter::see_other() {
  if (trigger_ == Trigger::start || trigger_ == Trigger::create) trigger_ = Trigger::none;
  if (trigger_ == Trigger::body_semicolon || trigger_ == Trigger::body_end)
    trigger_ = Trigger::body;
}

// Whether the semicolon before at_ ends the statement.
bool Splitter::ends_here() {
  if (trigger_ == Trigger::body || trigger_ == Trigger::body_semicolon) {
    trigger_ = Trigger::body_semicolon;
    return false;
  }
  return true;
}

std::optional<Statement> Splitter::take(std::size_t end) {
  trigger_ = Trigger::start;
  parentheses_ = 0;
  if (start_ == kNone) return std::nullopt;
  const std::string_view sql = trimmed(std::string_view(text_).substr(start_, end - start_));
  start_ = kNone;
  return Statement{std::string(sql), start_line_};
}

}  // namespace lockstep::shell
