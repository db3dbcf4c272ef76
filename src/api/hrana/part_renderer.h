// PartRenderer writes one part of a large result: a JSON array of rows, and a line feed. It returns
// the text in pieces of about 256 KiB, so that a large value is never in memory as JSON, and a
// connection never has to count more than one piece against the memory budget. Pure; any thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "api/json/json_value.h"
#include "sql/result.h"

namespace lockstep::api::hrana {

class PartRenderer {
 public:
  // `rows` outlives it. Values have the forms of api/hrana/results.h.
  PartRenderer(const sql::Rows& rows, bool has_exact_text)
      : rows_(rows), has_exact_text_(has_exact_text) {}

  [[nodiscard]] bool at_end() const { return at_end_; }
  // Precondition: !at_end(). The piece is not empty.
  std::string next_piece();

 private:
  void begin_cell(std::string& out, std::size_t slice_bytes);
  void append_slice(std::string& out, std::size_t slice_bytes);

  const sql::Rows& rows_;
  const bool has_exact_text_;
  std::size_t cells_begun_ = 0;
  std::size_t column_ = 0;  // The column of the next cell.
  // These describe a value that is longer than one slice.
  ValueForm form_ = ValueForm::text;
  std::string_view unwritten_;
  std::string_view exact_bytes_;  // They follow a text that is not UTF-8, in base64.
  bool at_end_ = false;
};

}  // namespace lockstep::api::hrana
