// RowPrinter: rows as a person or a program wants them, one class of modes each. Values are shown
// as the server sent them; for a terminal, and in tables, without what it would obey.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "shell/output/output.h"
#include "shell/util/json.h"

namespace lockstep::shell {

enum class Mode {
  column,    // a table of + - |
  box,       // a table of Unicode's lines
  markdown,  // a table for a page
  csv,       // RFC 4180 with \n; NULL is the bare word
  tabs,      // values with tabs between them
  list,      // values with | between them
  line,      // NAME = VALUE, a line each
  json,      // an array of objects
  text,      // only the values, each on its own; not for users
};
std::optional<Mode> parse_mode(std::string_view name);
std::string_view name_of(Mode mode);
// "column, box, ..."
std::string all_modes();

struct Look {
  Mode mode = Mode::column;
  bool headers = true;
  std::string null = "NULL";
};

class RowPrinter {
 public:
  virtual ~RowPrinter() = default;
  // An array of names, then one of values for each row, then the end.
  virtual void begin(const Json& columns) = 0;
  virtual void row(const Json& cells) = 0;
  virtual void end() = 0;
};

// `look` and `output` must live as long as the printer.
std::unique_ptr<RowPrinter> make_row_printer(const Look& look, Output& output);

}  // namespace lockstep::shell
