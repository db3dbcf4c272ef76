#include "shell/session/import.h"

#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <iterator>
#include <map>
#include <random>
#include <utility>
#include <vector>

#include "base/outcome_texts.h"
#include "shell/output/progress.h"
#include "shell/session/session.h"
#include "shell/session/transaction.h"
#include "shell/util/csv_numbers.h"
#include "shell/util/csv_table.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr std::size_t kImportRowsMax = 5000;
constexpr std::size_t kBytesMax = 1u << 20;
// The rows that one statement copies from the staging table.
constexpr std::uint64_t kCopyRows = 2000;

// A statement would end at a NUL.
std::string whole_literal(std::string_view text) {
  if (!text.contains('\0')) return literal(text);
  constexpr char kDigits[] = "0123456789abcdef";
  std::string hex;
  for (const char c : text) hex += {kDigits[c >> 4 & 15], kDigits[c & 15]};
  return "CAST(x'" + hex + "' AS TEXT)";
}

// While this exists, a signal that would end the process interrupts the session's requests instead.
// The signal is delivered afterwards, when the staging table has been dropped.
class DeferredSignals {
 public:
  explicit DeferredSignals(Session& session) : session_(session), stop_(session.stop) {
    sigset_t signals{};
    sigemptyset(&signals);
    for (const int each : {SIGINT, SIGTERM, SIGHUP}) {
      struct sigaction action{};
      if (::sigaction(each, nullptr, &action) == 0 && action.sa_handler != SIG_IGN)
        sigaddset(&signals, each);
    }
    ::sigprocmask(SIG_BLOCK, &signals, &mask_);
    descriptor_ = ::signalfd(-1, &signals, SFD_CLOEXEC);
    session_.stop = descriptor_;
  }
  ~DeferredSignals() {
    session_.stop = stop_;
    ::close(descriptor_);
    ::sigprocmask(SIG_SETMASK, &mask_, nullptr);
  }
  DeferredSignals(const DeferredSignals&) = delete;
  DeferredSignals& operator=(const DeferredSignals&) = delete;

 private:
  Session& session_;
  int stop_;
  int descriptor_ = -1;
  sigset_t mask_{};
};

class Import {
 public:
  Import(Session& session, const ImportOptions& options, const CsvTable& file)
      : session_(session),
        options_(options),
        table_(quoted_name(options.table)),
        numbers_(file.columns(), file.separator()) {
    const std::vector<std::string>& columns = file.columns();
    for (const std::string& each : columns) {
      names_ += (names_.empty() ? "" : ",") + quoted_name(each);
      // Texts keep their zeros in front, and equal numbers all the same.
      definitions_ += (definitions_.empty() ? "" : ",") + quoted_name(each) + " TEXT";
    }
    for (const char* alias : {"oid", "rowid", "_rowid_"})
      if (std::ranges::none_of(columns, [&](const auto& each) { return same_word(each, alias); }))
        rowid_ = alias;
  }

  Status take(const CsvRecord& record) {
    if (values_.size() >= kImportRowsMax || bytes_ >= kBytesMax) {
      if (staging_.empty() && !options_.commits_batches) TRY(create_staging());
      TRY(send());
    }
    std::string values;
    for (std::size_t column = 0; column < record.fields.size(); ++column) {
      const CsvField& field = record.fields[column];
      const bool is_null = !field.quoted && field.text == session_.settings.look.null;
      if (!is_null) numbers_.add(column, field.text, record.line);
      values += (values.empty() ? "" : ",") + (is_null ? "NULL" : whole_literal(field.text));
    }
    bytes_ += values.size() + names_.size();
    values_.push_back(std::move(values));
    const std::uint64_t row = sent_ + values_.size();
    if (lines_.empty() || line_of(row) != record.line) lines_[row] = record.line;
    return {};
  }

  Status finish() {
    TRY(send());
    if (staging_.empty()) return {};
    // Renaming fails if the table exists. It takes no time, whatever the number of rows.
    const auto renamed = run({"ALTER TABLE " + staging_ + " RENAME TO " + table_});
    if (renamed.is_sql_error) return copy_staging();
    return settle(renamed.status);
  }

