#include "sql/engine/write_session.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/bugs.h"
#include "sql/exec/computed_indexes.h"
#include "sql/exec/own_tables.h"
#include "sql/extensions.h"
#include "sql/restore/loader.h"
#include "wire/cluster_stamp.h"
#include "wire/joined_command.h"

namespace lockstep::sql {
namespace {

constexpr std::size_t kJournalCopiedPages = 256;
// If the database may grow by more pages, a large write meets the limit on changed pages first.
constexpr std::uint32_t kNearQuotaPages = 1U << 18U;

bool runs_statements(const wire::Command& command) {
  return command.kind == wire::CommandKind::execute || command.kind == wire::CommandKind::request;
}

}  // namespace

bool replaces_database(const wire::Command& command) {
  return wire::load_form(command).value_or(wire::LoadForm::script) != wire::LoadForm::script;
}

WriteSession::WriteSession(const Context& context)
    : context_(context),
      journal_(context.files, context.overlay,
               std::min(context.options.overlay_pages, kJournalCopiedPages)),
      file_{.file = context.overlay, .journal = journal_, .interruption = context.interruption},
      request_size_(context.overlay, journal_) {}

Result<std::unique_ptr<WriteSession>> WriteSession::open(const Context& context,
                                                         CounterState counters) {
  std::unique_ptr<WriteSession> session(new WriteSession(context));
  TRY(session->connect(counters));
  return session;
}

Status WriteSession::connect(CounterState counters) {
  concurrent_.reset();
  schema_cookie_.reset();
  keys_.reset();
  runner_.reset();
  change_log_.reset();
  capture_.reset();
  connection_.reset();
  pages_max_.reset();
  has_set_up_extensions_ = false;
  TRY_ASSIGN(connection_, Connection::open_executor(context_.files, context_.options, file_));
  connection_->budget().watch(&context_.interruption);
  connection_->budget().offer_processor(context_.options.yield_in_write);
  connection_->meter().watch(&context_.interruption);
  set_counters(connection_->handle(), counters);
  const CaptureOptions* const capture = context_.options.capture.get();
  if (capture != nullptr) TRY(capture_.emplace(*connection_, *capture, context_.changes).install());
  change_log_.emplace(*connection_, capture);
  request_size_.attach(*connection_, capture_ ? &*capture_ : nullptr);
  runner_.emplace(*connection_, context_.options.limits, &request_size_);
  runner_->reserve_keys(&context_.reserved_keys);
  runner_->keep_versions(context_.versions);
  keys_.emplace(*connection_, context_.key_index, context_.options.keys);
  schema_cookie_.emplace(*connection_, "PRAGMA main.schema_version");
  return {};
}

// A load is left out, because it may bring the tables that an entry point would create.
Status WriteSession::set_up_extensions(const wire::Command& command) {
  if (has_set_up_extensions_ || !runs_statements(command) || !extensions_use_database()) return {};
  TRY(commit());
  const CountersKept counters(connection_->handle());
  connection_->enter(command);
  const Status done = let_extensions_write(connection_->handle(), &connection_->authorizer());
  if (connection_->is_fatal(SQLITE_OK)) return std::unexpected(connection_->failure());
  TRY(done);
  TRY(connection_->settings().read_defaults());
  has_set_up_extensions_ = true;
  runner_->forget_schema();
  return capture_ ? capture_->after_statement() : Status();
}

bool WriteSession::needs_new_connection() const {
  return connection_->authorizer().changed_connection() ||
         !connection_->settings().can_be_restored();
}

// TEMP objects end with their request.
Status WriteSession::reset_connection() {
  TRY(commit());
  const bool has_new_statistics = take_changed_statistics() && !LOCKSTEP_BUG(schema_not_reloaded);
  keys_->begin();
  TRY(connect(counters()));
  return has_new_statistics ? announce_statistics() : Status();
}

// Readers load statistics together with the schema, and ANALYZE does not change the schema cookie.
// In the archive, a single step without a change of the schema would look like a load or VACUUM.
Status WriteSession::announce_statistics() {
  TRY_ASSIGN(const std::string cookie, connection_->value_of("PRAGMA schema_version"));
  const auto next = static_cast<std::int32_t>(std::stoll(cookie) + 2);
  const ReservedNames not_defensive(connection_->handle());
  return connection_->exec(("PRAGMA schema_version=" + std::to_string(next)).c_str());
}

Result<bool> WriteSession::can_share(const wire::Command& command) {
  if (!runs_statements(command)) return false;
  return runner_->can_share(command, command.foreign_keys.value_or(context_.options.foreign_keys));
}

Status WriteSession::prepare_for(const wire::Command& command, bool shares, const wire::Room& room,
                                 const PragmaValues& pragmas) {
  TRY(set_up_extensions(command));
  TRY(connection_->settings().use(pragmas));
  const bool foreign_keys = command.foreign_keys.value_or(context_.options.foreign_keys);
  if (!shares || foreign_keys != connection_->foreign_keys()) TRY(commit());
  TRY(connection_->use_foreign_keys(foreign_keys));
  // SQLite never sets its limit below the current size, so it is set again after a shrink.
  const std::uint32_t pages_max = std::max(room.pages_max, context_.overlay.pages());
  const std::uint32_t wanted = room.pages_max == 0 ? UINT32_MAX - 1 : pages_max;
  // A replayed command of release 0.1.0 must store the same error as it did then.
  connection_->set_near_quota(!command.has_old_seed &&
                              wanted - context_.overlay.pages() < kNearQuotaPages);
  if (std::exchange(pages_max_, wanted) == wanted) return {};
  return connection_->exec(("PRAGMA max_page_count=" + std::to_string(wanted)).c_str());
}

Status WriteSession::begin() {
  if (in_transaction()) return {};
  keys_->begin();
  counters_at_begin_ = counters();
  return connection_->run(HostSql::begin_write);
}

Status WriteSession::commit() {
  if (!in_transaction()) return {};
  TRY(connection_->run(HostSql::commit));
  keys_->begin();
  return {};
}

bool WriteSession::may_need_reserve(const wire::Command& command) const {
  if (!KeyedAnswers::is_near_quota(context_.overlay.pages(), command.room.pages_max) ||
      !runs_statements(command) || command.has_old_seed)
    return false;
  // A write queue sends nothing else, not even a deletion, until its fence is stored.
  if (wire::is_numbered(command.key) && command.statements.empty()) return true;
  Deletion deletion;
  for (const wire::Statement& statement : command.statements) deletion.add(statement.sql);
  return deletion.frees_space();
}

// The session is destroyed after a failure, so the limit is set again only after a success.
template <class Work>
Status WriteSession::beyond_quota(bool lifts, Work work) {
  if (!lifts || !pages_max_ || !KeyedAnswers::is_near_quota(context_.overlay.pages(), *pages_max_))
    return work();
  const std::string limit = "PRAGMA max_page_count=" + std::to_string(*pages_max_);
  TRY(connection_->exec("PRAGMA max_page_count=4294967294"));
  TRY(work());
  return connection_->exec(limit.c_str());
}

Status WriteSession::make_key_table(bool may_exceed_quota) {
  if (keys_->has_table()) return {};
  TRY(beyond_quota(may_exceed_quota, [this] { return keys_->make_table(); }));
  runner_->forget_schema();
  return {};
}

Status WriteSession::store_key(const wire::Command& command, std::uint64_t digest,
                               const CommandResult& result, bool may_exceed_quota, Batch& batch) {
  TRY(begin());
  return beyond_quota(may_exceed_quota, [&]() -> Status {
    TRY_ASSIGN(const std::int64_t row, keys_->remember(command, digest, batch.at, result));
    batch.key_rows.push_back(row);
    return {};
  });
}

Result<std::optional<CommandResult>> WriteSession::find_key(const wire::Command& command,
                                                            std::uint64_t digest,
                                                            bool frees_space) {
  TRY_ASSIGN(auto known, keys_->find(command, digest));
  if (!known) {
    TRY_ASSIGN(known,
               keys_->refusal_for_room(command, context_.overlay.pages(), nullptr, frees_space));
  }
  if (!known) TRY(make_key_table(frees_space));
  return known;
}

Result<std::optional<CommandResult>> WriteSession::run(const WriteRequest& request,
                                                       const wire::Command& command, bool shares,
                                                       bool may_postpone, Batch& batch) {
  if (shares) TRY(begin());
  batch.stamp = command.stamp;
  if (request.statement != nullptr)
    return run_batched(request, command, shares, may_postpone, batch);
  const bool has_key = !command.key.empty();
  const std::uint64_t digest = has_key ? wire::request_digest(command, request.command) : 0;
  const bool frees_space = has_key && may_need_reserve(command);
  if (has_key) {
    TRY_ASSIGN(auto known, find_key(command, digest, frees_space));
    if (known) return known;
  }
  auto result = interruptibly(request, command.db_timeout, may_postpone, [&] {
    return carry_out(command, wire::stamped_cluster(request.command), shares, batch);
  });
  if (!result) return result;
  const bool rolled_back = runner_->take_rolled_back();
  batch.rolled_back = batch.rolled_back || rolled_back || !*result;
  if (!*result) {
    TRY(undo_shared());
    return result;
  }
  if (capture_ && replaces_database(command) && (*result)->error.empty()) {
    context_.changes.add_other(load_record());
    context_.changes.commit();
  }
  const bool reconnects = needs_new_connection() || replaces_database(command);
  const bool resets = reconnects || !connection_->settings().are_default();
  if (reconnects) {
    TRY(reset_connection());
  } else if (resets) {
    TRY(commit());
    TRY(connection_->settings().use({}));
  }
  if (frees_space) {
    TRY_ASSIGN(const auto refusal,
               keys_->refusal_for_room(command, context_.overlay.pages(), &**result, true));
    if (refusal) return fail(Errc::over_quota, refusal->error);
  }
  // The client sends a lost upload again, with the same key.
  if (has_key && (*result)->code != LoadErrc::upload_lost &&
      !(frees_space && LOCKSTEP_BUG(full_disk_skips_key))) {
    batch.changed_keys = true;
    TRY(ignore_references_to_keys());
    TRY(store_key(command, digest, **result, frees_space, batch));
  }
  // A transaction stays open only if it holds the whole request. After a rollback, SQLite could
  // also reuse a page with the rejected rows still in it until the transaction ends.
  if (!shares || resets || rolled_back) TRY(commit());
  return result;
}

Status WriteSession::undo_shared() {
  if (in_transaction()) TRY(connection_->run(HostSql::rollback));
  TRY(connection_->check_rolled_back());
  runner_->forget_undone_schema();
  set_counters(connection_->handle(), counters_at_begin_);
  // SQLite may have to load the schema again, which a stream's settings could prevent.
  return connection_->settings().use({});
}

Result<std::optional<CommandResult>> WriteSession::carry_out(const wire::Command& command,
                                                             ClusterId cluster, bool shares,
                                                             const Batch& batch) {
  if (shares) return runner_->run_shared(command);
  TRY_ASSIGN(CommandResult result, runs_statements(command) ? runner_->run_alone(command)
                                                            : upload(command, cluster, batch));
  return result;
}

Result<CommandResult> WriteSession::upload(const wire::Command& command, ClusterId cluster,
                                           const Batch& batch) {
  if (wire::load_form(command)) {
    context_.versions.change_all();
    if (replaces_database(command)) context_.key_index.reset();
    const LoadContext load{.connection = *connection_,
                           .options = context_.options,
                           .interruption = context_.interruption,
                           .command = command,
                           .room = batch.room,
                           .cluster = cluster};
    return load_database(load, *runner_, context_.uploads, batch.at);
  }
  const auto step = wire::staged_step(command);
  if (!step) return whole_error("malformed command");
  if (const auto* const piece = std::get_if<wire::StagedPiece>(&*step))
    return context_.uploads.add(*piece, batch.room);
  context_.uploads.drop(std::get<wire::StagedDrop>(*step).load);
  return CommandResult{};
}

Status WriteSession::refresh_indexes(std::vector<std::string>& warnings) {
  TRY(connection_->settings().use({}));
  context_.versions.change_all();
  const CountersKept counters(connection_->handle());
  const TrustScope trust(connection_->authorizer(), Trust::host);
  connection_->limit_write(Duration::zero());
  connection_->budget().arm(true);
  IndexRefresh refresh = refresh_computed_indexes_of_other_version(connection_->handle());
  connection_->budget().arm(false);
  if (connection_->is_fatal(refresh.code)) return std::unexpected(connection_->failure());
  if (refresh.code != SQLITE_OK) return fail(Errc::busy, sqlite3_errstr(refresh.code));
  warnings = std::move(refresh.problems);
  for (const std::string& index : refresh.rebuilt)
    warnings.push_back("rebuilt the index " + index +
                       ", because this version of SQLite evaluates its expression differently");
  runner_->forget_schema();
  return connection_->check_rolled_back();
}

// A user's foreign key may name one of the node's tables, and must not fail its writes.
Status WriteSession::ignore_references_to_keys() {
  if (!connection_->foreign_keys()) return {};
  TRY_ASSIGN(const bool is_referenced, runner_->schema_names_keys());
  if (!is_referenced) return {};
  TRY(commit());
  return connection_->use_foreign_keys(false);
}

Status WriteSession::move_keys(Batch& batch, LogIndex at) {
  batch.at = at;
  TRY(ignore_references_to_keys());
  TRY(begin());
  for (const std::int64_t row : batch.key_rows) TRY(keys_->move(row, at));
  if (batch.change_row && !LOCKSTEP_BUG(change_index_stale))
    TRY(change_log_->move(*batch.change_row, at));
  return commit();
}

}  // namespace lockstep::sql
