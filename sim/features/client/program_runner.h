// ProgramRunner is one thread of an application, with one connection. It draws generated programs,
// and runs them with the calls that the SQLite library or the shell would make for them.
#pragma once

#include <cstdint>

#include "sim/features/client/recorded_connection.h"
#include "sim/features/client/simulated_platform.h"
#include "sim/features/sql/generated_programs.h"

namespace lockstep::sim::real_client {

class ProgramRunner final : public generated::Runner {
 public:
  // The references outlive it.
  ProgramRunner(World& world, SimulatedPlatform& platform, client::Cluster& cluster,
                Program program, Duration timeout, Rng rng);

  [[nodiscard]] bool is_idle() const override { return thread_.is_idle(); }
  void run_programs(std::uint64_t count, TimePoint until) override;

 private:
  [[nodiscard]] bool sets_quoting() const;
  void open();
  void run_any_program();
  void run_drawn_program();
  [[nodiscard]] generated::StatementList state_queries() const;
  void read_state();
  void read_total_changes();
  void run_statement(const hrana::Statement& statement);
  void run_batch();
  hrana::Statement draw_query();
  hrana::Statement draw_setting();
  void change_object();
  void run_transaction();
  void run_with_failing_commit();
  void run_read_transaction();
  void run_with_hidden_counter();
  void send_transaction(generated::StatementList statements, generated::StatementList sequel = {});

  World& world_;
  const Program program_;
  Rng rng_;
  Rng hidden_counters_;
  generated::ClientSql& sql_;
  CallWatch watch_;
  Caller caller_;
  RecordedConnection connection_;
  generated::StatementList queries_;  // They show the effect of the connection's settings.
  ClientThread thread_;               // It comes last, so that its stack is unwound first.
};

}  // namespace lockstep::sim::real_client
