#include "migration/convert.h"

#include <utility>

#include "base/check.h"
#include "migration/inflate.h"
#include "migration/snapshots.h"
#include "migration/tail.h"
#include "migration/version_risks.h"
#include "sql/checksum/wal_fold.h"
#include "sql/fingerprint.h"
#include "sql/restore/foreign_file.h"
#include "sql/util/file_header.h"
#include "storage/meta/at_rest.h"
#include "wire/command.h"

namespace lockstep::migration {
namespace {

constexpr std::size_t kPieceBytes = 1u << 20;
// What begins a rollback journal that has something to roll back.
constexpr std::string_view kHotJournal("\xd9\xd5\x05\xf9\x20\xa1\x63\xd7", 8);

// Where the rows begin, and what follows.
struct Plan {
  std::optional<Snapshot> snapshot;  // nothing: an empty database
  Tail tail;
  std::size_t next = 0;  // where to look if the snapshot turns out to be damaged
};

// The newest snapshot that the log goes on from; or the log alone, if it has everything. `first` of
// the snapshots is looked at first. What one that is passed over had must be in the log.
// Precondition: `first` is one of them, or behind the last.
Result<Plan> plan_from(const Snapshots& snapshots, const RqliteLog& log, std::size_t first) {
  CHECK(first <= snapshots.newest_first.size());
  std::optional<Error> why_not;
  for (std::size_t i = first; i <= snapshots.newest_first.size(); ++i) {
    Plan plan{.snapshot = {}, .tail = {}, .next = i + 1};
    if (i < snapshots.newest_first.size()) plan.snapshot = snapshots.newest_first[i];
    auto tail = look_at_tail(log, plan.snapshot ? plan.snapshot->at : raft::Position{});
    if (tail && i > 0 && tail->end.index < snapshots.newest_first.front().at.index)
      tail = fail(Errc::corrupt, "the log ends at entry " + to_string(tail->end.index) +
                                     ", before the newest snapshot");
    if (tail) {
      plan.tail = std::move(*tail);
      return plan;
    }
    if (tail.error().code != Errc::corrupt) return std::unexpected(std::move(tail).error());
    if (!why_not) why_not = std::move(tail).error();
  }
  return std::unexpected(std::move(*why_not));
}

// These are requests that were carried out before: here they have no bounds.
// `sqlite_version` is the one whose conversion of REAL to TEXT they are to get; 0: ours.
sql::DatabaseOptions database_options(const Options& options, bool* asked_chance,
                                      std::uint32_t sqlite_version = 0) {
  constexpr std::uint64_t kAny = std::uint64_t{1} << 40;
  sql::DatabaseOptions database;
  database.seed = options.seed;
  database.foreign_keys = options.foreign_keys.value_or(false);
  database.cache_pages = 20'000;
  database.limits = {.steps_max = kAny, .memory_bytes_max = kAny, .result_bytes_max = kAny};
  database.float_digits = float_digits_of(sqlite_version);
  database.asked_chance = asked_chance;
  return database;
}

// Returns the first column of a query.
Result<std::vector<std::string>> texts_of(sql::Database& database, std::string_view select) {
  TRY_ASSIGN(const auto reader, database.new_reader());
  wire::CommandWriter question(wire::CommandKind::query, false, false, {});
  question.statement(select);
  TRY_ASSIGN(const sql::CommandResult answer, reader->query(question.take()));
  const auto* rows = answer.statements.empty()
                         ? nullptr
                         : std::get_if<sql::Rows>(&answer.statements.front().outcome);
  if (rows == nullptr) return fail(Errc::io, "the schema cannot be read");
  std::vector<std::string> texts;
  for (const sql::Cell& cell : rows->cells)
    if (const auto* const text = std::get_if<std::string>(&cell)) texts.push_back(*text);
  return texts;
}

Result<bool> has_foreign_keys(sql::Database& database) {
  TRY_ASSIGN(const auto tables,
             texts_of(database, "SELECT name FROM sqlite_schema WHERE sql LIKE '%references%'"));
  return !tables.empty();
}

// Triggers, defaults and generated columns ran as part of the replayed statements.
Status doubt_schema(sql::Database& database, bool same_sqlite, Doubts& doubts) {
  TRY_ASSIGN(const auto objects,
             texts_of(database, "SELECT sql FROM sqlite_schema WHERE type IN ('table','trigger')"));
  for (const std::string& object : objects) {
    const std::string risk = version_risk(object, same_sqlite);
    if (risk.empty()) continue;
    doubts.add("a table or trigger " + risk + ", which may have given another result in rqlite");
    break;
  }
  return {};
}

// The version of SQLite that last wrote rqlite's live database; 0 if that is not known.
std::uint32_t sqlite_version_in(Source& from) {
  const auto file = from.open(sql::kMainName);
  std::string header(sql::kHeaderBytes, '\0');
  if (!file || !env::read_exactly(**file, 0, header) || !header.starts_with(sql::kMagic)) return 0;
  return sql::big32(header.data() + sql::kSqliteVersionAt);
}

// Indexes on expressions must follow our conversion of REAL to TEXT, not the replay's.
Status rebuild_indexes(env::Disk& into, const Options& options, Doubts& doubts) {
  TRY_ASSIGN(const auto database, sql::Database::open(into, database_options(options, nullptr)));
  wire::CommandWriter command(wire::CommandKind::execute, false, true, {});
  command.statement("REINDEX");
  TRY_ASSIGN(const sql::CommandResult result, sql::LocalWriter(*database).write(command.take()));
  if (const auto* const error = std::get_if<sql::SqlError>(&result.statements.at(0).outcome))
    doubts.add("the indexes could not be rebuilt: " + error->text);
  return database->checkpoint(sql::Checkpoint::restart_wal);
}

// The file db.sqlite of a new folder, taken in if there is anything in it.
Status take_in(env::Disk& into, const Options& options, std::uint32_t sqlite_version = 0) {
  options.begin("checking the database");
  std::uint64_t bytes = 0;
  {
    TRY_ASSIGN(const auto file, into.open(sql::kMainName, env::OpenMode::existing));
    TRY_ASSIGN(bytes, file->size());
  }
  if (bytes == 0) return into.remove(sql::kMainName);
  return sql::adopt_file(into, database_options(options, nullptr, sqlite_version));
}

// What a person knows it by.
std::string name_of(const Plan& plan) {
  if (plan.tail.load)
    return "the file that was loaded by entry " + to_string(plan.tail.load->entries.back());
  return plan.snapshot ? "snapshot " + plan.snapshot->id : "the database";
}

// What was replayed stands at some index of its own. From here on it is nobody's, at index 1.
Status leave_ownerless(env::Disk& into) {
  TRY_ASSIGN(auto state, storage::look_at_manifest(into));
  if (!state) return fail(Errc::io, "the new data directory has no database");
  state->index = LogIndex{1};
  state->term = Term{1};
  state->image_membership = encode(raft::Membership{});
  return storage::replace_manifest(into, *state);
}

Status replay(const RqliteLog& log, LogIndex begin, env::Disk& into, const Options& options,
              std::uint32_t sqlite_version, Report& report) {
  options.begin("replaying the log from entry " + to_string(begin));
  bool asked_chance = false;
  TRY_ASSIGN(const auto database,
             sql::Database::open(into, database_options(options, &asked_chance, sqlite_version)));
  TRY_ASSIGN(const bool had_foreign_keys, has_foreign_keys(*database));
  const bool same_sqlite = is_same_sqlite(sqlite_version, sql::sqlite_build().version_number);
  Replay replay(*database, asked_chance, options.foreign_keys.value_or(false), same_sqlite,
                report.doubts);
  const auto carry_out = [&replay](const Record& record) -> Result<bool> {
    TRY(replay.apply(record));
    return true;
  };
  TRY(log.each(begin, carry_out));
  report.carried_out = replay.carried_out();
  if (replay.carried_out() > 0 &&
      float_digits_of(sqlite_version) > float_digits_of(sql::sqlite_build().version_number))
    report.doubts.add("rqlite's SQLite converts REAL to TEXT with more digits than this build can");
  if (replay.carried_out() > 0) TRY(doubt_schema(*database, same_sqlite, report.doubts));
  TRY_ASSIGN(const bool has_them, has_foreign_keys(*database));
  const bool matter = replay.carried_out() > 0 && (had_foreign_keys || has_them);
  if (matter && !options.foreign_keys)
    report.doubts.add(
        "there are foreign keys, and the log does not say whether rqlite enforced them: give "
        "-fk=true if it ran with -fk, else -fk=false");
  if (matter && replay.foreign_keys_were_set())
    report.doubts.add(
        "the log contains PRAGMA foreign_keys, which in rqlite also affected later entries");
  return database->checkpoint(sql::Checkpoint::restart_wal);
}

Status unpack(Source& from, const RqliteLog& log, const Plan& plan, env::Disk& into,
              const Options& options) {
  TRY_ASSIGN(const auto main, into.open(sql::kMainName, env::OpenMode::create));
  TRY(main->truncate(0));
  options.begin("unpacking " + name_of(plan));
  if (plan.tail.load) return unpack_load(log, *plan.tail.load, *main);
  return plan.snapshot ? unpack_snapshot(from, *plan.snapshot, *main) : Status();
}

Result<RqliteLog> open_log(Source& from) {
  auto file = from.open("raft.db");
  if (!file && file.error().code == Errc::not_found)
    return fail(Errc::refused, "it is not an rqlite data directory: it has no raft.db");
  if (!file) return std::unexpected(std::move(file).error());
  return RqliteLog::open(std::move(*file));
}

Report report_of(Source& from, const Snapshots& snapshots, const Plan& plan) {
  Report report;
  report.version = snapshots.version;
  report.last = plan.tail.end;
  report.members = plan.tail.members;
  if (report.members.empty() && plan.snapshot) report.members = members_in(from, *plan.snapshot);
  if (plan.snapshot && !plan.tail.load) report.snapshot = plan.snapshot->id;
  return report;
}

// Null: it is not there.
Result<std::unique_ptr<env::File>> open_if_there(Source& from, const std::string& path) {
  auto file = from.open(path);
  if (!file && file.error().code == Errc::not_found) return nullptr;
  return file;
}

Status check_journal(Source& from, const std::string& path) {
  TRY_ASSIGN(const auto journal, open_if_there(from, path));
  if (journal == nullptr) return {};
  std::string beginning(kHotJournal.size(), '\0');
  TRY_ASSIGN(const std::size_t got, journal->read(0, std::span<char>(beginning)));
  if (got < beginning.size() || beginning != kHotJournal) return {};
  return fail(
      Errc::refused,
      "it has an unfinished transaction (hot journal " + path +
          "). Let SQLite roll it back with `sqlite3 FILE 'PRAGMA quick_check'`, then import again");
}

// With what belongs to it.
Status copy_file(Source& from, const std::string& name, env::Disk& into) {
  TRY(check_journal(from, name + "-journal"));
  TRY_ASSIGN(const auto file, from.open(name));
  TRY_ASSIGN(const auto main, into.open(sql::kMainName, env::OpenMode::create));
  std::string piece(kPieceBytes, '\0');
  std::uint64_t written = 0;
  const Inflater::Put put = [&](std::string_view bytes) {
    return main->write(std::exchange(written, written + bytes.size()), bytes);
  };
  std::optional<Inflater> gzip;
  for (std::uint64_t at = 0;;) {
    TRY_ASSIGN(const std::size_t got, file->read(at, std::span<char>(piece)));
    if (got == 0) break;
    const std::string_view bytes = std::string_view(piece).substr(0, got);
    if (at == 0 && bytes.starts_with("\x1f\x8b")) gzip.emplace();
    TRY(gzip ? gzip->add(bytes, put) : put(bytes));
    at += got;
  }
  if (gzip) TRY(gzip->finish());
  if (written == 0) return fail(Errc::refused, "the file is empty, so there is nothing to import");
  TRY_ASSIGN(const auto wal, open_if_there(from, name + "-wal"));
  if (wal != nullptr) TRY(sql::fold_wal(*main, *wal));
  return {};
}

Result<std::optional<sql::Origin>> origin_of_copy(env::Disk& into) {
  TRY_ASSIGN(const auto main, into.open(sql::kMainName, env::OpenMode::existing));
  std::string header(sql::kHeaderBytes, '\0');
  TRY_ASSIGN(const std::size_t got, main->read(0, std::span<char>(header)));
  return sql::read_origin(std::string_view(header).substr(0, got));
}

}  // namespace

Result<Report> look_at_folder(Source& from) {
  TRY_ASSIGN(const RqliteLog log, open_log(from));
  TRY_ASSIGN(const Snapshots snapshots, find_snapshots(from));
  TRY_ASSIGN(const Plan plan, plan_from(snapshots, log, 0));
  return report_of(from, snapshots, plan);
}

Result<Report> convert_folder(Source& from, env::Disk& into, const Options& options) {
  options.begin("reading the log");
  TRY_ASSIGN(const RqliteLog log, open_log(from));
  TRY_ASSIGN(const Snapshots snapshots, find_snapshots(from));
  std::string passed_over;
  for (std::size_t first = 0;;) {
    auto planned = plan_from(snapshots, log, first);
    // Why the newest one will not do says more than what the others lack.
    if (!planned && !passed_over.empty()) return fail(Errc::corrupt, passed_over);
    if (!planned) return std::unexpected(std::move(planned).error());
    const Status unpacked = unpack(from, log, *planned, into, options);
    const bool is_damaged = !unpacked && unpacked.error().code == Errc::corrupt;
    if (is_damaged && planned->snapshot && !planned->tail.load) {
      if (passed_over.empty()) passed_over = unpacked.error().text;
      first = planned->next;
      continue;
    }
    TRY(unpacked);
    const std::uint32_t sqlite_version = sqlite_version_in(from);
    if (const Status taken = take_in(into, options, sqlite_version); !taken)
      return fail(taken.error().code, name_of(*planned) + ": " + taken.error().text);
    Report report = report_of(from, snapshots, *planned);
    report.passed_over = passed_over;
    TRY(replay(log, planned->tail.begin, into, options, sqlite_version, report));
    if (float_digits_of(sqlite_version) != float_digits_of(0))
      TRY(rebuild_indexes(into, options, report.doubts));
    TRY(leave_ownerless(into));
    return report;
  }
}

Status convert_file(Source& from, const std::string& name, env::Disk& into, const Options& options,
                    std::optional<sql::Origin>* origin) {
  options.begin("copying " + name);
  TRY(copy_file(from, name, into));
  if (origin != nullptr) {
    TRY_ASSIGN(*origin, origin_of_copy(into));
  }
  TRY(take_in(into, options));
  options.begin("creating the data directory");
  TRY(sql::Database::open(into, database_options(options, nullptr)));
  return leave_ownerless(into);
}

}  // namespace lockstep::migration