  // Drops the staging table after a failure, and returns a clause on what the database holds now.
  std::string abandon() {
    std::string text = committed_ == 0 ? "; nothing was imported"
                                       : "; " + counted(committed_, "row") + " had been imported";
    if (is_undecided_)
      text = (committed_ == 0 ? "" : text + " before that batch") + "; check the table " + table_ +
             " before you import the file again";
    if (staging_.empty()) return text;
    const int stop = std::exchange(session_.stop, -1);
    if (!run({"DROP TABLE IF EXISTS " + staging_}).status)
      text += "; remove the staging table with DROP TABLE IF EXISTS " + staging_;
    session_.stop = stop;
    return text;
  }

  [[nodiscard]] std::uint64_t rows() const { return sent_; }

  // Call this after finish(). It may ask the cluster for the types of the table's columns.
  std::vector<std::string> number_warnings() {
    if (!numbers_.needs_types()) return numbers_.warnings({});
    const auto columns = session_.rows_of("SELECT name, type FROM pragma_table_info(" +
                                          literal(options_.table) + ')');
    std::vector<DeclaredColumn> declared;
    for (const Json& row : columns.value_or(std::vector<Json>()))
      if (row.items.size() == 2) declared.push_back({row.items[0].text, row.items[1].text});
    std::vector<std::string> warnings = numbers_.warnings(declared);
    if (!columns)
      warnings.push_back("could not check the values against the column types: " +
                         columns.error().text);
    return warnings;
  }

 private:
  [[nodiscard]] std::string create(const std::string& table) const {
    return "CREATE TABLE IF NOT EXISTS " + table + '(' + definitions_ + ')';
  }
  [[nodiscard]] std::string copy(std::uint64_t first, std::uint64_t last) const {
    return "INSERT INTO " + table_ + '(' + names_ + ") SELECT " + names_ + " FROM " + staging_ +
           " WHERE " + rowid_ + " BETWEEN " + std::to_string(first) + " AND " +
           std::to_string(last) + " ORDER BY " + rowid_;
  }
  // Rows count from 1.
  [[nodiscard]] std::uint64_t line_of(std::uint64_t row) const {
    const auto known = std::prev(lines_.upper_bound(row));
    return known->second + (row - known->first);
  }
  [[nodiscard]] std::unexpected<Error> failure_at(std::uint64_t row, const Error& error) const {
    if (error.text.contains("has no column named"))
      return fail(error.code,
                  error.text + "; the header must name columns of the table" + kNoHeaderAdvice);
    return fail(error.code, "line " + std::to_string(line_of(row)) + ": " + error.text);
  }
  TransactionOutcome run(const std::vector<std::string>& statements) {
    return run_transaction(session_, statements, options_.foreign_keys);
  }
  // Takes the result of a transaction that writes to the user's table.
  Status settle(const Status& status) {
    is_undecided_ = !status && status.error().code == Errc::unknown;
    return status;
  }
  // Takes the result of a transaction that writes only to the staging table.
  static Status staged(const Status& status) {
    if (status || status.error().code != Errc::unknown) return status;
    return fail(Errc::refused, "a write to the staging table failed (" + status.error().text + ')');
  }

  Status create_staging() {
    if (rowid_.empty())
      return fail(Errc::invalid, "columns named rowid, _rowid_ and oid need --batches");
    signals_.emplace(session_);
    staging_ = "lockstep_import_" + std::to_string(std::random_device()());
    TRY(staged(run({create(staging_)}).status));
    // Copying no rows shows a header that does not fit the table before the file is uploaded.
    const Status fits = run({copy(1, 0)}).status;
    if (!fits && fits.error().text.contains("has no column named"))
      return failure_at(1, fits.error());
    return {};
  }

  Status send() {
    const bool is_staged = !staging_.empty();
    std::vector<std::string> statements;
    if (!is_staged && sent_ == 0) statements.push_back(create(table_));
    const std::size_t first = statements.size();
    const std::string insert =
        "INSERT INTO " + (is_staged ? staging_ : table_) + '(' + names_ + ") VALUES(";
    for (const std::string& each : values_) {
      // The staging table has no constraints, so its rows need no statements of their own.
      if (is_staged && !statements.empty()) {
        statements.back() += ",(" + each + ')';
      } else {
        statements.push_back(insert + each + ')');
      }
    }
    const auto outcome = run(statements);
    if (!is_staged && outcome.failed_statement && *outcome.failed_statement >= first)
      return failure_at(sent_ + 1 + *outcome.failed_statement - first, outcome.status.error());
    TRY(is_staged ? staged(outcome.status) : settle(outcome.status));
    sent_ += values_.size();
    if (!is_staged) committed_ = sent_;
    values_.clear();
    bytes_ = 0;
    return {};
  }

