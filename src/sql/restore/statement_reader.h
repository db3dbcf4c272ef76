// Reads the statements of an SQL file one by one. It holds one chunk of the file in memory, or the
// current statement if that is longer.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sql/restore/text_encoding.h"
#include "sql/util/script.h"

namespace lockstep::sql {

struct StatementReaderLimits {
  std::size_t chunk_bytes = 256U << 10U;
  std::size_t statement_bytes_max = 64U << 20U;  // SQLITE_LIMIT_SQL_LENGTH of a connection.
};

class StatementReader {
 public:
  // `file` outlives it.
  explicit StatementReader(env::File& file, StatementReaderLimits limits = {})
      : decoder_(file), limits_(limits) {}

  // The statement is valid until the next call. Nullopt: the end. Errc::invalid: it is too long, or
  // TextDecoder refuses the file.
  Result<std::optional<ScriptStatement>> next();
  // The line, from 1, on which the last statement begins.
  [[nodiscard]] std::uint64_t line() const { return line_; }
  [[nodiscard]] const TextDecoder& decoder() const { return decoder_; }

 private:
  void count_lines(std::size_t end);
  Status read_more();

  TextDecoder decoder_;
  const StatementReaderLimits limits_;
  std::string text_;
  std::size_t next_ = 0;     // Where in `text_` the next statement is looked for.
  std::size_t counted_ = 0;  // The place in `text_` that `line_` is of.
  std::uint64_t line_ = 1;
};

}  // namespace lockstep::sql
