#include "shell/session/runner.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <span>
#include <utility>

#include "base/utf8.h"
#include "shell/session/transaction.h"
#include "shell/util/input_file.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

// A node takes no longer bodies.
constexpr std::size_t kTransactionBytesMax = 256u << 20;

// Empty: there is none.
std::string obstacle_in(std::string_view sql) {
  if (!is_valid_utf8(sql)) return std::string("the statement ") + kNotUtf8;
  return sql.contains('\0') ? "the statement has a zero byte, where SQLite would cut it off; if "
                              "the file is UTF-16, save it as UTF-8"
                            : "";
}

std::string in_seconds(std::string_view number) {
  char text[64];
  std::snprintf(text, sizeof text, "%f", std::strtod(std::string(number).c_str(), nullptr));
  return text;
}

bool may_return_rows(const std::string& sql) {
  return kind_of(sql) == Kind::read || is_pragma(sql);
}

Error with_dump_advice(Error error) {
  if (error.text.contains("HTTP 413")) error.text += "; .restore loads a dump of any size";
  return error;
}

// Shows what the statements of one request answer.
class Shown final : public Results {
 public:
  // Of the first `silent` statements only errors are shown. `whole`: they are one transaction,
  // whose writes are counted together.
  Shown(Session& session, std::size_t silent, bool whole)
      : session_(session), silent_(silent), whole_(whole) {}

  // The statements after the silent ones and, in a transaction, their places in a script.
  std::span<const std::string> statements;
  std::span<const std::string> places;

  void begin_rows(const Json& columns) override {
    printer_ = make_row_printer(session_.settings.look, session_.output);
    printer_->begin(columns);
  }
  void row(const Json& cells) override { printer_->row(cells); }

  Status statement(const Json& result) override {
    ++count_;
    const std::unique_ptr<RowPrinter> printer = std::move(printer_);
    if (printer) printer->end();
    if (const auto error = result.text_of("error"); !error.empty()) {
      failed_ = true;
      const std::string place = session_.place;
      if (count_ <= places.size()) session_.place = places[count_ - 1];
      session_.report_error(error);
      session_.place = place;
      return {};
    }
    const std::string_view time = result.text_of("time");
    const bool timed = session_.settings.timer;
    if (printer) {
      if (timed && !whole_) session_.output.write("Run Time: " + in_seconds(time) + " seconds\n");
      return {};
    }
    if (count_ <= silent_) return {};
    const std::string rows(result.text_of("rows_affected"));
    const std::size_t index = count_ - silent_ - 1;
    if (!session_.settings.rqlite && index < statements.size() &&
        !changes_rows(statements[index])) {
      if (!whole_)
        session_.output.write("OK" + (timed ? " (" + in_seconds(time) + " sec)" : "") + '\n');
      return {};
    }
    if (whole_) {
      changed_ += std::strtoull(rows.c_str(), nullptr, 10);
      return {};
    }
    say_changed(rows.empty() ? "0" : rows, timed ? " (" + in_seconds(time) + " sec)" : "");
    if (session_.settings.changes) {
      const std::string id(result.text_of("last_insert_id"));
      session_.output.write("last insert ID: " + (id.empty() ? "0" : id) + '\n');
    }
    return {};
  }

  void say_changed(const std::string& rows, const std::string& time) {
    const bool one = rows == "1" || (rows == "0" && session_.settings.rqlite);
    session_.output.write(rows + (one ? " row" : " rows") + " affected" + time + '\n');
  }
  [[nodiscard]] bool failed() const { return failed_; }
  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] std::uint64_t changed() const { return changed_; }

 private:
  Session& session_;
  std::size_t silent_;
  bool whole_;
  std::unique_ptr<RowPrinter> printer_;
  std::size_t count_ = 0;
  std::uint64_t changed_ = 0;
  bool failed_ = false;
};

}  // namespace

std::string Runner::path(bool transaction, bool only_reads) const {
  const Settings& now = session_.settings;
  std::string path = now.force_writes ? "/db/execute" : "/db/request";
  // There a strong read would be carried out as writes are, and nothing would end it.
  if (only_reads && now.level == "strong") path = "/db/query";
  path += "?level=" + now.level;
  if (transaction) path += "&transaction";
  if (now.timer) path += "&timings";
  if (now.blob_array) path += "&blob_array";
  return path;
}

