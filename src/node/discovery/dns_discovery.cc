#include "node/discovery/dns_discovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

using PeerStage = wire::FoundReply::Stage;

constexpr Tunable<Duration> kRequestInterval{"dns_request_interval", milliseconds(200)};
constexpr Duration kReplyLifetime = seconds(2);
// An address counts as listed for this long after an answer contained it, so that partial answers
// add up.
constexpr Duration kListingLifetime = seconds(10);
// A choice of initial members must be stable for this long before it is proposed.
constexpr Duration kFirstProposalDelay = seconds(2);
// Another node can act on a withdrawn proposal for 2 s, and its reply that says so may be 2 s old.
constexpr Duration kLaterProposalDelay = seconds(5);
// A load balancer or a short list of seeds shows only a minority of a cluster. Such a cluster is
// joined when DNS has led to nothing else for this long.
constexpr Duration kSoleClusterDelay = seconds(15);
// Even a member that has a leader asks for this long after its start, to warn of a wrong name.
constexpr Tunable<Duration> kStartupCheck{"dns_startup_check", seconds(2)};
// Further addresses in an answer are ignored, and replies to older requests are dropped.
constexpr std::size_t kListedMax = 128;
constexpr std::size_t kRequestsMax = 32 * kListedMax;

}  // namespace

DnsDiscovery::DnsDiscovery(env::Env env, const NodeOptions& options, std::uint64_t nonce,
                           Consensus& consensus, Founding& founding, Joiner& joiner)
    : env_(env),
      options_(options),
      consensus_(consensus),
      founding_(founding),
      joiner_(joiner),
      next_request_(nonce / 2),  // The IDs must not wrap around.
      started_at_(env.clock.now()),
      poller_(env, *options.names, [this](const auto& answer) { on_lookup(answer); }),
      ticker_(env, kRequestInterval(), [this] { tick(); }) {}

void DnsDiscovery::start() {
  tick();
  ticker_.start();
}

void DnsDiscovery::tick() {
  if (!joiner_.needs_addresses() && env_.clock.now() - started_at_ >= kStartupCheck()) {
    peers_.clear();
    requests_.clear();
    return;
  }
  poller_.poll();
  forget_unlisted();
  send_requests();
  if (!joiner_.waits_for_admission()) return contact_members();
  const auto clusters = listed_clusters();
  if (clusters.empty()) sole_cluster_ = {};
  const Status progress = clusters.empty() ? bootstrap() : join(clusters);
  if (!progress) founding_.suspend(progress.error().text);
}

void DnsDiscovery::on_lookup(const env::NameService::Addresses& answer) {
  lookup_problem_ = !answer           ? answer.error().text
                    : answer->empty() ? "the DNS answer has no addresses"
                                      : "";
  if (!answer) return;
  const TimePoint now = env_.clock.now();
  for (const std::string& address : *answer) {
    if (peers_.size() < kListedMax || peers_.contains(address)) peers_[address].listed_at = now;
  }
}

// A new node that still replies is kept, so the choice of initial members does not change back and
// forth with the answers.
void DnsDiscovery::forget_unlisted() {
  std::erase_if(peers_, [this](const auto& entry) {
    const auto& [address, peer] = entry;
    const Reply* reply = recent_reply(peer);
    const bool may_bootstrap = reply != nullptr && (reply->stage == PeerStage::ready ||
                                                    reply->stage == PeerStage::founded);
    return env_.clock.now() - peer.listed_at >= kListingLifetime && !may_bootstrap;
  });
}

void DnsDiscovery::send_requests() {
  for (const auto& [address, peer] : peers_) {
    if (address == options_.raft_addr) continue;
    if (requests_.size() >= kRequestsMax) requests_.erase(requests_.begin());
    requests_[++next_request_] = address;
    consensus_.post_to(address, {}, wire::FoundAsk{next_request_});
  }
}

DnsDiscovery::Peer* DnsDiscovery::peer_of(std::uint64_t request) {
  const auto sent = requests_.find(request);
  if (sent == requests_.end()) return nullptr;
  const auto peer = peers_.find(sent->second);
  return peer == peers_.end() ? nullptr : &peer->second;
}

