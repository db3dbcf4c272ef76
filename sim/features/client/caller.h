// Caller makes the calls of one connection to the real client, cancels or abandons some of them,
// and checks what each call must promise whatever its statements are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/stream/stream.h"
#include "sim/clients/hrana/call.h"
#include "sim/features/client/call_watch.h"
#include "sim/features/client/client_thread.h"
#include "sim/features/client/state_oracle.h"
#include "sim/features/sql/unit.h"

namespace lockstep::sim::real_client {

// The two programs that use the client. They differ in their options and in the calls they make.
enum class Program : std::uint8_t { library, shell };

// What the caller was told.
struct Told {
  // A result for each statement that has succeeded. If the next one has failed as it can on plain
  // SQLite, its error follows.
  std::vector<hrana::Outcome> seen = {};
  std::size_t succeeded = 0;
  client::Outcome::Kind kind = client::Outcome::Kind::success;
  // What became of the statement that has failed.
  generated::Unit::Claim claim = generated::Unit::Claim::no_effect;
  bool is_refused = false;  // The client did not send it, because it had lost some state.
  bool is_abandoned = false;
  bool has_lost_objects = false;
  bool lacks_counters = false;  // A fault has led to a stored response without the counters.

  [[nodiscard]] bool is_ok() const { return kind == client::Outcome::Kind::success; }
  [[nodiscard]] bool has_sql_error() const { return seen.size() > succeeded; }
};

// All functions but the constructor run on a ClientThread. The references outlive it.
class Caller {
 public:
  Caller(World& world, client::Cluster& cluster, CallWatch& watch, Program program,
         Duration timeout, Rng rng);

  [[nodiscard]] Program program() const { return program_; }
  [[nodiscard]] client::Stream& stream() { return *stream_; }
  [[nodiscard]] CallWatch& watch() { return watch_; }
  // Closes the stream, and makes a new one.
  void reconnect();
  // Works like Stream::close(), and keeps the PRAGMAs.
  void reset();
  // Calls Stream::abandon(), which loses the TEMP objects.
  void abandon();
  // Whether the following calls have the option `fixed-time`.
  void ask_for_fixed_time(bool asks) { wants_fixed_time_ = asks; }

  Told run(std::span<const hrana::Statement> statements);
  Told describe(const hrana::Statement& statement);

 private:
  Told call(std::span<const client::Statement> statements);
  client::CallOptions draw_options();
  void draw_interruption();
  void classify(const client::Outcome& outcome, Told& told);
  void judge(const client::Outcome& outcome, const Told& told, const client::CallOptions& options,
             const std::string& sql);

  World& world_;
  client::Cluster& cluster_;
  CallWatch& watch_;
  const Program program_;
  const Duration timeout_;
  Rng rng_;
  const unsigned interruptions_per_100_;
  const std::optional<Duration> silence_;  // The shell's option -t.
  bool wants_fixed_time_ = false;
  std::optional<client::Stream> stream_;
  std::optional<StateOracle> state_;
  std::optional<client::Outcome::Kind> failure_;  // Of the call that has failed the transaction.
};

}  // namespace lockstep::sim::real_client
