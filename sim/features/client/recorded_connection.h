// RecordedConnection runs generated programs through a Caller, and records what it is told as the
// units that sim/features/sql/unit_oracle.h compares with plain SQLite.
//
// The connection lasts for many programs. Each unit starts from the PRAGMAs and TEMP objects that
// the program has set, and from the counters that the client has last reported.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "sim/features/client/caller.h"
#include "sim/features/sql/client_sql.h"

namespace lockstep::sim::real_client {

class RecordedConnection {
 public:
  struct TransactionStyle {
    std::size_t batch_max = 1;  // Statements in one call.
    bool begins_later = false;
    bool wants_fixed_time = false;
    bool describes = false;      // Some statements are prepared before they run.
    bool keeps_alive = false;    // In pauses.
    bool hides_counter = false;  // It calls last_insert_rowid() where the client cannot see that.
    // These run after each call in which the client has repeated the transaction.
    generated::StatementList state_queries = {};
    // These follow if the last statement fails and leaves the transaction open.
    generated::StatementList sequel = {};
  };

  // The references outlive it.
  RecordedConnection(World& world, Caller& caller, const generated::ClientSql& sql,
                     generated::Units& units, Rng rng)
      : world_(world), caller_(caller), sql_(sql), units_(units), rng_(rng) {}

  // A new connection has no settings. The program must set foreign_keys before it runs SQL.
  [[nodiscard]] bool is_new() const { return settings_.empty(); }
  [[nodiscard]] bool has_object() const { return object_.has_value(); }
  [[nodiscard]] bool has_foreign_keys() const;
  void reconnect();
  void reset();

  void set_later(const hrana::Statement& setting);
  // Records no unit. The statements are PRAGMAs or queries, or create the TEMP object gen_temp.
  void set(const generated::StatementList& settings);
  void drop_object();
  // Runs the statements with one call, in autocommit mode. Returns whether all have succeeded.
  bool run(generated::StatementList statements);
  void describe(const hrana::Statement& statement);
  // The list begins and ends a transaction. The program goes on after an error of SQLite.
  void run_transaction(generated::StatementList statements, const TransactionStyle& style);
  void pause(bool keeps_alive);

 private:
  [[nodiscard]] LogIndex committed() const;
  generated::Unit& new_unit();
  void prepare(hrana::Statement& statement, const generated::Unit& unit) const;
  void record(generated::Unit& unit, const hrana::Statement& statement, const Told& told,
              std::size_t position);
  void note_state(generated::Unit& unit, const Told& told);
  void note_settings(std::span<const hrana::Statement> statements, const Told& told,
                     bool is_in_transaction);
  bool describe_in(generated::Unit& unit, const hrana::Statement& statement);
  void prepare_transaction(generated::StatementList& statements, const generated::Unit& unit) const;
  bool run_all(generated::Unit& unit, std::span<const hrana::Statement> rest,
               const TransactionStyle& style);
  bool read_state_after_repeat(generated::Unit& unit, const generated::StatementList& queries);
  bool run_in(generated::Unit& unit, std::span<const hrana::Statement>& rest, std::size_t count);
  void check_failed_transaction(const generated::Unit& unit);

  World& world_;
  Caller& caller_;
  const generated::ClientSql& sql_;
  generated::Units& units_;
  Rng rng_;
  generated::StatementList settings_;
  std::optional<hrana::Statement> object_;  // The statement that has created gen_temp.
  TimePoint counter_seen_;                  // When the last call of run() began.
  bool is_unused_ = true;                   // SQL's total_changes() then starts at 0.
  std::int64_t total_at_start_ = 0;         // Of the newest transaction or statement.
};

}  // namespace lockstep::sim::real_client
