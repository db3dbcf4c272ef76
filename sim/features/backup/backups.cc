#include "sim/features/backup/backups.h"

#include <fmt/format.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/backup/backup_names.h"
#include "sim/clients/final/healed_requests.h"
#include "sim/features/backup/recovery_drill.h"
#include "sim/features/backup/upload_oracle.h"
#include "sim/oracles/committed_log.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kBackupWatchInterval = milliseconds(250);
// Beyond the interval. The World's disks and workers may be very slow.
constexpr Duration kBackupUploadBound = seconds(60);
constexpr const char* kLastMark = "last mark of the lost cluster";

api::BackupOptions draw_backup_options(Rng rng) {
  return {.key = kBackupKey,
          .interval = milliseconds(rng.between(500, 4'000)),
          .vacuum = rng.chance(1, 6)};
}

}  // namespace

class SimBackups::Run {
 public:
  explicit Run(World& world)
      : world_(world),
        rng_(world.rng().derive("backups")),
        options_(draw_backup_options(rng_.derive("options"))),
        bucket_(world.queue(), world.trace(), world.violations(), rng_.derive("bucket")),
        site_{world.queue(), world.trace(), world.violations(), bucket_.store(), calm_swarm().node},
        processes_(world.size()) {
    for (std::size_t i = 0; i < world.size(); ++i)
      stores_.push_back(
          &bucket_.store().connect(i, 1, [&world, i] { return world.machine(i).gate(); }));
    bucket_.on_upload = std::bind_front(&Run::note_upload, this);
    if (rng_.chance(1, 2)) bucket_.plant_foreign(rng_.chance(1, 2));
    if (rng_.chance(1, 2))
      world.queue().after(milliseconds(rng_.below(15'000)), [this] { start_staging(); });
    watch();
  }

  void configure(std::size_t number, node::NodeOptions& options) {
    Machine& machine = world_.machine(number);
    // A process asks again each time that it reopens its disk.
    if (processes_[number] && processes_[number]->is_of(machine)) return;
    processes_[number] = std::make_unique<BackupProcess>(
        BackupProcess::Wiring{world_.queue(), world_.trace(), number, *stores_[number]}, machine,
        BackupFlags{.backup = options_}, options);
  }

  void set_faulty(bool faulty) {
    is_faulty_ = faulty;
    bucket_.store().set_faulty(faulty);
  }

  void finish() {
    const std::optional<std::string> tables = catch_up();
    bucket_.on_upload = nullptr;
    if (!world_.violations().any()) judge_uploads();
    if (tables && !world_.violations().any()) lose_cluster(*tables);
  }

 private:
  // Returns the response to RecoveryDrill::kTablesQuery, once the backup has that state.
  std::optional<std::string> catch_up() {
    is_finishing_ = true;
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (world_.machine(i).running() && world_.machine(i).node().applied() > LogIndex{})
        cluster_ = to_string(world_.machine(i).node().core().membership().cluster);
    if (staging_) staging_->stop();
    // A request that has failed may still take effect.
    world_.run_for(seconds(1));
    if (!ask("/db/execute",
             fmt::format("CREATE TABLE IF NOT EXISTS drill AS SELECT '{}' AS mark", kLastMark)))
      return std::nullopt;
    if (!expect_backup("a write")) return std::nullopt;
    if (bucket_.store().options().may_read ? !check_mending() : !check_upload_only())
      return std::nullopt;
    if (!check_outage()) return std::nullopt;
    auto tables = ask("/db/query?level=linearizable", RecoveryDrill::kTablesQuery);
    if (!tables || !expect_backup("an outage")) return std::nullopt;
    return tables;
  }

  void lose_cluster(const std::string& tables) {
    for (std::size_t i = 0; i < world_.size(); ++i) world_.crash(i, {}, std::nullopt);
    world_.run_for(seconds(1));
    // If the staging copy uploaded first, the operator has to say which cluster is production.
    if (staging_ && excluded("refused recoveries"))
      std::erase_if(bucket_.store().objects(),
                    [](const auto& each) { return each.first.contains(".noticed-"); });
    drill_ = std::make_unique<RecoveryDrill>(
        site_, bucket_, RecoveryDrill::Original{tables, world_.swarm().node.database.foreign_keys},
        [this](const auto& condition, Duration bound) {
          return world_.run_until(condition, bound);
        },
        rng_.derive("drill"));
    if (world_.violations().any()) return;
    drill_->run();
    world_.violations().add_detail(drill_->state_line());
  }

  void start_staging() {
    if (is_finishing_) return;
    const api::AutoRestoreOptions restore{.key = kBackupKey, .continue_on_failure = true};
    SideCluster::Shape shape{.flags = {.backup = staging_options_}};
    if (rng_.chance(1, 2)) shape.flags.restore = restore;
    staging_ = std::make_unique<SideCluster>(site_, shape, rng_.derive("staging cluster"));
    staging_->start();
  }

  void watch() {
    world_.queue().after(kBackupWatchInterval, [this] { watch(); });
    check_claim();
    if (is_finishing_ || !is_faulty_) return;
    if (rng_.chance(1, 60)) bucket_.erase();
    if (rng_.chance(1, 100)) bucket_.corrupt();
    if (staging_ && rng_.chance(1, 8))
      staging_->send(0, "/db/execute",
                     "CREATE TABLE IF NOT EXISTS staging(v); INSERT INTO staging VALUES(1)",
                     [](const std::string&) {});
  }

  [[nodiscard]] const api::AutoBackup* leader_backup() const {
    const auto leader = world_.leader();
    return leader ? processes_[*leader]->backup() : nullptr;
  }

  // A leader that reports no lag has had its present state in the bucket.
  void check_claim() {
    if (leader_backup() == nullptr) return;
    const api::BackupHealth health = leader_backup()->health();
    const Machine& leader = world_.machine(*world_.leader());
    if (!health.backup_time || health.up_to_date_at != leader.clock().wall() ||
        health.lag > Duration{})
      return;
    const node::Node& node = leader.node();
    uploads_.claimed(world_.now(), leader.name(), to_string(node.core().membership().cluster),
                     fmt::format("{:016x}", node.newest_hash().hash), node.applied());
  }

  void note_upload(std::size_t machine, const api::BackupLabel& label, const std::string& bytes) {
    using enum BackupForm::Format;
    const api::BackupOptions& options = machine < world_.size() ? options_ : staging_options_;
    uploads_.stored(world_.now(),
                    {.form = {.format = options.vacuum ? vacuum : binary, .compress = true},
                     .bytes = bytes,
                     .cluster = label.cluster,
                     .id = label.state.id,
                     .index = label.index},
                    LogIndex{world_.raft_oracle().committed().size()});
  }

  void judge_uploads() {
    sql::DatabaseOptions options = world_.swarm().node.database;
    options.seed = 1;
    uploads_.judge(world_.now(), cluster_,
                   committed_entries(world_.raft_oracle(), world_.wire_oracle()), options);
  }

  bool check_mending() {
    bucket_.erase();
    if (!expect_backup("a deletion")) return false;
    const auto leaders = world_.raft_oracle().leaders().size();
    const std::uint64_t starts = world_.starts();
    const api::AutoBackup* backup = leader_backup();
    const std::uint64_t replaced = backup != nullptr ? backup->counts().replaced : 0;
    bucket_.plant_foreign(rng_.chance(1, 2));
    if (!expect_backup("a replacement")) return false;
    const bool has_same_leader = backup != nullptr && world_.starts() == starts &&
                                 world_.raft_oracle().leaders().size() == leaders;
    return !has_same_leader ||
           expect("backup status is wrong",
                  backup->counts().replaced > replaced && !backup->health().warning.empty(),
                  "the leader does not report that its backup was replaced");
  }

  bool check_upload_only() {
    return expect("good backup lost",
                  bucket_.has_mark_below(api::cluster_backup_name(kBackupKey, ""), kLastMark),
                  "credentials that may not read left no backup under the cluster's own name");
  }

  bool check_outage() {
    SimStore& store = bucket_.store();
    store.set_faulty(true);
    store.fail_until(kNever);
    const bool is_reported =
        poll([this] { return leader_backup() != nullptr && leader_backup()->health().is_overdue; });
    store.set_faulty(false);
    store.fail_until({});
    return expect("backup status is wrong", is_reported,
                  "the leader does not report that the bucket is unreachable");
  }

  // Waits until the backup has the last write, and the leader knows that.
  bool expect_backup(const char* after) {
    const bool is_current = poll([this] {
      if (leader_backup() == nullptr) return false;
      const api::BackupHealth health = leader_backup()->health();
      const auto& objects = bucket_.store().objects();
      return !health.is_overdue && health.up_to_date_at && health.lag == Duration{} &&
             bucket_.exists() &&
             api::decode_label(objects.at(kBackupKey).label).time == health.backup_time &&
             bucket_.has_mark(kLastMark);
    });
    return expect("commit not backed up in time", is_current,
                  fmt::format("the backup lacks the last commit one interval and {} s after {}",
                              kBackupUploadBound / seconds(1), after));
  }

  bool poll(const std::function<bool()>& condition) {
    const TimePoint end = world_.now() + options_.interval + kBackupUploadBound;
    while (world_.now() < end && !world_.violations().any()) {
      if (condition()) return true;
      world_.run_for(kBackupWatchInterval);
    }
    return false;
  }

  std::optional<std::string> ask(const std::string& path, const std::string& sql) {
    auto response = insist_at_leader(world_, {.method = "POST",
                                              .target = path,
                                              .headers = {{"content-type", "application/json"}},
                                              .body = fmt::format(R"(["{}"])", sql)});
    if (!response) return std::nullopt;
    return std::move(response->body);
  }

  bool expect(PlacedRule rule, bool holds, const std::string& otherwise) {
    world_.violations().judged(rule);
    if (!holds) world_.violations().report(world_.now(), rule, otherwise);
    return !world_.violations().any();
  }

  World& world_;
  Rng rng_;
  const api::BackupOptions options_;
  const api::BackupOptions staging_options_ = draw_backup_options(rng_.derive("staging"));
  UploadOracle uploads_{world_.violations()};
  BackupBucket bucket_;
  const BackupSite site_;
  std::vector<env::StoreWorkers*> stores_;
  std::vector<std::unique_ptr<BackupProcess>> processes_;
  std::unique_ptr<SideCluster> staging_;
  std::unique_ptr<RecoveryDrill> drill_;
  std::string cluster_;  // The ID that the nodes have at the end.
  bool is_faulty_ = true;
  bool is_finishing_ = false;
};

SimBackups::SimBackups(World& world) : world_(world) {}
SimBackups::~SimBackups() = default;

void SimBackups::configure(std::size_t machine, node::NodeOptions& options) {
  if (!world_.swarm().backups) return;
  if (!run_) run_ = std::make_unique<Run>(world_);
  run_->configure(machine, options);
}

void SimBackups::set_faulty(bool faulty) {
  if (run_) run_->set_faulty(faulty);
}

void SimBackups::finish() {
  if (run_) run_->finish();
}

}  // namespace lockstep::sim
