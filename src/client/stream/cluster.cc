#include "client/stream/cluster.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/hash.h"
#include "client/stream/value.h"

namespace lockstep::client {
namespace {

// The leader is looked up again after a number of requests, not of seconds, so that a run under the
// simulator repeats. The interval starts low while the client uses a follower.
constexpr int kLookupIntervalMin = 16;
constexpr int kLookupIntervalMax = 2048;
constexpr int kLookupsWithoutSilentNode = 8;
// An address may lead to several nodes, of which only one is in another cluster. Each of these
// lookups uses new sockets.
constexpr int kLookupsBeforeAdoption = 10;
// While the cluster's ID is provisional, an address that was slow to fail is left alone for this
// many times as long as it took. Slow is more than node_timeout divided by this number.
constexpr int kReviewPauseFactor = 10;
// With an older index, a busy cluster may have dropped keys that were stored after it.
constexpr Duration kIndexAgeMax = seconds(60);
// The call and the endpoint add a key, options and credentials.
constexpr std::size_t kPipelineHeadersMax = 5;
constexpr unsigned kLeads = 200;
constexpr unsigned kFollows = 301;

bool knows_leader(const NodeReport& report) {
  return report.status == kLeads || report.status == kFollows;
}

// An address that is listed twice must not vote twice.
ClusterOptions without_duplicates(ClusterOptions options) {
  for (const HostPort& host : std::exchange(options.hosts, {}))
    if (std::ranges::count(options.hosts, host) == 0) options.hosts.push_back(host);
  return options;
}

}  // namespace

Request pipeline_request(std::string body, const std::string& cluster_id) {
  Request request{.method = "POST", .target = "/v3/pipeline", .body = std::move(body)};
  request.headers.reserve(kPipelineHeadersMax);
  request.headers.emplace_back("Content-Type", "application/json");
  if (!cluster_id.empty()) request.headers.emplace_back("X-Lockstep-Cluster-Id", cluster_id);
  return request;
}

Cluster::Cluster(ClusterOptions options, Platform& platform)
    : platform_(platform),
      options_(without_duplicates(std::move(options))),
      identity_(options_),
      interval_(kLookupIntervalMin),
      needs_vote_(options_.hosts.size() > 1) {
  CHECK(!options_.hosts.empty());
  for (const HostPort& host : options_.hosts) members_.emplace_back(platform_, options_, host);
}

std::string Cluster::id() const {
  const SharedLock lock(platform_);
  return identity_.id();
}

std::string Cluster::describe_strangers() const {
  const SharedLock lock(platform_);
  return identity_.describe_strangers();
}

Result<std::size_t> Cluster::choose(std::optional<std::size_t> wanted) {
  SharedLock lock(platform_);
  if (!wanted) {
    if (requests_left_ == 0 && (size() > 1 || identity_.has_strangers())) TRY(look_up(lock));
    requests_left_ = std::max(requests_left_ - 1, 0);
  }
  if (identity_.is_provisional()) TRY(review(lock));
  return wanted.value_or(preferred_);
}

void Cluster::note(std::size_t node, const Answer& answer) {
  SharedLock lock(platform_);
  if (identity_.note(node, note_index(answer))) return;
  lock.unlock();
  endpoint(node).close_idle("");
}

void Cluster::report_failure(std::size_t node, bool is_silence, const std::string& token) {
  endpoint(node).close_idle(token);
  const SharedLock lock(platform_);
  if (is_silence) members_[node].skips = kLookupsWithoutSilentNode;
  if (node != preferred_) return;
  preferred_ = (node + 1) % size();
  has_failed_ = true;
  requests_left_ = 0;
  interval_ = kLookupIntervalMin;
}

Status Cluster::look_up(SharedLock& lock) {
  TRY_ASSIGN(const Asked known, needs_vote_ ? vote(lock) : Asked{});
  Survey survey = find_leader(lock, known);
  const std::string next = identity_.successor(survey.strangers);
  for (int i = 1; !next.empty() && identity_.successor(survey.strangers) == next; ++i) {
    if (i == kLookupsBeforeAdoption) identity_.replace(next, survey.strangers);
    survey = find_leader(lock, {});
  }
  // Among equals, the next in turn wins, so that a node that keeps failing is left.
  const auto best = std::ranges::min_element(survey.own, {}, [&](const auto& each) {
    return std::pair(each.second.status, (each.first + size() - preferred_) % size());
  });
  if (best != survey.own.end()) preferred_ = best->first;
  if (best == survey.own.end() || !knows_leader(best->second)) forget_skips();
  has_failed_ = false;
  requests_left_ = needs_vote_ ? 0 : interval_;
  interval_ = std::min(2 * interval_, kLookupIntervalMax);
  return {};
}

// Asks every address about a provisional ID, except those that were slow to fail.
Status Cluster::review(SharedLock& lock) {
  const std::string old = identity_.id();
  NodeReports reports;
  for (std::size_t node = 0; node < size(); ++node) {
    if (members_[node].next_review > platform_.now()) continue;
    if (const auto report = ask_role(lock, node)) reports[node] = *report;
  }
  TRY(identity_.review(reports));
  return identity_.id() == old ? Status{} : look_up(lock);
}

// Asks the addresses until a majority agree on the first ID.
Result<Cluster::Asked> Cluster::vote(SharedLock& lock) {
  Asked asked;
  NodeReports votes;
  bool is_unauthorized = false;
  for (std::size_t node = 0; node < size(); ++node) {
    const auto& report = asked[node] = ask_unless_skipped(lock, node);
    if (!report) continue;
    is_unauthorized = is_unauthorized || report->status == 401;
    if (report->cluster_id.empty() && !knows_leader(*report)) continue;
    votes[node] = *report;
    if (identity_.has_majority(report->cluster_id, votes)) break;
  }
  const Status elected = identity_.elect(votes);
  if (!elected) forget_skips();
  TRY(elected);
  needs_vote_ = votes.empty() && identity_.id().empty() && !is_unauthorized;
  return asked;
}

Cluster::Survey Cluster::find_leader(SharedLock& lock, const Asked& known) {
  Survey survey;
  // A node that knows a leader may still fail requests, so the lookup after a failure passes it.
  const std::size_t first = options_.prefers_first && !has_failed_ ? 0 : preferred_;
  for (std::size_t i = 0; i < size(); ++i) {
    const std::size_t node = (first + i) % size();
    const auto report = known.contains(node) ? known.at(node) : ask_unless_skipped(lock, node);
    if (!report) continue;
    if (!identity_.note(node, *report)) {
      survey.strangers[node] = *report;
      lock.unlock();
      endpoint(node).close_idle("");
      lock.lock();
      continue;
    }
    survey.own[node] = *report;
    if (options_.prefers_first ? !knows_leader(*report) : report->status != kLeads) continue;
    if (!options_.prefers_first || node == 0) interval_ = kLookupIntervalMax;
    break;
  }
  return survey;
}

std::optional<NodeReport> Cluster::ask_unless_skipped(SharedLock& lock, std::size_t node) {
  if (members_[node].skips == 0) return ask_role(lock, node);
  --members_[node].skips;
  return std::nullopt;
}

// Unlike /leader and /status, this request needs only the permission to query.
std::optional<NodeReport> Cluster::ask_role(SharedLock& lock, std::size_t node) {
  Request request = pipeline_request(R"({"requests":[{"type":"close"}]})", identity_.id());
  request.target += "?redirect";
  const TimePoint start = platform_.now();
  lock.unlock();
  const auto answer = endpoint(node).ask_briefly(std::move(request));
  lock.lock();
  if (answer) return note_index(*answer);
  if (answer.error().is_silence) members_[node].skips = kLookupsWithoutSilentNode;
  if (const auto taken = platform_.now() - start;
      taken > options_.node_timeout / kReviewPauseFactor)
    members_[node].next_review = platform_.now() + kReviewPauseFactor * taken;
  return std::nullopt;
}

void Cluster::forget_skips() {
  for (Member& member : members_) member.skips = 0;
}

NodeReport Cluster::note_index(const Answer& answer) {
  NodeReport report{answer.status, header_of(answer, "x-lockstep-cluster-id"),
                    header_of(answer, "x-lockstep-alone") == "true"};
  const auto index = integer_of(header_of(answer, "x-lockstep-index"));
  if (index || (knows_leader(report) && !header_of(answer, "content-type").contains("ndjson"))) {
    NotedIndex& noted = indexes_[report.cluster_id];
    noted = {.highest = std::max(noted.highest, index), .noted_at = platform_.now()};
  }
  return report;
}

// Another thread's lookup may have noted an index before it has chosen a cluster. A key cannot use
// that index yet.
const Cluster::NotedIndex* Cluster::noted_index(const std::string& cluster_id) const {
  const auto found = indexes_.find(cluster_id.empty() ? identity_.id() : cluster_id);
  return found == indexes_.end() ? nullptr : &found->second;
}

bool Cluster::has_stale_index(const std::string& cluster_id) const {
  const SharedLock lock(platform_);
  const NotedIndex* const noted = noted_index(cluster_id);
  return noted == nullptr || platform_.now() - noted->noted_at > kIndexAgeMax;
}

std::string Cluster::make_key(const std::string& cluster_id) const {
  const auto bits = platform_.random_bits();
  std::string key = hex_of(bits[0]) + hex_of(bits[1]);
  const SharedLock lock(platform_);
  const NotedIndex* const noted = noted_index(cluster_id);
  if ((noted != nullptr && !noted->highest) || LOCKSTEP_BUG(client_key_undated)) return key;
  // Before any response, only index 0 is known to precede the key.
  return "lockstep-after." + std::to_string(noted != nullptr ? *noted->highest : 0) + '.' + key;
}

}  // namespace lockstep::client
