#include "sim/features/transactions/oracles/program_tables.h"

#include <fmt/format.h>

#include <array>
#include <string_view>
#include <utility>

namespace lockstep::sim::hrana {
namespace {

struct ProgramTable {
  enum class Key : std::uint8_t { generated, fixed, tag };
  std::string_view name;
  Key key;
  std::string_view columns;  // Besides `id` and `op`.
  std::string_view values;   // An expression for ProgramRow::values.
  std::string_view time = "0";
};

constexpr auto kProgramTables = [] {
  using enum ProgramTable::Key;
  return std::to_array<ProgramTable>(
      {{"pr_ledger", generated, "balance", "balance"},
       {"pr_history", generated, "was", "was"},
       {"pr_orders", generated, "total", "total"},
       {"pr_items", generated, "parent INT REFERENCES pr_orders",
        "(SELECT op FROM pr_orders WHERE id = parent)"},
       {"pr_jobs", generated, "queue, worker", "queue || ' ' || worker"},
       {"pr_posts", generated, "topic", "topic"},
       {"pr_stocks", fixed, "value", "id || ' ' || value"},
       {"pr_prices", fixed, "value", "id || ' ' || value"},
       {"pr_pages", fixed, "value", "id || ' ' || value"},
       {"pr_totals", fixed, "value", "id || ' ' || value"},
       {"pr_edits", tag, "was, at DEFAULT (CAST(round(unixepoch('subsec') * 1000) AS INT))", "was",
        "at"},
       {"pr_notes", tag, "value", "value"},
       {"pr_sales", tag, "value", "value"},
       {"pr_cart", tag, "value", "value"},
       {"pr_groups", tag, "topic", "topic"},
       {"pr_members", tag, "member_of INT REFERENCES pr_groups ON DELETE CASCADE", "member_of"}});
}();

constexpr auto kProgramObjects = std::to_array<std::string_view>(
    {"CREATE INDEX IF NOT EXISTS pr_items_parent ON pr_items(parent)",
     "CREATE INDEX IF NOT EXISTS pr_posts_topic ON pr_posts(topic)",
     "CREATE VIEW IF NOT EXISTS pr_revenue AS SELECT sum(value) AS value FROM pr_totals",
     ("CREATE TRIGGER IF NOT EXISTS pr_repriced AFTER UPDATE ON pr_prices BEGIN INSERT INTO "
      "pr_history(was, op) VALUES(old.op, new.op); END"),
     ("CREATE TRIGGER IF NOT EXISTS pr_edited AFTER UPDATE ON pr_pages BEGIN INSERT INTO "
      "pr_edits(was, op) VALUES(old.op, new.op); END"),
     ("CREATE TRIGGER IF NOT EXISTS pr_sold AFTER INSERT ON pr_sales BEGIN UPDATE pr_totals SET "
      "value = value + 1, op = new.op WHERE id = new.value; END")});

}  // namespace

std::string ProgramRow::text() const {
  return fmt::format("{}(tag {}, {}{}{})", table, tag, values,
                     key == 0 ? "" : fmt::format(", key {}", key),
                     time == 0 ? "" : fmt::format(", time {}", time));
}

// A WITHOUT ROWID table generates no key, so a write to it can show the effect of a time alone.
std::vector<std::string> program_schema(bool variant) {
  using enum ProgramTable::Key;
  std::vector<std::string> all;
  for (const ProgramTable& table : kProgramTables) {
    variant = !variant;
    all.push_back(
        table.key == tag
            ? fmt::format("CREATE TABLE IF NOT EXISTS {}(op INT PRIMARY KEY, {}) WITHOUT ROWID",
                          table.name, table.columns)
            : fmt::format("CREATE TABLE IF NOT EXISTS {}(id INTEGER PRIMARY KEY{}, {}, op)",
                          table.name, table.key == generated && variant ? " AUTOINCREMENT" : "",
                          table.columns));
    if (table.key != fixed) continue;
    all.push_back(fmt::format("INSERT OR IGNORE INTO {} VALUES(1, 0, 0)", table.name));
    for (std::int64_t row = 2; row <= kProgramRows; ++row)
      all.back() += fmt::format(", ({}, 0, 0)", row);
  }
  all.insert(all.end(), kProgramObjects.begin(), kProgramObjects.end());
  return all;
}

std::vector<std::string> tables_with_generated_keys() {
  std::vector<std::string> names;
  for (const ProgramTable& table : kProgramTables)
    if (table.key == ProgramTable::Key::generated) names.emplace_back(table.name);
  return names;
}

std::string program_rows_query() {
  std::string query;
  for (std::size_t i = 0; i < kProgramTables.size(); ++i) {
    const ProgramTable& table = kProgramTables.at(i);
    query +=
        fmt::format("{}SELECT {}, op, coalesce({}, 'NULL'), {}, {} FROM {}",
                    i == 0 ? "" : " UNION ALL ", i, table.values,
                    table.key == ProgramTable::Key::generated ? "id" : "0", table.time, table.name);
  }
  return query;
}

// A text is in quotes if it comes from plain SQLite, and bare if it comes from a node.
ProgramRow program_row_of(const std::vector<std::string>& cells) {
  std::string values = cells.at(2);
  std::erase(values, '\'');
  return {.table = std::string(kProgramTables.at(std::stoul(cells.at(0))).name),
          .tag = std::stoll(cells.at(1)),
          .values = std::move(values),
          .key = std::stoll(cells.at(3)),
          .time = std::stoll(cells.at(4))};
}

}  // namespace lockstep::sim::hrana
