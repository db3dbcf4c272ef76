#include "sim/features/transactions/retry_drill.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/base64.h"
#include "sim/clients/drills/drill.h"
#include "sim/clients/drills/drill_stream.h"
#include "sim/machine/util/draws.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kRetryDrillRecordBytes = 4'000;
// A statement or an argument counts as at least this many bytes.
constexpr std::size_t kItemSizeMin = 8;
// A pause outlasts up to two attempts of a step, but no election timeout and no owner's silence.
constexpr std::uint64_t kRetryDrillPauseMaxMs = 500;

class RetryDrill : public Drill {
 public:
  explicit RetryDrill(World& world) : Drill(world, "retry drill") {}

  void run() {
    if (!settle() || !execute("CREATE TABLE IF NOT EXISTS retry_drill(round, n)")) return;
    for (std::uint64_t round = 0; round < kRounds && converge(); ++round)
      if (!run_transaction(round)) return;
    // A plan need not have the small limit.
    if (swarm_.node.streams.recorded_bytes_max != kRetryDrillRecordBytes) return;
    for (std::uint64_t round = kRounds; round < 2 * kRounds && converge(); ++round)
      if (!change_leader_at_limit(round)) return;
  }

 private:
  static constexpr std::uint64_t kRounds = 8;

  bool run_transaction(std::uint64_t round) {
    const std::size_t owner = draw_follower();
    DrillStream stream(world_, owner);
    const std::uint64_t inserts = rng_.between(2, 4);
    const std::uint64_t paused = rng_.below(inserts);
    const std::uint64_t padded = rng_.below(inserts + 1);  // The last value pads none.
    const std::string padding = " -- " + std::string(kRetryDrillRecordBytes, 'x');
    std::string error = stream.run(rng_.chance(1, 2) ? "BEGIN" : "BEGIN IMMEDIATE");
    for (std::uint64_t i = 0; i < inserts && error.empty(); ++i) {
      if (i == paused) world_.pause(leader(), milliseconds(rng_.below(kRetryDrillPauseMaxMs)));
      error = stream.run(fmt::format("INSERT INTO retry_drill VALUES({}, {}){}", round, i,
                                     i == padded ? padding : ""));
    }
    const bool has_failed = !error.empty();
    if (!expect("transaction error without a cause",
                !has_failed || (padded <= paused && error.contains("TRANSACTION_ABORTED")),
                fmt::format("the transaction of round {} got {}", round, error)))
      return false;
    error = stream.run(has_failed ? "ROLLBACK" : "COMMIT");
    return expect_rows(owner, round, has_failed || !error.empty() ? 0 : inserts) &&
           expect("healthy request failed", error.empty(), "the transaction's end got " + error);
  }

  // Returns an argument as JSON, and adds what the manual counts for it to `size`.
  std::string draw_argument(std::size_t bytes, std::size_t& size) {
    size += std::max(bytes, kItemSizeMin);
    if (bytes <= kItemSizeMin && rng_.chance(1, 2))
      return one_of(rng_, {R"({"type":"null"})", R"({"type":"integer","value":"1"})"});
    const std::string value(bytes, 'x');
    if (rng_.chance(1, 2)) return fmt::format(R"({{"type":"text","value":"{}"}})", value);
    std::string encoded;
    append_base64(encoded, value);
    return fmt::format(R"({{"type":"blob","base64":"{}"}})", encoded);
  }

  // The transaction has exactly the size of the limit, or its writes alone exceed that by one byte.
  bool change_leader_at_limit(std::uint64_t round) {
    const std::size_t owner = rng_.below(world_.size());
    DrillStream stream(world_, owner);
    const bool fits = rng_.chance(2, 3);
    const std::string begin = one_of(rng_, {"BEGIN", "BEGIN IMMEDIATE"});
    std::size_t size = fits ? std::max(begin.size(), kItemSizeMin) : 0;
    std::string error = stream.run(begin);
    if (fits && rng_.chance(1, 2)) {
      const std::string query = "SELECT count(*), ? FROM retry_drill";
      size += query.size();
      error += stream.run(query, draw_argument(rng_.below(3'000), size));
    }
    const std::string insert = fmt::format("INSERT INTO retry_drill VALUES({}, ?)", round);
    const std::uint64_t inserts = rng_.between(1, 8);
    for (std::uint64_t left = inserts; left > 0; --left) {
      size += insert.size();
      const std::size_t rest = kRetryDrillRecordBytes + (fits ? 0 : 1) - size;
      error += stream.run(insert, draw_argument(left > 1 ? rng_.below(20) : rest, size));
    }
    if (!expect("healthy request failed", error.empty(), "a transaction got " + error) ||
        !transfer_leadership())
      return false;
    error = stream.run("COMMIT");
    stream.close();
    const std::string text = fmt::format(
        "after a change of leader, a transaction of {} bytes, with a limit of {}, got '{}'", size,
        kRetryDrillRecordBytes, error);
    return (fits ? expect("transaction failed without a conflict", error.empty(), text)
                 : expect("transaction outcome contradicts response",
                          error.contains("TRANSACTION_ABORTED"), text)) &&
           expect_rows(owner, round, fits ? inserts : 0);
  }

  bool expect_rows(std::size_t via, std::uint64_t round, std::uint64_t expected) {
    const std::string found =
        read_value(via, fmt::format("SELECT count(*) FROM retry_drill WHERE round = {}", round));
    return expect("transaction outcome contradicts response", found == std::to_string(expected),
                  fmt::format("the transaction of round {} has left {} rows; expected {}", round,
                              found, expected));
  }
};

}  // namespace

void add_retry_drill(Rng& rng, Swarm& swarm) {
  if (swarm.nodes == 1) return;
  swarm.drills.emplace("retry_drill");
  swarm.node.raft.election_timeout = seconds(1);
  // An append that another has overtaken is sent again after three heartbeats, which can outlast
  // the timeout of a step.
  swarm.network.in_order = true;
  swarm.node.streams.recorded_bytes_max = kRetryDrillRecordBytes;
  swarm.tunables["step_timeout"] = Duration(milliseconds(rng.between(150, 200))).count();
}

void run_retry_drill(World& world) {
  RetryDrill(world).run();
}

}  // namespace lockstep::sim
