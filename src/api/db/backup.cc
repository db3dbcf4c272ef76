#include "api/db/backup.h"

#include <optional>
#include <utility>

#include "api/request/forwarding.h"
#include "api/request/replies.h"
#include "api/text/gzip.h"
#include "base/bugs.h"
#include "sql/result_stream.h"
#include "wire/command.h"

namespace lockstep::api {
namespace {

// Where there is no outlet: what can only be given whole.
constexpr std::size_t kHeldBytesMax = 64u << 20;

Response backup_head(const Context& context, const Params& params) {
  Response response = empty_response(200);
  const bool is_text = params.format == "sql" && !params.compress;
  response.headers.emplace_back("Content-Type",
                                is_text ? "application/sql" : "application/octet-stream");
  response.headers.emplace_back("X-Rqlite-Served-By", context.options.http_adv_addr);
  // An older node ignores the parameter, so a client needs this confirmation.
  if (params.plain) response.headers.emplace_back("X-Lockstep-Plain", "true");
  return response;
}

// Why there is no backup, or no more of it; nothing: there is one.
std::optional<std::string> failure_of(const sql::CommandResult& result) {
  if (!result.error.empty()) return result.error;
  for (const sql::StatementResult& statement : result.statements)
    if (const auto* error = std::get_if<sql::SqlError>(&statement.outcome)) return error->text;
  return std::nullopt;
}

// Takes the pieces on the lane that reads them, and sends them on from there.
class BackupStream final : public sql::ResultStream {
 public:
  // `context` outlives it.
  BackupStream(const Context& context, const Params& params, std::shared_ptr<Outlet> outlet)
      : context_(context), params_(params), outlet_(std::move(outlet)) {}

  void begin() override {
    out_.clear();
    gzip_.reset();
    failure_.reset();
    if (params_.compress) gzip_ = std::make_unique<GzipWriter>();
  }
  bool take(const sql::CommandResult& part, bool /*goes_on*/, bool may_send) override {
    if (has_sent_) out_.reserve(context_.options.piece_bytes);
    if (!failure_) failure_ = failure_of(part);
    add(part);
    if (!outlet_) return out_.size() <= kHeldBytesMax;
    if (!may_send || out_.size() < context_.options.piece_bytes) return true;
    if (!std::exchange(has_sent_, true)) {
      Response head = backup_head(context_, params_);
      head.common = context_.common_headers;
      outlet_->begin(std::move(head));
    }
    return outlet_->put(std::exchange(out_, {}));
  }
  void end() override {
    if (outlet_) outlet_->close();
  }

  [[nodiscard]] const Params& params() const { return params_; }
  [[nodiscard]] bool has_sent() const { return has_sent_; }
  // An error that came with a piece, and so is not in the result of the read.
  [[nodiscard]] const std::optional<std::string>& failure() const { return failure_; }
  // Once the read has ended, on any turn: the rest of the body, or all of it if nothing was sent.
  std::string finish(const sql::CommandResult& rest) {
    add(rest);
    if (gzip_) gzip_->finish(out_);
    return std::move(out_);
  }

 private:
  void add(const sql::CommandResult& part) {
    for (const sql::StatementResult& statement : part.statements) {
      const auto* rows = std::get_if<sql::Rows>(&statement.outcome);
      if (rows == nullptr) continue;
      for (const sql::Cell& cell : rows->cells) {
        const std::string& bytes = std::get<sql::Bytes>(cell).value;
        gzip_ ? gzip_->append(out_, bytes) : void(out_ += bytes);
      }
    }
  }

