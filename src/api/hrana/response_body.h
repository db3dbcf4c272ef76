// Assembles the body of a Hrana response while its statements run. The body is kept in pieces, so
// that adding a long result copies nothing. Not thread-safe.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/hrana/failure.h"
#include "api/hrana/pipeline.h"

namespace lockstep::api::hrana {

// What render_result() returned, or why there is no result.
using Rendered = std::expected<std::string, Failure>;

// A response is the head followed by the results. Only the results are stored with a key.
std::string response_head(Endpoint endpoint, const std::optional<std::string>& baton);
// What the head of a pipeline gains with the option `claims`. A stamp comes with the position of
// its statement among those of the request's `execute` and `batch` operations.
using ShownStamps = std::vector<std::pair<std::size_t, wire::Stamp>>;
void append_claim_members(std::string& head, const std::optional<node::Ticket>& ticket,
                          const ShownStamps& stamps);
// What the head of a pipeline gains with the option `c-api`.
void append_schema_version(std::string& head, std::optional<sql::SchemaVersion> version);
// The response with this head and results. Its status is 200, unless the statement of /v1/execute
// has failed.
Response finished_response(std::string body);

class ResponseBody {
 public:
  explicit ResponseBody(Endpoint endpoint);

  // Adds the outcome of an operation other than a batch. An empty text stands for no result.
  void add(Operation::Kind kind, Rendered result);
  // The result has the counters of `state`, unless that is null.
  void add_autocommit(bool is_autocommit, std::optional<bool> used_writer,
                      const sql::StreamState* state);
  void begin_batch();
  // Adds the next step of the batch; nullopt if it was skipped.
  void add_step(std::optional<Rendered> result);
  void end_batch();

  [[nodiscard]] std::size_t size() const { return results_.size + step_errors_.size; }
  // Returns `head` followed by the results, and leaves the object empty. Takes linear time.
  std::string take(std::string head);

 private:
  struct Pieces {
    std::vector<std::string> all;
    std::size_t size = 0;

    void append(std::string text);
    // This copies the text, but needs no string of its own.
    void append_short(std::string_view text);
  };

  void begin_result(std::string_view text);
  void begin_ok(Operation::Kind kind);
  void add_only_result(Rendered result);

  Endpoint endpoint_;
  Pieces results_;
  Pieces step_errors_;  // Of the current batch. They follow its results.
  std::size_t operations_ = 0;
  bool is_in_batch_ = false;
  std::size_t steps_ = 0;  // Of the current batch.
};

}  // namespace lockstep::api::hrana
