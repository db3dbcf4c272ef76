#include "restore/archive/table_tracker.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <utility>

#include "base/hash.h"
#include "sql/util/big_endian.h"

namespace lockstep::restore {
namespace {

constexpr std::size_t kComparedPagesMax = 4096;
constexpr std::uint64_t kSchemaCookieAt = 40;

bool compares_rows(const ReplayedTransaction& transaction) {
  return transaction.pages.size() <= kComparedPagesMax && !transaction.from_scratch;
}

std::unexpected<Error> malformed_tree() {
  return fail(Errc::corrupt, "a b-tree of the database is malformed");
}

// A row that has only moved to another page is in both lists, or is new or gone on one side only.
std::uint64_t count_replaced(std::vector<std::uint64_t> before, std::vector<std::uint64_t> after) {
  std::ranges::sort(before);
  std::ranges::sort(after);
  std::vector<std::uint64_t> same;
  std::ranges::set_intersection(before, after, std::back_inserter(same));
  return std::min(before.size(), after.size()) - same.size();
}

}  // namespace

Status TableTracker::start() {
  TransactionEffect ignored;
  TRY(refresh(ignored));
  for (Table& table : tables_) TRY(recount(table, false));
  return {};
}

Status TableTracker::before(const ReplayedTransaction& transaction) {
  if (transaction.from_scratch) pages_.assign(pages_.size(), {});
  for (std::uint32_t number : transaction.pages)
    for (; number < pages_.size() && !pages_[number].is_dirty; number = pages_[number].parent)
      pages_[number].is_dirty = true;
  if (!compares_rows(transaction)) return {};
  for (Table& table : tables_)
    if (!table.is_system) TRY(hash_dirty_rows(table.root, 0, table.old_rows));
  return {};
}

Result<TransactionEffect> TableTracker::after(const ReplayedTransaction& transaction) {
  TransactionEffect effect;
  TRY(refresh(effect));
  for (Table& table : tables_) {
    if (table.root >= pages_.size()) return malformed_tree();
    if (!pages_[table.root].is_dirty && effect.schema_steps == 0) continue;
    const bool was_dirty = pages_[table.root].is_dirty;
    TRY_ASSIGN(TableChange change, recount(table, compares_rows(transaction) && !table.is_system));
    if (table.is_system)
      effect.changes_system_tables = effect.changes_system_tables || was_dirty;
    else if (was_dirty || change.rows_before != change.rows_after)
      effect.tables.push_back(std::move(change));
  }
  return effect;
}

Status TableTracker::refresh(TransactionEffect& effect) {
  TRY_ASSIGN(const std::uint64_t bytes, file_.size());
  pages_.resize(bytes / wire::kPageSize + 1);
  std::array<char, 4> field{};
  TRY(file_.read(kSchemaCookieAt, field));
  const std::uint32_t cookie = sql::big32(field.data());
  effect.schema_steps = cookie - std::exchange(cookie_, cookie);
  if (effect.schema_steps == 0 && !schema_.empty()) return {};
  TRY_ASSIGN(effect.new_schema, read_schema(file_));
  effect.old_schema = std::exchange(schema_, effect.new_schema);
  std::map<std::string, Table> known;
  for (Table& table : std::exchange(tables_, {})) known[table.name] = std::move(table);
  for (const SchemaRow& object : schema_) {
    const bool is_system = object.is_system();
    if (object.type != "table" || object.root == 0 || (object.is_internal() && !is_system))
      continue;
    auto old = known.extract(object.name);
    Table& table = tables_.emplace_back(old ? std::move(old.mapped()) : Table{.name = object.name});
    table.root = object.root;
    table.is_system = is_system;
  }
  for (const auto& [name, dropped] : known)
    if (!dropped.is_system) effect.tables.push_back({.table = name, .rows_before = dropped.rows});
  return {};
}

Result<TableChange> TableTracker::recount(Table& table, bool compares_rows) {
  TableChange change{.table = table.name, .rows_before = table.rows};
  Hashes new_rows;
  if (compares_rows) TRY(hash_dirty_rows(table.root, 0, new_rows));
  change.rows_updated = count_replaced(std::exchange(table.old_rows, {}), std::move(new_rows));
  TRY_ASSIGN(table.rows, count_rows(table.root, 0));
  pages_[table.root].parent = 0;
  change.rows_after = table.rows;
  return change;
}

Status TableTracker::hash_dirty_rows(std::uint32_t number, unsigned depth, Hashes& hashes) {
  if (number >= pages_.size() || depth > kBtreeDepthMax) return malformed_tree();
  if (!pages_[number].is_dirty) return {};
  BtreePage page;
  TRY(page.read(file_, number));
  for (std::uint32_t i = 0; i < page.rows(); ++i) {
    TRY_ASSIGN(const BtreePage::Cell cell, page.row(i));
    hashes.push_back(hash64(cell.local, static_cast<std::uint64_t>(cell.rowid)) + cell.bytes);
  }
  TRY_ASSIGN(const auto children, page.children());
  for (const std::uint32_t child : children) TRY(hash_dirty_rows(child, depth + 1, hashes));
  return {};
}

Result<std::uint64_t> TableTracker::count_rows(std::uint32_t number, unsigned depth) {
  if (number >= pages_.size() || depth > kBtreeDepthMax) return malformed_tree();
  if (!pages_[number].is_dirty) return pages_[number].rows;
  BtreePage page;
  TRY(page.read(file_, number));
  std::uint64_t rows = page.rows();
  TRY_ASSIGN(const auto children, page.children());
  for (const std::uint32_t child : children) {
    TRY_ASSIGN(const std::uint64_t below, count_rows(child, depth + 1));
    pages_[child].parent = number;
    rows += below;
  }
  pages_[number].rows = rows;
  pages_[number].is_dirty = false;
  return rows;
}

}  // namespace lockstep::restore
