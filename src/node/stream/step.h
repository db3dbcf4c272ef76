// A step is the work that the owner of a stream (streams.h) asks the leader (step_server.h) to do
// on the writer: a statement, and perhaps those that follow it in the same request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/blob.h"
#include "node/stream/stream_types.h"
#include "sql/stream.h"

namespace lockstep::node {

struct Step {
  enum class Kind : std::uint8_t {
    statements,   // Runs `commands`.
    describe,     // Prepares `commands`, and does not run them.
    handover,     // Gives a new leader the record, or asks why the transaction has failed.
    lookup,       // Looks up `key`.
    end_request,  // Commits the writes of a request together with `key` and `response`.
  };

  std::uint64_t owner = 0;  // Drawn at each start of a node.
  StreamId stream = 0;
  std::uint64_t number = 0;  // Grows with each step that the owner sends, or sends again.
  // The number of the last step of this transaction whose reply the owner has. Zero: there is none.
  std::uint64_t continues = 0;
  // For the first step, the snapshot of the reads before it, or zero if there were none. For later
  // ones, the end of the log at the previous step.
  LogIndex seen = {};
  // The transaction so far. It is left out if the leader should have it.
  std::optional<sql::TransactionRecord> record = {};
  bool is_recorded = true;        // If not, the record is incomplete.
  bool may_record = true;         // If not, the owner has no memory for a longer record.
  std::uint64_t age_ms = 0;       // Since the transaction's first write.
  std::uint64_t reserved_in = 0;  // The last term whose leader has reserved its rowids.
  bool holds_writer = false;      // As far as the owner knows.
  bool is_relayed = false;        // See StreamRequest.
  std::string user = {};
  std::string client = {};
  sql::StreamState state = {};

  Kind kind = Kind::statements;
  std::vector<Blob> commands = {};  // Empty unless the kind is `statements` or `describe`.
  bool is_read_only = false;        // See sql::StreamWork for these two.
  bool expects_transaction = false;

  std::optional<IdempotencyKey> key = {};  // The request's. A handover has none.
  std::optional<std::string> response = {};
  StreamId fenced = 0;  // If the lookup finds nothing, this stream can never commit with a key.
  // The commands are the rest of a chain (StreamRequest), after this many statements without rows
  // or changes. The step then commits with the key if it can, and no `end_request` follows.
  std::optional<std::uint32_t> ends_request = {};
  // Only the first step of a transaction has one. It travels in a header (step_link.cc).
  std::optional<Ticket> claim = {};
  // The transaction's statements on the writer get one time. This travels in a header too.
  bool wants_fixed_time = false;

  [[nodiscard]] bool is_handover() const { return kind == Kind::handover; }
  [[nodiscard]] bool is_lookup() const { return kind == Kind::lookup; }
};

struct StepReply {
  enum class Status : std::uint8_t {
    done,
    known,         // The key was known: see `error` and `response`. The transaction is rolled back.
    refused,       // The first statement fails with `error`. The transaction is unchanged.
    failed,        // The transaction is rolled back because of `error`.
    retry,         // The step has had no effect, for the reason in `error`. Send it again.
    needs_record,  // Send it again with the record.
    undecided,     // Its commit may or may not take effect.
  };
  // What a statement has besides its result.
  struct Details {
    sql::Counters counters = {};
    std::optional<sql::StatementDescription> description = {};
    // These three are for the record, and are sent only if the reply has `is_recorded`.
    wire::Stamp stamp = {};
    std::uint64_t digest = 0;
    sql::GeneratedKeys keys = {};
    bool uses_stamp = false;  // It travels with `shows_stamps`.
  };
  Status status = Status::done;
  StreamError error = {};
  std::optional<std::string> response = {};
  bool has_lost_connection = false;  // If the stream had TEMP objects, they are gone.

  // The rest is for Status::done. The first commands have run, and all but the last succeeded.
  // With Status::known, `is_recorded` says that `state` is the one stored with the response.
  sql::CommandResult results = {};
  std::vector<Details> details = {};
  sql::StreamState state = {};
  bool in_transaction = false;
  bool is_open = false;  // In a transaction, or with a commit that waits for its key's response.
  bool is_recorded = false;
  bool holds_writer = false;
  bool keys_are_reserved = false;
  LogIndex seen = {};
  // These two are for StepOptions::tickets, and travel in headers (step_link.cc).
  bool shows_stamps = false;  // The client gets the stamp of each statement that has used it.
  std::optional<Ticket> ticket = {};
  // This is for StepOptions::schema_version, and travels in a header too.
  std::optional<sql::SchemaVersion> schema_version = {};
  bool has_fixed_time = false;  // It confirms Step::wants_fixed_time, also in a header.

  // These two are for every status, and are not encoded (step_position.h).
  bool is_confirmed = false;  // An entry that follows all that the step has seen is committed.
  std::optional<Position> position = {};

  [[nodiscard]] bool ends_with_error() const {
    return !results.statements.empty() && sql::failed(results.statements.back());
  }
};
using StepFn = std::move_only_function<void(StepReply)>;

// About how much memory a statement takes in a record.
[[nodiscard]] std::size_t recorded_bytes(const Blob& command, std::size_t keys = 0);
// What a statement counts towards StreamOptions::recorded_bytes_max: the bytes of its SQL and of
// each argument, but at least 8 for each. Clients count alike (docs/reference/limits.md).
[[nodiscard]] std::size_t counted_size(const Blob& command, std::size_t keys = 0);
// Appends the statements of a step that is done, and returns the sum of `measure` over them.
std::size_t add_to_record(sql::TransactionRecord& record, const Step& step, const StepReply& reply,
                          std::size_t (&measure)(const Blob&, std::size_t));

[[nodiscard]] std::string command_for(std::string_view sql);
[[nodiscard]] std::string_view sql_of(const Blob& command);

}  // namespace lockstep::node
