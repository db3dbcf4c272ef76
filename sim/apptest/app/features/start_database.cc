#include "sim/apptest/app/features/start_database.h"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "migration/convert.h"
#include "node/common/options.h"
#include "node/common/settings.h"
#include "sim/clients/answer.h"
#include "sim/report/replica_query.h"
#include "sim/world/world.h"
#include "storage/inventory.h"
#include "storage/log/raft_log.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/manifest.h"
#include "storage/meta/vote_file.h"

namespace lockstep::sim {
namespace {

constexpr Duration kDumpLoadBound = std::chrono::minutes(10);
// An endless statement would stop virtual time.
constexpr std::uint64_t kDumpStepsMax = 2'000'000'000;
constexpr char kLoadedName[] = "db.sqlite";

std::string main_file_of(const SimDisk& disk) {
  return checkpointed_database(disk.contents("db.sqlite").value_or(""),
                               disk.contents("db.sqlite-wal").value_or(""));
}

class FileInMemory final : public migration::Source {
 public:
  explicit FileInMemory(std::string bytes) { disk_.put(kLoadedName, std::move(bytes)); }

  Result<std::vector<std::string>> list(const std::string& /*folder*/) override {
    return disk_.list();
  }
  Result<std::unique_ptr<env::File>> open(const std::string& path) override {
    return disk_.open(path, env::OpenMode::existing);
  }

 private:
  SimDisk disk_{Rng(1)};
};

// A node of its own runs the dump, so that it means what it means to a real cluster.
Result<std::string> file_from_dump(std::string dump) {
  Swarm swarm = calm_swarm();
  swarm.nodes = 1;
  swarm.keeps_history = false;
  swarm.node.log.segment_bytes = storage::LogOptions{}.segment_bytes;
  swarm.node.apply_timeout = kDumpLoadBound;
  swarm.node.database.limits.write_steps_max = kDumpStepsMax;
  std::optional<api::Response> response;
  World world(1, std::move(swarm));
  const auto is_idle = [&world] { return world.converged(); };
  world.start();
  CHECK(world.run_until(is_idle, kDumpLoadBound));
  world.machine(0).handle(
      {.method = "POST", .target = "/db/load?replace", .headers = {}, .body = std::move(dump)},
      [&response](api::Response got) { response = std::move(got); });
  if (!world.run_until([&] { return response && is_idle(); }, kDumpLoadBound))
    return fail(Errc::invalid, "the dump did not finish loading");
  if (response->status != 200)
    return fail(Errc::invalid, response->body.substr(0, response->body.find_last_not_of('\n') + 1));
  const Answer answer = read_answer({.fate = Fate::answered, .response = std::move(*response)});
  if (!answer.error.empty()) return fail(Errc::invalid, answer.error);
  for (const StatementAnswer& result : answer.results)
    if (!result.error.empty()) return fail(Errc::invalid, result.error);
  return main_file_of(world.machine(0).disk());
}

// As node::adopt_database(), but for a cluster of several members.
Status make_member(Machine& machine, const storage::LogOptions& log,
                   const raft::Membership& members) {
  env::Disk& disk = machine.disk();
  TRY_ASSIGN(auto state, storage::check_folder(disk, false));
  TRY_ASSIGN(const auto vote, storage::VoteFile::open(disk, NodeId{machine.name()}));
  TRY(vote->store({.term = state->term, .vote = std::nullopt}));
  TRY_ASSIGN(const auto opened, storage::RaftLog::open(disk, log));
  TRY(opened.log->reset({.index = state->index, .term = state->term}, members));
  state->image_membership = encode(members);
  return storage::replace_manifest(disk, *state);
}

}  // namespace

Result<std::shared_ptr<StartDatabase>> StartDatabase::from_file(migration::Source& folder,
                                                                const std::string& name) {
  auto database = std::make_shared<StartDatabase>();
  std::optional<sql::Origin> origin;
  TRY(migration::convert_file(folder, name, database->disk_, {.foreign_keys = {}, .seed = 1},
                              &origin));
  TRY_ASSIGN(const auto state, storage::check_folder(database->disk_, false));
  database->index_ = state->index;
  database->has_foreign_keys_ = origin && origin->foreign_keys.value_or(false);
  return database;
}

Result<std::shared_ptr<StartDatabase>> StartDatabase::from_dump(std::string dump) {
  TRY_ASSIGN(std::string file, file_from_dump(std::move(dump)));
  FileInMemory folder(std::move(file));
  return from_file(folder, kLoadedName);
}

void StartDatabase::install(World& world) const {
  Rng rng = world.rng().derive("start database");
  node::NodeOptions options = world.swarm().node;
  raft::Membership members;
  members.cluster.high = rng.next();
  members.cluster.low = rng.next();
  members.settings = encode(node::own_settings(options));
  for (std::size_t i = 0; i < world.size(); ++i)
    members.put({NodeId{world.machine(i).name()}, world.machine(i).raft_address(), true,
                 "http://" + world.swarm().http_address(i)});
  for (std::size_t i = 0; i < world.size(); ++i) {
    world.machine(i).disk().copy_from(disk_);
    options.log.seed = rng.next();
    CHECK(make_member(world.machine(i), options.log, members).has_value());
  }
}

std::string StartDatabase::file() const {
  return main_file_of(disk_);
}

}  // namespace lockstep::sim
