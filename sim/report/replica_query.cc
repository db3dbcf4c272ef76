#include "sim/report/replica_query.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "sim/check/history/printable.h"
#include "sim/oracles/plain_sqlite.h"
#include "sql/checksum/wal_sum.h"

namespace lockstep::sim {
namespace {

// Sizes from "Database File Format" of the SQLite documentation, sections 1.3 and 4.1.
constexpr std::size_t kDatabaseHeaderSize = 100;
constexpr std::size_t kWalHeaderSize = 32;
constexpr std::size_t kFrameHeaderSize = 24;

struct CellText {
  std::string operator()(wire::Null) const { return "NULL"; }
  std::string operator()(std::int64_t number) const { return std::to_string(number); }
  std::string operator()(double number) const { return fmt::format("{}", number); }
  std::string operator()(const std::string& text) const { return check::printable(text); }
  std::string operator()(const sql::Bytes& blob) const {
    std::string text = "x'";
    for (const char byte : blob.value)
      text += fmt::format("{:02x}", static_cast<unsigned char>(byte));
    return text + "'";
  }
};

}  // namespace

std::string checkpointed_database(std::string main_file, std::string_view wal) {
  if (wal.size() < kWalHeaderSize) return main_file;
  sql::WalSum sum((sql::big32(wal.data()) & 1) != 0);
  sum.add(wal.data(), 24);
  const std::size_t page_size = sql::big32(wal.data() + 8);
  if (!sum.matches(wal.data() + 24) || page_size == 0) return main_file;
  const std::size_t frame_size = kFrameHeaderSize + page_size;
  std::vector<const char*> uncommitted;
  for (std::size_t at = kWalHeaderSize; at + frame_size <= wal.size(); at += frame_size) {
    const char* const frame = wal.data() + at;
    sum.add(frame, 8);
    sum.add(frame + kFrameHeaderSize, page_size);
    if (wal.substr(at + 8, 8) != wal.substr(16, 8) || !sum.matches(frame + 16)) break;
    uncommitted.push_back(frame);
    const std::size_t pages = sql::big32(frame + 4);
    if (pages == 0) continue;
    main_file.resize(pages * page_size);
    for (const char* const each : std::exchange(uncommitted, {})) {
      const std::size_t page = sql::big32(each);
      if (page >= 1 && page <= pages)
        main_file.replace((page - 1) * page_size, page_size, each + kFrameHeaderSize, page_size);
    }
  }
  return main_file;
}

Result<std::string> query_replica(const SimDisk& disk, std::string_view sql) {
  std::string file = checkpointed_database(disk.contents("db.sqlite").value_or(""),
                                           disk.contents("db.sqlite-wal").value_or(""));
  if (file.size() < kDatabaseHeaderSize) return fail(Errc::not_found, "it has no database yet");
  const sql::StatementResult result =
      PlainSqlite(std::move(file)).read({.sql = sql, .parameters = {}});
  if (const auto* error = std::get_if<sql::SqlError>(&result.outcome))
    return fail(Errc::invalid, error->text);
  const auto* rows = std::get_if<sql::Rows>(&result.outcome);
  if (rows == nullptr) return fail(Errc::invalid, "the statement is not a query");
  const std::size_t width = rows->columns.size();
  std::string text;
  for (std::size_t i = 0; i < width; ++i)
    text += check::printable(rows->columns[i].name) + (i + 1 == width ? "\n" : "|");
  for (std::size_t i = 0; i < rows->cells.size(); ++i)
    text += std::visit(CellText{}, rows->cells[i]) + ((i + 1) % width == 0 ? "\n" : "|");
  return text;
}

}  // namespace lockstep::sim
