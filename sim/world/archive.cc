#include "sim/world/archive.h"

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "node/archive/target.h"
#include "sim/world/archive_oracle.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kArchiveCheckInterval = milliseconds(700);
constexpr Duration kArchiveCatchUpBound = seconds(60);

}  // namespace

struct SimArchive::Bucket {
  explicit Bucket(World& world_in)
      : world(world_in),
        rng(world.rng().derive("archive target")),
        oracle(world.violations(), world.rng().derive("archive oracle")) {
    policy.interval = milliseconds(rng.between(50, 600));
    policy.base_interval = milliseconds(rng.between(500, 10'000));
    policy.retention = milliseconds(rng.between(500, 20'000));
    policy.part_pages = 1U << rng.between(2, 8);
    policy.log_object_bytes = std::uint64_t{1} << rng.between(13, 22);
    failures_per_100 = 5 * rng.below(3);
    latency_max_ms = rng.between(1, 60);
  }

  Duration draw_latency() { return microseconds(rng.between(100, 1000 * latency_max_ms)); }

  bool fails() {
    if (world.now() < outage_until) return true;
    if (failures_per_100 > 0 && rng.chance(1, 100))
      outage_until = world.now() + milliseconds(rng.between(100, 8'000));
    return rng.chance(failures_per_100, 100);
  }

  void keep_checking() {
    world.queue().after(kArchiveCheckInterval, [this] {
      if (std::exchange(changed, false)) oracle.check(world.now());
      keep_checking();
    });
  }

  World& world;
  Rng rng;
  ArchiveOracle oracle;
  node::ArchivePolicy policy;
  std::uint64_t failures_per_100 = 0;
  std::uint64_t latency_max_ms = 0;
  TimePoint outage_until;
  bool changed = false;
  std::map<std::size_t, std::unique_ptr<node::ArchiveTarget>> clients;
};

// One machine's connection to the target. It outlives the machine's processes.
class SimArchive::Client final : public node::ArchiveTarget {
 public:
  Client(Bucket& bucket, const bool& faulty, std::size_t machine)
      : bucket_(bucket), faulty_(faulty), machine_(machine) {
    policy = bucket.policy;
  }

  void put(std::string name, Content content, std::function<void(Status)> done) override {
    request<Status>(std::move(done), [this, name, content] {
      bucket_.oracle.put(name, content());
      bucket_.changed = true;
      return Status{};
    });
  }
  void list(std::string prefix, std::function<void(Names)> done) override {
    request<Names>(std::move(done), [this, prefix] { return bucket_.oracle.list(prefix); });
  }
  void get(std::string name, std::function<void(Result<std::string>)> done) override {
    request<Result<std::string>>(std::move(done),
                                 [this, name] { return bucket_.oracle.get(name); });
  }
  void remove(std::string name, std::function<void(Status)> done) override {
    request<Status>(std::move(done), [this, name] {
      bucket_.oracle.remove(name);
      bucket_.changed = true;
      return Status{};
    });
  }

 private:
  template <class Response>
  void respond(std::function<void(Response)> done, Response response) {
    bucket_.world.queue().after(bucket_.draw_latency(), [this, done, response] {
      bucket_.world.trace().add("archive response", machine_, response.has_value());
      bucket_.world.machine(machine_).post([done, response] { done(response); });
    });
  }

  template <class Response>
  void request(std::function<void(Response)> done, std::function<Response()> execute) {
    EventQueue& queue = bucket_.world.queue();
    if (!faulty_ || !bucket_.fails()) {
      queue.after(bucket_.draw_latency(), [this, done, execute] { respond(done, execute()); });
      return;
    }
    if (bucket_.rng.chance(1, 4))
      queue.after(50 * bucket_.draw_latency(), [execute] { (void)execute(); });
    respond<Response>(std::move(done), fail(Errc::timeout, "the request timed out"));
  }

  Bucket& bucket_;
  const bool& faulty_;
  const std::size_t machine_;
};

SimArchive::SimArchive(World& world) : world_(world) {}
SimArchive::~SimArchive() = default;

void SimArchive::configure(std::size_t machine, node::NodeOptions& options) {
  if (!world_.swarm().archives) return;
  if (!bucket_) {
    bucket_ = std::make_unique<Bucket>(world_);
    bucket_->keep_checking();
  }
  auto& client = bucket_->clients[machine];
  if (!client) client = std::make_unique<Client>(*bucket_, faulty_, machine);
  options.archive = client.get();
}

void SimArchive::after_step(const Machine& machine) {
  if (bucket_) bucket_->oracle.after_step(machine.node());
}

void SimArchive::finish() {
  if (!bucket_) return;
  world_.violations().judged("archive does not catch up");
  for (const TimePoint end = world_.now() + kArchiveCatchUpBound; world_.now() < end;) {
    if (const auto leader = world_.leader()) {
      const node::Node& node = world_.machine(*leader).node();
      if (bucket_->oracle.check_index(world_.now(), node, node.applied())) return;
    }
    world_.run_for(bucket_->policy.interval);
    if (world_.violations().any()) return;
  }
  world_.violations().report(world_.now(), "archive does not catch up",
                             "the archive lacks the leader's applied index 60 s after the faults");
}

}  // namespace lockstep::sim
