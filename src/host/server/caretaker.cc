#include "host/server/caretaker.h"

#include <malloc.h>

#include <algorithm>
#include <utility>

#include "host/disk/folder_facts.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

namespace {

constexpr Duration kLookInterval = seconds(1);
constexpr Duration kTrimInterval = seconds(3);

}  // namespace

Caretaker::Options caretaker_options(const Config& config, api::Audit* audit,
                                     std::shared_ptr<api::FolderFacts> folder_facts) {
  return {.snapshot_interval = config.raft_snap_interval,
          .reap = {.voters = config.raft_reap_node_timeout,
                   .read_replicas = config.raft_reap_read_only_node_timeout},
          .audit = audit,
          .folder = config.data_folder,
          .folder_facts = std::move(folder_facts)};
}

Caretaker::Caretaker(Loop& loop, LogSink& log, node::Node& node, Options options,
                     std::function<void()> removed)
    : loop_(loop),
      log_(log),
      node_(node),
      options_(options),
      reaper_(options.reap),
      removed_(std::move(removed)) {
  look_at_members();
  measure_folder();
  trim_heap();
  loop_.at(loop_.now() + options_.snapshot_interval, life_.guard([this] { make_durable(); }));
}

void Caretaker::look_at_members() {
  loop_.at(loop_.now() + kLookInterval, life_.guard([this] { look_at_members(); }));
  const auto status = node_.status();
  const auto silent = reaper_.look(status, loop_.now());
  if (silent && !removing_) remove(*silent);
  look_for_changes(status);
  look_for_removal(status);
}

// Whoever joins does so by the Raft port, and not by the API.
void Caretaker::look_for_changes(const node::NodeStatus& status) {
  if (options_.audit == nullptr) return;
  std::map<NodeId, raft::Member> now;
  for (const auto& each : status.members) now.emplace(each.member.id, each.member);
  const auto before = std::exchange(members_, std::move(now));
  // What was so when this life began is no news.
  if (before.empty()) return;
  const auto note = [&](const raft::Member& member, const char* what) {
    options_.audit->note({.kind = "membership",
                          .user = {},
                          .from = member.address,
                          .what = "node " + member.id.value + what,
                          .allowed = true});
  };
  for (const auto& [id, member] : members_) {
    const auto old = before.find(id);
    if (old == before.end())
      note(member, member.voter ? " joined as a voter" : " joined as a non-voter");
    else if (old->second.voter != member.voter)
      note(member, member.voter ? " was promoted to voter" : " was demoted to non-voter");
    else if (old->second.address != member.address)
      note(member, " changed its address");
  }
  for (const auto& [id, member] : before)
    if (!members_.contains(id)) note(member, " was removed");
}

// A leader that removed itself has it in its log; to others a leader said so
// (node/membership/joiner.h).
void Caretaker::look_for_removal(const node::NodeStatus& status) {
  const bool is_member = std::ranges::any_of(
      status.members, [&](const auto& each) { return each.member.id == status.self; });
  const bool gone = status.removed || (was_member_ && !is_member);
  was_member_ = is_member;
  if (!gone || !removed_) return;
  std::exchange(removed_, nullptr)();
}

void Caretaker::remove(const NodeId& id) {
  removing_ = true;
  log_.write(LogLevel::warning, "reap",
             "removing node " + id.value +
                 ": no contact within -raft-reap-node-timeout (-raft-reap-read-only-node-timeout "
                 "for a read replica)");
  node_.remove_member(id, /*force=*/false, life_.guard([this, id](const Status& status) {
    removing_ = false;
    if (status)
      log_.write(LogLevel::warning, "reap", "node " + id.value + " was removed");
    else
      log_.write(LogLevel::warning, "reap",
                 "node " + id.value + " could not be removed: " + status.error().text);
  }));
}

// Not when somebody asks: /status has to answer while the disk hangs.
void Caretaker::measure_folder() {
  const auto found = std::make_shared<api::FolderFacts>();
  node_.aside([found, path = options_.folder] { *found = look_at_folder(path); },
              life_.guard([this, found] {
                *options_.folder_facts = *found;
                loop_.at(loop_.now() + kLookInterval, life_.guard([this] { measure_folder(); }));
              }));
}

// The C library keeps the free pages between live blocks, which may be most of a burst's memory.
void Caretaker::trim_heap() {
  node_.aside([] { (void)::malloc_trim(0); }, life_.guard([this] {
    loop_.at(loop_.now() + kTrimInterval, life_.guard([this] { trim_heap(); }));
  }));
}

// What was applied since the last durable point is replayed at the next start: on a node without
// writes that would stay so.
void Caretaker::make_durable() {
  loop_.at(loop_.now() + options_.snapshot_interval, life_.guard([this] { make_durable(); }));
  if (!node_.status().disk_full) node_.snapshot({}, nullptr);
}

}  // namespace lockstep::host
