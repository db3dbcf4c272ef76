// PreparingConnection uses the real client and its cache as the SQLite library does
// (clients/c/statement.cc), with random calls. It checks each result against plain SQLite, and
// demands a rule of the manual for each call that has sent no request.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/stream/prepared_text.h"
#include "client/stream/stream.h"
#include "sim/features/client/client_network.h"
#include "sim/features/client/simulated_platform.h"
#include "sim/features/descriptions/memory_rules.h"
#include "sim/features/descriptions/schema_history.h"

namespace lockstep::sim::descriptions {

// What the connections of a process share. Its network has faults until `until`.
struct PreparingProcess {
  PreparingProcess(World& world, const Rng& rng, TimePoint until);

  real_client::ClientNetwork network;
  real_client::SimulatedPlatform platform;
  client::Cluster cluster;
  const bool has_small_cache;  // It holds only a few texts.
  client::StatementCache cache;
  MemoryRules rules{has_small_cache};
};

class PreparingConnection {
 public:
  // The references outlive it. `may_cut_leader_off` is called before some commits of a migration.
  PreparingConnection(World& world, PreparingProcess& process, SchemaHistory& history, Rng rng,
                      std::function<void()> may_cut_leader_off);

  void start(std::uint64_t calls_per_migration, TimePoint until);
  [[nodiscard]] bool is_idle() const { return thread_.is_idle(); }

 private:
  using Tick = SchemaHistory::Tick;
  struct Handle {
    const Text* text;
    client::PreparedText prepared;
    std::string remembered;  // Its description, if that needed no request and no step has used it.
    bool was_stepped = false;
  };
  struct Returned {
    client::Outcome outcome;
    client::StatementResult result = {};
    bool has_sent = false;
  };
  struct Answered {
    Question question;
    std::string answer;
  };
  // The call has failed for another reason than its SQL, and the program opens a new connection.
  struct Broken {};

  void act(std::uint64_t calls_per_migration);
  void use_statements();
  void prepare_twice();
  void run_transaction();
  void end_transaction();
  void migrate();
  void change_connection();
  void reconnect();

  void prepare(std::optional<Handle>& handle);
  void read_columns(std::optional<Handle>& handle, client::ColumnUse use);
  void step(Handle& handle);
  void finalize(std::optional<Handle>& handle);
  void prepare_in_failed_transaction();

  Returned send(std::span<const client::Statement> statements);
  void execute(const std::string& sql);
  Returned ask(const Text& text, const client::Statement& statement);
  [[nodiscard]] bool fits_earlier_steps(SchemaHistory::Schema& schema) const;
  void judge(const Text& text, bool describes, const std::string& answer, bool has_sent);
  void expect(PlacedRule rule, const Text& text, bool describes, const std::string& objection);
  [[nodiscard]] bool is_on_writer() const { return has_writer_ || facts_.has_temp_table; }

  World& world_;
  PreparingProcess& process_;
  SchemaHistory& history_;
  Rng rng_;
  const std::function<void()> may_cut_leader_off_;
  real_client::CallWatch watch_;
  std::optional<client::Stream> stream_;
  std::array<std::optional<Handle>, 2> handles_;

  ConnectionFacts facts_;
  std::array<std::string, 2> settings_;
  Tick seen_since_ = 0;  // The last statement or description may have seen this old a schema.
  bool has_had_temp_table_ = false;
  // These four describe the current transaction.
  std::vector<Answered> steps_;
  std::optional<Tick> snapshot_since_;
  bool has_writer_ = false;
  SchemaHistory::Schema* own_schema_ = nullptr;

  real_client::ClientThread thread_;
};

}  // namespace lockstep::sim::descriptions
