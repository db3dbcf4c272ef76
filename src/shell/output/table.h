// TablePrinter: rows in columns of equal width, which are known only once all rows are there. What
// is too long to be kept is shown as several tables, one below another.
#pragma once

#include <vector>

#include "shell/output/rows.h"

namespace lockstep::shell {

// A value as it stands in a line or table. Strings are their text, arrays and objects JSON.
std::string cell_text(const Json& cell, const Look& look);

class TablePrinter final : public RowPrinter {
 public:
  // `kept_bytes_max`: what it keeps before it prints, roughly.
  TablePrinter(const Look& look, Output& output, std::size_t kept_bytes_max = 64u << 20)
      : look_(look), output_(output), kept_bytes_max_(kept_bytes_max) {}
  void begin(const Json& columns) override;
  void row(const Json& cells) override;
  void end() override;

 private:
  struct Borders;
  [[nodiscard]] const Borders& borders() const;
  [[nodiscard]] std::vector<std::string> lines(std::string_view text) const;
  void add(const std::string& text, std::size_t column);
  void print_rule(std::string_view left, std::string_view middle, std::string_view right);
  void print_row(std::size_t first, Colour colour);

  const Look& look_;
  Output& output_;
  const std::size_t kept_bytes_max_;
  std::size_t kept_bytes_ = 0;
  std::vector<std::size_t> widths_;  // of each column
  std::vector<std::string> cells_;   // the names, then row after row
  std::vector<bool> nulls_;          // which of them are NULL
};

}  // namespace lockstep::shell
