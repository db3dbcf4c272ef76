#include "sql/exec/statement.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "sql/limits/large_buffers.h"
#include "sql/limits/running_sql.h"
#include "sql/sandbox/pragma_policy.h"
#include "sql/statistics/samples.h"
#include "sql/util/nesting.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

constexpr Tunable<std::size_t> kCachedStatementsMax{"cached_statements_max", 256};
constexpr Tunable<std::size_t> kCachedTextMax{"cached_statement_text_max", 4096};
// A short text may stand for a long program: of views and triggers, or with long names.
constexpr Tunable<int> kCachedBytesMax{"cached_statement_bytes_max", 64 << 10};
// A script is not searched to its end for each statement. A later word in double quotes is hidden.
constexpr std::size_t kQuotesSearchedBytes = 4096;

Columns columns_of(sqlite3_stmt* statement) {
  const auto text = [](const char* value) { return std::string(value == nullptr ? "" : value); };
  std::vector<Column> all;
  const int count = sqlite3_column_count(statement);
  for (int i = 0; i < count; ++i) {
    all.push_back({.name = text(sqlite3_column_name(statement, i)),
                   .type = to_lower(text(sqlite3_column_decltype(statement, i))),
                   .table = text(sqlite3_column_table_name(statement, i)),
                   .declared = text(sqlite3_column_decltype(statement, i))});
  }
  return Columns(std::move(all));
}

std::string copy_of_value(std::string_view bytes) {
  std::string copy;
  copy.resize_and_overwrite(bytes.size(), [bytes](char* buffer, std::size_t) {
    note_new_buffer(buffer, bytes.size());
    return bytes.copy(buffer, bytes.size());
  });
  return copy;
}

}  // namespace

StatementCache::~StatementCache() {
  clear();
}

void StatementCache::clear() {
  for (auto& [sql, slot] : slots_) sqlite3_finalize(slot.prepared.statement);
  slots_.clear();
  order_.clear();
  in_use_.clear();
}

void StatementCache::enter_generation(std::uint64_t generation) {
  if (std::exchange(generation_, generation) != generation) clear();
}

StatementCache::Prepared StatementCache::take(std::string_view sql) {
  const auto found = slots_.find(sql);
  if (found == slots_.end() || found->second.prepared.statement == nullptr) return {};
  in_use_.splice(in_use_.begin(), order_, found->second.at);
  return std::exchange(found->second.prepared, {});
}

bool StatementCache::is_long(Prepared& prepared) {
  const int renewals =
      sqlite3_stmt_status(prepared.statement, SQLITE_STMTSTATUS_REPREPARE, /*reset*/ 0);
  if (renewals == std::exchange(prepared.measured_at, renewals)) return false;
  return sqlite3_stmt_status(prepared.statement, SQLITE_STMTSTATUS_MEMUSED, 0) > kCachedBytesMax();
}

void StatementCache::put(std::string_view sql, Prepared prepared) {
  auto found = slots_.find(sql);
  const bool has_place = found != slots_.end();
  const bool is_twice = has_place && found->second.prepared.statement != nullptr;
  if (is_twice || is_long(prepared)) {
    sqlite3_finalize(prepared.statement);
    if (!has_place || is_twice) return;
    in_use_.erase(found->second.at);
    slots_.erase(found);
    return;
  }
  if (order_.size() == kCachedStatementsMax()) {
    const auto oldest = slots_.find(*order_.back());
    sqlite3_finalize(oldest->second.prepared.statement);
    slots_.erase(oldest);
    order_.pop_back();
  }
  if (found == slots_.end()) {
    found = slots_.try_emplace(std::string(sql)).first;
    found->second.at = in_use_.insert(in_use_.begin(), &found->first);
  }
  found->second.prepared = std::move(prepared);
  order_.splice(order_.begin(), in_use_, found->second.at);
}

Statement::Statement(Statement&& other) noexcept {
  *this = std::move(other);
}

Statement& Statement::operator=(Statement&& other) noexcept {
  if (this == &other) return *this;
  release();
  prepared_ = std::exchange(other.prepared_, {});
  last_code_ = std::exchange(other.last_code_, SQLITE_OK);
  rows_ = std::exchange(other.rows_, 0);
  word_ = std::move(other.word_);
  cached_as_ = other.cached_as_;
  cache_ = other.cache_;
  authorizer_ = other.authorizer_;
  return *this;
}

Statement::~Statement() {
  release();
}

