#include "sql/idempotency/keyed_answers.h"

#include <sqlite3.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "sql/answer_codec.h"
#include "sql/exec/own_tables.h"
#include "sql/idempotency/dated_key.h"
#include "sql/idempotency/key_errors.h"
#include "sql/space_errors.h"
#include "sql/util/row_values.h"
#include "wire/joined_command.h"

namespace lockstep::sql {
namespace {

constexpr const char* kSql[] = {
    "SELECT id,hash,stamp FROM sqlite_lockstep_keys ORDER BY id",
    "SELECT request,entry,answer,key FROM sqlite_lockstep_keys WHERE id=?",
    kInsertKey,
    "UPDATE sqlite_lockstep_keys SET hash=?,key=?,request=?,stamp=?,entry=?,answer=? WHERE id=?",
    "DELETE FROM sqlite_lockstep_keys WHERE id=?",
    "UPDATE sqlite_lockstep_keys SET entry=? WHERE id=?",
    "SELECT entry FROM sqlite_lockstep_keys WHERE id>=? ORDER BY id LIMIT 1"};

// What one answer may take, with the pages of both trees that may have to be split, and the table.
constexpr std::uint32_t kPagesMax = KeyedAnswers::kAnswerBytesMax / 4096 + 64;
// A longer response is not stored. KeyedAnswers::kAnswerBytesMax is its upper bound.
constexpr Tunable<std::size_t> kStoredResponseMax{"stored_response_bytes_max",
                                                  KeyedAnswers::kAnswerBytesMax};
// What a key takes besides its answer, if every level of the table has to be split.
constexpr std::uint64_t kSplitPages = 16;
// The longest answer that may be stored beyond the quota, in the disks' reserve.
constexpr std::size_t kReserveAnswerBytesMax = 64U << 10U;
// Keys leave the last 4 MiB of the disks to the log. This is the Room::writes_max of that space.
constexpr std::uint32_t kReserveWritesMin = (4U << 20U) / 4096 / kCopiesOfPage;
// More than one, so that they become fewer after many came at once.
constexpr Tunable<int> kForgottenAtOnce{"keys_expired_at_once", 3};

std::string stored_limit_text() {
  const std::size_t bytes = kStoredResponseMax();
  return bytes == std::size_t{1} << 20U ? "1 MiB" : std::to_string(bytes) + " bytes";
}

std::int64_t as_integer(std::uint64_t word) {
  return static_cast<std::int64_t>(word);
}

void bind_blob(sqlite3_stmt* statement, int position, std::string_view bytes) {
  CHECK(sqlite3_bind_blob64(statement, position, bytes.data(), bytes.size(), SQLITE_STATIC) ==
        SQLITE_OK);
}

}  // namespace

std::uint64_t hash_of_key(std::string_view key) {
  return wire::is_numbered(key) ? hash64(wire::sender_part(key)) : hash64(key);
}

KeyedAnswers::KeyedAnswers(Connection& connection, std::optional<KeyIndex>& index,
                           KeyRetention retention)
    : connection_(connection), retention_(retention), index_(index) {
  sqlite3_rollback_hook(connection.handle(), &on_rollback, this);
}

KeyedAnswers::~KeyedAnswers() {
  sqlite3_rollback_hook(connection_.handle(), nullptr, nullptr);
  for (sqlite3_stmt* statement : statements_) sqlite3_finalize(statement);
}

std::size_t KeyedAnswers::stored_bytes_max() {
  return kStoredResponseMax();
}

void KeyedAnswers::on_rollback(void* self) {
  auto& answers = *static_cast<KeyedAnswers*>(self);
  answers.has_table_ = false;
  if (answers.index_) answers.index_->roll_back();
}

void KeyedAnswers::begin() {
  if (index_) index_->commit();
}

Result<KeyIndex*> KeyedAnswers::index() {
  if (index_) return &*index_;
  KeyIndex made;
  TRY_ASSIGN(sqlite3_stmt* const rows, statement(all));
  for (;;) {
    TRY_ASSIGN(const int code, step(rows));
    if (code != SQLITE_ROW) break;
    made.load(sqlite3_column_int64(rows, 0),
              static_cast<std::uint64_t>(sqlite3_column_int64(rows, 1)),
              sqlite3_column_int64(rows, 2));
  }
  sqlite3_reset(rows);
  made.finish_loading();
  index_ = std::move(made);
  return &*index_;
}

bool KeyedAnswers::has_table() {
  if (!has_table_) has_table_ = sql::has_table(connection_.handle(), kKeysTable);
  return has_table_;
}

Status KeyedAnswers::make_table() {
  const ReservedNames names(connection_.handle());
  const CountersKept counters(connection_.handle());
  return connection_.exec(kCreateKeys);
}

Result<sqlite3_stmt*> KeyedAnswers::statement(Which which) {
  sqlite3_stmt*& found = statements_[which];
  if (found != nullptr) return found;
  const TrustScope trust(connection_.authorizer(), Trust::host);
  if (sqlite3_prepare_v3(connection_.handle(), kSql[which], -1, SQLITE_PREPARE_PERSISTENT, &found,
                         nullptr) != SQLITE_OK)
    return std::unexpected(connection_.failure());
  return found;
}

Result<int> KeyedAnswers::step(sqlite3_stmt* statement) {
  const TrustScope trust(connection_.authorizer(), Trust::host);
  const int code = sqlite3_step(statement);
  if (code == SQLITE_ROW || code == SQLITE_DONE) return code;
  Error error = connection_.failure();
  sqlite3_reset(statement);
  return std::unexpected(std::move(error));
}

Result<std::optional<CommandResult>> KeyedAnswers::find(const wire::Command& command,
                                                        std::uint64_t digest) {
  CHECK(!command.key.empty());
  const bool has_keys = has_table();
  // If SQLite cannot load the schema, the table only seems to be missing.
  if (!has_keys && sqlite3_errcode(connection_.handle()) == SQLITE_CORRUPT)
    return std::unexpected(connection_.failure());
  if (has_keys && !LOCKSTEP_BUG(keys_forgotten)) {
    TRY_ASSIGN(const std::int64_t id, look_up(command));
    sqlite3_stmt* const row = statements_[by_id];
    std::optional<CommandResult> found;
    // Of a sender there may be an earlier number.
    if (id != 0 && blob_at(row, 3) >= command.key) {
      const LogIndex entry{static_cast<std::uint64_t>(sqlite3_column_int64(row, 1))};
      if (blob_at(row, 3) > command.key) {
        LOCKSTEP_DEFENCE(outdated_queue_batch_refused);
        found = whole_error(
            "this batch of queued writes is outdated: a later batch from the same node has been "
            "applied");
      } else if (sqlite3_column_int64(row, 0) != as_integer(digest)) {
        found = whole_error(std::string(kKeyTakenError));
        found->key_taken = true;
      } else if (sqlite3_column_type(row, 2) == SQLITE_NULL) {
        found =
            whole_error("this request was carried out before, by entry " + to_string(entry) +
                        "; its response exceeded " + stored_limit_text() + " and was not stored");
        found->first_done = entry;
      } else {
        // Pages have sums: what cannot be read here has come with a file.
        auto answer = decode_answer(blob_at(row, 2));
        found = answer ? std::move(*answer)
                       : whole_error("this request was carried out before, by entry " +
                                     to_string(entry) + "; its answer cannot be read");
        found->first_done = entry;
      }
    }
    sqlite3_reset(row);
    if (found) return found;
    if (const auto earliest = wire::earliest_index_of(command.key); earliest && id == 0) {
      TRY_ASSIGN(const bool is_in_doubt, may_have_forgotten(*earliest));
      if (is_in_doubt) return whole_error(std::string(wire::kMayHaveRun));
    }
    if (const auto before = index_before_key(command.key)) {
      TRY_ASSIGN(const bool is_in_doubt, may_have_dropped_key_after(*before));
      if (is_in_doubt && !LOCKSTEP_BUG(dropped_key_taken_as_unused))
        return whole_error(std::string(kKeyExpiredError));
    }
  }
  return std::nullopt;
}

// Rows expire in the order of their ids, and a sender's row is overwritten only among the newest
// count_min / 2. So the rows that far behind an expired one were all written after it.
Result<bool> KeyedAnswers::may_have_forgotten(LogIndex index) {
  const auto oldest = index_->oldest();
  if (!oldest || index_->newest() <= retention_.count_min) return false;
  const std::int64_t distance = std::max<std::int64_t>(retention_.count_min / 2, 1);
  TRY_ASSIGN(sqlite3_stmt* const row, statement(entry_from));
  sqlite3_bind_int64(row, 1, std::min(oldest->id - 1 + distance, index_->newest()));
  TRY_ASSIGN(const int code, step(row));
  const bool is_later =
      code == SQLITE_ROW && sqlite3_column_int64(row, 0) >= as_integer(index.value);
  sqlite3_reset(row);
  return is_later;
}

// A client's row is never overwritten, so every row that outlives it was written after it. A load
// numbers the rows from 1 again, so a full table counts as one that has lost rows.
Result<bool> KeyedAnswers::may_have_dropped_key_after(LogIndex index) {
  const auto oldest = index_->oldest();
  if (!oldest) return false;
  if (index_->newest() < (oldest->id == 1 ? retention_.count_max : retention_.count_min + 1))
    return false;
  TRY_ASSIGN(sqlite3_stmt* const row, statement(entry_from));
  sqlite3_bind_int64(row, 1, oldest->id);
  TRY_ASSIGN(const int code, step(row));
  const bool is_later =
      code == SQLITE_ROW && std::cmp_greater(sqlite3_column_int64(row, 0), index.value);
  sqlite3_reset(row);
  return is_later;
}

bool KeyedAnswers::is_near_quota(std::uint64_t pages, std::uint64_t pages_max) {
  return pages_max != 0 && pages + kPagesMax > pages_max;
}

// Free pages count as room, so that a stream which sends a key with every commit can delete rows
// from a full database, and can write again afterwards. Release 0.1.0 did not count them.
// A small deletion frees no whole page, so its key may take one from the reserve. Other writes must
// not, because they would use the reserve up before an operator could delete anything.
Result<std::optional<CommandResult>> KeyedAnswers::refusal_for_room(const wire::Command& command,
                                                                    std::uint64_t pages,
                                                                    const CommandResult* answer,
                                                                    bool frees_space) {
  const std::uint64_t pages_max = command.room.pages_max;
  if (!is_near_quota(pages, pages_max)) return std::nullopt;
  if (!command.has_old_seed) {
    const std::size_t bytes =
        answer == nullptr ? 0 : std::min(encode_answer(*answer).size(), kStoredResponseMax());
    const bool may_use_reserve = (frees_space && !LOCKSTEP_BUG(delete_needs_room_for_key)) ||
                                 LOCKSTEP_BUG(every_key_uses_reserve);
    const bool has_reserve =
        command.room.writes_max == 0 || command.room.writes_max >= kReserveWritesMin;
    if (may_use_reserve && has_reserve && bytes <= kReserveAnswerBytesMax) return std::nullopt;
    TRY_ASSIGN(const std::string free_pages, connection_.value_of("PRAGMA freelist_count"));
    const std::uint64_t needed = answer == nullptr ? kPagesMax : bytes / 4000 + kSplitPages;
    if (pages + needed <= std::max(pages, pages_max) + std::stoull(free_pages)) return std::nullopt;
  }
  connection_.files().count_space_refusal();
  CommandResult refusal = whole_error(outcome_cannot_be_stored());
  refusal.code = LoadErrc::no_room_for_key;
  return refusal;
}

Result<std::int64_t> KeyedAnswers::look_up(const wire::Command& command) {
  TRY_ASSIGN(const KeyIndex* const known, index());
  TRY_ASSIGN(sqlite3_stmt* const found, statement(by_id));
  const bool numbered = wire::is_numbered(command.key);
  const std::uint64_t hash = hash_of_key(command.key);
  std::int64_t id = known->find(hash, known->newest() + 1);
  for (; id != 0; id = known->find(hash, id)) {
    sqlite3_bind_int64(found, 1, id);
    TRY_ASSIGN(const int code, step(found));
    CHECK(code == SQLITE_ROW);
    const std::string_view key = blob_at(found, 3);
    const bool same = numbered ? wire::is_numbered(key) &&
                                     wire::sender_part(key) == wire::sender_part(command.key)
                               : key == command.key;
    if (same) break;
    sqlite3_reset(found);
  }
  return id;
}

Result<std::optional<std::int64_t>> KeyedAnswers::row_to_replace(const wire::Command& command) {
  if (!wire::is_numbered(command.key)) return std::nullopt;
  TRY_ASSIGN(const std::int64_t id, look_up(command));
  sqlite3_reset(statements_[by_id]);
  if (id == 0) return std::nullopt;
  // The row moves to the end before it is among the oldest, but not at each command, because ids
  // count all keys.
  if (index_->newest() - id < retention_.count_min / 2) return id;
  TRY(forget_row(id));
  return std::nullopt;
}

Result<std::int64_t> KeyedAnswers::remember(const wire::Command& command, std::uint64_t digest,
                                            LogIndex at, const CommandResult& answer) {
  CHECK(connection_.in_transaction());
  const CountersKept counters(connection_.handle());
  // A sender's counters and rows are nobody's.
  const std::string bytes =
      wire::is_numbered(command.key) ? encode_errors(answer) : encode_answer(answer);
  TRY_ASSIGN(const std::optional<std::int64_t> replaced, row_to_replace(command));
  TRY_ASSIGN(KeyIndex* const known, index());
  const std::uint64_t hash = hash_of_key(command.key);
  TRY_ASSIGN(sqlite3_stmt* const row, statement(replaced ? replace : insert));
  sqlite3_bind_int64(row, 1, as_integer(hash));
  bind_blob(row, 2, command.key);
  sqlite3_bind_int64(row, 3, as_integer(digest));
  sqlite3_bind_int64(row, 4, command.stamp.unix_ms);
  sqlite3_bind_int64(row, 5, as_integer(at.value));
  if (bytes.size() <= kStoredResponseMax())
    bind_blob(row, 6, bytes);
  else
    sqlite3_bind_null(row, 6);
  if (replaced) sqlite3_bind_int64(row, 7, *replaced);
  TRY(step(row));
  sqlite3_reset(row);
  sqlite3_clear_bindings(row);
  if (replaced) {
    known->set_stamp(*replaced, command.stamp.unix_ms);
    return *replaced;
  }
  const std::int64_t id = sqlite3_last_insert_rowid(connection_.handle());
  known->add(id, hash, command.stamp.unix_ms);
  TRY(forget_oldest(command.stamp));
  return id;
}

Status KeyedAnswers::move(std::int64_t row, LogIndex at) {
  const CountersKept counters(connection_.handle());
  TRY_ASSIGN(sqlite3_stmt* const update, statement(set_entry));
  sqlite3_bind_int64(update, 1, as_integer(at.value));
  sqlite3_bind_int64(update, 2, row);
  TRY(step(update));
  sqlite3_reset(update);
  return {};
}

Status KeyedAnswers::forget_oldest(WallTime now) {
  for (int i = 0; i < kForgottenAtOnce(); ++i) {
    const auto first = index_->oldest();
    CHECK(first);
    const std::int64_t behind = index_->newest() - first->id;
    const bool is_old = now.unix_ms > retention_.age_ms &&
                        first->stamp < now.unix_ms - retention_.age_ms &&
                        !LOCKSTEP_BUG(keys_never_expire);
    const bool is_recent = behind < retention_.count_min && !LOCKSTEP_BUG(keys_expire_early);
    if (behind == 0 || is_recent || (!is_old && behind < retention_.count_max)) return {};
    TRY(forget_row(first->id));
  }
  return {};
}

Status KeyedAnswers::forget_row(std::int64_t id) {
  TRY_ASSIGN(sqlite3_stmt* const removal, statement(remove));
  sqlite3_bind_int64(removal, 1, id);
  TRY(step(removal));
  sqlite3_reset(removal);
  index_->drop(id);
  return {};
}

}  // namespace lockstep::sql
