#include "sql/changes/change_query.h"

#include <algorithm>
#include <span>
#include <utility>
#include <variant>

#include "wire/command.h"

namespace lockstep::sql {
namespace {

constexpr char kReadState[] =
    "SELECT entry, events, (SELECT max(id) FROM sqlite_lockstep_changes) FROM "
    "sqlite_lockstep_changes WHERE id=0";
// ?1 is the id after which to read. A commit's id is below its index if it took several entries, so
// the last commit up to ?1 is included if its index is above ?2.
constexpr char kReadParts[] =
    "WITH start(after) AS (SELECT coalesce((SELECT id-1 FROM sqlite_lockstep_changes WHERE "
    "id=(SELECT max(id) FROM sqlite_lockstep_changes WHERE id<=?1)&~65535 AND entry>?2), ?1)) "
    "SELECT id, entry, stamp, more, events FROM sqlite_lockstep_changes WHERE id IN (SELECT id "
    "FROM (SELECT id, position FROM sqlite_lockstep_changes WHERE id>(SELECT after FROM start) "
    "ORDER BY id LIMIT 500) WHERE position<?3+(SELECT position FROM sqlite_lockstep_changes WHERE "
    "id>(SELECT after FROM start) ORDER BY id LIMIT 1)) ORDER BY id";
// Row 0 stands in for a commit that was removed.
constexpr char kReadStamp[] =
    "SELECT stamp FROM sqlite_lockstep_changes WHERE id<=?1 AND entry<=?2 ORDER BY id DESC LIMIT 1";
constexpr std::size_t kStampStatement = 2;
static_assert(kPartMask == 65'535);
constexpr std::size_t kPartColumns = 5;

std::int64_t integer_in(const Cell& cell) {
  const auto* const value = std::get_if<std::int64_t>(&cell);
  return value == nullptr ? 0 : *value;
}

std::string take_blob(Cell& cell) {
  auto* const bytes = std::get_if<Bytes>(&cell);
  return bytes == nullptr ? "" : std::move(bytes->value);
}

// A missing table has no rows.
Result<std::span<Cell>> cells_of(CommandResult& result, std::size_t statement) {
  if (statement >= result.statements.size()) return fail(Errc::busy, result.error);
  auto& outcome = result.statements[statement].outcome;
  if (auto* const rows = std::get_if<Rows>(&outcome)) return rows->cells;
  const auto* const error = std::get_if<SqlError>(&outcome);
  if (error != nullptr && !error->text.starts_with("no such table"))
    return fail(Errc::busy, error->text);
  return std::span<Cell>();
}

}  // namespace

std::string change_query(const ChangeCursor& cursor, std::uint64_t bytes) {
  const bool is_inside = cursor.entry != 0;
  wire::CommandWriter writer(wire::CommandKind::query, true, false, {});
  writer.statement(kReadState);
  writer.statement(kReadParts);
  const auto last_id = static_cast<std::int64_t>(cursor.since << kPartBits) + kPartMask;
  writer.parameter("", is_inside ? cursor.part_id : last_id);
  writer.parameter("", static_cast<std::int64_t>(is_inside ? cursor.entry : cursor.since));
  writer.parameter("", static_cast<std::int64_t>(bytes));
  if (cursor.stamp == 0 && bytes > 0) {
    writer.statement(kReadStamp);
    writer.parameter("", last_id);
    writer.parameter("", static_cast<std::int64_t>(cursor.since));
  }
  return writer.take();
}

Result<ChangePage> change_page(CommandResult result, const ChangeCursor& cursor,
                               std::uint64_t applied) {
  ChangePage page;
  page.next = cursor;
  TRY_ASSIGN(const std::span<Cell> state, cells_of(result, 0));
  if (state.empty()) return page;
  TRY_ASSIGN(page.state, decode_log_state(integer_in(state[0]), take_blob(state[1])));
  page.is_retained = cursor.since >= page.state->floor;
  if (!page.is_retained) return page;
  if (result.statements.size() > kStampStatement) {
    TRY_ASSIGN(const std::span<Cell> stamp, cells_of(result, kStampStatement));
    if (!stamp.empty()) page.next.stamp = integer_in(stamp[0]);
  }
  page.since_stamp = page.next.stamp;
  TRY_ASSIGN(std::span<Cell> cells, cells_of(result, 1));
  std::int64_t last_id = static_cast<std::int64_t>(cursor.since << kPartBits) + kPartMask;
  for (; cells.size() >= kPartColumns; cells = cells.subspan(kPartColumns)) {
    last_id = integer_in(cells[0]);
    const auto number = static_cast<std::uint64_t>(last_id) % (kPartMask + 1);
    const auto index =
        number == 0 ? static_cast<std::uint64_t>(integer_in(cells[1])) : page.next.entry;
    const bool has_more = integer_in(cells[3]) != 0;
    page.parts.push_back({.index = index,
                          .stamp = integer_in(cells[2]),
                          .number = number,
                          .has_more = has_more,
                          .events = take_blob(cells[4])});
    page.next = has_more ? ChangeCursor{page.next.since, index, last_id, page.next.stamp}
                         : ChangeCursor{.since = index, .stamp = page.parts.back().stamp};
  }
  page.is_last = page.next.entry == 0 && last_id >= integer_in(state[2]);
  if (page.is_last) page.next.since = std::max(page.next.since, applied);
  return page;
}

}  // namespace lockstep::sql