void DnsDiscovery::on_own_request(const wire::FoundAsk& request) {
  if (Peer* peer = peer_of(request.id)) peer->is_self = true;
}

bool DnsDiscovery::on_reply(const Joiner::Sender& from, const wire::FoundReply& reply) {
  Peer* peer = peer_of(reply.id);
  if (peer == nullptr) return false;
  if (peer->reply && peer->reply->request >= reply.id) return true;
  peer->reply = {.request = reply.id,
                 .at = env_.clock.now(),
                 .id = from.id,
                 .address = from.address,
                 .cluster = from.cluster,
                 .stage = reply.stage,
                 .members = reply.founders};
  return true;
}

bool DnsDiscovery::is_self(const std::string& address, const Peer& peer) const {
  return address == options_.raft_addr || peer.is_self;
}

const DnsDiscovery::Reply* DnsDiscovery::recent_reply(const Peer& peer) const {
  if (!peer.reply || env_.clock.now() - peer.reply->at >= kReplyLifetime) return nullptr;
  return &*peer.reply;
}

std::map<ClusterId, DnsDiscovery::Cluster> DnsDiscovery::listed_clusters() const {
  std::map<ClusterId, Cluster> clusters;
  for (const auto& [address, peer] : peers_) {
    const Reply* reply = recent_reply(peer);
    if (reply == nullptr || reply->stage != PeerStage::member) continue;
    Cluster& cluster = clusters[reply->cluster];
    if (cluster.ids.insert(reply->id).second) cluster.addresses.push_back(reply->address);
  }
  for (const auto& [address, peer] : peers_) {
    const Reply* reply = recent_reply(peer);
    if (reply == nullptr || reply->stage != PeerStage::member) continue;
    Cluster& cluster = clusters[reply->cluster];
    const auto listed_voters = std::ranges::count_if(
        cluster.ids, [reply](const NodeId& id) { return reply->members.is_voter(id); });
    if (std::cmp_greater_equal(listed_voters, reply->members.quorum()))
      cluster.has_listed_majority = true;
  }
  return clusters;
}

// A node of another cluster cannot admit this node, because its requests carry its cluster ID.
void DnsDiscovery::contact_members() {
  std::vector<std::string> addresses;
  for (const auto& [address, peer] : peers_) {
    const Reply* reply = recent_reply(peer);
    if (reply == nullptr || reply->stage != PeerStage::member) continue;
    addresses.push_back(reply->address);
    if (consensus_.identity().is_own(reply->cluster) || std::exchange(warned_of_foreign_, true))
      continue;
    env_.log.write(LogLevel::warning, "discovery",
                   fmt::format("DNS lists {}, where node {} belongs to cluster {}. This node stays "
                               "in cluster {}; check the DNS name in -disco-config",
                               address, reply->id.value, to_string(reply->cluster),
                               to_string(consensus_.identity().cluster())));
  }
  joiner_.use_discovered(std::move(addresses));
}

Status DnsDiscovery::join(const std::map<ClusterId, Cluster>& clusters) {
  const TimePoint now = env_.clock.now();
  const ClusterId first = clusters.begin()->first;
  const bool is_sole = std::ranges::all_of(peers_, [&](const auto& entry) {
    const Reply* reply = recent_reply(entry.second);
    return is_self(entry.first, entry.second) || (reply != nullptr && reply->cluster == first);
  });
  if (!is_sole || sole_cluster_ != first) sole_since_ = now;
  sole_cluster_ = is_sole ? first : ClusterId{};

  std::vector<ClusterId> eligible;
  std::string listed;
  for (const auto& [id, cluster] : clusters) {
    if (cluster.has_listed_majority || now - sole_since_ >= kSoleClusterDelay ||
        LOCKSTEP_BUG(dns_minority_joined))
      eligible.push_back(id);
    listed += fmt::format("{}cluster {} at {}", listed.empty() ? "" : " and ", to_string(id),
                          cluster.addresses.front());
  }
  if (eligible.size() > 1)
    return fail(Errc::refused, "DNS leads to " + listed + "; give each cluster its own DNS name");
  if (eligible.empty())
    return fail(Errc::refused, "DNS leads to " + listed +
                                   ", but not to a majority of its voters. Start them or add their "
                                   "records, or remove the record if it is stale");
  const Cluster& cluster = clusters.at(eligible.front());
  joiner_.use_discovered(cluster.addresses, eligible.front());
  founding_.join_discovered(fmt::format("DNS leads to cluster {} at {}; joining it",
                                        to_string(eligible.front()), cluster.addresses.front()));
  return {};
}

