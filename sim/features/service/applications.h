// Applications are the clients of an availability seed that have no retry code. Each increments a
// counter of its own and inserts into a shared table with generated keys: in interactive
// transactions with think times, in single Hrana statements, and on rqlite's endpoints. They never
// touch the same row, so the manual allows no conflict between them, in either mode.
//
// The ServiceOracle checks each response. An application on a node with a fault may fail, and is
// then replaced by one with a new counter. At the end, the ledger is compared with the database.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>

#include "base/rng.h"
#include "sim/features/service/ledger.h"
#include "sim/features/service/service_oracle.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class Applications {
 public:
  // Both outlive it.
  Applications(World& world, ServiceOracle& oracle);
  // Starts Swarm::applications of them. They begin no operation after `until`.
  void start(TimePoint until);

 private:
  struct Statement {
    enum class Result : std::uint8_t { none, counter, returned_key, last_insert_rowid };
    std::string sql;
    Result result = Result::none;
    Duration pause{};  // Before it is sent.
  };
  struct Application {
    std::int64_t counter = 0;     // Its row.
    std::int64_t increments = 0;  // Those that were acknowledged.
    std::size_t machine = 0;
    std::uint64_t start = 0;  // Machine::starts() when the application began.
    std::string baton = {};
    bool is_judged = true;  // No request of its stream has met a node with a fault.
    // The present operation on its stream, and that operation's number in the ledger.
    std::deque<Statement> statements = {};
    std::size_t write = 0;
    std::optional<LockedKeys> locked_keys = {};  // If the operation is a locking transaction.
  };

  void replace(Application& application);
  void later(Application& application);
  void begin_operation(Application& application);
  void end_operation(Application& application, bool has_succeeded);
  [[nodiscard]] std::size_t machine_for(const Application& application);
  std::size_t add_write(LedgerWrite write);
  Statement draw_insert(std::size_t write, std::size_t position);
  void plan_transaction(Application& application);
  void send_statement(Application& application);
  void on_statement(Application& application, const ProbeResult& result);
  void note_key(Application& application, std::int64_t key);
  void write_plainly(Application& application);
  void read_plainly(Application& application);
  void check_counter(const Application& application, const std::string& value);
  void check_ledger();

  World& world_;
  ServiceOracle& oracle_;
  Rng rng_;
  TimePoint until_{};
  Duration think_max_{};
  std::deque<Application> applications_;
  std::int64_t last_counter_ = 0;
  WriteLedger ledger_;
  std::set<std::int64_t> acknowledged_keys_ = {0};  // The first key follows 0.
};

}  // namespace lockstep::sim
