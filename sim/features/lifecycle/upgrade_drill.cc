#include "sim/features/lifecycle/upgrade_drill.h"

#include <fmt/format.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/clients/drills/drill.h"
#include "sim/clients/drills/drill_stream.h"
#include "sim/clients/requests.h"
#include "sim/machine/util/draws.h"
#include "sim/world/upgrades.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Rule kRaiseFailed{"healthy request failed"};
constexpr Rule kRaiseAccepted{"invalid cluster version change"};

class UpgradeDrill : public Drill {
 public:
  explicit UpgradeDrill(World& world) : Drill(world, "upgrade drill") {}

  void run() {
    if (swarm_.node.versions.max == kThisRelease.max || !settle() ||
        !execute("CREATE TABLE IF NOT EXISTS upgrade_drill(id INTEGER PRIMARY KEY)"))
      return;
    const std::vector<std::size_t> order = draw_order(rng_, world_.size());
    for (const std::size_t each : order) {
      if (each == order.back() && !refuse_raise(each)) return;
      world_.crash(each, {}, std::nullopt);
      world_.upgrades().install(each, kThisRelease);
      if (!restore()) return;
    }
    raise_in_transaction();
  }

 private:
  // A new leader accepts a change of the settings only after its first commit.
  bool expect_raise(unsigned status, std::string_view situation) {
    if (!execute("DROP TABLE IF EXISTS upgrade_probe")) return false;
    return expect_status(leader(), status, situation);
  }

  bool expect_status(std::size_t via, unsigned status, std::string_view situation) {
    const Machine& led_by = world_.machine(leader());
    world_.upgrades().oracle().raise_requested(world_.now(), led_by);
    const auto response =
        world_.ask(via, http_request("POST", "/settings",
                                     fmt::format(R"({{"cluster_version":{}}})", kThisRelease.max)));
    world_.upgrades().oracle().raise_answered(led_by);
    return expect(status == 200 ? kRaiseFailed : kRaiseAccepted,
                  response && response->status == status,
                  fmt::format("a raise of the cluster version got {}, although {}; expected {}",
                              response ? fmt::format("{} {}", response->status, response->body)
                                       : "no response",
                              situation, status));
  }

  // The leader has heard from the last member before, and must not rely on that.
  bool refuse_raise(std::size_t last) {
    if (!expect_raise(409, name_of(last) + " is outdated")) return false;
    if (rng_.chance(1, 2)) {
      world_.crash(last, {}, std::nullopt);
      world_.upgrades().install(last, kThisRelease);
      if (!restore()) return false;
    }
    if (leader() == last && !transfer_leadership()) return false;
    world_.crash(last, {}, std::nullopt);
    return expect_raise(503, name_of(last) + " is down");
  }

  void raise_in_transaction() {
    if (!execute("INSERT OR IGNORE INTO upgrade_drill VALUES(1)") || !converge()) return;
    const std::size_t owner = rng_.below(world_.size());
    DrillStream stream(world_, owner);
    std::string error = stream.run(one_of(rng_, {"BEGIN", "BEGIN IMMEDIATE"}));
    error += stream.run("INSERT INTO upgrade_drill VALUES(2)");
    const bool keeps_row = rng_.chance(1, 2);
    const std::string failure = stream.run(fmt::format(
        "INSERT OR {} INTO upgrade_drill VALUES(3), (1)", keeps_row ? "FAIL" : "ABORT"));
    if (!expect("transaction differs from plain SQLite", failure.contains("UNIQUE constraint"),
                "an INSERT of an existing key got " + failure) ||
        !expect_status(rng_.below(world_.size()), 200, "all members are upgraded"))
      return;
    if (rng_.chance(1, 2)) error += stream.run("SELECT count(*) FROM upgrade_drill");
    // A transaction that began at version 1 has no record.
    if (swarm_.node.versions.max > wire::kFirstVersion && !transfer_leadership()) return;
    error += stream.run("COMMIT");
    error += stream.close();
    if (!expect("transaction failed without a conflict", error.empty(),
                "a transaction that was open during a raise of the cluster version got " + error))
      return;
    const std::string found = read_value(owner, "SELECT count(*) FROM upgrade_drill");
    expect("transaction outcome contradicts response", found == (keeps_row ? "3" : "2"),
           fmt::format("the table has {} rows after INSERT OR {}", found,
                       keeps_row ? "FAIL" : "ABORT"));
  }
};

}  // namespace

void add_upgrade_drill(Rng rng, Swarm& swarm) {
  if (swarm.nodes < 3) return;
  swarm.drills.emplace("upgrade_drill");
  swarm.node.versions =
      one_of(rng, {kFirstRelease, kReleaseOfVersion2, kPreviousRelease, kPreviousRelease});
}

void run_upgrade_drill(World& world) {
  UpgradeDrill(world).run();
}

}  // namespace lockstep::sim
