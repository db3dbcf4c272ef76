#include "shell/session/import.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <utility>

#include "base/utf8.h"
#include "shell/output/progress.h"
#include "shell/session/session.h"
#include "shell/util/csv.h"
#include "shell/util/kind.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr std::size_t kImportRowsMax = 500;
constexpr std::size_t kBytesMax = 1u << 20;

// Any error of a statement ends the request, which is a transaction.
class Strict final : public Results {
 public:
  std::size_t done = 0;
  bool failed = false;  // the statement after them
  void begin_rows(const Json&) override {}
  void row(const Json&) override {}
  Status statement(const Json& result) override {
    if (const auto error = result.text_of("error"); !error.empty()) {
      failed = true;
      return fail(Errc::refused, std::string(error));
    }
    ++done;
    return {};
  }
};

bool looks_like_blob(const CsvField& field) {
  const std::string_view text = trimmed(field.text);
  return text.size() >= 3 && (text[0] | 32) == 'x' && text[1] == '\'' && text.back() == '\'';
}

// A statement would end at a NUL.
std::string whole_literal(std::string_view text) {
  if (!text.contains('\0')) return literal(text);
  constexpr char kDigits[] = "0123456789abcdef";
  std::string hex;
  for (const char c : text) hex += {kDigits[c >> 4 & 15], kDigits[c & 15]};
  return "CAST(x'" + hex + "' AS TEXT)";
}

class Import {
 public:
  Import(Session& session, std::string table, std::optional<bool> foreign_keys)
      : session_(session), table_(std::move(table)), foreign_keys_(foreign_keys) {}

  Status take(const CsvRecord& record) {
    if (!std::ranges::all_of(record.fields, is_valid_utf8, &CsvField::text))
      return fail(Errc::invalid,
                  "line " + std::to_string(record.line) + " has bytes that are no UTF-8");
    if (width_ == 0) return begin(record);
    if (record.fields.size() != width_)
      return fail(Errc::invalid, "line " + std::to_string(record.line) + " has " +
                                     std::to_string(record.fields.size()) + " fields instead of " +
                                     std::to_string(width_));
    // As a parameter, the text x'41' would be a BLOB.
    const bool alone = foreign_keys_ || std::ranges::any_of(record.fields, looks_like_blob);
    std::string statement = '[' + (alone ? std::string() : json_quoted(insert_));
    std::string values;
    for (const CsvField& field : record.fields) {
      const bool is_null = !field.quoted && field.text == session_.settings.look.null;
      values += (values.empty() ? "" : ",") + (is_null ? "NULL" : whole_literal(field.text));
      if (!alone) statement += ',' + (is_null ? "null" : json_quoted(field.text));
    }
    const std::string text = insert_.substr(0, insert_.rfind('(') + 1) + values + ')';
    if (alone) statement += json_quoted(text);
    bytes_ += statement.size();
    statements_.push_back(foreign_keys_ ? text : statement + ']');
    lines_.push_back(record.line);
    if (statements_.size() >= kImportRowsMax || bytes_ >= kBytesMax) return send();
    return {};
  }

  Status send() {
    if (statements_.empty()) return {};
    Strict strict;
    const Status sent = session_.send(batch_of(std::exchange(statements_, {})), strict);
    const std::vector<std::uint64_t> lines = std::exchange(lines_, {});
    bytes_ = 0;
    if (!sent && foreign_keys_)
      return fail(sent.error().code, "lines " + std::to_string(lines.front()) + " to " +
                                         std::to_string(lines.back()) + ": " + sent.error().text);
    if (!sent && strict.failed && strict.done < lines.size())
      return fail(sent.error().code,
                  "line " + std::to_string(lines[strict.done]) + ": " + sent.error().text);
    TRY(sent);
    rows_ += lines.size();
    return {};
  }
  [[nodiscard]] std::uint64_t rows() const { return rows_; }

 private:
  // The PRAGMA cannot stand in a transaction, which the whole of a request would be.
  [[nodiscard]] Session::Batch batch_of(std::vector<std::string> statements) const {
    if (!foreign_keys_)
      return {.path = "/db/execute?transaction", .statements = std::move(statements)};
    std::string text = "BEGIN;";
    for (const std::string& each : statements) text += each + ';';
    return {.path = "/db/execute",
            .statements = {json_quoted(foreign_keys_pragma(*foreign_keys_)),
                           json_quoted(text + "COMMIT")}};
  }

  Status begin(const CsvRecord& record) {
    std::string names, places, columns;
    for (const CsvField& field : record.fields) {
      const std::string name = quoted_name(trimmed(field.text));
      names += (names.empty() ? "" : ",") + name;
      // Texts keep their zeros in front, and equal numbers all the same.
      columns += (columns.empty() ? "" : ",") + name + " TEXT";
      places += places.empty() ? "?" : ",?";
    }
    width_ = record.fields.size();
    const std::string name = quoted_name(table_);
    insert_ = "INSERT INTO " + name + '(' + names + ") VALUES(" + places + ')';
    Strict strict;
    return session_.send(
        {.path = "/db/execute",
         .statements = {json_quoted("CREATE TABLE IF NOT EXISTS " + name + '(' + columns + ')')}},
        strict);
  }

  Session& session_;
  std::string table_;
  std::optional<bool> foreign_keys_;
  std::string insert_;
  std::size_t width_ = 0;
  std::vector<std::string> statements_;  // of the next request: JSON; with foreign_keys_, SQL
  std::vector<std::uint64_t> lines_;     // where each of them stands
  std::size_t bytes_ = 0;
  std::uint64_t rows_ = 0;  // that were written
};

}  // namespace

Status import_csv(Session& session, const std::string& path, const std::string& table,
                  std::optional<bool> foreign_keys) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "re"),
                                                             std::fclose);
  struct stat about{};
  if (!file || ::fstat(::fileno(file.get()), &about) != 0)
    return fail(Errc::io, "cannot read " + path + ": " + std::strerror(errno));
  Import import(session, table, foreign_keys);
  CsvReader reader;
  Status status;
  {
    Progress progress("import", static_cast<std::uint64_t>(about.st_size));
    std::string piece(1u << 16, '\0');
    bool first = true;
    for (bool last = false; !last && status;) {
      const std::size_t size = std::fread(piece.data(), 1, piece.size(), file.get());
      last = size < piece.size();
      std::string_view text(piece.data(), size);
      if (std::exchange(first, false) && text.starts_with(kByteOrderMark))
        text.remove_prefix(kByteOrderMark.size());
      reader.add(text);
      progress.add(size);
      while (status) {
        const auto record = reader.next(last);
        if (!record) break;
        if (reader.is_open())
          status = fail(Errc::invalid, "line " + std::to_string(record->line) +
                                           ": a quote is left open at the end");
        if (status) status = import.take(*record);
        // That is how the shell itself writes a NULL then.
        if (record->fields.size() == 1 && session.settings.look.null.empty())
          reader.keep_empty_lines();
      }
    }
    if (status && std::ferror(file.get()) != 0)
      status = fail(Errc::io, "cannot read " + path + ": " + std::strerror(errno));
    if (status) status = import.send();
  }
  const std::string rows = std::to_string(import.rows());
  if (!status)
    return fail(status.error().code,
                path + ", " + status.error().text + " (" + rows + " rows were inserted before)");
  session.output.write(rows + " rows inserted\n");
  return {};
}

}  // namespace lockstep::shell
