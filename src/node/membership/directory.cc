#include "node/membership/directory.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/instruments.h"
#include "base/rng.h"
#include "env/slices.h"
#include "sql/extensions.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kDirectoryInterval{"probe_interval", milliseconds(250)};
constexpr std::uint64_t kLooksPerRound = 4;
constexpr Tunable<Duration> kReachableFor{"probe_reachable_lifetime", seconds(3)};
// A probe waits this long for who was heard lately, and for others.
constexpr Tunable<Duration> kProbeWait{"probe_timeout", seconds(1)};
constexpr Tunable<Duration> kProbeMoment{"probe_unreachable_timeout", milliseconds(100)};
constexpr Duration kProbeLook = milliseconds(20);

constexpr std::size_t kReachTagsBytesMax = 240;

std::string reach_tag(const NodeId& id) {
  return '!' + hex_of(hash64(id.value)).substr(0, 7);
}

}  // namespace

Directory::Directory(env::Env env, const NodeOptions& options, Listener listener,
                     Consensus& consensus)
    : env_(env),
      self_(options.self),
      api_addr_(options.api_addr),
      version_(options.version),
      versions_(options.versions),
      listener_(std::move(listener)),
      consensus_(consensus),
      extensions_(
          self_, sql::registered_extensions().names,
          [this](const NodeId& to, std::uint64_t id) { consensus_.post(to, wire::ProbeAsk{id}); }),
      ticker_(env, kDirectoryInterval(), [this] { look(); }),
      last_probe_(kRounds + Rng(options.seed).derive("probes").next() / 2),
      probe_ticker_(env, kProbeLook, [this] { look_at_probe(); }) {}

void Directory::start() {
  look();
  ticker_.start();
}

// Every second; a node that is alone looks again sooner: the first members come within moments of
// each other. And at once whoever has come since.
void Directory::look() {
  const auto& membership = consensus_.core().membership();
  const bool all = rounds_++ % kLooksPerRound == 0;
  for (const auto& member : membership.members) {
    if (member.id != self_ && (all || find(member.id) == nullptr)) refresh(member.id);
    if (member.id != self_ && all) extensions_.poll(member.id);
  }
  extensions_.forget(env_.clock.now(),
                     [&](const NodeId& id) { return membership.find(id) != nullptr; });
  std::erase_if(entries_, [&](const auto& entry) { return !membership.find(entry.first); });
}

void Directory::on_ask(const NodeId& from, const wire::ProbeAsk& ask) {
  std::string text =
      ExtensionCheck::is_own_probe(ask.id) ? extensions_.on_ask(from, ask.id) : version_;
  if (ask.id == kReach) text = unreached_tags();
  consensus_.post(from, wire::ProbeReply{ask.id, api_addr_, std::move(text), versions_,
                                         listener_.room(), listener_.report()});
}

void Directory::refresh(const NodeId& id) {
  consensus_.post(id, wire::ProbeAsk{kRounds});
}

void Directory::ask_reach(const NodeId& id) {
  consensus_.post(id, wire::ProbeAsk{kReach});
}

std::string Directory::unreached_tags() const {
  std::string tags;
  for (const auto& member : consensus_.core().membership().members)
    if (!reachable(member.id) && tags.size() < kReachTagsBytesMax) tags += reach_tag(member.id);
  return tags;
}

std::optional<Directory::Reach> Directory::reach_of(const NodeId& id) const {
  const Entry* const entry = find(id);
  if (entry == nullptr || !entry->reach_heard ||
      env_.clock.now() - *entry->reach_heard > kReachableFor())
    return std::nullopt;
  Reach reach{.missed = {}, .heard = *entry->reach_heard};
  for (const auto& member : consensus_.core().membership().members)
    if (reachable(member.id) && entry->unreached.contains(reach_tag(member.id)))
      reach.missed = member.id;
  return reach;
}

void Directory::announce() {
  for (const auto& member : consensus_.core().membership().members)
    if (member.id != self_) on_ask(member.id, {kRounds});
}

void Directory::on_reply(const NodeId& from, wire::ProbeReply reply) {
  if (!consensus_.core().membership().find(from)) return;
  if (ExtensionCheck::is_own_probe(reply.id))
    return extensions_.on_reply(from, reply.id, reply.version, env_.clock.now());
  if (reply.id == kReach && find(from) == nullptr) return;
  Entry& entry = entries_[from];
  entry.api_addr = std::move(reply.api_addr);
  (reply.id == kReach ? entry.unreached : entry.version) = std::move(reply.version);
  entry.room = reply.room;
  entry.heard = env_.clock.now();
  entry.preference = reply.preference;
  if (reply.id == kReach) entry.reach_heard = entry.heard;
  listener_.reported(reply.preference);
  note_answer(from, reply.id, reply.versions);
}

void Directory::probe(std::move_only_function<void(const Answered&)> done) {
  await_probe([done = std::move(done)](const Answered& answered, const Versions&) mutable {
    done(answered);
  });
}

void Directory::probe_versions(std::move_only_function<void(const Versions&)> done) {
  ProbeDone report = [done = std::move(done)](const Answered&, const Versions& versions) mutable {
    done(versions);
  };
  if (!probe_) return await_probe(std::move(report));
  // The running probe was sent before this call.
  await_probe([this, report = std::move(report)](const Answered&, const Versions&) mutable {
    await_probe(std::move(report));
  });
}

void Directory::await_probe(ProbeDone done) {
  if (!probe_) {
    probe_ = Probe{.id = ++last_probe_, .began = env_.clock.now(), .awaited = {}};
    probe_->versions.emplace(self_, versions_);
    for (const auto& member : consensus_.core().membership().members)
      if (member.id != self_) probe_->awaited.insert(member.id);
    for (const auto& id : probe_->awaited) consensus_.post(id, wire::ProbeAsk{probe_->id});
    probe_ticker_.start();
  }
  probe_->done.push_back(std::move(done));
  look_at_probe();
}

void Directory::note_answer(const NodeId& from, std::uint64_t id, wire::VersionRange versions) {
  if (!probe_ || probe_->id != id || probe_->awaited.erase(from) == 0) return;
  probe_->answered.emplace(from, env_.clock.now() - probe_->began);
  probe_->versions.emplace(from, versions);
  look_at_probe();
}

void Directory::look_at_probe() {
  const Duration waited = env_.clock.now() - probe_->began;
  const bool may_answer =
      waited < kProbeWait() &&
      std::ranges::any_of(
          probe_->awaited,
          [&](const NodeId& id) { return waited < kProbeMoment() || reachable(id); });
  if (may_answer) return;
  probe_ticker_.stop();
  // Whoever is told may probe again.
  Probe over = *std::exchange(probe_, std::nullopt);
  env::in_slices(
      env_.turns, std::move(over.done),
      life_.guard([answered = std::move(over.answered),
                   versions = std::move(over.versions)](auto done) { done(answered, versions); }));
}

const Directory::Entry* Directory::find(const NodeId& id) const {
  const auto it = entries_.find(id);
  return it == entries_.end() ? nullptr : &it->second;
}

bool Directory::reachable(const NodeId& id) const {
  if (id == self_) return true;
  const Entry* entry = find(id);
  return entry && env_.clock.now() - entry->heard <= kReachableFor();
}

}  // namespace lockstep::node
