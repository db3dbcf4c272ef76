#include "sql/engine/applier.h"

#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "sql/exec/counters.h"
#include "sql/restore/loader.h"
#include "wire/command.h"

namespace lockstep::sql {
namespace {

// nullopt: the entry changes nothing here. An undecodable one is a bug of whoever proposed it; all
// replicas see the same bytes (the log's checksum says so), so all give the same answer and go on.
std::optional<Result<wire::Command>> command_of(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::command) return std::nullopt;
  auto command = wire::decode_command(entry.payload.view());
  if (command && command->kind != wire::CommandKind::execute &&
      command->kind != wire::CommandKind::request && command->kind != wire::CommandKind::load &&
      command->kind != wire::CommandKind::stage)
    return std::nullopt;
  return command;
}

// The entry that has a file take the database's place.
bool loads_file(const wire::Command& command) {
  if (command.kind != wire::CommandKind::stage) return command.kind == wire::CommandKind::load;
  const auto step = wire::staged_step(command);
  return !step || std::holds_alternative<wire::StagedFile>(*step);
}

// Where a file finds the disk full it is to wait, and can only if nothing of the call is committed;
// and a durable point has to be able to stand just before a loose piece.
bool begins_a_call(const wire::Command& command) {
  return command.kind == wire::CommandKind::load || command.kind == wire::CommandKind::stage;
}

bool begins_a_call(const raft::Entry& entry) {
  const auto command = command_of(entry);
  return command && *command && begins_a_call(**command);
}

std::vector<Applied> without_results(std::span<const raft::Entry> entries) {
  std::vector<Applied> out(entries.size());
  for (std::size_t i = 0; i < entries.size(); ++i) out[i].index = entries[i].index;
  return out;
}

std::size_t held_by(const Cell& cell) {
  if (const auto* text = std::get_if<std::string>(&cell)) return sizeof(Cell) + text->size();
  if (const auto* blob = std::get_if<Bytes>(&cell)) return sizeof(Cell) + blob->value.size();
  return sizeof(Cell);
}

// About what it takes in memory.
std::size_t held_by(const CommandResult& result) {
  std::size_t bytes = result.error.size();
  for (const StatementResult& statement : result.statements) {
    bytes += sizeof(StatementResult) + bytes_of_texts(statement);
    const auto* const rows = std::get_if<Rows>(&statement.outcome);
    if (rows == nullptr) continue;
    bytes += rows->columns.size() * sizeof(Column);
    for (const Cell& cell : rows->cells) bytes += held_by(cell);
  }
  return bytes;
}

}  // namespace

Result<std::unique_ptr<Applier>> Applier::open(DatabaseFiles& files, Connection& connection,
                                               const DatabaseOptions& options) {
  std::unique_ptr<Applier> applier(new Applier(files, connection, options));
  TRY_ASSIGN(applier->wal_, files.open(kWalName));
  TRY(connection.load_schema());
  return applier;
}

Result<std::vector<Applied>> Applier::apply(std::span<const raft::Entry> entries) {
  // What an earlier batch left in memory on a full disk goes first.
  TRY(files_.wal_tail().flush(*wal_));
  files_.batch_begins_at = files_.wal_index().frames;
  const CounterState before = counters_of(connection_.handle());
  result_bytes_ = 0;
  auto results = run(entries);
  share_.end();
  if (!results && results.error().code == Errc::no_space) TRY(take_back(before));
  return results;
}

// After a batch that found no room before anything of it was committed.
Status Applier::take_back(const CounterState& before) {
  CHECK(files_.wal_index().frames == files_.batch_begins_at);
  files_.disk_was_full = false;
  if (connection_.in_transaction()) TRY(connection_.run(HostSql::rollback));
  TRY(executor_.forget());
  set_counters(connection_.handle(), before);
  return {};
}

Result<std::vector<Applied>> Applier::run(std::span<const raft::Entry> entries) {
  TRY_ASSIGN(const std::size_t loose, take_loose(entries));
  if (loose > 0) return without_results(entries.first(loose));
  if (!holds_loose_pieces()) return run_in_database(entries);
  // They are kept until the entry that ends them has found room.
  TRY(settle_loose(entries.front()));
  TRY_ASSIGN(auto results, run_in_database(entries.first(1)));
  staged_.loose().clear();
  return results;
}

