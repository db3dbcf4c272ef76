#include "sql/restore/statement_reader.h"

#include <algorithm>

namespace lockstep::sql {

void StatementReader::count_lines(std::size_t end) {
  const std::string_view passed = std::string_view(text_).substr(counted_, end - counted_);
  line_ += static_cast<std::uint64_t>(std::ranges::count(passed, '\n'));
  counted_ = end;
}

Status StatementReader::read_more() {
  count_lines(next_);
  text_.erase(0, next_);
  next_ = counted_ = 0;
  if (text_.size() > limits_.statement_bytes_max)
    return fail(Errc::invalid, "the statement on line " + std::to_string(line_) +
                                   " is longer than " +
                                   std::to_string(limits_.statement_bytes_max) +
                                   " bytes; nothing was loaded. Split it, or load a SQLite file");
  // An unfinished statement is scanned again from its start, so doubling keeps the work linear.
  const std::size_t wanted = std::min(2 * text_.size(), limits_.statement_bytes_max);
  for (bool is_enough = false; !is_enough;) {
    TRY(decoder_.read(limits_.chunk_bytes, text_));
    is_enough = decoder_.at_end() || text_.size() >= wanted;
  }
  return {};
}

Result<std::optional<ScriptStatement>> StatementReader::next() {
  for (;;) {
    const auto statement = Script(std::string_view(text_).substr(next_)).next();
    if (statement && (statement->has_semicolon || decoder_.at_end())) {
      count_lines(next_ + statement->offset);
      next_ = counted_ + statement->text.size();
      return statement;
    }
    if (decoder_.at_end()) return std::nullopt;
    if (statement) next_ += statement->offset;
    TRY(read_more());
  }
}

}  // namespace lockstep::sql
