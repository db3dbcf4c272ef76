#include "shell/util/csv.h"

#include <utility>

namespace lockstep::shell {

std::optional<CsvRecord> CsvReader::next(bool last) {
  if (at_ > (1u << 20)) text_.erase(0, std::exchange(at_, 0));
  while (at_ < text_.size()) {
    CsvRecord record{.fields = std::vector<CsvField>(1), .line = line_};
    if (!read(record, last)) return std::nullopt;
    const CsvField& first = record.fields.front();
    const bool is_empty = record.fields.size() == 1 && first.text.empty() && !first.quoted;
    if (!is_empty || keeps_empty_lines_) return record;
  }
  return std::nullopt;
}

// False: its end is still to come.
bool CsvReader::read(CsvRecord& record, bool last) {
  std::uint64_t lines = 0;
  bool in_quotes = false;
  std::size_t at = at_;
  for (; at < text_.size(); ++at) {
    const char c = text_[at];
    CsvField& field = record.fields.back();
    if (in_quotes) {
      if (c == '\n') ++lines;
      if (c != '"') {
        field.text += c;
        continue;
      }
      if (at + 1 == text_.size() && !last) return false;  // Perhaps the first of two.
      if (at + 1 < text_.size() && text_[at + 1] == '"') {
        field.text += c;
        ++at;
      } else {
        in_quotes = false;
      }
    } else if (c == '"' && field.text.empty() && !field.quoted) {
      in_quotes = field.quoted = true;
    } else if (c == ',') {
      record.fields.emplace_back();
    } else if (c == '\n') {
      break;
    } else if (c == '\r' && (at + 1 == text_.size() || text_[at + 1] == '\n')) {
      if (at + 1 == text_.size() && !last) return false;
    } else {
      field.text += c;
    }
  }
  const bool ended = at < text_.size();
  if (!ended && !last) return false;
  open_ = in_quotes;
  at_ = ended ? at + 1 : at;
  line_ += lines + (ended ? 1 : 0);
  return true;
}

}  // namespace lockstep::shell
