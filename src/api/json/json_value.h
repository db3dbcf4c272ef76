// One cell as JSON (contract: docs/reference/http-api.md, "Values"): decided by the value's storage
// class and the column's declared type.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "sql/result.h"

namespace lockstep::api {

// What a declared type (lower case) means for the cells of its column.
enum class ColumnClass {
  plain,      // BLOBs as base64 (or arrays)
  text_like,  // BLOBs as strings; also columns without a declared type
  boolean,    // INTEGERs as true and false
  timestamp,  // INTEGERs and TEXTs as RFC 3339
};
ColumnClass classify_column(std::string_view decltype_lower);

// The type shown for a column without a declared one, from its cell in the first row.
std::string_view inferred_type(const sql::Cell& cell);

// How a long value is written.
enum class ValueForm { text, base64, byte_array };
// The length of a first piece of about `size` bytes that can be written apart from the others.
std::size_t piece_length(std::string_view bytes, std::size_t size, ValueForm form);
// Appends a piece, without what stands around the whole value, and between pieces of an array.
void append_piece(std::string& out, std::string_view piece, ValueForm form);

// Appends the cell, or a part of it and fails. Errc::invalid: JSON has no form for it (an
// infinity), nor has the response. Errc::refused: it is a date that has none (see go_time.h), which
// is an error of its statement.
Status append_cell(std::string& out, const sql::Cell& cell, ColumnClass column, bool blob_array);

// Appends a REAL so that it never reads as an integer: 1.0, 1e+21, and 1e999 for infinity.
void append_stored_real(std::string& out, double value);

}  // namespace lockstep::api