// A silent address may belong to an existing cluster behind a partition.
Status DnsDiscovery::check_all_replied() const {
  if (peers_.empty())
    return fail(Errc::not_found,
                lookup_problem_.empty() ? "DNS no longer lists any address" : lookup_problem_);
  if (LOCKSTEP_BUG(dns_silence_ignored)) return {};
  std::string silent;
  for (const auto& [address, peer] : peers_) {
    if (is_self(address, peer) || recent_reply(peer) != nullptr) continue;
    // The errors are usually all the same, so only the first is shown.
    const std::string error = silent.empty() ? env_.peers.connection_error(address) : "";
    silent += (silent.empty() ? "" : ", ") + address + (error.empty() ? "" : " (" + error + ")");
  }
  if (silent.empty()) return {};
  return fail(Errc::refused, fmt::format("no reply from {}. Every address that DNS lists must be "
                                         "the Raft address of a node that has "
                                         "its own -node-id and can reach {}",
                                         silent, options_.raft_addr));
}

Result<std::map<NodeId, std::string>> DnsDiscovery::choose_founders() const {
  TRY(check_all_replied());
  const std::size_t expected = options_.expect.members;
  if (expected == 0) return fail(Errc::not_found, "no node that DNS lists is in a cluster yet");
  std::map<NodeId, std::string> voters;
  const Reply* founded = nullptr;
  for (const auto& [address, peer] : peers_) {
    if (is_self(address, peer)) voters[options_.self] = options_.raft_addr;
    const Reply* reply = recent_reply(peer);
    if (reply == nullptr || reply->stage == PeerStage::joining) continue;
    const auto [known, added] = voters.emplace(reply->id, reply->address);
    if (!added && known->second != reply->address)
      return fail(Errc::refused,
                  fmt::format("the nodes at {} and {} both have the ID {}; change one -node-id",
                              known->second, reply->address, reply->id.value));
    if (reply->stage == PeerStage::founded) founded = reply;
  }
  std::map<NodeId, std::string> chosen;
  if (founded != nullptr) {
    // That node has stored its choice and cannot change it.
    for (const raft::Member& member : founded->members.members)
      chosen[member.id] = voters.contains(member.id) ? voters[member.id] : member.address;
  } else if (voters.size() >= expected) {
    chosen.insert(voters.begin(), std::next(voters.begin(), static_cast<std::ptrdiff_t>(expected)));
  } else {
    return fail(
        Errc::not_found,
        fmt::format("DNS leads to {} of the {} voters of -bootstrap-expect{}", voters.size(),
                    expected, voters.contains(options_.self) ? "" : ", and omits this node"));
  }
  if (chosen.erase(options_.self) == 0)
    return fail(Errc::refused,
                "other nodes are to bootstrap the cluster, and this node will join it");
  return chosen;
}

Status DnsDiscovery::bootstrap() {
  TRY_ASSIGN(auto chosen, choose_founders());
  const TimePoint now = env_.clock.now();
  if (founders_ != chosen) {
    const bool has_proposed = founders_ && now >= propose_at_;
    propose_at_ =
        std::max(propose_at_, now + (has_proposed ? kLaterProposalDelay : kFirstProposalDelay));
    founders_ = chosen;
  }
  if (now < propose_at_) return fail(Errc::busy, "the list of nodes in DNS has just changed");
  std::vector<std::string> addresses;
  for (auto& [id, address] : chosen) addresses.push_back(std::move(address));
  founding_.propose_with(addresses);
  return {};
}

}  // namespace lockstep::node
