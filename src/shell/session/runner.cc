#include "shell/session/runner.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <utility>

#include "base/utf8.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

// A node takes no longer bodies.
constexpr std::size_t kTransactionBytesMax = 256u << 20;

// Null: there is none.
const char* obstacle_in(std::string_view sql) {
  if (!is_valid_utf8(sql)) return "the statement has bytes that are no UTF-8";
  return sql.contains('\0') ? "the statement has a zero byte, at which SQLite would end it"
                            : nullptr;
}

std::string in_seconds(std::string_view number) {
  char text[64];
  std::snprintf(text, sizeof text, "%f", std::strtod(std::string(number).c_str(), nullptr));
  return text;
}

// Shows what the statements of one request answer.
class Shown final : public Results {
 public:
  // Of the first `silent` statements only errors are shown. `whole`: they are one transaction,
  // whose writes are counted together.
  Shown(Session& session, std::size_t silent, bool whole)
      : session_(session), silent_(silent), whole_(whole) {}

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
      session_.report_error(error);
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
    const bool one = rows == "0" || rows == "1";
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
  if (kind == Kind::begin && !open) {
    begin();
  } else if (kind == Kind::savepoint && !open) {
    begin();
    keep(statement.sql, kind);
    transaction_->savepoints = {savepoint_of(statement.sql)};
  } else if (kind == Kind::commit && open) {
    commit();
  } else if (kind == Kind::rollback && open) {
    transaction_.reset();
  } else if (kind == Kind::commit || kind == Kind::rollback) {
    session_.report_error("there is no transaction: begin one with BEGIN");
  } else if (kind == Kind::begin) {
    session_.report_error("cannot start a transaction within a transaction");
  } else if (open) {
    keep(statement.sql, kind);
  } else if (kind == Kind::foreign_keys_on || kind == Kind::foreign_keys_off) {
    foreign_keys_ = kind == Kind::foreign_keys_on;
  } else if (const char* const obstacle = obstacle_in(statement.sql)) {
    session_.report_error(obstacle);
  } else {
    run_alone(statement.sql, kind == Kind::read && !session_.settings.force_writes
                                 ? client::Repeat::safely
                                 : client::Repeat::never);
  }
}

void Runner::read(const std::string& sql) {
  Session::Batch batch{.path = "/db/query?level=" + session_.settings.level,
                       .statements = {json_quoted(sql)},
                       .repeat = client::Repeat::safely};
  Shown shown(session_, 0, false);
  const Status sent = session_.send(batch, shown);
  if (!sent) session_.report_failure(sent.error());
}

void Runner::run_alone(const std::string& sql, client::Repeat repeat) {
  Session::Batch batch{
      .path = path(false, repeat == client::Repeat::safely), .statements = {}, .repeat = repeat};
  const bool with_pragma = foreign_keys_ && repeat == client::Repeat::never;
  if (with_pragma) batch.statements.push_back(json_quoted(foreign_keys_pragma(*foreign_keys_)));
  batch.statements.push_back(json_quoted(sql));
  Shown shown(session_, with_pragma ? 1 : 0, false);
  const Status sent = session_.send(batch, shown);
  if (!sent) session_.report_failure(sent.error());
}

void Runner::begin() {
  transaction_ = Transaction{{}};
  if (session_.settings.interactive)
    session_.note("Statements are kept until COMMIT, and then carried out together.");
}

void Runner::keep(const std::string& sql, Kind kind) {
  transaction_->bytes += sql.size();
  if (const char* const obstacle = obstacle_in(sql)) spoil(obstacle);
  if (transaction_->bytes > kTransactionBytesMax && !transaction_->is_spoilt)
    spoil("the transaction is longer than a request may be (256 MiB)");
  if (!transaction_->is_spoilt) transaction_->statements.push_back(sql);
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
  if (!transaction_) return {};
  miss_statements();
  return fail(Errc::invalid, "this command cannot be a part of a transaction");
}

void Runner::spoil(std::string_view why) {
  transaction_->is_spoilt = true;
  transaction_->statements.clear();
  session_.report_error(why);
}

void Runner::commit() {
  const Transaction transaction = *std::exchange(transaction_, std::nullopt);
  if (transaction.is_spoilt)
    return session_.report_error("nothing was changed: not all of the transaction could be sent");
  if (transaction.statements.empty()) return;
  if (foreign_keys_) return commit_as_text(transaction.statements);
  Session::Batch batch{.path = path(true), .statements = {}};
  for (const std::string& each : transaction.statements)
    batch.statements.push_back(json_quoted(each));
  Shown shown(session_, 0, true);
  const Status sent = session_.send(batch, shown);
  if (!sent) return session_.report_failure(sent.error());
  if (shown.failed())
    return session_.report_error("statement " + std::to_string(shown.count()) + " of " +
                                 std::to_string(batch.statements.size()) +
                                 " failed: the transaction was rolled back, nothing was changed");
  shown.say_changed(std::to_string(shown.changed()), "");
}

// Whether foreign keys are enforced cannot change inside a transaction, which the whole of a
// request would be. So the transaction is one text here, that ends at its first error, before the
// COMMIT; what its statements find and change is not told.
void Runner::commit_as_text(const std::vector<std::string>& statements) {
  std::string text = "BEGIN";
  for (const std::string& each : statements) {
    text += ";\n" + each;
    // The semicolon must not become a part of a comment. (Elsewhere a line feed would become a part
    // of what the schema remembers.)
    if (each.find("--", each.rfind('\n') + 1) != std::string::npos) text += '\n';
  }
  Session::Batch batch{.path = path(false),
                       .statements = {json_quoted(foreign_keys_pragma(*foreign_keys_)),
                                      json_quoted(text + ";COMMIT")}};
  Shown shown(session_, 2, false);
  const Status sent = session_.send(batch, shown);
  if (!sent) return session_.report_failure(sent.error());
  if (!shown.failed())
    session_.output.write(std::to_string(statements.size()) + " statements carried out\n");
}

void Runner::finish() {
  if (!transaction_) return;
  transaction_.reset();
  session_.report_error("the transaction was not committed: nothing was changed");
}

}  // namespace lockstep::shell
