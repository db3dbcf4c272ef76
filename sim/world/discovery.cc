#include "sim/world/discovery.h"

#include <fmt/format.h>

#include <functional>
#include <utility>

#include "sim/machine/util/excluded.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kPublicationDelayMax = seconds(3);
// The second cluster has formed by then, so its node is listed before this one bootstraps.
constexpr Duration kWrongRecordsUntil = seconds(5);

Duration up_to(Rng& rng, Duration limit) {
  return Duration(rng.below(static_cast<std::uint64_t>(limit.count())));
}

}  // namespace

void draw_discovery(Rng rng, Swarm& swarm) {
  if (!rng.chance(1, 5)) return;
  const auto forbid = [&swarm](Fault fault) { swarm.faults[static_cast<std::size_t>(fault)] = 0; };
  // Each of these can end with a node that starts on an empty disk.
  const auto damages = [&swarm] {
    return swarm.draws(Fault::lost_disk) || swarm.draws(Fault::bit_rot) ||
           swarm.draws(Fault::roll_back);
  };
  Swarm::Discovery& discovery = swarm.discovery;
  discovery.failures_per_100 = 20 * static_cast<unsigned>(rng.below(3));
  discovery.starts_partitioned = swarm.nodes > 1 && rng.chance(1, 2);
  swarm.expect = false;
  if (rng.chance(2, 5)) {
    discovery.mode = DiscoveryMode::key;
    forbid(Fault::lost_founder);
    // The key names only the leader, so members that all moved cannot meet.
    if (!excluded("address changes with key-value discovery")) return;
    for (const Fault fault : {Fault::move, Fault::move_all, Fault::trade_address}) forbid(fault);
    return;
  }
  discovery.mode = DiscoveryMode::dns;
  discovery.expect = swarm.nodes;
  if (swarm.nodes > 1 && rng.chance(1, 2)) discovery.expect = rng.between(2, (swarm.nodes + 1) / 2);
  // Two groups of -bootstrap-expect voters that never hear of each other form two clusters.
  discovery.partial = swarm.nodes < 2 * discovery.expect ||
                      !excluded("partial DNS answers for two disjoint groups");
  discovery.foreign = rng.chance(1, 4);
  discovery.dead_record = rng.chance(1, 4);
  // A node that crashes during the bootstrap may store initial members that the others abandon, and
  // then needs an operator.
  if (discovery.expect < swarm.nodes && excluded("crashes while DNS lists spare voters")) {
    swarm.faults_from_start = false;
    forbid(Fault::lost_founder);
    forbid(Fault::lost_disk);
    if (damages()) forbid(Fault::change_member);
  }
  // If DNS listed most of another cluster, a node with an empty disk would join that cluster.
  if (damages() && excluded("DNS that lists most of another cluster")) forbid(Fault::trade_address);
}

std::string describe_discovery(const Swarm& swarm) {
  const Swarm::Discovery& discovery = swarm.discovery;
  if (discovery.mode == DiscoveryMode::none) return "";
  const std::string mode = discovery.mode == DiscoveryMode::key
                               ? "key-value store"
                               : fmt::format("DNS, -bootstrap-expect {}", discovery.expect);
  return fmt::format("\ndiscovery: {}; {}% of requests fail{}{}{}{}", mode,
                     discovery.failures_per_100, discovery.partial ? ", partial answers" : "",
                     discovery.foreign ? ", foreign answers" : "",
                     discovery.dead_record ? ", a stale record" : "",
                     discovery.starts_partitioned ? ", partition at the start" : "");
}

// One machine's connection to the services. It outlives the machine's processes.
class SimDiscovery::Client final : public env::NameService, public env::LeaderKey {
 public:
  Client(SimDiscovery& services, std::size_t machine) : services_(services), machine_(machine) {}

  void look_up(std::function<void(Addresses)> done) override {
    respond(std::move(done), services_.answer());
  }
  void read(std::function<void(Record)> done) override {
    request<Record>(std::move(done), [this] { return services_.record_; });
  }
  void create(env::LeaderRecord record, std::function<void(Result<bool>)> done) override {
    request<Result<bool>>(std::move(done), [this, record = std::move(record)] {
      const bool absent = !services_.record_;
      if (absent) services_.record_ = record;
      return absent;
    });
  }
  void overwrite(env::LeaderRecord record, std::function<void(Status)> done) override {
    request<Status>(std::move(done), [this, record = std::move(record)] {
      services_.record_ = record;
      return Status{};
    });
  }
  [[nodiscard]] std::string description() const override { return "the discovery key"; }

 private:
  template <class Response>
  void respond(std::function<void(Response)> done, Response response) {
    World& world = services_.world_;
    world.queue().after(
        services_.draw_latency(),
        [&world, machine = machine_, done = std::move(done), response = std::move(response)] {
          world.trace().add("discovery response", machine, response.has_value());
          world.machine(machine).post([done, response] { done(response); });
        });
  }

