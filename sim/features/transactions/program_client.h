// ProgramClient runs one program at a time, with one statement in each request and a pause before
// it. It reacts to each error as the table in docs/guide/transactions.md says: it sends a statement
// again after SQLITE_BUSY, and runs the transaction again if it had no effect.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "base/rng.h"
#include "sim/clients/answer.h"
#include "sim/features/transactions/application.h"
#include "sim/features/transactions/oracles/program.h"
#include "sim/features/transactions/oracles/program_oracle.h"

namespace lockstep::sim::hrana {

// Whether a request to one of rqlite's endpoints has succeeded with all its statements.
bool has_executed_all(const Answer& answer);

class ProgramClient {
 public:
  // Both references outlive it. It appends its runs to `history`.
  ProgramClient(Shared& shared, ProgramHistory& history, Rng rng)
      : shared_(shared), history_(history), rng_(rng) {}

  [[nodiscard]] bool is_idle() const { return program_ == nullptr; }
  // `program` outlives it. Precondition: is_idle().
  void start(const Program& program, const ProgramInputs& inputs);

 private:
  using Then = std::function<void(const Outcome& outcome)>;

  ProgramRun& run() { return history_.runs[inputs_.run]; }
  void begin_run();
  void send_as_request();
  void look_up();
  void begin_transaction();
  void send_next_statement();
  // Calls `then` if the statement succeeds, and otherwise ends the run.
  void send(Statement statement, Duration pause, Then then, unsigned attempt = 1);
  void on_reply(const Statement& statement, const std::optional<Reply>& reply, const Then& then,
                unsigned attempt);
  void note_commit(const std::optional<Reply>& reply);
  void check_conflict();
  void end_run();
  void close_stream();
  Duration draw_think_time();

  Shared& shared_;
  ProgramHistory& history_;
  Rng rng_;

  const Program* program_ = nullptr;
  ProgramInputs inputs_;
  unsigned runs_left_ = 0;
  std::optional<ProgramCursor> cursor_;

  std::size_t node_ = 0;
  Transcript* stream_ = nullptr;
  std::string baton_;
};

}  // namespace lockstep::sim::hrana
