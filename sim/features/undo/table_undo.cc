#include "sim/features/undo/table_undo.h"

#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <set>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "restore/rows/table_restore.h"
#include "sim/features/undo/memory_files.h"

namespace lockstep::sim {
namespace {

constexpr char kShop[] = R"(
CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, item TEXT UNIQUE, size AS (length(item)));
CREATE TABLE payments(id INTEGER PRIMARY KEY, order_id REFERENCES orders ON DELETE CASCADE, cents);
CREATE TABLE refunds(payment REFERENCES payments(id) ON DELETE CASCADE, why);
CREATE TABLE notes(k TEXT PRIMARY KEY, order_id REFERENCES orders ON DELETE SET NULL) WITHOUT ROWID;
CREATE TABLE log(v);
CREATE INDEX by_size ON orders(size);
CREATE TRIGGER logs AFTER INSERT ON orders BEGIN INSERT INTO log VALUES(new.id); END;
CREATE VIEW paid AS SELECT sum(cents) FROM payments;
WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 12)
INSERT INTO orders(item) SELECT iif(i % 2, 'tea ', 'it''s cake ') || i FROM c;
INSERT INTO payments(order_id, cents) SELECT id, id / 7.0 FROM orders, (VALUES(1), (2));
INSERT INTO refunds SELECT id, x'00ff' FROM payments WHERE id % 4 = 1;
INSERT INTO notes SELECT 'note ' || id, id FROM orders;)";
constexpr char kShopIndex[] = R"(
CREATE VIRTUAL TABLE found USING fts5(item, content='orders', content_rowid=id);
INSERT INTO found(found) VALUES('rebuild');)";
constexpr char kShopReviews[] = R"(
CREATE VIRTUAL TABLE reviews USING fts5(body);
INSERT INTO reviews(reviews, rank) VALUES('rank', 'bm25(2.0)');
INSERT INTO reviews(rowid, body) SELECT 2 * id, item FROM orders;)";

struct Mistake {
  std::string_view sql;
  const char* table;
};
constexpr auto kMistakes = std::to_array<Mistake>({
    {"DELETE FROM orders WHERE id % 3 = 0", "orders"},
    {"DELETE FROM orders", "orders"},
    {"DROP TABLE orders", "orders"},
    {"UPDATE orders SET item = 'lost ' || id WHERE id > 5", "orders"},
    {"DELETE FROM payments WHERE id < 9", "payments"},
    {"DELETE FROM refunds WHERE payment < 10", "refunds"},
    {"DROP TABLE notes", "notes"},
    {"DROP VIEW paid", "paid"},
    {"DROP TABLE reviews", "reviews"},
    {"DELETE FROM reviews WHERE rowid < 9", "reviews"},
});

std::string after_script(const std::string& file, const std::string& script) {
  SqliteFile database(file);
  CHECK(database.run("PRAGMA secure_delete=ON;" + script).has_value());
  return database.bytes();
}

// `preview` must give the change in the number of rows of each ordinary table.
Status check_preview(const restore::Difference& preview, SqliteFile& from, SqliteFile& to) {
  for (const char* const table : {"orders", "payments", "refunds", "notes", "log"}) {
    const auto count = [table](SqliteFile& file) {
      return std::ssize(file.rows(std::string("SELECT 1 FROM ") + table));
    };
    std::int64_t growth = 0;
    for (const restore::TableDifference& each : preview.tables)
      if (each.name == table) growth = static_cast<std::int64_t>(each.added - each.removed);
    if (const std::int64_t right = count(to) - count(from); growth != right)
      return fail(Errc::corrupt,
                  fmt::format("the preview adds {} rows to {}, expected {}", growth, table, right));
  }
  return {};
}

}  // namespace

TableUndo::TableUndo(Rng& rng) : foreign_keys_(rng.chance(3, 4)) {
  const Mistake& mistake = kMistakes[rng.below(kMistakes.size())];
  const std::string_view table = mistake.table;
  mistake_ = mistake.sql;
  chosen_ = {mistake.table};
  const bool has_index = rng.chance(1, 3);
  const std::string setting = fmt::format("PRAGMA foreign_keys={};", foreign_keys_ ? 1 : 0);
  // The counter may be above the highest key.
  const std::string gap = fmt::format("UPDATE sqlite_sequence SET seq = seq + {};", rng.below(3));
  earlier_ = after_script(
      "", kShop + gap + (has_index ? kShopIndex : "") + (table == "reviews" ? kShopReviews : ""));
  // This payment is deleted on purpose, and has to stay deleted.
  const bool deletes_one = table == "orders" && rng.chance(1, 2);
  before_mistake_ = after_script(
      earlier_, setting + (deletes_one ? "DELETE FROM payments WHERE id = (SELECT min(id) FROM "
                                         "payments WHERE order_id = 3)"
                                       : ""));
  std::string later = "INSERT INTO log VALUES('later'); CREATE TABLE newer AS SELECT 1 AS v;";
  if (mistake.sql != "DROP TABLE orders") {
    later += "INSERT INTO orders(item) VALUES('new tea');";
    if (has_index) later += "INSERT INTO found(found) VALUES('rebuild');";
  }
  damaged_ = after_script(before_mistake_, setting + mistake_ + ';' + later);
  repaired_file_ = after_script(before_mistake_, setting + later);
  repaired_ = SqliteFile(repaired_file_).contents(Fidelity::dump);
}

Result<std::string> TableUndo::plan(const std::string& current) const {
  MemoryFiles files;
  const std::string before_mistake = files.add(before_mistake_);
  restore::TableRestore request{.earlier = files.add(earlier_),
                                .current = files.add(current),
                                .result = files.add(current),
                                .names = chosen_,
                                .foreign_keys = foreign_keys_};
  request.before_mistake = [&before_mistake](const std::set<std::string>&) {
    return Result<std::string>(before_mistake);
  };
  std::string script;
  const auto put = [&script](std::string_view piece) {
    script += piece;
    return Status();
  };
  if (mistake_.starts_with("UPDATE")) {
    if (restore::plan_table_restore(request, put))
      return fail(Errc::corrupt, "the planner overwrites changed rows without being told to");
    script.clear();
    request.result = files.add(current);
    request.changed_rows = restore::ChangedRows::revert;
  }
  TRY_ASSIGN(const restore::TablePlan plan, restore::plan_table_restore(request, put));
  SqliteFile from(current);
  SqliteFile to(repaired_file_);
  TRY(check_preview(plan.difference, from, to));
  // This is the preview of putting the whole database back.
  TRY_ASSIGN(const restore::Difference whole,
             restore::compare_files(request.current, request.earlier, {}));
  SqliteFile earlier(earlier_);
  TRY(check_preview(whole, from, earlier));
  return script;
}

}  // namespace lockstep::sim
