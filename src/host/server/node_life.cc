#include "host/server/node_life.h"

#include <algorithm>
#include <utility>

#include "api/changes/change_service.h"
#include "base/check.h"
#include "base/rng.h"
#include "host/discovery/discovery_service.h"
#include "host/os/descriptors.h"
#include "host/os/resources.h"
#include "host/runtime/loop.h"
#include "host/runtime/thread_lanes.h"
#include "host/runtime/turn_queue.h"
#include "host/server/join_resolver.h"
#include "node/health/repair.h"
#include "storage/inventory.h"
#include "storage/known_members.h"

namespace lockstep::host {

namespace {

constexpr Duration kFullDiskPause = seconds(2);
// Long reads may wait for the disk or a client, so their pool has more workers than there are CPUs.
constexpr unsigned kExtraLongReaders = 4;
constexpr Duration kTimeToMeetStrangers = seconds(3);
// Those who have moved all at once may be started one after another.
constexpr Duration kLookForOthers = std::chrono::hours(24);

unsigned reads_at_once() {
  return process_resources().concurrent_reads();
}

}  // namespace

// What is new in each life. Either `node` or `repair` or `resolver` is there.
struct NodeLife::Life {
  explicit Life(Loop& loop)
      : turns(loop), lanes(loop, reads_at_once(), reads_at_once() + kExtraLongReaders) {}
  // First the lanes, whose running jobs use what the node owns; then tasks that hold node state;
  // the node last.
  ~Life() {
    resolver.reset();
    if (node) node->end_reads();
    lanes.stop();
    turns.drop();
    handler.reset();
    node.reset();
    repair.reset();
  }
  Life(const Life&) = delete;
  Life& operator=(const Life&) = delete;

