// The forms an answer can take, and what an Error of the node becomes.
#pragma once

#include <string>
#include <string_view>

#include "api/request/context.h"
#include "base/outcome.h"

namespace lockstep::api {

// So much is told of the error of a whole request. SQLite's may quote values of any length.
inline constexpr std::size_t kErrorTextBytesMax = 4u << 10;

Response empty_response(unsigned status);
// Empty, too; `json`: the endpoint labels even that as JSON.
Response bare_response(unsigned status, bool json);
// An error for people: the text and a line feed, never sniffed as anything else.
Response text_response(unsigned status, std::string_view text);
Response json_response(std::string body);
// 501: fails loudly instead of pretending.
Response not_implemented(std::string_view what);
// 421, between nodes only: this node does not lead and did nothing.
inline constexpr unsigned kMisdirected = 421;

inline constexpr std::string_view kLeaderNotFound = "leader not found";
inline constexpr std::string_view kMinIndexTimeout = "timeout waiting for min_index";

// What a client is told when the node could not do what it asked for.
struct Verdict {
  enum class Form {
    elsewhere,  // certainly not executed here; another node may
    later,      // certainly not executed, but soon it may be; else as `refusal`
    refusal,    // certainly not executed: 503 and the text
    envelope,   // 200, {"results":[],"error":text}
  };
  Form form = Form::envelope;
  std::string text;
  WriteOutcome outcome = {Effect::none};
};
Verdict verdict_on_write(const Error& error);
Verdict verdict_on_read(const Error& error);

// The header X-Rqlite-Served-By: the HTTP address of a node that answers for itself, the Raft
// address of a leader that answers for another.
void add_served_by(const Context& context, const Exchange& exchange, Response& response);

// What every response with results carries that this node gives its own clients.
Headers results_headers(const HandlerOptions& options);
// What comes before results that this node reads for its own client. Any lane.
Response results_head(const Context& context);
// Rendered results, whoever asked for them.
Response results_response(const Context& context, const Exchange& exchange, std::string body);

// How the request's parameters and client options ask for its results to be written.
RenderOptions render_options_of(const Exchange& exchange);
// The envelope as a response: 200, or 500 if a value has no JSON form.
Response results_response(const Context& context, const Exchange& exchange,
                          const node::Answer& answer);
// Status 200 with a top-level error and no results.
Response error_envelope(const Context& context, const Exchange& exchange, std::string error,
                        WriteOutcome outcome);
// For a result that has a top-level error.
WriteOutcome outcome_of_result(const sql::CommandResult& result);

}  // namespace lockstep::api
