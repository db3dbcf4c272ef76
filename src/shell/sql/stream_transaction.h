// Runs statements as one transaction on the shell's stream, again and again while that certainly
// has had no effect. It asks for one time in all statements, and prints no results.
// If a proxy stops a request for its size or its duration, the next attempt has smaller ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "client/stream/stream.h"
#include "shell/session/session.h"

namespace lockstep::shell {

class StreamTransaction {
 public:
  // What becomes of a transaction that may read the time, if the server confirms no fixed one.
  enum class MovingTime : std::uint8_t { accept, warn, refuse };
  struct Plan {
    bool commits = true;
    MovingTime moving_time = MovingTime::accept;
    bool in_pieces = false;  // A proxy has already stopped a request with all the statements.
  };
  // The results are held until the outcome is known. Most have only a count.
  struct HeldResult {
    std::int64_t changes = 0;
    std::unique_ptr<client::StatementResult> with_rows;
  };

  // The references and the statements outlive it. `objects_name_time` says whether a TEMP object or
  // an attached database of the stream may read the time. Precondition: the stream is idle.
  StreamTransaction(Session& session, client::Stream& stream,
                    std::span<const client::Statement> statements, Plan plan,
                    bool objects_name_time);

  // Call it only once.
  client::Outcome run(client::CallOptions options);
  // Those of the statements that have succeeded in the last attempt.
  [[nodiscard]] std::vector<HeldResult>& results() { return results_; }
  // It was rolled back because its plan has MovingTime::refuse.
  [[nodiscard]] bool lacks_fixed_time() const { return lacks_fixed_time_; }

 private:
  using Statements = std::span<const client::Statement>;
  // The limits of a piece. It has one statement in any case.
  struct PieceSize {
    std::size_t statements = 0;
    std::size_t bytes = 0;
  };

  client::Outcome attempt(const client::CallOptions& options);
  [[nodiscard]] Statements first_piece_of(Statements rest) const;
  bool may_be_limit_of_proxy(const client::Outcome& outcome);
  void send_less_than(Statements stopped, client::CallOptions& options);
  client::Outcome check_time();
  bool may_read_time();

  Session& session_;
  client::Stream& stream_;
  const std::span<const client::Statement> statements_;
  Plan plan_;
  const bool objects_name_time_;
  std::vector<HeldResult> results_;
  std::optional<PieceSize> piece_size_;
  Statements failed_piece_;  // Of the last attempt. It is empty if only the end has failed.
  std::optional<bool> may_read_time_;
  bool has_warned_ = false;
  bool lacks_fixed_time_ = false;
};

}  // namespace lockstep::shell