  TurnQueue turns;
  ThreadLanes lanes;
  std::unique_ptr<JoinResolver> resolver;
  std::unique_ptr<node::Repair> repair;
  std::unique_ptr<node::Node> node;
  std::unique_ptr<api::Handler> handler;  // once the node was started
};

NodeLife::NodeLife(Loop& loop, LogSink& log, env::Disk& disk, env::Peers& peers, Options options,
                   Events events)
    : loop_(loop),
      log_(log),
      disk_(disk),
      peers_(peers),
      options_(std::move(options)),
      events_(std::move(events)) {}

NodeLife::~NodeLife() {
  stop();
}

void NodeLife::stop() {
  events_ = {};
  life_.reset();
}

void NodeLife::begin() {
  CHECK(life_ == nullptr);
  if (++lives_ == 1) began_ = loop_.now();
  life_ = std::make_unique<Life>(loop_);
  if (damage_) return repair(*damage_);
  open();
}

bool NodeLife::receive(std::string_view frame) {
  if (life_ == nullptr) return false;
  if (life_->handler) return life_->node->receive(frame);
  return life_->repair && life_->repair->receive(frame);
}

node::Node* NodeLife::node() const {
  return handler() != nullptr ? life_->node.get() : nullptr;
}
api::Handler* NodeLife::handler() const {
  return life_ != nullptr ? life_->handler.get() : nullptr;
}

// The seed must differ, or a new life would reuse the request ids of the one before.
node::NodeOptions NodeLife::options_of_this_life() const {
  auto options = node_options(options_.config, options_.advertised,
                              Rng(options_.seed).derive("life", lives_).next());
  options.recover_members = options_.recover_members;
  options.restore = options_.restore;
  options.database.memory = options_.memory;
  if (options_.changes) options.database.capture = options_.changes->capture;
  options.database.shared_temp_files = share_descriptors().temp_files;
  options.new_cluster = options_.new_cluster;
  options.may_join = !options_.config.join.empty();
  if (options_.discovery != nullptr) options_.discovery->attach(options);
  options.archive = options_.archive;
  if (options_.login)
    options.join_as = [login = options_.login] { return login().value_or(Login{}); };
  if (options_.access != nullptr) options.judge_join = api::judge_of_joins(*options_.access);
  options.was_member = was_member_;
  options.leader_changes = leader_changes_;
  options.expect.patience = time_to_form();
  return options;
}

// What is left of -bootstrap-expect-timeout.
Duration NodeLife::time_to_form() const {
  const Duration spent = loop_.now() - began_;
  return std::max<Duration>(options_.config.bootstrap_expect_timeout - spent, milliseconds(1));
}

std::string NodeLife::member_at(const std::string& address) const {
  if (node() == nullptr) return "";
  for (const raft::Member& member : node()->core().membership().members)
    if (member.address == address) return member.id.value;
  return "";
}

std::string NodeLife::damage() const {
  return life_ != nullptr && life_->repair ? repairs_ : std::string();
}

Status NodeLife::open_node(std::vector<std::string> join) {
  auto options = options_of_this_life();
  options.join = std::move(join);
  const env::Env env{loop_, life_->turns, life_->lanes, disk_, peers_, log_};
  TRY_ASSIGN(life_->node, node::Node::open(env, std::move(options)));
  loop_.leave_turn_out();
  return {};
}

// Whether a node is new is known only once it was opened. One with data needs nobody's help to
// start again: the whole cluster may be starting with it.
void NodeLife::open() {
  if (const auto opened = open_node({}); !opened) return cannot_open(opened.error());
  if (options_.config.join.empty()) return serve();
  if (const auto status = life_->node->status(); status.holds_data) {
    // A cluster by itself ends if those turn out to be another one (node/membership/joiner.cc).
    const bool is_alone = status.members.size() == 1 && !options_.recover_members;
    if (is_alone && lives_ == 1 && options_.config.bootstrap_expect == 0)
      events_.may_end(loop_.now() + kTimeToMeetStrangers);
    serve();
    return look_for_others();
  }
  life_->node.reset();  // Legal: it was not started.
  resolve_and_join();
}

// Members may have moved, all at once even: then the list is all that leads to them.
void NodeLife::look_for_others() {
  resolve(kLookForOthers, [this](Result<std::vector<std::string>> found) {
    if (!found || !life_) return;
    if (life_->node) life_->node->meet(*found);
    if (life_->repair) life_->repair->meet(*found);
  });
}

void NodeLife::resolve(Duration give_up_after,
                       std::function<void(Result<std::vector<std::string>>)> done) {
  std::vector<JoinTarget> targets;
  for (const std::string& each : options_.config.join) {
    auto target = parse_join_target(each);
    if (!target) return events_.failed(target.error());
    targets.push_back(std::move(*target));
  }
  JoinOptions options;
  const bool founds = life_->node == nullptr && life_->repair == nullptr;
  options.expects_all = options_.config.bootstrap_expect > 0 && founds;
  options.give_up_after = give_up_after;
  if (options_.login) options.login = options_.login();
  options.https = options_.https;
  life_->resolver = std::make_unique<JoinResolver>(loop_, log_, std::move(targets), options,
                                                   alive_.guard(std::move(done)));
}

void NodeLife::resolve_and_join() {
  const Config& config = options_.config;
  const bool expects_all = config.bootstrap_expect > 0;
  const Duration patience =
      config.join_interval *
      static_cast<Duration::rep>(std::min<std::uint64_t>(config.join_attempts, 100'000));
  log_.write(LogLevel::info, "join",
             expects_all ? "looking for the other nodes of the cluster"
                         : "looking for the cluster to join");
  resolve(expects_all ? time_to_form() : patience, [this](Result<std::vector<std::string>> found) {
    if (!found) return events_.failed(found.error());
    // Listed under another name, perhaps.
    if (options_.config.bootstrap_expect > 0) std::erase(*found, options_.advertised.raft_addr);
    if (options_.config.bootstrap_expect > 1 && found->empty())
      return events_.failed({Errc::invalid, "all -join addresses are this node itself"});
    if (const auto opened = open_node(std::move(*found)); !opened)
      return cannot_open(opened.error());
    serve();
  });
}

void NodeLife::cannot_open(const Error& error) {
  if (error.code == Errc::corrupt || error.code == Errc::needs_migration) return repair(error);
  // Whoever starts a node is told at once. One that was running waits for room, as it would have
  // without the image or the repair.
  const bool waits = error.code == Errc::no_space && (lives_ > 1 || life_->resolver != nullptr);
  if (!waits) return events_.failed(error);
  log_.write(LogLevel::error, "node",
             "waiting for free disk space to reopen the database: " + error.text);
  loop_.at(loop_.now() + kFullDiskPause, alive_.guard([this] {
    if (life_ != nullptr) open_again();
  }));
}

namespace {

// Where the log can be read no more, neither can whether there are others.
std::string advice(env::Disk& disk, const Error& damage) {
  const std::string alone =
      "no other node has this data: restore a backup, or salvage what can still be read (see "
      "docs/operations/backup.md)";
  const auto known = storage::known_members(disk);
  if (known && known->members.size() == 1) return "; " + alone;
  if (damage.text.contains(storage::kWayOut)) return "";
  return std::string(storage::kWayOut) + ". If " + alone;
}

}  // namespace

// `damage`: what opening failed with, or what a running node met. That is what the operator is told
// if nobody can help, not how the attempt failed.
void NodeLife::repair(const Error& damage) {
  const env::Env env{loop_, life_->turns, life_->lanes, disk_, peers_, log_};
  auto planned = node::Repair::plan(env, options_of_this_life(), damage_.has_value(), damage);
  // The disk has not let it look.
  if (!planned && (planned.error().code == Errc::no_space || planned.error().code == Errc::io))
    return cannot_open(planned.error());
  const bool migrates = damage.code == Errc::needs_migration;
  if (!planned && migrates) return events_.failed(planned.error());
  if (!planned) return events_.failed({damage.code, damage.text + advice(disk_, damage)});
  if (!migrates) log_.write(LogLevel::warning, "repair", "damaged storage: " + damage.text);
  if (!migrates) ++repairs_begun_;
  life_->repair = std::move(*planned);
  repairs_ = damage.text;
  const Duration pause = repair_pace_.pause_before(loop_.now());
  if (pause > Duration::zero())
    log_.write(LogLevel::error, "repair",
               "storage is corrupt again soon after a repair; the disk may need replacing. The "
               "next repair begins in " +
                   std::to_string(pause / seconds(1)) + " s");
  life_->repair->start(
      [this, migrates](const Status& status) {
        // Not inside the call, which belongs to what is destroyed now.
        loop_.post(alive_.guard([this, status, migrates] { repaired(status, migrates); }));
      },
      pause);
  if (!options_.config.join.empty()) look_for_others();
}

void NodeLife::repaired(const Status& status, bool was_migration) {
  if (life_ == nullptr) return;  // Stopped meanwhile.
  if (!status) return events_.failed(status.error());
  if (was_migration) return open_again();
  log_.write(LogLevel::info, "repair", "repair finished; reopening the database");
  damage_.reset();
  repair_pace_.ended(loop_.now());
  open_again();
}

void NodeLife::open_again() {
  life_.reset();
  if (!last_) begin();
}

void NodeLife::serve() {
  Life& life = *life_;
  auto options = options_.handler();
  options.turns = &life.turns;
  options.changes = options_.changes;
  options.is_stopping = [this] { return last_; };
  life.handler = std::make_unique<api::Handler>(*life.node, loop_, std::move(options));
  life.node->start(
      [handler = life.handler.get()](wire::Forward request, std::shared_ptr<sql::Demand> demand,
                                     std::move_only_function<void(wire::ForwardReply)> done) {
        handler->serve_forwarded(std::move(request), std::move(demand), std::move(done));
      },
      [this](const node::End& end) { loop_.post(alive_.guard([this, end] { ended(end); })); });
  events_.opened();
}

void NodeLife::ended(const node::End& end) {
  if (life_ == nullptr) return;  // Stopped meanwhile.
  switch (end.kind) {
    case node::End::Kind::failed:
    case node::End::Kind::removed:
      return events_.failed(end.error);
    case node::End::Kind::reopen:
      ++images_taken_;
      log_.write(LogLevel::info, "node",
                 "reopening the database with the snapshot received from another node");
      break;
    case node::End::Kind::repair:
      log_.write(LogLevel::error, "node", "closing the damaged database to repair it");
      damage_ = end.error;
      break;
  }
  was_member_ = was_member_ || life_->node->status().was_member;
  leader_changes_ = life_->node->status().leader_changes;
  events_.closing();
  open_again();
}

}  // namespace lockstep::host
