#include "sim/features/transactions/statements.h"

#include <fmt/format.h>

#include <array>
#include <limits>
#include <utility>

#include "sim/clients/answer.h"

namespace lockstep::sim::hrana {
namespace {

constexpr std::uint64_t kHotRows = 3;  // Accounts, and seats.
constexpr std::uint64_t kReadThenWriteKinds = 10;

template <class T, std::size_t Count>
const T& one_of(Rng& rng, const std::array<T, Count>& choices) {
  return choices[rng.below(Count)];
}

// The last value of the first row.
std::int64_t last_integer(const Outcome& outcome) {
  if (outcome.rows.empty() || outcome.rows.front().empty()) return 0;
  return to_integer(outcome.rows.front().back()).value_or(0);
}

}  // namespace

Draft SqlGenerator::writing(std::string sql, std::vector<sql::Cell> values) {
  return {.role = Role::write, .sql = std::move(sql), .values = std::move(values)};
}

// SQLite does not store a comment in this place with the schema.
Draft SqlGenerator::ddl(const std::string& head, const std::string& rest) {
  return writing(fmt::format("{} /* {} */ {}", head, tag(), rest), {});
}

Drafts SqlGenerator::schema() {
  Drafts all;
  for (const char* table :
       {"hr_accounts(id INTEGER PRIMARY KEY, balance INT NOT NULL CHECK(balance >= 0), op INT)",
        "hr_bookings(id INTEGER PRIMARY KEY AUTOINCREMENT, seat INT NOT NULL, op INT)",
        "hr_items(id INTEGER PRIMARY KEY, code TEXT NOT NULL UNIQUE, value, op INT)",
        ("hr_lines(id INTEGER PRIMARY KEY, item INT REFERENCES hr_items ON DELETE CASCADE, "
         "account INT REFERENCES hr_accounts DEFERRABLE INITIALLY DEFERRED, op INT)"),
        "hr_tags(name TEXT PRIMARY KEY, uses Integer, op INT) STRICT, WITHOUT ROWID",
        "hr_claims(id INTEGER PRIMARY KEY, name INT UNIQUE, op INT)",
        "hr_events(id INTEGER PRIMARY KEY, what, at DATETIME, op INT)"})
    all.push_back(ddl("CREATE TABLE", std::string("IF NOT EXISTS ") + table));
  all.push_back(
      ddl("CREATE TRIGGER",
          "IF NOT EXISTS hr_removed AFTER DELETE ON hr_items BEGIN SELECT RAISE(ABORT, 'item is in "
          "use') "
          "WHERE old.value = 1; INSERT INTO hr_events(what, op) VALUES(old.code, old.op); END"));
  all.push_back(ddl("CREATE TRIGGER",
                    "IF NOT EXISTS hr_claimed AFTER INSERT ON hr_claims BEGIN INSERT INTO "
                    "hr_events(what, op) VALUES(new.name, new.op); END"));
  all.push_back(writing(
      "INSERT OR IGNORE INTO hr_accounts VALUES(1, 20, ?), (2, 20, 0), (3, 20, 0)", {tag()}));
  return all;
}

Drafts SqlGenerator::dump() {
  Drafts all{
      {.sql = "SELECT type, name, sql FROM sqlite_schema WHERE name GLOB 'hr_*' ORDER BY name"}};
  for (const char* table :
       {"accounts", "bookings", "items", "lines", "tags", "claims", "events", "extra"})
    all.push_back({.sql = fmt::format("SELECT * FROM hr_{} ORDER BY 1", table)});
  return all;
}

sql::Cell SqlGenerator::draw_value() {
  const std::array<sql::Cell, 11> values = {
      wire::Null{},
      std::int64_t{1},
      std::numeric_limits<std::int64_t>::min(),
      2.0,
      -0.375,
      std::string(),
      std::string("it's \"\\\n; caf\xc3\xa9 \xf0\x9f\x99\x82"),
      std::string(kInvalidText),
      sql::Bytes{""},
      sql::Bytes{std::string("\0\xff\xfe\x10", 4)},
      sql::Bytes{"\xfb\xff\x3e\x3f\x01"}};
  return one_of(rng_, values);
}

// Once in base64, about a third of these blobs exceed the limit.
std::int64_t SqlGenerator::draw_large_size() {
  return draw(large_bytes_ / 4, large_bytes_);
}

Draft SqlGenerator::read() {
  if (large_bytes_ > 0 && rng_.chance(1, 8))
    return {.sql = "SELECT zeroblob(?)", .values = {draw_large_size()}};
  const std::int64_t account = draw(1, kHotRows);
  const std::int64_t seat = draw(1, kHotRows);
  const std::string code = draw_code();
  const sql::Cell value = draw_value();
  switch (rng_.below(18)) {
    case 0:
    case 1:
      return {.sql = "SELECT * FROM hr_accounts ORDER BY id"};
    case 2:
      return {.sql = "SELECT balance AS `left` FROM hr_accounts WHERE id = ?", .values = {account}};
    case 3:
      return {.sql = "select id, op from hr_bookings where seat = ? order by id;",
              .values = {seat}};
    case 4:
      return {.sql =
                  "SELECT * FROM `hr_items` WHERE code = ? OR value IS ? ORDER BY `hr_items`.`id` "
                  "LIMIT 2",
              .values = {code, value}};
    case 5:
      return {.sql =
                  "SELECT l.id, i.code, l.account FROM hr_lines l LEFT JOIN hr_items i ON i.id = "
                  "l.item ORDER BY l.id DESC LIMIT 3"};
    case 6:
      return {.sql = "/* newest */ SELECT * FROM hr_events ORDER BY id DESC LIMIT 2"};
    case 7:
      return {.sql =
                  "WITH t AS (SELECT * FROM hr_tags) SELECT name, uses FROM t WHERE name LIKE 'A' "
                  "OR uses > 1 ORDER BY 1"};
    case 8:
    case 9:
      return {.sql = "SELECT last_insert_rowid(), changes(), total_changes()"};
    case 10:
      return {.sql = "SELECT random(), strftime('%f', 'now')"};
    case 11:
      return {
          .sql = "SELECT ?, ?, ?",
          .values = {value, 0.1, account == 1 ? -std::numeric_limits<double>::infinity() : 1e300}};
    case 12:
    case 13:
      return {.sql = "SELECT * FROM hr_extra ORDER BY id DESC LIMIT 2"};
    case 14:
      return {.sql = "SELECT count(*) FROM sqlite_master WHERE type = 'table' AND name = ?",
              .values = {std::string("hr_extra")}};
    case 15:
      return {.sql = account == 1 ? "PRAGMA foreign_keys" : "PRAGMA table_info(hr_extra)"};
    case 16:
      // A long response is rendered on a worker, and a very long one counts against the memory
      // budget.
      return {.sql = "SELECT zeroblob(?)",
              .values = {std::int64_t{rng_.chance(1, 16) ? 140'000 : 100}}};
    default:
      return {.sql = "VALUES(1, (SELECT count(*) FROM hr_bookings))"};
  }
}

Draft SqlGenerator::failing_statement() {
  const sql::Cell one = std::int64_t{1};
  switch (rng_.below(10)) {
    case 0:
      return {.sql = fmt::format("SELECT * FROM {}", kMissingTable)};
    case 1:
      return writing(fmt::format("DELETE FROM {} WHERE op = ?", kMissingTable), {tag()});
    case 2:
      return {
          .sql =
              "SELECT abs(-9223372036854775807 - 1 + balance % 2) FROM hr_accounts WHERE id = 1"};
    case 3:
      return {.sql = "SELECT 1 FROM WHERE"};
    case 4:
      return {.sql = "SELECT ?, ?", .values = {one}, .has_wrong_arguments = true};
    case 5:
      return {.sql = "SELECT ?", .values = {one, one}, .has_wrong_arguments = true};
    case 6:
      return {.sql = "SELECT 1; SELECT 2", .has_wrong_arguments = true};
    case 7:
      return writing("INSERT INTO hr_bookings VALUES('one', 1, ?)", {tag()});
    case 8:
      return {.role = Role::release, .sql = "RELEASE unknown"};
    default:
      return writing("INSERT INTO hr_bookings(seat, op) VALUES(1, ?), (NULL, 0)", {tag()});
  }
}

// The client computes the balance, so the transaction is correct only if its read is validated.
Draft SqlGenerator::change_balance(std::int64_t account, std::int64_t by, bool is_transfer) {
  return {.sql = "SELECT id, balance FROM hr_accounts WHERE id = ?",
          .values = {account},
          .then = [this, account, by, is_transfer](const Outcome& outcome) {
            Drafts rest{writing("UPDATE hr_accounts SET balance = ?, op = ? WHERE id = ?",
                                {last_integer(outcome) + by, tag(), account})};
            if (is_transfer)
              rest.push_back(change_balance(account % std::int64_t{kHotRows} + 1, -by, false));
            return rest;
          }};
}

Draft SqlGenerator::read_then_write(std::uint64_t kind, std::int64_t row) {
  const auto book_if = [this, row](bool is_free) {
    return Drafts{writing(is_free ? "INSERT INTO hr_bookings(seat, op) VALUES(?, ?)"
                                  : "DELETE FROM hr_bookings WHERE seat = ? AND op < ?",
                          {row, tag()})};
  };
  const std::string code(1, static_cast<char>('a' + row));
  if (kind < 3)
    return {.sql = "SELECT id FROM hr_bookings WHERE seat = ? ORDER BY id",
            .values = {row},
            .then = [book_if](const Outcome& outcome) { return book_if(outcome.rows.empty()); }};
  if (kind == 3)
    return {.sql = "SELECT count(*) FROM hr_bookings", .then = [book_if](const Outcome& outcome) {
              return book_if(last_integer(outcome) < 2);
            }};
  if (kind < 6)
    return {.sql = "SELECT code, value FROM hr_items WHERE code <= ? ORDER BY code",
            .values = {code},
            .then = [this, code](const Outcome&) {
              const sql::Cell value = draw_value();
              return Drafts{
                  writing("INSERT INTO hr_items(code, value, op) VALUES(?, ?, ?) ON CONFLICT DO "
                          "UPDATE SET value = excluded.value",
                          {code, value, tag()})};
            }};
  // The table may be missing, so the error is what the client reads.
  if (kind == 6) return {.sql = "SELECT * FROM hr_extra ORDER BY id DESC LIMIT 1"};
  return change_balance(row, -draw(1, 12), true);
}

void SqlGenerator::change_focus() {
  focus_kind_ = rng_.below(kReadThenWriteKinds);
  focus_row_ = draw(1, kHotRows);
  is_race_ = rng_.chance(1, 3);
  is_insert_focus_ = rng_.chance(1, 3);
  is_autocommit_focus_ = false;
  ++focus_claim_;
}

Draft SqlGenerator::plain_write() {
  return writing("INSERT INTO hr_tags VALUES(?, 1, ?) ON CONFLICT DO UPDATE SET uses = uses + 1",
                 {draw_code(), tag()});
}

Draft SqlGenerator::independent(bool writes) {
  Draft draft = writes ? write().front() : read();
  draft.then = nullptr;
  return draft;
}

Draft SqlGenerator::conflicting_write() {
  return writing("INSERT OR ROLLBACK INTO hr_accounts VALUES(1, 20, ?)", {tag()});
}

Drafts SqlGenerator::write() {
  if (large_bytes_ > 0 && rng_.chance(1, 6))
    return {writing("INSERT INTO hr_bookings(seat, op) VALUES(1, ?) RETURNING zeroblob(?)",
                    {tag(), draw_large_size()})};
  const std::int64_t account = draw(1, kHotRows + 1);  // The last one does not exist.
  const std::int64_t amount = draw(0, 30) - 18;
  const std::string code = draw_code();
  switch (rng_.below(12)) {
    case 0:
      return {writing(
          "UPDATE hr_accounts SET balance = balance + ?, op = ? WHERE id <= ? RETURNING balance",
          {amount, tag(), account})};
    case 1:
      return {plain_write()};
    case 2:
      return {writing(
          "INSERT INTO hr_events(what, at, op) VALUES(random() % 1000 || hex(randomblob(3)), "
          "strftime('%Y-%m-%d %H:%M:%f', 'now'), ?) RETURNING what, at",
          {tag()})};
    case 3:
      return {
          writing("WITH n AS (SELECT count(*) AS n FROM hr_lines) INSERT INTO hr_events(what, op) "
                  "SELECT n, ? FROM n",
                  {tag()})};
    case 4:
      return {writing("INSERT INTO hr_lines(item, account, op) VALUES(?, ?, ?)",
                      {draw(1, 6), account, tag()})};
    case 5:
    case 6: {
      Draft parent =
          writing("INSERT OR REPLACE INTO hr_items(code, op) VALUES(?, ?)", {code, tag()});
      parent.then = [this, account](const Outcome&) {
        return Drafts{
            writing("INSERT INTO hr_lines(item, account, op) VALUES(last_insert_rowid(), ?, ?)",
                    {account, tag()})};
      };
      return {std::move(parent)};
    }
    case 7:
      return {writing("INSERT INTO hr_extra(op) VALUES(?)", {tag()})};
    default:
      return {write_item()};
  }
}

Drafts SqlGenerator::action(bool only_reads) {
  if (!only_reads && is_insert_focus_ && (is_race_ || rng_.chance(1, 2))) return inserts();
  const std::uint64_t choice = is_race_ ? 50 : rng_.below(100);
  if (choice < 5) return {failing_statement()};
  // A few writes test that a read-only transaction refuses them.
  if (choice < (only_reads ? 9 : 35)) return write();
  if (choice < 50) return {read()};
  Drafts all{read_then_write(focus_kind_, focus_row_)};
  if (only_reads) {
    all.front().then = nullptr;
  } else if (!all.front().then) {
    all.push_back(rng_.chance(1, 2) ? plain_write() : schema_change().front());
  } else if (rng_.chance(1, 4)) {
    // The read that can conflict is not always the first or the last one.
    all.front().then = [this, writes = all.front().then](const Outcome& outcome) {
      Drafts rest = writes(outcome);
      rest.push_front(read());
      return rest;
    };
  }
  if (rng_.chance(1, 4)) all.push_front(read());
  return all;
}

Drafts SqlGenerator::schema_change() {
  const std::int64_t column = draw(1, 3);
  switch (rng_.below(7)) {
    case 0:
    case 5:
      return {ddl("DROP TABLE", "hr_extra")};
    case 1:
    case 2:
      return {
          ddl("ALTER TABLE", fmt::format("hr_extra ADD COLUMN c{0} TEXT DEFAULT 'd{0}'", column))};
    case 3:
      return {ddl("CREATE UNIQUE INDEX", "hr_extra_op ON hr_extra(op)")};
    case 6:
      // This is how GORM changes a column. RENAME checks the whole schema, so no other workload
      // may leave a view or a trigger without its table.
      return {
          ddl("CREATE TABLE", "IF NOT EXISTS hr_extra__temp(id INTEGER PRIMARY KEY, op BIGINT)"),
          writing("INSERT INTO hr_extra__temp SELECT id, ? FROM hr_extra", {tag()}),
          ddl("DROP TABLE", "IF EXISTS hr_extra"),
          ddl("ALTER TABLE", "hr_extra__temp RENAME TO hr_extra")};
    default:
      return {ddl("CREATE TABLE", "IF NOT EXISTS hr_extra(id INTEGER PRIMARY KEY, op INT)")};
  }
}

Drafts SqlGenerator::session_setup() {
  constexpr std::array kPragmas = {"foreign_keys",        "foreign_keys",
                                   "foreign_keys",        "recursive_triggers",
                                   "case_sensitive_like", "ignore_check_constraints",
                                   "query_only"};
  switch (rng_.below(10)) {
    case 0:
      return {ddl("CREATE TEMP TABLE", "hr_own(id INTEGER PRIMARY KEY, op)")};
    case 1:
      return {ddl("CREATE TEMP TABLE", "hr_own(id INTEGER PRIMARY KEY, op)"),
              ddl("CREATE TEMP TRIGGER",
                  "hr_copy AFTER INSERT ON main.hr_bookings BEGIN INSERT INTO hr_own(op) "
                  "VALUES(new.op); END")};
    case 2:
      return {ddl("ATTACH DATABASE", "':memory:' AS hr_side"),
              ddl("CREATE TABLE", "hr_side.hr_own(id INTEGER PRIMARY KEY, op)")};
    default: {
      const char* const name = one_of(rng_, kPragmas);
      const bool is_on = rng_.chance(3, 4);
      return {
          {.role = Role::setting, .sql = fmt::format("PRAGMA {} = {}", name, is_on ? "ON" : "OFF")},
          {.sql = "PRAGMA recursive_triggers"}};
    }
  }
}

Drafts SqlGenerator::session_action() {
  switch (rng_.below(8)) {
    case 0:
      return {ddl("DROP TABLE", "IF EXISTS hr_own")};
    case 1:
      return {ddl("CREATE TEMP TABLE", "IF NOT EXISTS hr_own(id INTEGER PRIMARY KEY, op)")};
    case 2:
    case 3:
      return {writing("INSERT INTO hr_own(op) SELECT ? + 0 * count(*) FROM hr_accounts", {tag()})};
    case 4:
      return {writing("INSERT INTO hr_events(what, op) SELECT count(*), ? FROM hr_own", {tag()})};
    default:
      return {{.sql = "SELECT * FROM hr_own ORDER BY id"}};
  }
}

}  // namespace lockstep::sim::hrana