// How many of the first entries are pieces that were put aside.
Result<std::size_t> Applier::take_loose(std::span<const raft::Entry> entries) {
  std::size_t count = 0;
  for (; count < entries.size(); ++count) {
    if (!wire::is_of_kind(entries[count].payload.view(), wire::CommandKind::stage)) break;
    const auto command = command_of(entries[count]);
    if (!command || !*command) break;
    if (count == 0) staged_.forget();
    auto taken = staged_.take_loose(**command);
    const bool may_wait = !taken && taken.error().code == Errc::no_space && count > 0;
    if (!taken && !may_wait) return std::unexpected(std::move(taken).error());
    if (!taken.value_or(false)) break;
  }
  return count;
}

Status Applier::settle_loose(const raft::Entry& next) {
  staged_.forget();
  if (const auto command = command_of(next); command && *command) {
    TRY_ASSIGN(const bool are_needed, staged_.outlive(**command));
    if (!are_needed) return {};
  }
  TRY(begin());
  TRY(staged_.make_rows());
  return connection_.run(HostSql::commit);
}

Result<std::vector<Applied>> Applier::run_in_database(std::span<const raft::Entry> entries) {
  std::vector<Applied> out = without_results(entries);
  std::size_t next = 0;
  while (next < entries.size() && !holds_enough(result_bytes_)) {
    std::size_t counted = next;
    TRY_ASSIGN(const Stop stop, run_batch(entries, next, entries.size(), out));
    next = stop.at;
    if (stop.alone) {
      if (next > 0 && begins_a_call(entries[next])) break;
      TRY(run_alone(entries[next], out[next].result));
      ++next;
    }
    for (; counted < next; ++counted) result_bytes_ += held_by(out[counted].result);
  }
  out.resize(next);
  return out;
}

Result<Applier::Stop> Applier::run_batch(std::span<const raft::Entry> entries, std::size_t first,
                                         std::size_t end, std::vector<Applied>& out) {
  const CounterState before = counters_of(connection_.handle());
  TRY_ASSIGN(Stop stop, try_batch(entries, first, end, out));
  if (!stop.rolled_back) return stop;
  // The same entries from the same state, up to the one that rolled back. Legal: one of those now
  // outgrows a batch, which it just did not before; then it is the one to run alone.
  do {
    end = stop.at;
    set_counters(connection_.handle(), before);
    TRY_ASSIGN(stop, try_batch(entries, first, end, out));
  } while (stop.rolled_back);
  stop.alone = true;
  return stop;
}

Result<Applier::Stop> Applier::try_batch(std::span<const raft::Entry> entries, std::size_t first,
                                         std::size_t end, std::vector<Applied>& out) {
  bool open = false;
  std::size_t result_bytes = result_bytes_;
  for (std::size_t i = first; i < end; ++i) {
    if (i + 1 < end) answers_.expect(wire::key_of(entries[i + 1].payload.view()));
    auto command = command_of(entries[i]);
    if (!command) continue;
    out[i].result = {};
    if (!*command) {
      out[i].result.error = "malformed command";
      continue;
    }
    // It is left to the next call, so nothing may be done for it yet: pieces that its stamp ends
    // would be missing from the state of the entry before.
    if (i > 0 && begins_a_call(**command)) {
      if (open) TRY(connection_.run(HostSql::commit));
      return Stop{.at = i, .alone = true};
    }
    // SQLite takes this up outside transactions only.
    const bool foreign_keys = foreign_keys_of(**command);
    if (open && foreign_keys != connection_.foreign_keys()) {
      TRY(connection_.run(HostSql::commit));
      return Stop{.at = i};
    }
    TRY(connection_.use_foreign_keys(foreign_keys));
    if (!open) {
      TRY(begin());
      staged_.forget();
    }
    open = true;
    TRY(staged_.expire((*command)->stamp));
    share_.in_earlier_results(result_bytes);
    TRY_ASSIGN(Run run, run_batched(entries[i], **command));
    if (run.end == End::destroyed) return Stop{.at = i, .alone = true, .rolled_back = true};
    if (run.end == End::needs_alone) {
      TRY(connection_.run(HostSql::commit));
      return Stop{.at = i, .alone = true};
    }
    out[i].result = std::move(run.result);
    result_bytes += held_by(out[i].result);
    if (!run.closes && !holds_enough(result_bytes)) continue;
    TRY_ASSIGN(const bool committed, commit());
    if (!committed) return Stop{.at = i, .alone = true, .rolled_back = true};
    if (run.closes) TRY(remember(entries[i], **command, out[i].result));
    return Stop{.at = i + 1};
  }
  if (open) TRY(connection_.run(HostSql::commit));
  return Stop{.at = end};
}

