#include "api/request/json_stream.h"

#include <algorithm>
#include <utility>

#include "api/request/replies.h"
#include "base/bugs.h"
#include "base/instruments.h"
#include "base/no_memory.h"
#include "sql/long_result.h"

namespace lockstep::api {
namespace {

// Rows are taken when there are many, so a single one took much longer than this; but zero would be
// left out, and clients rely on a time.
constexpr Duration kSomeTime = microseconds(1);
// Fewer values cost the event loop less to render than to finish here.
constexpr Tunable<std::size_t> kWorkerRenderedValuesMin{"worker_rendered_values_min", 16};

}  // namespace

JsonStream::JsonStream(const Context& context, const RenderOptions& options,
                       std::shared_ptr<Outlet> outlet)
    : context_(context), options_(options), outlet_(std::move(outlet)) {}

void JsonStream::begin() {
  if (LOCKSTEP_BUG(restarted_read_keeps_rows)) return;
  writer_.reset();
  if (has_taken_) std::string().swap(out_);
  state_ = {};
  has_taken_ = false;
}

bool JsonStream::take(const sql::CommandResult& part, bool goes_on, bool may_send) {
  // Most queries answer all at once, and need no writer here.
  if (!std::exchange(has_taken_, true)) {
    out_ = kResultsBegin;
    writer_.emplace(out_, options_, context_.options.piece_bytes,
                    [this](std::string& written) { return send(written); });
  }
  may_send_ = may_send;
  state_ = writer_->append(part, kSomeTime, goes_on);
  return state_.has_value();
}

// The last result stays open, so that finish() can give it the time of the request. Earlier results
// would have no time.
void JsonStream::offer_rest(sql::CommandResult& rest) {
  auto& statements = rest.statements;
  if (has_taken_ || !rest.error.empty() || statements.empty()) return;
  auto* const rows = std::get_if<sql::Rows>(&statements.back().outcome);
  if (rows == nullptr ||
      (statements.size() > 1 ? options_.timings
                             : rows->cells.size() < kWorkerRenderedValuesMin()) ||
      sql::is_long(rest))
    return;
  if (!if_there_is_memory([&] { is_short_ = take(rest, true, false); }) || !is_short_)
    return begin();
  if (!LOCKSTEP_BUG(rendered_rows_kept)) *rows = {};
  statements.erase(statements.begin(), statements.end() - 1);
}

void JsonStream::end() {
  if (outlet_) outlet_->close();
}

Status JsonStream::send(std::string& written) {
  if (!may_send_) return {};
  if (!outlet_) {
    is_too_long_ = true;
    // The writer would take Errc::refused for the error of one statement, and let the query go on.
    return fail(Errc::unknown, "the response is too large");
  }
  if (!std::exchange(has_sent_, true)) outlet_->begin(results_head(context_));
  std::string piece = std::exchange(written, {});
  if (options_.pretty ? put_indented(piece) : outlet_->put(std::move(piece))) return {};
  return fail(Errc::unknown, "the client stopped reading the response");
}

// Little at a time: an array of bytes becomes ten times as long.
bool JsonStream::put_indented(std::string_view json) {
  const std::size_t step = std::max<std::size_t>(context_.options.piece_bytes / 16, 1);
  std::string piece;
  for (std::size_t at = 0; at < json.size(); at += step) {
    indenter_.append(piece, json.substr(at, step));
    const bool is_due = piece.size() >= context_.options.piece_bytes || at + step >= json.size();
    if (is_due && !outlet_->put(std::exchange(piece, {}))) return false;
  }
  return true;
}

Result<std::string> JsonStream::finish(const Envelope& rest) {
  TRY(state_);
  may_send_ = false;
  if (!rest.result->error.empty()) return fail(Errc::unknown, rest.result->error);
  TRY(writer_->append(*rest.result, share_of(rest), false));
  end_envelope(out_, rest, {}, options_);
  if (!options_.pretty) return std::move(out_);
  std::string indented;
  indenter_.append(indented, out_);
  return indented;
}

}  // namespace lockstep::api