  template <class Response>
  void request(std::function<void(Response)> done, std::function<Response()> execute) {
    World& world = services_.world_;
    if (!services_.strikes(world.swarm().discovery.failures_per_100)) {
      world.queue().after(services_.draw_latency(),
                          [this, done = std::move(done), execute = std::move(execute)] {
                            respond(done, execute());
                          });
      return;
    }
    world.trace().count(Sign::discovery_failed);
    if (services_.rng_.chance(1, 2))
      world.queue().after(services_.draw_latency(), [execute] { (void)execute(); });
    respond<Response>(std::move(done), fail(Errc::timeout, "the request timed out"));
  }

  SimDiscovery& services_;
  const std::size_t machine_;
};

SimDiscovery::SimDiscovery(World& world, const Neighbours* neighbours)
    : world_(world), neighbours_(neighbours), rng_(world.rng().derive("discovery")) {
  const Swarm::Discovery& discovery = world.swarm().discovery;
  const TimePoint earliest = world.now() + (discovery.foreign ? seconds(2) : seconds(0));
  for (std::size_t i = 0; i < world.size(); ++i) {
    clients_.push_back(std::make_unique<Client>(*this, i));
    published_at_.push_back(discovery.partial ? earliest + up_to(rng_, kPublicationDelayMax)
                                              : earliest);
    cached_.push_back(world.machine(i).raft_address());
  }
}

SimDiscovery::~SimDiscovery() = default;

void SimDiscovery::configure(std::size_t machine, node::NodeOptions& options) const {
  const Swarm::Discovery& discovery = world_.swarm().discovery;
  options.join.clear();
  options.may_join = true;
  options.expect.members = options.voter ? discovery.expect : 0;
  if (discovery.mode == DiscoveryMode::dns) {
    options.names = clients_[machine].get();
  } else {
    options.leader_key = clients_[machine].get();
  }
}

void SimDiscovery::start() {
  if (!world_.swarm().discovery.starts_partitioned) return;
  world_.network().split(rng_.between(1, (std::uint64_t{1} << world_.size()) - 2));
  world_.queue().after(seconds(2) + up_to(rng_, seconds(6)),
                       [this] { world_.network().heal(false); });
}

bool SimDiscovery::strikes(unsigned per_100) {
  return faulty_ && rng_.chance(per_100, 100);
}

Duration SimDiscovery::draw_latency() {
  return up_to(rng_, strikes(15) ? Duration(seconds(3)) : milliseconds(5));
}

bool SimDiscovery::lists_wrong_record() {
  // A lasting wrong record prevents the bootstrap, so the run would test nothing else.
  if (cluster_.is_nil()) return world_.now() < TimePoint(kWrongRecordsUntil) && strikes(60);
  return strikes(30);
}

env::NameService::Addresses SimDiscovery::answer() {
  const Swarm::Discovery& discovery = world_.swarm().discovery;
  Trace& trace = world_.trace();
  if (strikes(discovery.failures_per_100)) {
    trace.count(Sign::discovery_failed);
    return fail(Errc::timeout, "the DNS server did not respond");
  }
  std::vector<std::string> addresses;
  for (std::size_t i = 0; i < world_.size(); ++i) {
    if (!strikes(70)) cached_[i] = world_.machine(i).raft_address();
    if (cached_[i] != world_.machine(i).raft_address()) trace.count(Sign::dns_stale);
    if (world_.now() < published_at_[i] || (discovery.partial && strikes(25))) {
      trace.count(Sign::dns_partial);
    } else {
      addresses.push_back(cached_[i]);
    }
  }
  if (discovery.dead_record && lists_wrong_record()) {
    trace.count(Sign::dns_stale);
    addresses.emplace_back("gone:4002");
  }
  if (discovery.foreign && neighbours_->stand() && lists_wrong_record()) {
    trace.count(Sign::dns_foreign);
    addresses.push_back(neighbours_->last_machine().raft_address());
  }
  return addresses;
}

void SimDiscovery::check(const Machine& machine) {
  const raft::Core& core = machine.node().core();
  const ClusterId cluster = core.membership().cluster;
  if (cluster.is_nil()) return;
  Violations& violations = world_.violations();
  violations.judged("discovery led to two clusters");
  if (cluster == cluster_) return;
  const Machine* foreign = neighbours_ == nullptr ? nullptr : &neighbours_->last_machine();
  if (foreign != nullptr && foreign->running() &&
      foreign->node().core().membership().cluster == cluster)
    return violations.report(world_.now(), "discovery led to two clusters",
                             fmt::format("{} joined the unrelated cluster of {}, {}",
                                         machine.name(), foreign->name(), to_string(cluster)));
  // An initial entry that was never committed is no cluster yet.
  if (core.commit() == LogIndex{}) return;
  if (!cluster_.is_nil())
    return violations.report(
        world_.now(), "discovery led to two clusters",
        fmt::format("{} committed entries in cluster {}, but {} did so in cluster {}",
                    machine.name(), to_string(cluster), first_member_, to_string(cluster_)));
  cluster_ = cluster;
  first_member_ = machine.name();
}

}  // namespace lockstep::sim