void Runner::run(const Statement& statement) {
  const Kind kind = kind_of(statement.sql);
  const bool open = transaction_.has_value();
  const bool is_typed = session_.settings.interactive && session_.place.empty();
  const std::vector<std::string_view> tokens = first_tokens(statement.sql);
  const auto run_instead = [&](const std::string& sql) { run({sql, statement.line}); };
  if (!is_typed && internal_tables_.replace(statement.sql, tokens, run_instead)) return;
  if (!in_transaction() && tokens.size() > 3 && same_word(tokens[1], "defer_foreign_keys"))
    session_.note(
        "Warning: PRAGMA defer_foreign_keys has no effect outside a transaction. Load an export "
        "that begins with it by .restore FILE.");
  const bool begins = !open && (kind == Kind::begin || kind == Kind::savepoint);
  if ((live_ || (is_typed && begins)) && run_live(statement.sql, kind)) return;
  if (kind == Kind::begin && !open) {
    begin();
  } else if (kind == Kind::savepoint && !open) {
    begin();
    keep(statement, kind);
    transaction_->savepoints = {savepoint_of(statement.sql)};
  } else if (kind == Kind::commit && open) {
    commit();
  } else if (kind == Kind::rollback && open) {
    transaction_.reset();
  } else if (kind == Kind::commit || kind == Kind::rollback) {
    session_.report_error("no transaction is active; start one with BEGIN");
  } else if (kind == Kind::begin) {
    session_.report_error("cannot start a transaction within a transaction");
  } else if (open) {
    keep(statement, kind);
  } else if (kind == Kind::foreign_keys_on || kind == Kind::foreign_keys_off) {
    foreign_keys_ = kind == Kind::foreign_keys_on;
  } else if (const std::string obstacle = obstacle_in(statement.sql); !obstacle.empty()) {
    session_.report_error(obstacle);
  } else if (creates_temp_object(statement.sql)) {
    session_.report_error(
        "a TEMP object lasts for one request, so the next statement would not see it; create and "
        "use it between BEGIN and COMMIT");
  } else {
    run_alone(statement.sql, kind == Kind::read && !session_.settings.force_writes
                                 ? client::Repeat::safely
                                 : client::Repeat::never);
  }
}

bool Runner::run_live(const std::string& sql, Kind kind) {
  if (const std::string obstacle = obstacle_in(sql); !obstacle.empty()) {
    session_.report_error(obstacle);
    return true;
  }
  const bool begins = !live_;
  if (begins) live_.emplace(session_, foreign_keys_);
  Shown shown(session_, 0, false);
  shown.statements = {&sql, 1};
  const Status sent = live_->run(sql, kind, shown);
  if (!live_->is_open()) abandon();
  if (begins && !sent && sent.error().code == Errc::not_found) return false;
  if (!sent) session_.report_failure(sent.error());
  if (begins && live_)
    session_.note("From its first write until it ends, this transaction blocks all other writes.");
  return true;
}

void Runner::keep_alive() {
  if (live_) live_->keep_alive();
}

void Runner::abandon() {
  transaction_.reset();
  if (live_) live_->close();
  live_.reset();
}

void Runner::read(const std::string& sql) {
  if (live_ && run_live(sql, Kind::read)) return;
  Session::Batch batch{.path = "/db/query?level=" + session_.settings.level,
                       .statements = {json_string(sql)},
                       .repeat = client::Repeat::safely};
  Shown shown(session_, 0, false);
  const Status sent = session_.send(batch, shown);
  if (!sent) session_.report_failure(sent.error());
}

void Runner::run_alone(const std::string& sql, client::Repeat repeat) {
  Session::Batch batch{
      .path = path(false, repeat == client::Repeat::safely), .statements = {}, .repeat = repeat};
  const bool with_pragma = foreign_keys_ && repeat == client::Repeat::never;
  if (with_pragma) batch.statements.push_back(json_string(foreign_keys_pragma(*foreign_keys_)));
  batch.statements.push_back(json_string(sql));
  // /db/request needs the permission to execute, even for a read.
  if (repeat == client::Repeat::safely && batch.path.starts_with("/db/request"))
    batch.narrower_path = "/db/query" + batch.path.substr(batch.path.find('?'));
  Shown shown(session_, with_pragma ? 1 : 0, false);
  shown.statements = {&sql, 1};
  const Status sent = session_.send(batch, shown);
  if (!sent) session_.report_failure(sent.error());
}

void Runner::begin() {
  transaction_ = Transaction{{}};
  if (session_.settings.interactive && session_.place.empty())
    session_.note("Statements are buffered until COMMIT, and then run as one transaction.");
}

void Runner::keep(const Statement& statement, Kind kind) {
  const std::string& sql = statement.sql;
  transaction_->bytes += sql.size();
  if (const std::string obstacle = obstacle_in(sql); !obstacle.empty()) spoil(obstacle);
  if (transaction_->bytes > kTransactionBytesMax && !transaction_->is_spoilt)
    spoil(
        "the transaction exceeds the request limit of 256 MiB; split it, or use .restore for a "
        "dump");
  if (!transaction_->is_spoilt) {
    transaction_->statements.push_back(sql);
    transaction_->lines.push_back(statement.line);
    transaction_->places.push_back(session_.place);
  }
  std::vector<std::string>& open = transaction_->savepoints;
  if (open.empty()) return;
  if (kind == Kind::savepoint) open.push_back(savepoint_of(sql));
  if (kind != Kind::release && kind != Kind::rollback_to) return;
  const auto named = std::find(open.rbegin(), open.rend(), savepoint_of(sql));
  if (named != open.rend()) open.erase(named.base() - (kind == Kind::release ? 1 : 0), open.end());
  if (open.empty()) commit();
}