void Statement::record_run() {
  const int code = std::exchange(last_code_, SQLITE_OK);
  StatementRun run{.rows = std::exchange(rows_, 0), .writes = prepared_.writes};
  SampleBuffer* const samples = SampleBuffer::in_force();
  // A write that a reader has refused is counted when the writer runs it.
  if (samples == nullptr || prepared_.shape == nullptr || code == SQLITE_READONLY) return;
  sqlite3_stmt* const statement = prepared_.statement;
  // This counter is not reset, because SQLite schedules the progress handler by it.
  const std::uint32_t steps_now = steps();
  run.steps = steps_now - std::exchange(prepared_.recorded_steps, steps_now);
  run.scan_steps = static_cast<std::uint32_t>(
      sqlite3_stmt_status(statement, SQLITE_STMTSTATUS_FULLSCAN_STEP, /*reset*/ 1));
  if (prepared_.changes_rows)
    run.rows = static_cast<std::uint64_t>(
        code == SQLITE_DONE ? lockstep_sqlite3_changes(sqlite3_db_handle(statement)) : 0);
  samples->add(prepared_.shape, run);
}

void Statement::release() {
  if (prepared_.statement == nullptr) return;
  if (last_code_ != SQLITE_OK) record_run();
  StatementCache::Prepared prepared = std::exchange(prepared_, {});
  sqlite3_stmt* const statement = prepared.statement;
  const RunningScope running(*authorizer_, statement);
  if (cache_ == nullptr || cached_as_.empty()) {
    sqlite3_finalize(statement);
    return;
  }
  sqlite3_reset(statement);
  sqlite3_clear_bindings(statement);
  cache_->put(cached_as_, std::move(prepared));
}

bool Statement::is_read_only() const {
  return sqlite3_stmt_readonly(prepared_.statement) != 0;
}
bool Statement::is_explain() const {
  return sqlite3_stmt_isexplain(prepared_.statement) != 0;
}

int Statement::step(lockstep_sqlite3_rowid_hook* hook) {
  const RunningScope running(*authorizer_, prepared_.statement);
  const RunningSql text(sqlite3_sql(prepared_.statement));
  last_code_ = LOCKSTEP_BUG(replace_corrupts_index) && hook == nullptr
                   ? sqlite3_step(prepared_.statement)
                   : lockstep_sqlite3_step(prepared_.statement, hook);
  rows_ += last_code_ == SQLITE_ROW ? 1 : 0;
  return last_code_;
}

std::uint32_t Statement::steps() const {
  return static_cast<std::uint32_t>(
      sqlite3_stmt_status(prepared_.statement, SQLITE_STMTSTATUS_VM_STEP, /*reset*/ 0));
}

// They change only where SQLite prepares it anew.
Rows Statement::no_rows() {
  const int renewals =
      sqlite3_stmt_status(prepared_.statement, SQLITE_STMTSTATUS_REPREPARE, /*reset*/ 0);
  if (prepared_.renewals != renewals) {
    prepared_.columns = columns_of(prepared_.statement);
    prepared_.renewals = renewals;
    // SQLite names the column after the value if the file answers (sql/vfs/virtual_file.cc).
    const std::string& pragma = authorizer_->pragma();
    if (!prepared_.columns.empty() && !is_explain() &&
        (pragma == "journal_mode" || pragma == "locking_mode"))
      prepared_.columns = Columns(std::vector<Column>{{.name = pragma, .type = {}, .table = {}}});
  }
  return {.columns = prepared_.columns};
}

Preparer::Preparer(Connection& connection, StatementCache* cache, std::string_view sql)
    : connection_(connection), cache_(cache), rest_(sql.substr(0, sql.find('\0'))) {
  const int length_max = sqlite3_limit(connection_.handle(), SQLITE_LIMIT_SQL_LENGTH, -1);
  if (rest_.size() > static_cast<std::size_t>(length_max)) return;  // next() refuses all of it.
  // The statements before it run, as they do before any other error.
  if (const auto deep = find_too_deep(rest_, kExecutedNesting)) {
    rest_ = rest_.substr(0, deep->offset);
    cache_ = nullptr;
    is_cut_ = true;
  }
}

bool Preparer::at_end() const {
  return !is_cut_ && is_blank(rest_);
}

