#include "api/hrana/response_body.h"

#include <fmt/format.h>

#include <utility>

#include "api/text/go_format.h"
#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::api::hrana {
namespace {

constexpr Tunable<std::size_t> kPieceBytes{"hrana_response_chunk_bytes", 64U << 10U};
constexpr std::size_t kUsualBodyBytes = 480;
// Version 1 reports a failed statement with an HTTP status. That status is the first member of the
// body, because only the body is stored with an idempotency key.
constexpr std::string_view kStatusMember = R"({"status":)";
constexpr std::size_t kStatusDigits = 3;

std::string error_json(const Failure& failure) {
  std::string out;
  append_error(out, failure);
  return out;
}

}  // namespace

std::string response_head(Endpoint endpoint, const std::optional<std::string>& baton) {
  if (endpoint == Endpoint::root) return "[";
  if (is_without_baton(endpoint)) return "{";
  std::string head;
  head.reserve(kUsualBodyBytes);
  head += R"({"baton":)";
  if (baton)
    head.append("\"").append(*baton).append("\"");
  else
    head += "null";
  head += R"(,"base_url":null)";
  head += endpoint == Endpoint::cursor ? "}\n" : ",";
  return head;
}

void append_claim_members(std::string& head, const std::optional<node::Ticket>& ticket,
                          const ShownStamps& stamps) {
  if (ticket) head.append(R"("ticket":")").append(node::encode_ticket(*ticket)).append("\",");
  if (stamps.empty()) return;
  head += R"("stamps":{)";
  for (const auto& [position, stamp] : stamps)
    head += fmt::format(R"("{}":"{}",)", position, node::encode_stamp(stamp));
  head.back() = '}';
  head += ',';
}

void append_schema_version(std::string& head, std::optional<sql::SchemaVersion> version) {
  if (version) head += fmt::format(R"("schema_version":"{}",)", *version);
}

Response finished_response(std::string body) {
  std::int64_t status = 200;
  if (body.starts_with(kStatusMember))
    status = parse_integer(body.substr(kStatusMember.size(), kStatusDigits)).value_or(500);
  return json_response(static_cast<unsigned>(status), std::move(body));
}

void ResponseBody::Pieces::append(std::string text) {
  size += text.size();
  if (!all.empty() && all.back().size() + text.size() <= kPieceBytes())
    all.back() += text;
  else
    all.push_back(std::move(text));
}

void ResponseBody::Pieces::append_short(std::string_view text) {
  size += text.size();
  if (all.empty() || all.back().size() + text.size() > kPieceBytes()) all.emplace_back();
  all.back() += text;
}

ResponseBody::ResponseBody(Endpoint endpoint) : endpoint_(endpoint) {
  results_.all.emplace_back().reserve(kUsualBodyBytes);
  if (endpoint_ == Endpoint::pipeline) results_.append_short(R"("results":[)");
}

void ResponseBody::begin_result(std::string_view text) {
  if (operations_++ > 0) results_.append_short(",");
  results_.append_short(text);
}

void ResponseBody::begin_ok(Operation::Kind kind) {
  begin_result(R"({"type":"ok","response":{"type":")");
  results_.append_short(name_of(kind));
  results_.append_short("\"");
}

// The opening brace is the response's head.
void ResponseBody::add_only_result(Rendered result) {
  if (!result)
    return results_.append(std::string(kStatusMember.substr(1)) +
                           std::to_string(result.error().code.status) + "," +
                           error_json(result.error()).substr(1));
  results_.append_short(R"("result":)");
  results_.append(std::move(*result));
  results_.append_short("}");
}

void ResponseBody::add(Operation::Kind kind, Rendered result) {
  CHECK(!is_in_batch_);
  if (is_without_baton(endpoint_)) {
    if (kind == Operation::Kind::execute) add_only_result(std::move(result));
    return;
  }
  if (!result)
    return begin_result(R"({"type":"error","error":)" + error_json(result.error()) + "}");
  begin_ok(kind);
  if (!result->empty()) results_.append_short(R"(,"result":)");
  results_.append(std::move(*result));
  results_.append_short("}}");
}

void ResponseBody::add_autocommit(bool is_autocommit, std::optional<bool> used_writer,
                                  const sql::StreamState* state) {
  CHECK(!is_in_batch_);
  begin_ok(Operation::Kind::get_autocommit);
  if (used_writer)
    results_.append_short(*used_writer ? R"(,"used_writer":true)" : R"(,"used_writer":false)");
  if (state != nullptr) {
    const auto append_counter = [this](std::string_view prefix, std::int64_t value) {
      results_.append_short(prefix);
      results_.append_short(std::to_string(value));
    };
    append_counter(R"(,"last_insert_rowid":")", state->counters.last_insert_id);
    append_counter(R"(","changes":")", state->counters.rows_affected);
    append_counter(R"(","total_changes":")", state->total_changes);
    results_.append_short("\"");
  }
  results_.append_short(is_autocommit ? R"(,"is_autocommit":true}})"
                                      : R"(,"is_autocommit":false}})");
}

void ResponseBody::begin_batch() {
  CHECK(!is_in_batch_);
  is_in_batch_ = true;
  steps_ = 0;
  if (endpoint_ == Endpoint::cursor || endpoint_ == Endpoint::root) return;
  if (endpoint_ == Endpoint::pipeline) {
    begin_ok(Operation::Kind::batch);
    results_.append_short(",");
  }
  results_.append_short(R"("result":{"step_results":[)");
}

void ResponseBody::add_step(std::optional<Rendered> result) {
  CHECK(is_in_batch_);
  const std::size_t step = steps_++;
  const bool is_ok = result && result->has_value();
  const bool has_failed = result && !is_ok;
  if (endpoint_ == Endpoint::cursor) {
    if (is_ok) results_.append(std::move(**result));
    if (has_failed)
      results_.append(R"({"type":"step_error","step":)" + std::to_string(step) + R"(,"error":)" +
                      error_json(result->error()) + "}\n");
    return;
  }
  if (endpoint_ == Endpoint::root) {
    if (step > 0) results_.append_short(",");
    if (has_failed) return results_.append(error_response(result->error()).body);
    return results_.append(is_ok ? std::move(**result) : "null");
  }
  if (step > 0) {
    results_.append_short(",");
    step_errors_.append_short(",");
  }
  step_errors_.append(has_failed ? error_json(result->error()) : "null");
  results_.append(is_ok ? std::move(**result) : "null");
}

void ResponseBody::end_batch() {
  CHECK(is_in_batch_);
  is_in_batch_ = false;
  if (endpoint_ == Endpoint::cursor) return;
  if (endpoint_ == Endpoint::root) return results_.append_short("]");
  results_.append_short(R"(],"step_errors":[)");
  for (std::string& piece : step_errors_.all) results_.append(std::move(piece));
  step_errors_ = {};
  results_.append_short(endpoint_ == Endpoint::pipeline ? "]}}}" : "]}}");
}

std::string ResponseBody::take(std::string head) {
  CHECK(!is_in_batch_);
  if (endpoint_ == Endpoint::pipeline) results_.append_short("]}");
  head.reserve(head.size() + results_.size);
  for (std::string& piece : results_.all) head += std::string(std::move(piece));
  results_ = {};
  return head;
}

}  // namespace lockstep::api::hrana
