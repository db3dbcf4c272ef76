// Probes of the pages that show a node's state. They are compared with the node's Raft core, and
// with what the oracles know of the cluster if another node has answered.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "sim/features/admin/probe.h"
#include "sim/features/admin/users.h"

namespace lockstep::sim {
namespace {

using PageCheck = std::function<void(const ProbeOutcome&, JsonCheck&)>;

const char* json_bool(bool value) {
  return value ? "true" : "false";
}

std::string known_leader(const raft::Core& core) {
  return core.leader() ? core.leader()->value : "";
}

bool has_ever_led(const World& world, const std::string& name) {
  return std::ranges::any_of(world.raft_oracle().leaders(), [&](const auto& each) {
    return world.machine(each.second).name() == name;
  });
}

Probe json_page_probe(Rng& rng, std::string target, PageCheck check) {
  const bool pretty = rng.chance(1, 4) && !target.contains("key=");
  if (pretty) target += target.contains('?') ? "&pretty" : "?pretty=false";
  return {.request = http_request("GET", std::move(target)),
          .is_local = true,
          .rule = "status page is wrong",
          .check = [pretty, check = std::move(check)](const ProbeOutcome& seen) {
            if (seen.response.status != 200) return std::string();
            JsonCheck page(seen.response.body);
            page.require(!pretty || seen.response.body.size() < 4 ||
                             seen.response.body.starts_with("{\n    "),
                         "the JSON is not indented");
            check(seen, page);
            return page.problem();
          }};
}

// The leader may fail to answer.
Probe forwarded_page_probe(Rng& rng, const std::string& target, PageCheck check) {
  Probe probe = json_page_probe(rng, target + "timeout=2s", std::move(check));
  probe.statuses = {200, 500};
  probe.is_local = false;
  return probe;
}

void check_status(const ProbeOutcome& seen, JsonCheck& page) {
  const node::Node& node = seen.machine.node();
  const raft::Core& core = node.core();
  page.expect("/store/node_id", seen.machine.name());
  page.expect("/store/addr", seen.machine.raft_address());
  page.expect("/store/leader/node_id", known_leader(core));
  page.expect("/store/raft/state", core.role() == raft::Role::leader     ? "Leader"
                                   : core.role() == raft::Role::follower ? "Follower"
                                                                         : "Candidate");
  page.expect("/store/raft/term", core.term().value);
  page.expect("/store/raft/commit_index", core.commit().value);
  page.expect("/store/raft/applied_index", node.applied().value);
  page.expect("/store/raft/fsm_pending",
              core.commit().value - std::min(core.commit(), node.applied()).value);
  page.expect("/store/raft/first_log_index", core.first_index().value);
  page.expect("/store/raft/last_log_index", core.last_index().value);
  page.expect("/store/raft/voter",
              json_bool(core.membership().is_voter(NodeId{seen.machine.name()})));
  page.expect("/http/auth", users_of(seen.world) != nullptr ? "enabled" : "disabled");
  if (!core.leader()) page.expect("/store/ready", "false");
  const auto& members = core.membership().members;
  page.require(page.size("/store/nodes") == members.size(), "store.nodes has the wrong length");
  for (std::size_t i = 0; i < members.size(); ++i) {
    const std::string at = fmt::format("/store/nodes/{}/", i);
    page.expect(at + "id", members[i].id.value);
    page.expect(at + "addr", members[i].address);
    page.expect(at + "suffrage", members[i].voter ? "voter" : "nonvoter");
  }
}

void check_leader_status(const ProbeOutcome& seen, JsonCheck& page) {
  page.expect("/store/raft/state", "Leader");
  const auto& leaders = seen.world.raft_oracle().leaders();
  const auto leader = leaders.find(Term{page.number("/store/raft/term")});
  page.expect("/store/node_id", leader == leaders.end()
                                    ? "the leader of a term that had one"
                                    : seen.world.machine(leader->second).name());
}

void check_member(const ProbeOutcome& seen, JsonCheck& page, const std::string& at,
                  const raft::Member& member) {
  page.expect(at + "/id", member.id.value);
  page.expect(at + "/addr", member.address);
  page.expect(at + "/voter", json_bool(member.voter));
  if (member.id.value == seen.machine.name()) page.expect(at + "/reachable", "true");
  const bool leads = seen.machine.node().core().leader() == member.id;
  page.expect(at + "/leader", json_bool(leads && page.at(at + "/reachable") == "true"));
}

Probe nodes_probe(Rng& rng) {
  const bool all = rng.chance(1, 2);
  const bool as_list = rng.chance(1, 2);
  return json_page_probe(
      rng, fmt::format("/nodes?ver={}{}", as_list ? 2 : 1, all ? "&nonvoters" : ""),
      [all, as_list](const ProbeOutcome& seen, JsonCheck& page) {
        std::size_t count = 0;
        for (const raft::Member& member : seen.machine.node().core().membership().members) {
          if (!member.voter && !all) continue;
          check_member(seen, page,
                       as_list ? fmt::format("/nodes/{}", count) : '/' + member.id.value, member);
          ++count;
        }
        page.require(page.size(as_list ? "/nodes" : "") == count, "it lists too many members");
      });
}

void check_leader_page(const ProbeOutcome& seen, JsonCheck& page) {
  const raft::Core& core = seen.machine.node().core();
  const raft::Member* const leader =
      core.leader() ? core.membership().find(*core.leader()) : nullptr;
  page.require(leader != nullptr, "the node knows no member that leads");
  if (leader != nullptr) check_member(seen, page, "", *leader);
}

void check_replication(const ProbeOutcome& seen, JsonCheck& page) {
  const std::uint64_t commit = page.number("/commit_index");
  page.require(has_ever_led(seen.world, page.at("/leader")), "that node has never led");
  page.require(commit <= seen.committed_now().value, "commit_index is not committed");
  const raft::Core& core = seen.machine.node().core();
  const bool is_local = page.at("/leader") == seen.machine.name();
  if (is_local) page.expect("/commit_index", core.commit().value);
  for (std::size_t i = 0; i < page.size("/members"); ++i) {
    const std::string at = fmt::format("/members/{}/", i);
    if (page.at(at + "match_index") == "absent") continue;
    page.expect(at + "lag", commit - std::min(commit, page.number(at + "match_index")));
    const auto match = is_local ? core.match_index(NodeId{page.at(at + "id")}) : std::nullopt;
    if (match) page.expect(at + "match_index", match->value);
  }
}

void check_settings(const ProbeOutcome& seen, JsonCheck& page) {
  const node::NodeStatus status = seen.machine.node().status();
  page.expect("/max_cluster_version", status.versions.max);
  page.expect("/foreign_keys",
              status.settings ? json_bool(status.settings->foreign_keys) : "absent");
  if (!status.settings) return;
  page.expect("/cluster_version", status.settings->version);
  page.expect("/concurrent_transactions", json_bool(status.settings->concurrent_transactions));
  page.expect("/stream_foreign_keys", json_bool(status.settings->stream_foreign_keys));
  page.expect("/check_vectors", json_bool(status.settings->check_vectors));
}

Probe hash_probe(Rng& rng, const World& world) {
  const std::uint64_t near = world.raft_oracle().committed().size() + rng.below(6);
  const std::uint64_t index = rng.chance(1, 2) && near > 3 ? near - 3 : 0;
  Probe probe = json_page_probe(
      rng, index == 0 ? "/db/hash" : fmt::format("/db/hash?index={}&timeout=1500ms", index),
      [index](const ProbeOutcome& seen, JsonCheck& page) {
        const LogIndex at{page.number("/index")};
        page.expect("/node_id", seen.machine.name());
        if (index != 0) page.expect("/index", index);
        page.require(index != 0 || at >= seen.readable_before, "the index is out of date");
        page.require(at <= seen.committed_now(), "the index is not committed");
        if (at > LogIndex{} && page.problem().empty()) seen.backups.add_hash(at, page.at("/hash"));
      });
  if (index == 0) return probe;
  probe.statuses = {200, 404};
  probe.is_local = false;
  return probe;
}

void check_queue_page(const ProbeOutcome& seen, JsonCheck& page) {
  const api::WriteQueue::Options& options = seen.world.swarm().write_queue;
  page.expect("/max_size", options.capacity);
  page.expect("/batch_size", options.batch_size);
  page.expect("/transaction", json_bool(options.transaction));
  page.require(page.number("/failed") <= page.number("/written"), "more failed than were written");
  page.require(page.size("/failures") == std::min<std::uint64_t>(page.number("/failed"), 256),
               "failures does not list the last 256 failed requests");
}

Probe statements_probe(Rng& rng) {
  if (rng.chance(1, 2))
    return forwarded_page_probe(rng, "/statements?", [](const ProbeOutcome& seen, JsonCheck& page) {
      page.require(has_ever_led(seen.world, page.at("/node_id")), "that node has never led");
    });
  return json_page_probe(
      rng, "/statements?noleader", [](const ProbeOutcome& seen, JsonCheck& page) {
        const node::Node& node = seen.machine.node();
        page.expect("/node_id", seen.machine.name());
        page.require(page.size("/statements") == node.writes().size() + node.slow_reads().size(),
                     "it does not list the node's writes and slow reads");
      });
}

std::string check_metrics(const ProbeOutcome& seen) {
  if (seen.response.status != 200) return "";
  const node::Node& node = seen.machine.node();
  const raft::Core& core = node.core();
  const std::pair<const char*, std::uint64_t> gauges[] = {
      {"raft_leader", core.role() == raft::Role::leader},
      {"raft_has_leader", core.leader().has_value()},
      {"raft_voter", core.membership().is_voter(NodeId{seen.machine.name()})},
      {"raft_term", core.term().value},
      {"raft_last_index", core.last_index().value},
      {"raft_commit_index", core.commit().value},
      {"raft_applied_index", node.applied().value},
      {"ready", node.status().ready}};
  for (const auto& [name, value] : gauges)
    if (!seen.response.body.contains(fmt::format("\nlockstep_{} {}\n", name, value)))
      return fmt::format("lockstep_{} is not {}", name, value);
  return "";
}

Probe debug_vars_probe(Rng& rng) {
  const bool selects = rng.chance(1, 2);
  return json_page_probe(rng, selects ? "/debug/vars?key=store" : "/debug/vars?key=",
                         [selects](const ProbeOutcome& seen, JsonCheck& page) {
                           page.expect("/store/num_snapshots",
                                       seen.machine.node().status().snapshots);
                           page.require((page.size("") == 1) == selects, "key selects wrongly");
                         });
}

Probe readiness_probe(Rng& rng) {
  const std::string query = one_of(rng, {"", "", "?sync&timeout=2s", "?noleader"});
  const auto check = [query](const ProbeOutcome& seen) -> std::string {
    const node::Node& node = seen.machine.node();
    const std::string& body = seen.response.body;
    if (seen.response.status != 200)
      return body.contains("leader does not exist") && node.core().leader()
                 ? "the node knows a leader"
                 : "";
    if (query == "?noleader") return body == "[+]node ok" ? "" : "it checks more than the process";
    if (!seen.knew_leader) return "the node has known no leader since the request was sent";
    if (query.empty() || node.applied() >= seen.committed_before) return "";
    return fmt::format("index {} was committed before the request, but only index {} is applied",
                       seen.committed_before.value, node.applied().value);
  };
  return {.request = http_request("GET", "/readyz" + query),
          .is_local = query == "?noleader",
          .rule = "status page is wrong",
          .check = check};
}

}  // namespace

Probe draw_status_probe(Rng& rng, World& world) {
  switch (rng.below(15)) {
    case 0:
      return json_page_probe(rng, "/status", check_status);
    case 1:
      return json_page_probe(rng, "/status?key=store.raft.term",
                             [](const ProbeOutcome& seen, JsonCheck& page) {
                               page.expect("", seen.machine.node().core().term().value);
                             });
    case 2:
      return forwarded_page_probe(rng, "/status?leader&", check_leader_status);
    case 3:
      return nodes_probe(rng);
    case 4: {
      Probe probe = json_page_probe(rng, "/leader", check_leader_page);
      probe.is_local = false;
      return probe;
    }
    case 5:
      return forwarded_page_probe(rng, "/replication?", check_replication);
    case 6:
      return json_page_probe(rng, "/settings", check_settings);
    case 7:
      return hash_probe(rng, world);
    case 8:
      return json_page_probe(rng, "/db/queue", check_queue_page);
    case 9:
      return statements_probe(rng);
    case 10:
      return {.request = http_request("GET", "/metrics"),
              .is_local = true,
              .rule = "status page is wrong",
              .check = check_metrics};
    case 11:
      return debug_vars_probe(rng);
    default:
      return readiness_probe(rng);
  }
}

}  // namespace lockstep::sim