void Runner::miss_statements() {
  if (transaction_) transaction_->is_spoilt = true;
}

Status Runner::check_outside() {
  if (!in_transaction()) return {};
  miss_statements();
  return fail(Errc::invalid, "this command cannot run inside a transaction");
}

void Runner::spoil(std::string_view why) {
  transaction_->is_spoilt = true;
  transaction_->statements.clear();
  session_.report_error(why);
}

void Runner::commit() {
  const Transaction transaction = *std::exchange(transaction_, std::nullopt);
  if (transaction.is_spoilt)
    return session_.report_error(
        "the transaction was discarded because of an earlier error; nothing was changed");
  if (transaction.statements.empty()) return;
  if (std::ranges::any_of(transaction.statements, fills_internal_table)) {
    if (const Status loaded = commit_as_dump(transaction); !loaded)
      session_.report_failure(loaded.error());
    return;
  }
  if (foreign_keys_) return commit_as_text(transaction);
  Session::Batch batch{.path = path(true), .statements = {}};
  for (const std::string& each : transaction.statements)
    batch.statements.push_back(json_string(each));
  Shown shown(session_, 0, true);
  shown.statements = transaction.statements;
  shown.places = transaction.places;
  const Status sent = session_.send(batch, shown);
  if (!sent) return session_.report_failure(with_dump_advice(sent.error()));
  if (shown.failed())
    return session_.report_error("statement " + std::to_string(shown.count()) + " of " +
                                 std::to_string(batch.statements.size()) +
                                 " failed: the transaction was rolled back, nothing was changed");
  shown.say_changed(std::to_string(shown.changed()), "");
}

// Whether foreign keys are enforced cannot change inside a transaction, which the whole of a
// request would be. So the transaction is one text here, that ends at its first error, before the
// COMMIT; what its statements find and change is not told.
void Runner::commit_as_text(const Transaction& transaction) {
  const auto outcome = run_transaction(session_, transaction.statements, foreign_keys_);
  if (outcome.status && std::ranges::any_of(transaction.statements, may_return_rows))
    session_.note(
        "Warning: after PRAGMA foreign_keys, the queries and checks in a transaction show no "
        "results. Run them again now.");
  if (outcome.status)
    return session_.output.write(counted(transaction.statements.size(), "statement") +
                                 " executed\n");
  if (!outcome.is_sql_error)
    return session_.report_failure(with_dump_advice(outcome.status.error()));
  const std::string place = session_.place;
  if (outcome.failed_statement) session_.place = transaction.places[*outcome.failed_statement];
  session_.report_error(outcome.status.error().text + "; the transaction was rolled back");
  session_.place = place;
}

// Only /db/load accepts the statistics and virtual tables of a sqlite3 dump. Each statement is sent
// on its original line, so the line in the node's error is the line in the user's file.
Status Runner::commit_as_dump(const Transaction& transaction) {
  client::Request request{.method = "POST", .target = "/db/load"};
  request.headers.emplace_back("Content-Type", "text/plain");
  std::string& text = request.body;
  text = (foreign_keys_ ? foreign_keys_pragma(*foreign_keys_) + ';' : "") + "BEGIN;";
  std::uint64_t line = 1;
  for (std::size_t i = 0; i < transaction.statements.size(); ++i) {
    for (; line < transaction.lines[i]; ++line) text += '\n';
    const std::string sql = terminable(transaction.statements[i]);
    line += static_cast<std::uint64_t>(std::ranges::count(sql, '\n'));
    text += sql + ';';
  }
  text += "\nCOMMIT;\n";
  const auto answer = session_.nodes.ask(request, session_.long_patience(), client::Repeat::never);
  if (!answer && answer.error().code == Errc::unknown)
    return fail(Errc::unknown, answer.error().text + "; the dump may or may not take effect");
  TRY(answer);
  if (answer->status != 200) return fail(Errc::refused, session_.refusal(*answer, "load"));
  if (const Status loaded = first_error_in(answer->body); !loaded) {
    session_.place.clear();
    return fail(loaded.error().code,
                "cannot load the dump: " + statement_error(loaded.error().text));
  }
  session_.output.write(counted(transaction.statements.size(), "statement") + " executed\n");
  return {};
}

void Runner::finish() {
  if (!in_transaction()) return;
  abandon();
  session_.report_error(
      "the input ended before COMMIT; nothing was changed by the open transaction");
}

}  // namespace lockstep::shell
