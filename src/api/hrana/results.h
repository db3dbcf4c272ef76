// The JSON of what statements return. Pure; any thread.
//
// An integer is a string of digits, and a blob is base64 without padding. An infinite float is
// 1e999 or -1e999. In text, each byte that is not valid UTF-8 becomes U+FFFD. With
// `has_exact_text`, such a value also has its bytes in base64.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "sql/stream.h"

namespace lockstep::api::hrana {

struct ResultFormat {
  bool wants_rows = true;
  std::optional<std::size_t> cursor_step = {};  // If set, the result is a cursor's entries.
  std::size_t bytes_max = SIZE_MAX;
  bool updates_or_deletes = false;  // The statement is an UPDATE or a DELETE.
  bool has_exact_text = false;
  bool has_origins = false;  // A description names the origin of each column, if that is known.
  bool is_plain = false;     // The form of POST /, in which values are plain JSON.
};

// Appends the JSON object that has the value and its type.
void append_typed_value(std::string& out, const sql::Cell& cell, bool has_exact_text);

// Returns a StmtResult, a DescribeResult if the outcome has a description, or the lines of a
// cursor. Returns nullopt if that is longer than `bytes_max`.
std::optional<std::string> render_result(const sql::StatementOutcome& outcome,
                                         const ResultFormat& format);

// An estimate of the memory that the outcome and its JSON take together. It looks at 1,024 values
// at most.
std::uint64_t weight_of(const sql::StatementOutcome& outcome);

}  // namespace lockstep::api::hrana
