#include "sim/features/storage/compaction_drill.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "sim/clients/answer.h"
#include "sim/clients/drills/drill.h"
#include "sim/clients/drills/drills.h"
#include "sim/clients/requests.h"
#include "sim/machine/util/draws.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kCompactionDrillBound = seconds(30);
constexpr int kCompactionRounds = 6;

class CompactionDrill : public Drill {
 public:
  explicit CompactionDrill(World& world) : Drill(world, "compaction drill") {}

  void run() {
    if (!settle() || !execute("CREATE TABLE IF NOT EXISTS compaction_drill(v)") || !converge())
      return;
    leader_ = leader();
    const std::size_t follower = draw_follower();
    world_.network().split(std::uint64_t{1} << follower);
    for (int round = 0; round < kCompactionRounds; ++round)
      if (!commit_while_compacting(rng_.between(8, 24))) return;
    world_.network().heal(false);
    if (!converge()) return;
    const auto rows =
        world_.ask(follower, http_request("POST", "/db/query?level=none",
                                          R"(["SELECT count(*) FROM compaction_drill"])"));
    const std::string count = rows ? JsonCheck(rows->body).at("/results/0/values/0/0") : "no";
    if (expect("acknowledged row lost", count == std::to_string(sent_),
               fmt::format("{} has {} rows after {} commits", name_of(follower), count, sent_)))
      overlap_snapshots();
  }

 private:
  // Callbacks can outlive the drill.
  struct Progress {
    std::uint64_t answered = 0;
    std::string failure;
    bool compacts = false;
  };

  // A request with trailing_logs arrives while a snapshot is running that lacks the latest write.
  // The node is a follower, because a leader also keeps entries for its followers.
  bool overlap_snapshots() {
    Machine& machine = world_.machine(draw_follower());
    const node::Node& node = machine.node();
    const char* const write = "REPLACE INTO compaction_drill(rowid, v) VALUES(1, random())";
    if (!execute(write) || !converge()) return false;
    machine.hold_applier(true);
    for (std::uint64_t left = rng_.between(1, 6); left > 0; --left)
      if (!execute(write)) return false;
    const LogIndex last = world_.machine(leader()).node().applied();
    world_.run_until(
        [&] { return std::min(node.core().commit(), node.core().durable_index()) >= last; },
        kCompactionDrillBound);

    const DiskSpeed speed = machine.disk_speed();
    machine.set_disk_speed({.sync_min = milliseconds(20), .sync_max = milliseconds(20)});
    machine.as_step([](node::Node& own) { own.snapshot({}, [](const auto&) {}); });
    world_.run_for(milliseconds(1));
    machine.set_disk_speed(speed);
    machine.hold_applier(false);
    world_.run_until([&] { return node.applied() >= last; }, kCompactionDrillBound);

    const std::uint64_t trailing = rng_.between(1, 3);
    const LogIndex expected =
        std::max(node.core().first_index(), LogIndex{last.value - trailing + 1});
    const auto response =
        world_.ask(machine.number(),
                   http_request("POST", fmt::format("/snapshot?trailing_logs={}", trailing)));
    const LogIndex first = node.core().first_index();
    return expect("response breaks the HTTP API",
                  response && response->status < 300 && first == expected,
                  fmt::format("after POST /snapshot?trailing_logs={} at index {}, the log of {} "
                              "begins at index {}; expected {}",
                              trailing, last.value, machine.name(), first.value, expected.value));
  }

  bool commit_while_compacting(std::uint64_t transactions) {
    // After this snapshot, which keeps the whole log, the next ones need no sync and are quick.
    // Each of them compacts one more entry.
    const raft::Core& core = world_.machine(leader_).node().core();
    std::uint64_t keep = core.commit() - core.first_index().prev();
    if (!compact(keep)) return false;
    for (sent_ += transactions; transactions > 0; --transactions) send_transaction();
    const auto are_answered = [this] { return progress_->answered == sent_; };
    while (keep > 0 && !are_answered())
      if (!compact(--keep)) return false;
    if (!expect("no progress", world_.run_until(are_answered, kCompactionDrillBound),
                name_of(leader_) + " does not answer all transactions"))
      return false;
    return expect("healthy request failed", progress_->failure.empty(), progress_->failure);
  }

  void send_transaction() {
    world_.clients().send(
        leader_,
        http_request("POST", "/v2/pipeline",
                     R"({"requests":[{"type":"sequence","sql":"BEGIN IMMEDIATE; )"
                     R"(INSERT INTO compaction_drill VALUES(1); COMMIT"},{"type":"close"}]})"),
        kCompactionDrillBound, [progress = progress_](const Exchange& exchange) {
          ++progress->answered;
          const api::Response& response = exchange.response;
          if (exchange.fate != Fate::answered || response.status != 200 ||
              response.body.contains(R"("error")"))
            progress->failure = "a transaction failed: " + response.body;
        });
  }

  bool compact(std::uint64_t keep) {
    progress_->compacts = true;
    world_.machine(leader_).as_step([progress = progress_, keep](node::Node& node) {
      node.snapshot(keep, [progress](const auto&) { progress->compacts = false; });
    });
    const auto is_done = [this] { return !progress_->compacts; };
    return expect("no progress", world_.run_until(is_done, kCompactionDrillBound),
                  name_of(leader_) + " does not finish a snapshot");
  }

  std::size_t leader_ = 0;
  std::uint64_t sent_ = 0;
  std::shared_ptr<Progress> progress_ = std::make_shared<Progress>();
};

}  // namespace

// With these limits the leader soon stops sending to the follower, and caches no entry for it.
void configure_compaction_drill(Rng& rng, Swarm& swarm) {
  swarm.node.raft.message_bytes_max = swarm.node.raft.inflight_bytes_max =
      one_of(rng, {2'000U, 8'000U});
  swarm.node.cache_bytes_max = 200;
  swarm.tunables["raft_deferral_timeout"] = Duration(milliseconds(rng.between(2, 20))).count();
  vary_voters(rng, swarm);
}

void run_compaction_drill(World& world) {
  CompactionDrill(world).run();
}

}  // namespace lockstep::sim
