// GET /metrics, for Prometheus and whoever reads its format; GET /debug/vars, for dashboards made
// for rqlite: of its names those that count something here.
#include <map>

#include "api/admin/changes_status.h"
#include "api/admin/cluster.h"
#include "api/admin/metrics_text.h"
#include "api/admin/status_page.h"
#include "api/admin/status_warnings.h"
#include "api/admin/transactions.h"
#include "api/json/json_object.h"
#include "api/json/json_response.h"
#include "api/request/replies.h"
#include "api/request/routes.h"
#include "api/request/write_queue.h"
#include "sql/fingerprint.h"

namespace lockstep::api {
namespace {

// `name` of requests for paths that lead nowhere.
constexpr std::string_view kNowhere = "none";

void write_requests(MetricsText& out, const Counters& counters) {
  const auto each_endpoint = [&](auto&& write) {
    const auto routes = all_routes();
    for (std::size_t i = 0; i <= routes.size(); ++i)
      write(i < routes.size() ? routes[i].path : kNowhere, counters.at(i));
  };
  out.family("lockstep_http_requests_total", "counter",
             "HTTP requests completed, by endpoint and status code.");
  each_endpoint([&](std::string_view path, const Counters::Endpoint& endpoint) {
    for (const auto& [status, count] : endpoint.by_status)
      out.sample(count, {{"endpoint", path}, {"code", std::to_string(status)}});
  });
  out.family("lockstep_http_request_seconds", "histogram",
             "Latency from the end of the request to the complete response, by endpoint.");
  each_endpoint([&](std::string_view path, const Counters::Endpoint& endpoint) {
    if (endpoint.took.count() > 0) out.sample(endpoint.took, {{"endpoint", path}});
  });
  out.family("lockstep_http_requests_passed_on_total", "counter",
             "Requests forwarded to the leader, including retries, by endpoint.");
  each_endpoint([&](std::string_view path, const Counters::Endpoint& endpoint) {
    if (endpoint.passed_on > 0) out.sample(endpoint.passed_on, {{"endpoint", path}});
  });
}

void write_node(MetricsText& out, const node::NodeStatus& status) {
  const auto flag = [](bool value) { return std::uint64_t{value ? 1u : 0u}; };
  out.gauge("lockstep_ready",
            "1 if this node is ready to serve requests (see GET /readyz), otherwise 0.",
            flag(status.ready));
  out.gauge("lockstep_raft_leader", "1 if this node is the Raft leader, otherwise 0.",
            flag(status.role == raft::Role::leader));
  out.gauge("lockstep_raft_has_leader", "1 if this node knows the current leader, otherwise 0.",
            flag(!!status.leader));
  out.gauge("lockstep_raft_voter", "1 if this node is a voter, otherwise 0.", flag(status.voter));
  out.gauge("lockstep_raft_term",
            "Current Raft term. A node's first election after it starts skips up to 65535 terms, "
            "so count elections with lockstep_leader_changes_total.",
            status.term.value);
  out.counter("lockstep_leader_changes_total",
              "Leader changes seen since the process started: one for each term in which this node "
              "knew a leader, including the first.",
              status.leader_changes.count);
  out.gauge("lockstep_raft_last_index", "Index of the last entry in this node's Raft log.",
            status.last_index.value);
  out.gauge("lockstep_raft_commit_index", "Highest log index known to be committed.",
            status.commit.value);
  out.gauge("lockstep_raft_applied_index", "Highest log index applied to the database.",
            status.applied.value);
  out.gauge("lockstep_raft_durable_index",
            "Log index of the newest snapshot. Later entries are applied again after a restart.",
            status.durable.value);
  out.family("lockstep_raft_leader_contact_seconds", "gauge",
             "Time since the last contact from the leader. Absent on the leader and before the "
             "first contact.");
  if (status.leader_contact_age && status.role != raft::Role::leader)
    out.sample(*status.leader_contact_age);
  out.family(
      "lockstep_cluster_version", "gauge",
      "Cluster version in this node's Raft log. Absent until the node has joined a cluster.");
  if (status.settings) out.sample(std::uint64_t{status.settings->version});
  out.gauge("lockstep_cluster_version_min", "Lowest cluster version that this binary supports.",
            std::uint64_t{status.versions.min});
  out.gauge("lockstep_cluster_version_max", "Highest cluster version that this binary supports.",
            std::uint64_t{status.versions.max});
  out.gauge("lockstep_preferred_leader_waiting",
            "1 if there are preferred leaders and the first does not lead, otherwise 0. "
            "store.leader_preference in /status has the reason.",
            flag(!status.preference.reason.empty()));
  out.family("lockstep_member_reachable", "gauge",
             "1 if this node can reach the member, otherwise 0, by member id and suffrage (voter "
             "or nonvoter).");
  for (const auto& peer : status.members) {
    const bool here = peer.reachable || peer.member.id == status.self;
    out.sample(flag(here), {{"id", peer.member.id.value},
                            {"suffrage", peer.member.voter ? "voter" : "nonvoter"}});
  }
}

void write_storage(MetricsText& out, const node::NodeStatus& status) {
  out.counter(
      "lockstep_snapshots_total",
      "Snapshots since the node last opened its storage, counted as rqlite does: requested ones, "
      "and one for each -raft-snap-int that ends with at least -raft-snap new entries.",
      status.snapshots);
  out.gauge("lockstep_disk_full",
            "1 while writes are refused because the disk is full, otherwise 0.",
            std::uint64_t{status.lacks_space() ? 1u : 0u});
  out.gauge("lockstep_disk_needed_bytes",
            "Size that the file system of the data directory needs for a restore or VACUUM of the "
            "present database. 0 if it reports no size.",
            status.disk.needed_bytes);
  out.gauge("lockstep_snapshot_disk_needed_bytes",
            "While a snapshot from another node waits for disk space, the size of file system with "
            "which its transfer would begin. Otherwise 0.",
            status.snapshot_shortage.disk_bytes);
  out.gauge("lockstep_wal_bytes", "Size of the SQLite WAL.", status.wal_bytes);
  out.gauge("lockstep_temp_bytes", "Size of the temporary files of running statements.",
            status.temp_bytes);
  out.counter("lockstep_scrub_passes_total", "Completed scrub passes over the data directory.",
              status.scrub.passes);
  out.counter("lockstep_scrub_findings_total", "Cases of corruption found by scrubbing.",
              status.scrub.findings);
  out.family(
      "lockstep_comparison", "gauge",
      "1 for the result of the last replica consistency check: equal, undecided (no majority "
      "agrees) or damaged (this node differs from the majority). Absent before the first check.");
  if (!status.comparison.result.empty())
    out.sample(std::uint64_t{1}, {{"result", status.comparison.result}});
}

void write_disk(MetricsText& out, const FolderFacts& folder) {
  out.family("lockstep_disk_free_bytes", "gauge",
             "Free space on the file system of the data directory. Absent if it reports no size.");
  if (folder.disk_size_bytes > 0) out.sample(folder.disk_free_bytes);
  out.family("lockstep_disk_size_bytes", "gauge",
             "Size of the file system of the data directory. Absent if it reports no size.");
  if (folder.disk_size_bytes > 0) out.sample(folder.disk_size_bytes);
}

void write_queue(MetricsText& out, const WriteQueue::Status& status) {
  out.gauge("lockstep_queue_requests", "Queued write requests that have not been applied yet.",
            status.requests);
  out.gauge("lockstep_queue_bytes", "Size of the statements and parameters in the write queue.",
            status.bytes);
  out.counter("lockstep_queue_written_total",
              "Queued write requests that have finished, with or without an error.",
              status.written);
  out.counter("lockstep_queue_failed_total",
              "Queued write requests in which a statement failed, or that were rolled back.",
              status.failed);
  out.counter("lockstep_queue_retries_total", "Retries of batches of queued writes.",
              status.retries);
}

void write_process(MetricsText& out, const ProcessFacts& facts) {
  out.counter("lockstep_images_taken_total", "Snapshots received from the leader and installed.",
              facts.images_taken);
  out.counter("lockstep_repairs_total",
              "Times since the process started that the node went offline to repair corrupt or "
              "diverged storage from its peers.",
              facts.repairs);
  out.gauge("lockstep_longest_turn_seconds", "Longest event loop stall since the process started.",
            facts.longest_turn);
  out.gauge("lockstep_http_connections", "Open HTTP client connections.", facts.http_connections);
  out.gauge("lockstep_http_held_bytes", "Memory in use for HTTP requests and responses.",
            facts.http_held_bytes);
  out.gauge("lockstep_http_held_bytes_max",
            "Limit on the memory for HTTP requests and responses (-max-memory).",
            facts.http_held_bytes_max);
  out.gauge("lockstep_http_spooled_bytes", "Disk space of responses that wait for slow clients.",
            facts.http_spooled_bytes);
  out.counter("lockstep_http_handshakes_failed_total", "Failed TLS handshakes on the HTTP port.",
              facts.failed_handshakes);
  out.family("lockstep_certificate_expires_seconds", "gauge",
             "Expiry time of a TLS certificate in seconds since the Unix epoch, by use (label "
             "for). Absent without certificates.");
  for (const auto& [use, expires] : facts.certificates)
    out.sample(static_cast<std::uint64_t>(expires.unix_ms / 1000), {{"for", use}});
  out.gauge("lockstep_peer_links", "Open incoming connections from other nodes.", facts.peer_links);
  out.counter("lockstep_frames_dropped_total",
              "Messages to other nodes that were dropped because the peer was unreachable or its "
              "send queue was full.",
              facts.frames_dropped);
  out.counter("process_cpu_seconds_total", "User and system CPU time of the process.", facts.cpu);
  out.gauge("process_resident_memory_bytes",
            "Resident memory of the process, without mapped files.", facts.resident_bytes);
  out.gauge("process_open_fds", "Open file descriptors.", facts.open_files);
  out.gauge("process_max_fds", "Limit on open file descriptors.", facts.open_files_max);
}

std::string command_line(const ProcessFacts& facts) {
  std::vector<std::string> words;
  for (const std::string& each : facts.command_line) {
    words.emplace_back();
    append_json_string(words.back(), each);
  }
  return json_array(words);
}

// By rqlite's names, in the order of Go's maps.
std::string counters_json(const Counters& counters, std::string_view Route::* name, bool passed_on,
                          JsonObject all = {}) {
  if (!passed_on)
    all.number("auth_fail", counters.turned_away()).number("auth_ok", counters.let_in());
  const auto routes = all_routes();
  for (std::size_t i = 0; i < routes.size(); ++i) {
    const Counters::Endpoint& endpoint = counters.at(i);
    const std::string_view counter = routes[i].*name;
    if (!counter.empty())
      all.number(counter, passed_on ? endpoint.passed_on : endpoint.took.count());
  }
  return all.print_sorted();
}

JsonObject queue_counters(const WriteQueue* queue) {
  JsonObject all;
  if (queue == nullptr) return all;
  return all.number("queued_executions", queue->status().taken)
      .number("queued_executions_failed", queue->status().failed)
      .number("queued_executions_ok", queue->status().written - queue->status().failed);
}

std::string queue_vars(const WriteQueue* queue) {
  if (queue == nullptr) return "{}";
  return JsonObject()
      .number("num_flush", queue->status().batches)
      .number("objects_rx", queue->status().taken)
      .number("objects_tx", queue->status().written)
      .print();
}

// Requests of this node's clients.
std::uint64_t succeeded(const Counters& counters, std::string_view path) {
  for (const auto& [status, count] : counters.at(number_of(find_route(path))).by_status)
    if (status == 200) return count;
  return 0;
}

}  // namespace

void serve_metrics(Context& context, ExchangePtr exchange) {
  MetricsText out;
  const sql::SqliteBuild build = sql::sqlite_build();
  out.family("lockstep_info", "gauge",
             "Always 1. The labels version and sqlite give the Lockstep and SQLite versions.");
  out.sample(std::uint64_t{1}, {{"version", context.options.version}, {"sqlite", build.version}});
  out.gauge("lockstep_uptime_seconds",
            "Time since the node last opened its storage: at start, or after a snapshot "
            "installation or repair.",
            context.clock.now() - context.started);
  const node::NodeStatus status = context.node.status();
  write_node(out, status);
  write_status_warnings(out, status_page(context, /*shows_details=*/false));
  write_storage(out, status);
  if (context.options.folder_facts) write_disk(out, *context.options.folder_facts);
  write_requests(out, *context.options.counters);
  write_transactions(out, streams_status(context));
  if (context.options.queue) write_queue(out, context.options.queue->status());
  write_changes(out, context);
  if (context.options.process_facts) write_process(out, context.options.process_facts());
  if (context.options.host_metrics) context.options.host_metrics(out);
  Response response{.status = 200, .headers = {}, .body = out.take()};
  response.headers.emplace_back("Content-Type", "text/plain; version=0.0.4; charset=utf-8");
  exchange->responder.answer(std::move(response));
}

void serve_debug_vars(Context& context, ExchangePtr exchange) {
  const auto facts =
      context.options.process_facts ? context.options.process_facts() : ProcessFacts{};
  const Counters& counters = *context.options.counters;
  const node::NodeStatus status = context.node.status();
  std::map<std::string_view, JsonObject> of_host;
  for (const DebugVar& var : changes_vars(context))
    of_host[var.section].number(var.name, var.value);
  if (context.options.host_vars) {
    for (const DebugVar& var : context.options.host_vars())
      of_host[var.section].number(var.name, var.value);
  }
  std::map<std::string_view, std::string> all = {
      {"cluster", JsonObject()
                      .number("num_client_force_new_conn", facts.peer_reconnects)
                      .number("num_join_req", status.joins.asked)
                      .print()},
      {"cmdline", command_line(facts)},
      {"http", counters_json(counters, &Route::counter, false,
                             queue_counters(context.options.queue.get()))},
      {"proxy", counters_json(counters, &Route::remote_counter, true)},
      {"queue", queue_vars(context.options.queue.get())},
      // There is one, which each replaces; and no folder is upgraded but by `lockstep import`.
      {"snapshot", JsonObject()
                       .number("snapshots_reaped", std::max<std::uint64_t>(status.snapshots, 1) - 1)
                       .number("upgrade_fail", 0)
                       .number("upgrade_ok", 0)
                       .print()},
      {"store", of_host["store"]
                    .number("num_backups", succeeded(counters, "/db/backup"))
                    .number("num_boots", succeeded(counters, "/boot"))
                    .number("num_ignored_joins", status.joins.known)
                    .number("num_joins", status.joins.asked - status.joins.known)
                    .number("num_loads", succeeded(counters, "/db/load"))
                    .number("num_removed_before_joins", status.joins.moved)
                    .number("num_restores", facts.images_taken)
                    // A node starts with its database as it is.
                    .number("num_restores_start", 0)
                    .number("num_restores_start_skipped", context.began_with_snapshot ? 1 : 0)
                    .number("num_snapshots", status.snapshots)
                    .print_sorted()}};
  for (const auto& [section, vars] : of_host) all.emplace(section, vars.print_sorted());
  std::string body = "{\n";
  for (const auto& [name, json] : all) {
    const std::string& key = exchange->params.key;
    if (!key.empty() && key != name) continue;
    if (body.size() > 2) body += ",\n";
    append_json_string(body, name);
    body += ": " + json;
  }
  exchange->responder.answer(json_response(std::move(body) + "\n}\n"));
}

}  // namespace lockstep::api
