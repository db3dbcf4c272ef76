#include "sim/features/sql/program_sender.h"

#include <utility>

namespace lockstep::sim::generated {

ProgramSender::ProgramSender(World& world, ClientSql& sql, Units& units, Rng rng)
    : client_{.world = world,
              .sql = sql,
              .units = units,
              .rng = rng,
              .connection = Connection(world, rng.derive("connection")),
              .on_done = [this] { next_program(); }} {}

void ProgramSender::send(DbRequest request) {
  is_idle_ = false;
  requests_.send(std::move(request));
}

void ProgramSender::send_any_write() {
  is_idle_ = false;
  requests_.write_any();
}

void ProgramSender::run_programs(std::uint64_t count, TimePoint until) {
  programs_.assign(count, [this] { run_any_program(); });
  until_ = until;
  next_program();
}

void ProgramSender::next_program() {
  is_idle_ = programs_.empty() || client_.world.now() >= until_;
  if (is_idle_) return;
  const std::function<void()> program = std::move(programs_.front());
  programs_.pop_front();
  program();
}

void ProgramSender::run_any_program() {
  const std::uint64_t percent = client_.rng.below(100);
  if (percent < 30) return requests_.write_any();
  if (percent < 42) return requests_.read_any();
  if (percent < 46) return migrate();
  if (percent < 54) return streams_.run_statement(client_.sql.query());
  if (percent < 68) return streams_.run_statement(client_.sql.write());
  if (percent < 70) return streams_.describe(client_.sql.statement());
  if (percent < 78) return streams_.run_statements();
  if (percent < 81) return streams_.run_read_only_transaction();
  streams_.run_transaction();
}

// The first read leaves a prepared statement of the old schema in a cache.
void ProgramSender::migrate() {
  const ClientSql::Migration migration = client_.sql.migration();
  programs_.emplace_front([this, query = migration.query] {
    client_.connection.change_node();
    read_current(query);
  });
  programs_.emplace_front([this, change = migration.change] {
    if (client_.rng.chance(1, 2)) return requests_.write({change});
    streams_.run_statement(change);
  });
  read_current(migration.query);
}

void ProgramSender::read_current(const hrana::Statement& query) {
  if (client_.rng.chance(1, 2)) return requests_.read({query}, true);
  if (client_.rng.chance(1, 4)) return streams_.describe(query);
  streams_.run_statement(query);
}

}  // namespace lockstep::sim::generated
