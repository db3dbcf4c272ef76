#include "sql/engine/request_size.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/bugs.h"
#include "sql/large_change.h"
#include "sql/util/file_header.h"
#include "sql/util/schema_text.h"

namespace lockstep::sql {

void RequestSize::attach(Connection& connection, ChangeCapture* capture) {
  connection_ = &connection;
  capture_ = capture;
}

Status RequestSize::begin(bool shares, bool counts_shared_pages) {
  is_measuring_ = true;
  shares_ = shares;
  counts_shared_pages_ = counts_shared_pages;
  tables_.clear();
  unreported_rows_ = 0;
  TRY_ASSIGN(at_begin_, read());
  return {};
}

// An open transaction keeps its pages in SQLite's cache, so the overlay does not show them. Such a
// page is either in the journal, or was not in use before.
Result<RequestSize::Reading> RequestSize::read() {
  Reading reading;
  if (!shares_) {
    std::array<char, 4> cookie{};
    TRY(overlay_.read(kSchemaCookieAt, cookie));
    reading.schema_cookie = big32(cookie.data());
    reading.written_pages = static_cast<std::int64_t>(overlay_.pages_written());
  } else if (counts_shared_pages_) {
    TRY_ASSIGN(const std::uint64_t journal_bytes, journal_.size());
    TRY_ASSIGN(const std::string pages, connection_->value_of("PRAGMA page_count"));
    TRY_ASSIGN(const std::string unused, connection_->value_of("PRAGMA freelist_count"));
    reading.journal_pages = static_cast<std::int64_t>(journal_bytes / kPageBytes);
    reading.used_pages = std::stoll(pages) - std::stoll(unused);
  }
  return reading;
}

Result<bool> RequestSize::end() {
  is_measuring_ = false;
  TRY_ASSIGN(const Reading now, read());
  const auto growth = [&](std::int64_t Reading::* field) {
    return static_cast<std::uint64_t>(std::max<std::int64_t>(0, now.*field - at_begin_.*field));
  };
  const std::uint64_t pages = growth(&Reading::written_pages) + growth(&Reading::journal_pages) +
                              growth(&Reading::used_pages);
  if (now.schema_cookie != at_begin_.schema_cookie || pages * kPageBytes >= kLargeChangeBytes ||
      std::cmp_greater_equal(unreported_rows_, kAllRowsMin))
    return true;
  for (const TableRows& table : tables_) {
    TRY_ASSIGN(const bool is_mass, changes_mass_of(table));
    if (is_mass) return true;
  }
  return false;
}

// It counts no more rows of the table than the answer needs.
Result<bool> RequestSize::changes_mass_of(const TableRows& table) {
  if (table.inserted >= kLargeChangeRows && !LOCKSTEP_BUG(import_shares_commit)) return true;
  const std::uint64_t changed = table.updated + table.deleted;
  if (changed < kAllRowsMin) return false;
  if (changed >= kLargeChangeRows) return true;
  const std::string query =
      fmt::format("SELECT count(*) FROM (SELECT 1 FROM main.{} LIMIT {})",
                  name_in_quotes(table.name), 2 * changed + table.inserted + 1);
  const auto counted = connection_->value_of(query.c_str());
  if (!counted && connection_->is_fatal(SQLITE_OK)) return std::unexpected(counted.error());
  if (!counted) return true;  // The request has created the table and rolled that back.
  const std::uint64_t total = std::stoull(*counted) + table.deleted;
  const std::uint64_t before = total - std::min(total, table.inserted);
  return is_mass_change(std::min(changed, before), before);
}

void RequestSize::on_row(void* self, sqlite3* db, int op, const char* database, const char* table,
                         sqlite3_int64 old_row_id, sqlite3_int64 new_row_id) {
  auto& size = *static_cast<RequestSize*>(self);
  if (size.capture_ != nullptr)
    ChangeCapture::on_row(size.capture_, db, op, database, table, old_row_id, new_row_id);
  ++size.reported_changes_;
  if (std::string_view(database) != "main") return;
  const std::string_view name = table;
  auto rows = std::ranges::find(size.tables_, name, &TableRows::name);
  if (rows == size.tables_.end()) rows = size.tables_.insert(rows, {.name = std::string(name)});
  ++(op == SQLITE_INSERT ? rows->inserted : op == SQLITE_UPDATE ? rows->updated : rows->deleted);
}

// The hook is set only while a statement runs. If it were set when a DELETE without WHERE is
// prepared, SQLite would delete row by row instead of freeing the table's pages.
Status RequestSize::before_statement(const Statement& statement) {
  if (capture_ != nullptr) TRY(capture_->before_statement(statement));
  if (!is_measuring_) return {};
  is_insert_ = statement.word() == "insert";
  reported_changes_ = sqlite3_total_changes64(connection_->handle());
  connection_->replace_row_hook({&on_row, this});
  return {};
}

// The hook sees neither the rows of such a DELETE nor those of virtual tables.
Status RequestSize::after_statement() {
  if (is_measuring_) {
    sqlite3* const db = connection_->handle();
    connection_->replace_row_hook(
        {capture_ == nullptr ? nullptr : &ChangeCapture::on_row, capture_});
    if (!is_insert_)
      unreported_rows_ +=
          std::max<std::int64_t>(0, sqlite3_total_changes64(db) - reported_changes_);
  }
  return capture_ == nullptr ? Status() : capture_->after_statement();
}

void RequestSize::forget_schema() {
  if (capture_ != nullptr) capture_->forget_schema();
}

}  // namespace lockstep::sql