// A command with a key is carried out once; its answer is kept together with its effect.
Result<Run> Applier::run_batched(const raft::Entry& entry, const wire::Command& command) {
  if (command.key.empty()) return carry_out(command);
  const std::uint64_t digest = wire::digest_of(entry.payload.view());
  TRY_ASSIGN(std::optional<CommandResult> known, answers_.find(command, digest));
  if (known) return Run{.result = std::move(*known)};
  TRY(make_answers_table());
  TRY_ASSIGN(Run run, carry_out(command));
  // What modules write as they commit comes before it, wherever the entry runs.
  if (run.end == End::done && !run.closes)
    TRY(answers_.remember(command, digest, entry.index, run.result));
  return run;
}

Result<Run> Applier::carry_out(const wire::Command& command) {
  if (command.kind != wire::CommandKind::stage) return executor_.run_batched(command);
  if (loads_file(command)) return Run{.end = End::needs_alone};
  const auto step = wire::staged_step(command);
  Run run;
  if (const auto* const piece = std::get_if<wire::StagedPiece>(&*step)) {
    if (!staged_.has_table()) {
      TRY(staged_.make_table());
      TRY(executor_.reload_schema());
    }
    // Which the last entry needs, and then nothing is to be committed before the file is.
    TRY(make_answers_table());
    TRY_ASSIGN(run.result, staged_.take(*piece, command));
  } else {
    TRY_ASSIGN(run.result, staged_.drop(std::get<wire::StagedDrop>(*step)));
  }
  return run;
}

// The batch in which that was done may have been taken back.
Status Applier::expire_pieces(WallTime now) {
  if (!staged_.has_table()) return {};
  TRY(begin());
  staged_.forget();
  TRY(staged_.expire(now));
  return connection_.run(HostSql::commit);
}

// Behind an entry that is committed. Nothing is made durable between the two: that happens between
// jobs.
Status Applier::remember(const raft::Entry& entry, const wire::Command& command,
                         const CommandResult& answer) {
  if (command.key.empty()) return {};
  TRY(begin());
  TRY(answers_.remember(command, wire::digest_of(entry.payload.view()), entry.index, answer));
  return connection_.run(HostSql::commit);
}

// Before anything else of the entry, so that its pages are the same wherever that runs.
Status Applier::make_answers_table() {
  if (answers_.has_table()) return {};
  TRY(answers_.make_table());
  return executor_.reload_schema();
}

// False: that failed for what the last entry has done, and all is rolled back. Those before had no
// module at work.
Result<bool> Applier::commit() {
  TRY_ASSIGN(const std::optional<std::string> error, connection_.try_run(HostSql::commit));
  if (!error) return true;
  if (connection_.in_transaction()) TRY(connection_.run(HostSql::rollback));
  TRY(executor_.forget());
  return false;
}

Status Applier::run_alone(const raft::Entry& entry, CommandResult& out) {
  auto command = command_of(entry);
  CHECK(command && *command);
  DatabaseOptions options = options_;
  options.foreign_keys = foreign_keys_of(**command);
  // The batch that it was in may have been taken back. In the order of try_batch(): the table gets
  // pages that the pieces had.
  TRY(expire_pieces((*command)->stamp));
  if (!(*command)->key.empty() && !answers_.has_table()) {
    TRY(begin());
    TRY(make_answers_table());
    TRY(connection_.run(HostSql::commit));
  }
  TRY(begin_wal());
  {
    TRY_ASSIGN(const auto loner, Connection::open(files_, options, Role::loner));
    set_counters(loner->handle(), counters_of(connection_.handle()));
    if ((*command)->kind == wire::CommandKind::load ||
        (*command)->kind == wire::CommandKind::stage) {
      TRY_ASSIGN(out, load_database(*loner, staged_.loose(), **command, entry.index));
      answers_.forget();
    } else {
      Executor executor(*loner, options_.limits, share_);
      TRY_ASSIGN(out, executor.run_alone(**command));
    }
    set_counters(connection_.handle(), counters_of(loner->handle()));
  }
  TRY(executor_.forget());
  return remember(entry, **command, out);
}

bool Applier::foreign_keys_of(const wire::Command& command) const {
  return command.foreign_keys.value_or(options_.foreign_keys);
}

Status Applier::begin_wal() {
  // Which is a transaction, too, and may be rolled back.
  answers_.begin();
  // The salts of this start differ from those of earlier ones.
  seed_sqlite_generator(salts_.next());
  return connection_.begin_wal();
}

Status Applier::begin() {
  TRY(begin_wal());
  return connection_.run(HostSql::begin_batch);
}

}  // namespace lockstep::sql
