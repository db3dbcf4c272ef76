#include "shell/sql/kept_results.h"

#include <string>
#include <utility>

#include "base/utf8.h"

namespace lockstep::shell {

void KeptResults::begin_rows(const Json& columns) {
  keep(Part::columns, columns);
}

void KeptResults::row(const Json& cells) {
  keep(Part::row, cells);
}

Status KeptResults::statement(const Json& result) {
  keep(Part::end, result);
  return {};
}

void KeptResults::keep(Part part, const Json& value) {
  // JSON has no form for a text that is not UTF-8.
  std::string text = static_cast<char>(part) + to_valid_utf8(to_text(value));
  if (part != Part::end) row_bytes_ += text.size();
  if (status_) status_ = spool_.add({{client::Value::Type::blob, std::move(text)}});
}

Status KeptResults::replay(Results& results) {
  TRY(status_);
  for (client::Row kept;;) {
    TRY_ASSIGN(const bool has_more, spool_.next(kept));
    if (!has_more) return {};
    const std::string_view text = kept.front().bytes;
    TRY_ASSIGN(const Json value, parse_json(text.substr(1)));
    switch (static_cast<Part>(text.front())) {
      case Part::columns:
        results.begin_rows(value);
        break;
      case Part::row:
        results.row(value);
        break;
      case Part::end:
        TRY(results.statement(value));
        break;
    }
  }
}

}  // namespace lockstep::shell