int Preparer::next(Statement& out) {
  out.release();
  out.word_ = first_word(rest_);
  // Cached statements were prepared without this request's settings.
  if (connection_.authorizer().changed_connection() ||
      !connection_.authorizer().changed_settings().empty())
    cache_ = nullptr;
  out.cache_ = cache_;
  out.cached_as_ = {};
  out.authorizer_ = &connection_.authorizer();
  connection_.authorizer().begin_statement(out.word_);
  connection_.meter().begin_statement();
  if (is_cut_ && is_blank(rest_)) return connection_.authorizer().refuse_too_deep();
  if (connection_.role() == Role::reader) {
    SchemaPin& pin = connection_.schema_pin();
    if (!is_row_word(out.word_) && is_like_pragma(rest_)) {
      pin.release();
    } else if (const int pinned = pin.take(); pinned != SQLITE_OK) {
      return pinned;
    }
  }
  if (cache_ != nullptr) {
    cache_->enter_generation(connection_.generation());
    out.prepared_ = cache_->take(rest_);
    if (out.prepared_.statement != nullptr) {
      out.cached_as_ = std::exchange(rest_, {});
      return SQLITE_OK;
    }
  }
  const char* tail = nullptr;
  if (rest_.size() >
      static_cast<std::size_t>(sqlite3_limit(connection_.handle(), SQLITE_LIMIT_SQL_LENGTH, -1)))
    return SQLITE_TOOBIG;
  const std::size_t bytes = rest_.size() + (text_.empty() ? 0 : 1);
  const RunningSql text(rest_.data(), rest_.size());
  SampleBuffer* const samples = SampleBuffer::in_force();
  if (samples != nullptr && rest_.substr(0, kQuotesSearchedBytes).contains('"'))
    connection_.authorizer().collect_names();
  connection_.begin_prepare();
  const int code = sqlite3_prepare_v3(connection_.handle(), rest_.data(), static_cast<int>(bytes),
                                      SQLITE_PREPARE_PERSISTENT, &out.prepared_.statement, &tail);
  connection_.end_prepare();
  // The cut is inside the body of a trigger.
  if (is_cut_ && std::string_view(sqlite3_errmsg(connection_.handle())) == "incomplete input")
    return connection_.authorizer().refuse_too_deep();
  if (code != SQLITE_OK) return code;
  CHECK(tail > rest_.data());
  const std::string_view whole = rest_;
  rest_.remove_prefix(static_cast<std::size_t>(tail - rest_.data()));
  if (text_.empty() && !at_end()) rest_ = text_ = rest_;
  // A cached statement is not authorized again. PRAGMAs act when they are prepared, and whether
  // COMMIT is allowed depends on the request. An EXPLAIN and a text of several statements are rare
  // enough.
  const bool is_row_statement = is_row_word(out.word_);
  if (is_row_statement && at_end() && whole.size() <= kCachedTextMax()) out.cached_as_ = whole;
  if (samples != nullptr && out.get() != nullptr) {
    out.prepared_.shape =
        samples->shape_of(sqlite3_sql(out.get()), connection_.authorizer().take_names());
    // SQLite counts BEGIN IMMEDIATE as a write.
    out.prepared_.writes =
        !out.is_read_only() && (is_row_statement || (out.word_ != "begin" && !out.is_explain()));
    out.prepared_.changes_rows = out.prepared_.writes && is_row_statement;
  }
  return SQLITE_OK;
}

std::string error_text(Connection& connection, int code) {
  const std::string& refusal = connection.authorizer().refusal();
  if (!refusal.empty()) return refusal;
  if (connection.meter().ran_out_of_stack()) return kNestedTooDeeply;
  if (code == SQLITE_TOOBIG) return sqlite3_errstr(code);
  if (sqlite3_errcode(connection.handle()) == SQLITE_OK && !connection.schema_pin().error().empty())
    return connection.schema_pin().error();
  return connection.error_message();
}

std::optional<std::size_t> append_row(sqlite3_stmt* statement, Rows& rows) {
  std::size_t size = 0;
  const int count = sqlite3_column_count(statement);
  rows.cells.reserve(static_cast<std::size_t>(count));  // Many answers have one row.
  for (int i = 0; i < count; ++i) {
    size += sizeof(Cell);
    switch (sqlite3_column_type(statement, i)) {
      case SQLITE_INTEGER:
        rows.cells.emplace_back(std::int64_t{sqlite3_column_int64(statement, i)});
        break;
      case SQLITE_FLOAT:
        rows.cells.emplace_back(sqlite3_column_double(statement, i));
        break;
      case SQLITE_NULL:
        rows.cells.emplace_back(wire::Null{});
        break;
      default: {
        const bool is_text = sqlite3_column_type(statement, i) == SQLITE_TEXT;
        const void* const bytes = is_text
                                      ? static_cast<const void*>(sqlite3_column_text(statement, i))
                                      : sqlite3_column_blob(statement, i);
        const auto length = static_cast<std::size_t>(sqlite3_column_bytes(statement, i));
        // A blob of zeros gets its bytes only now.
        if (bytes == nullptr && length > 0) return std::nullopt;
        size += length;
        std::string value = copy_of_value({static_cast<const char*>(bytes), length});
        if (is_text)
          rows.cells.emplace_back(std::move(value));
        else
          rows.cells.emplace_back(Bytes{std::move(value)});
      }
    }
  }
  return size;
}

}  // namespace lockstep::sql
