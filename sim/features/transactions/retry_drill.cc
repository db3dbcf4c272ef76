#include "sim/features/transactions/retry_drill.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "sim/clients/answer.h"
#include "sim/clients/drills/drill.h"
#include "sim/clients/requests.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kRetryDrillRecordBytes = 4'000;
// A pause outlasts up to two attempts of a step, but no election timeout and no owner's silence.
constexpr std::uint64_t kRetryDrillPauseMaxMs = 500;

class RetryDrill : public Drill {
 public:
  explicit RetryDrill(World& world) : Drill(world, "retry drill") {}

  void run() {
    if (!settle() || !execute("CREATE TABLE IF NOT EXISTS retry_drill(round, n)")) return;
    for (std::uint64_t round = 0; round < kRounds && converge(); ++round)
      if (!run_transaction(round)) return;
  }

 private:
  static constexpr std::uint64_t kRounds = 8;

  bool run_transaction(std::uint64_t round) {
    owner_ = draw_follower();
    baton_ = "null";
    const std::uint64_t inserts = rng_.between(2, 4);
    const std::uint64_t paused = rng_.below(inserts);
    const std::uint64_t padded = rng_.below(inserts + 1);  // The last value pads none.
    const std::string padding = " -- " + std::string(kRetryDrillRecordBytes, 'x');
    std::string error = send(rng_.chance(1, 2) ? "BEGIN" : "BEGIN IMMEDIATE");
    for (std::uint64_t i = 0; i < inserts && error.empty(); ++i) {
      if (i == paused) world_.pause(leader(), milliseconds(rng_.below(kRetryDrillPauseMaxMs)));
      error = send(fmt::format("INSERT INTO retry_drill VALUES({}, {}){}", round, i,
                               i == padded ? padding : ""));
    }
    const bool has_failed = !error.empty();
    if (!expect("transaction error without a cause",
                !has_failed || (padded <= paused && error.contains("TRANSACTION_ABORTED")),
                fmt::format("the transaction of round {} got {}", round, error)))
      return false;
    error = send(has_failed ? "ROLLBACK" : "COMMIT");
    const std::string expected = std::to_string(has_failed || !error.empty() ? 0 : inserts);
    const std::string found = count_rows(round);
    return expect("transaction outcome contradicts response", found == expected,
                  fmt::format("the transaction of round {} has left {} rows; expected {}", round,
                              found, expected)) &&
           expect("healthy request failed", error.empty(), "the transaction's end got " + error);
  }

  // Returns the response if the statement has failed, and otherwise "".
  std::string send(const std::string& sql) {
    const auto response = world_.ask(
        owner_,
        http_request(
            "POST", "/v2/pipeline",
            fmt::format(R"({{"baton":{},"requests":[{{"type":"execute","stmt":{{"sql":"{}"}}}}]}})",
                        baton_, sql)));
    if (!response) return "no response";
    const JsonCheck body(response->body);
    baton_ = '"' + body.at("/baton") + '"';
    return body.at("/results/0/type") == "ok" ? "" : response->body;
  }

  std::string count_rows(std::uint64_t round) {
    const auto response = world_.ask(
        owner_, http_request("POST", "/db/query?level=linearizable",
                             fmt::format(R"(["SELECT count(*) FROM retry_drill WHERE round = {}"])",
                                         round)));
    return response ? JsonCheck(response->body).at("/results/0/values/0/0") : "unknown";
  }

  std::size_t owner_ = 0;
  std::string baton_;  // As JSON.
};

}  // namespace

void add_retry_drill(Rng& rng, Swarm& swarm) {
  if (swarm.nodes == 1) return;
  swarm.drills.emplace("retry_drill");
  swarm.node.raft.election_timeout = seconds(1);
  swarm.node.streams.recorded_bytes_max = kRetryDrillRecordBytes;
  swarm.tunables["step_timeout"] = Duration(milliseconds(rng.between(150, 200))).count();
}

void run_retry_drill(World& world) {
  RetryDrill(world).run();
}

}  // namespace lockstep::sim
