// A program is a short transaction whose later statements depend on the results of its earlier
// ones. A client runs it against the cluster, and program_oracle.h runs it again on plain SQLite.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/clients/hrana/call.h"

namespace lockstep::sim::hrana {

// The SQL of a step can use these parameters:
//
//   :op     the tag, a number that no other statement of any run has
//   :row    one of the few rows that the clients compete for
//   :topic  a value that the runs of one burst share
//   :key    the rowid of the run's first INSERT
//   :val    the last value that the run has read
struct ProgramStep {
  // Whether the last unconditional write must have changed a row.
  enum class When : std::uint8_t { always, changed, unchanged };
  std::string_view sql;
  When when = When::always;
};

// Every run executes a write with :op, which identifies the run in the log. No result shows a
// generated key or a time.
struct Program {
  std::vector<ProgramStep> steps;
  // A read that precedes the transaction and provides the first :val.
  std::string_view lookup = {};
  bool needs_foreign_keys = false;
  // No other run changes what it reads or writes, so as a concurrent one it must not conflict.
  bool is_independent = false;

  // Whether it can be one request to /db/execute, because no statement needs a result.
  [[nodiscard]] bool fits_one_request() const;
};

struct ProgramInputs {
  std::size_t run = 0;  // A unique number, from which the tags are derived.
  std::int64_t row = 1;
  std::int64_t topic = 1;
  std::int64_t value = 0;
  bool is_inline = false;  // The parameters are literals in the text.
};

// The number of the run that has sent the statement, if it has a tag.
std::optional<std::size_t> run_of(const Statement& statement);
// The last value of the first row, or 0. It is reduced so that it cannot be taken for a tag.
std::int64_t value_of(const Outcome& outcome);

// Produces the statements of one run, from the results of the earlier ones.
class ProgramCursor {
 public:
  // `program` outlives it.
  ProgramCursor(const Program& program, const ProgramInputs& inputs)
      : program_(&program), inputs_(inputs) {}

  [[nodiscard]] bool is_done() const { return position_ == program_->steps.size(); }
  // Precondition of these three: !is_done().
  [[nodiscard]] Statement statement() const { return bind(program_->steps[position_].sql); }
  [[nodiscard]] std::int64_t tag() const;
  void advance(const Outcome& outcome);
  // Replaces the parameters in any SQL.
  [[nodiscard]] Statement bind(std::string_view sql) const;

 private:
  const Program* program_;
  ProgramInputs inputs_;
  std::size_t position_ = 0;
  std::optional<std::int64_t> key_;
  bool has_changed_ = false;
};

}  // namespace lockstep::sim::hrana