  const Context& context_;
  const Params params_;
  const std::shared_ptr<Outlet> outlet_;
  std::unique_ptr<GzipWriter> gzip_;
  std::string out_;
  std::optional<std::string> failure_;
  bool has_sent_ = false;
};

// sql/backup/backup.h lists the forms. SQL text never has the internal tables.
std::string_view backup_form_of(const Params& params, bool keeps_rowids) {
  if (params.format == "sql") return keeps_rowids ? "rowids" : "sql";
  if (params.plain) return "plain";
  if (params.vacuum) return "vacuum";
  return params.format == "delete" ? "delete" : "wal";
}

std::string command_for(const Params& params, bool keeps_rowids) {
  const std::string_view form = backup_form_of(params, keeps_rowids);
  const bool needs_transaction = form != "vacuum" && form != "plain";
  wire::CommandWriter writer(wire::CommandKind::backup, needs_transaction, false,
                             params.db_timeout);
  writer.statement(form);
  if (params.format == "sql")
    for (const std::string& table : params.tables) writer.parameter("", std::string_view(table));
  return writer.take();
}

void answer_failure(Context& context, ExchangePtr exchange, const Error& error) {
  Verdict verdict = verdict_on_read(error);
  switch (verdict.form) {
    // Only a leader can tell how new a copy has to be; there will be one.
    case Verdict::Form::elsewhere:
    case Verdict::Form::later:
      return serve_later(context, std::move(exchange), std::move(verdict.text));
    case Verdict::Form::refusal:
      return exchange->responder.answer(text_response(503, verdict.text));
    case Verdict::Form::envelope:
      return exchange->responder.answer(text_response(500, verdict.text));
  }
}

void answer_backup(Context& context, ExchangePtr exchange, Result<node::Answer> answer,
                   BackupStream& stream) {
  if (!answer && !stream.has_sent())
    return answer_failure(context, std::move(exchange), answer.error());
  auto failure = answer ? failure_of(answer->result) : answer.error().text;
  if (!failure) failure = stream.failure();
  if (failure) {
    const bool is_asked_wrong = failure->starts_with("no such table");
    Response response = text_response(is_asked_wrong ? 400 : 500, *failure);
    response.is_broken = stream.has_sent();
    return exchange->responder.answer(std::move(response));
  }
  Response response = backup_head(context, stream.params());
  response.body = stream.finish(answer->result);
  context.last_backup = context.clock.wall();
  exchange->responder.answer(std::move(response));
}

void start_backup(Context& context, ExchangePtr exchange, const Params& params, bool keeps_rowids) {
  const bool is_file = params.format != "sql" && params.format != "delete";
  if (params.vacuum && !is_file)
    return exchange->responder.answer(text_response(500, "invalid backup format"));
  if (params.redirect && !params.no_leader && !context.leads())
    return pass_on(context, std::move(exchange));
  auto stream = std::make_shared<BackupStream>(context, params, exchange->responder.outlet());
  node::ReadTerms terms{.demand = exchange->request.demand, .stream = stream};
  const bool is_local = params.no_leader || LOCKSTEP_BUG(backup_is_stale);
  const auto level = is_local ? node::ReadLevel::none : node::ReadLevel::linearizable;
  const Duration wait = params.timeout;
  std::string command = command_for(params, keeps_rowids);
  auto done = [&context, exchange = std::move(exchange),
               stream](Result<node::Answer> answer) mutable {
    answer_backup(context, std::move(exchange), std::move(answer), *stream);
  };
  context.node.read(level, std::move(command), wait, context.life.guard(std::move(done)),
                    std::move(terms));
}

}  // namespace

void serve_backup(Context& context, ExchangePtr exchange) {
  const Params& params = exchange->params;
  start_backup(context, std::move(exchange), params, false);
}

void serve_dump(Context& context, ExchangePtr exchange) {
  // The target has already been parsed once, to find the route.
  const QueryValues query =
      parse_query(parse_target(exchange->request.target).value().raw_query).value();
  const std::string* const rowids = query.find("preserve_row_ids");
  if (rowids != nullptr && *rowids != "true" && *rowids != "false")
    return exchange->responder.answer(text_response(400, "preserve_row_ids must be true or false"));
  Params params = exchange->params;
  params.format = "sql";
  start_backup(context, std::move(exchange), params, rowids != nullptr && *rowids == "true");
}

Response dump_refusal() {
  return text_response(401,
                       "error: this is not a dump. The credentials are missing or wrong, or the "
                       "user lacks the backup permission");
}

}  // namespace lockstep::api
