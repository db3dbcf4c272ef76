// ResultsReader: the answer of /db/query, /db/execute and /db/request, as it comes: rows are handed
// on one by one, so that a long result needs no memory here.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "shell/util/json.h"

namespace lockstep::shell {

class Results {
 public:
  virtual ~Results() = default;
  // Before the first row of a statement, and for one without rows before its end.
  virtual void begin_rows(const Json& columns) = 0;
  virtual void row(const Json& cells) = 0;
  // A statement is complete: its object without the rows. A failure ends the request.
  virtual Status statement(const Json& result) = 0;
  // Whether the BLOBs of the current statement become arrays. `usual` is the reader's setting.
  [[nodiscard]] virtual bool wants_blob_arrays(bool usual) const { return usual; }
};

// Discards rows, and fails at the first statement that has an error.
class FirstError final : public Results {
 public:
  void begin_rows(const Json&) override {}
  void row(const Json&) override {}
  Status statement(const Json& result) override;

  std::size_t succeeded = 0;
  bool failed = false;
};

// The first error in a complete response.
Status first_error_in(std::string_view response);

// A transaction in one SQL text that fails is reported as left open, with the statement's error in
// parentheses. This returns that inner error, or else `error` unchanged.
std::string statement_error(const std::string& error);

class ResultsReader {
 public:
  // `results` must live as long as this.
  explicit ResultsReader(Results& results, bool blob_array = false);

  // Errc::invalid: this is not such an answer. What `results` fails with is returned as it is.
  Status put(std::string_view bytes);
  // Errc::refused: the request failed as a whole, with its error. Errc::invalid as above.
  Status finish();
  // The failure of put() or finish() is that of `results`.
  [[nodiscard]] bool was_stopped() const { return !status_; }

 private:
  bool take(const JsonReader::Place& place, Json& value);
  void decode_stored_values(Json& cells) const;

  Results& results_;
  bool blob_array_;
  Json types_;
  Json columns_;        // of the present statement
  bool begun_ = false;  // its begin_rows() was called
  Status status_;
  JsonReader reader_;
};

}  // namespace lockstep::shell