  // If a range of rows fails, the copy is repeated with one statement for each of its rows, which
  // shows the line.
  Status copy_staging() {
    std::uint64_t suspect = 0;  // The first row of the range that failed.
    while (true) {
      std::vector<std::string> statements{create(table_)};
      std::vector<std::uint64_t> first_rows{0};
      for (std::uint64_t row = 1; row <= sent_;) {
        const bool alone = suspect != 0 && row >= suspect && row < suspect + kCopyRows;
        const std::uint64_t end = row + (alone ? 1 : kCopyRows);
        statements.push_back(copy(row, end - 1));
        first_rows.push_back(std::exchange(row, end));
      }
      statements.push_back("DROP TABLE " + staging_);
      first_rows.push_back(0);
      const auto outcome = run(statements);
      if (outcome.status) return {};
      const Error& error = outcome.status.error();
      if (exceeds_limit(outcome))
        return fail(error.code, error.text + "; if " + counted(sent_, "row") +
                                    " are too many for one transaction, use --batches");
      if (!outcome.is_sql_error) return settle(outcome.status);
      const std::uint64_t row = first_rows[outcome.failed_statement.value_or(0)];
      if (row == 0) return outcome.status;
      if (suspect != 0) return failure_at(row, error);
      suspect = row;
    }
  }

  // rqlite's API gives the error of a statement only as a text.
  static bool exceeds_limit(const TransactionOutcome& failed) {
    const Error& error = failed.status.error();
    if (!failed.is_sql_error) return error.code != Errc::unknown && error.reason == Reason::limit;
    return outcome_of_text(error.text).value_or(WriteOutcome{}).reason == Reason::limit;
  }

  Session& session_;
  const ImportOptions& options_;
  std::string table_;
  NumberCheck numbers_;
  std::string names_;
  std::string definitions_;
  std::string rowid_;    // A name of the rowid that no column hides.
  std::string staging_;  // It is empty until the file proves too large for one request.
  std::optional<DeferredSignals> signals_;
  std::vector<std::string> values_;  // The rows of the next request, as SQL.
  std::size_t bytes_ = 0;
  // The line of each row that does not directly follow the previous row's line.
  std::map<std::uint64_t, std::uint64_t> lines_;
  std::uint64_t sent_ = 0;
  std::uint64_t committed_ = 0;  // The rows that are in the user's table.
  bool is_undecided_ = false;
};

Status find_columns(Session& session, const ImportOptions& options, CsvTable& table) {
  if (options.has_header) return table.read_header(options.csv);
  TRY_ASSIGN(const auto rows, session.rows_of("SELECT name FROM pragma_table_info(" +
                                                  literal(options.table) + ") ORDER BY cid",
                                              {}, IfNotReady::wait));
  std::vector<std::string> columns;
  for (const Json& row : rows)
    if (!row.items.empty()) columns.push_back(row.items[0].text);
  if (columns.empty())
    return fail(Errc::invalid,
                "no such table: " + options.table +
                    "; create it first, because with --no-header the file names no columns");
  return table.use_columns(std::move(columns), options.csv);
}

Status import_rows(InputFile& file, CsvTable& table, Import& import) {
  Progress progress("import", file.size());
  while (true) {
    TRY_ASSIGN(const auto row, table.next_row());
    if (!row) return import.finish();
    TRY(import.take(*row));
    if (const std::uint64_t bytes = file.take_progress(); bytes > 0) progress.add(bytes);
  }
}

}  // namespace

Status import_csv(Session& session, const ImportOptions& options) {
  TRY_ASSIGN(InputFile file, InputFile::open(options.path));
  const auto refuse = [&](const Error& error, const std::string& state) {
    return fail(error.code, "cannot import " + options.path + ": " + error.text + state);
  };
  CsvTable table(file, session.settings.look.null.empty());
  if (const Status read = find_columns(session, options, table); !read)
    return refuse(read.error(), "");
  Import import(session, options, table);
  if (const Status done = import_rows(file, table, import); !done)
    return refuse(done.error(), import.abandon());
  session.output.write_status(counted(import.rows(), "row") + " inserted\n");
  for (const auto& warnings : {table.warnings(), import.number_warnings()})
    for (const std::string& each : warnings) session.note("Warning: " + options.path + ": " + each);
  return {};
}

}  // namespace lockstep::shell
