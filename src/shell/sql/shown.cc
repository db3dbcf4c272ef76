#include "shell/sql/shown.h"

#include <cstdlib>
#include <utility>
#include <vector>

#include "shell/output/cells.h"
#include "shell/util/text.h"

namespace lockstep::shell {

void Shown::begin_rows(const Json& columns) {
  slot_ = order_ != nullptr ? order_->find(count_) : nullptr;
  if (order_ != nullptr) session_.output.go_to(slot_ != nullptr ? slot_->place : SIZE_MAX);
  printer_ =
      make_row_printer(slot_ != nullptr ? slot_->look : session_.settings.look, session_.output);
  printer_->begin(columns);
}

void Shown::row(const Json& cells) {
  if (printer_) printer_->row(cells);
}

Status Shown::statement(const Json& result) {
  const std::string_view error = result.text_of("error");
  if (!error.empty()) {
    add_error(error);
  } else {
    end_statement(client::integer_of(result.text_of("rows_affected")).value_or(0),
                  client::integer_of(result.text_of("last_insert_id")).value_or(0),
                  std::strtod(std::string(result.text_of("time")).c_str(), nullptr));
  }
  return {};
}

void Shown::add(client::StatementResult& result, double seconds) {
  const Status read = result.columns.empty() ? Status{} : add_rows(result);
  end_statement(result.changes, result.last_insert_rowid.value_or(0), seconds);
  if (!read) session_.report_failure(read.error());
}

Status Shown::add_rows(client::StatementResult& result) {
  Json cells{Json::Kind::array, {}, {}, {}};
  for (const client::Column& column : result.columns)
    cells.items.push_back({Json::Kind::string, column.name, {}, {}});
  begin_rows(cells);
  std::vector<bool> textual;
  client::Row values;
  while (!session_.is_interrupted()) {
    TRY_ASSIGN(const bool has_row, result.rows.next(values));
    if (!has_row) break;
    for (std::size_t i = 0; i < values.size(); ++i) {
      // As on rqlite's endpoints, a column without a type has that of its first value.
      using enum client::Value::Type;
      const std::string& type = result.columns[i].declared_type;
      if (i == textual.size())
        textual.push_back(type.empty() ? values[i].type != integer && values[i].type != real
                                       : is_textual(type));
      cells.items[i] = cell_of(std::move(values[i]), textual[i],
                               wants_blob_arrays(session_.settings.blob_array));
    }
    row(cells);
  }
  return {};
}

void Shown::add_error(std::string_view message) {
  if (const auto printer = std::move(printer_)) printer->end();
  has_failed_ = !has_committed_;
  const std::string place = session_.place;
  if (count_ < places_.size()) session_.place = places_[count_];
  ++count_;
  const bool is_summary = !places_.empty() && session_.foreign_keys().has_value();
  const char* const summary = has_committed_ ? "; the transaction has committed nevertheless"
                              : is_summary   ? "; the transaction was rolled back"
                                             : "";
  session_.report_error(std::string(message) + summary);
  session_.place = place;
}

void Shown::end_statement(std::int64_t changes, std::int64_t rowid, double seconds) {
  const Settings& settings = session_.settings;
  const std::unique_ptr<RowPrinter> printer = std::move(printer_);
  if (printer) printer->end();
  // After any other statement, the count of rqlite's endpoints is left over from an earlier one.
  const bool counts =
      settings.rqlite || count_ >= statements_.size() || statements_[count_].changes_rows;
  ++count_;
  if (!places_.empty()) {
    if (counts && !printer) changed_ += changes;
    return;
  }
  const std::string time = settings.timer ? " (" + std::to_string(seconds) + " sec)" : "";
  if (printer) {
    if (settings.timer)
      session_.output.write_status("Run Time: " + std::to_string(seconds) + " seconds\n");
  } else if (!counts) {
    session_.output.write_status("OK" + time + '\n');
  } else {
    say_changed(changes, time);
    if (settings.changes)
      session_.output.write_status("last insert ID: " + std::to_string(rowid) + '\n');
  }
}

// Scripts may rely on the other wording after PRAGMA foreign_keys.
void Shown::end_transaction() {
  session_.output.go_to(SIZE_MAX);
  if (session_.foreign_keys().has_value()) {
    if (!has_failed_)
      session_.output.write_status(counted(statements_.size(), "statement") + " executed\n");
  } else if (has_failed_) {
    session_.report_error((count_ > statements_.size()
                               ? "COMMIT"
                               : "statement " + std::to_string(count_) + " of " +
                                     std::to_string(statements_.size())) +
                          " failed: the transaction was rolled back, nothing was changed");
  } else {
    say_changed(changed_, "");
  }
}

void Shown::say_changed(std::int64_t rows, const std::string& time) {
  const bool one = rows == 1 || (rows == 0 && session_.settings.rqlite);
  session_.output.write_status(std::to_string(rows) + (one ? " row" : " rows") + " affected" +
                               time + '\n');
}

}  // namespace lockstep::shell
