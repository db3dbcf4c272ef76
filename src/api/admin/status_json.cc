#include "api/admin/status_json.h"

#include <fmt/format.h>

#include "api/json/json_object.h"
#include "api/json/json_response.h"
#include "api/text/go_format.h"
#include "api/text/go_time.h"
#include "base/bugs.h"
#include "base/duration.h"
#include "base/hash.h"
#include "sql/extensions.h"
#include "sql/fingerprint.h"
#include "sql/pragmas.h"
#include "sql/util/file_layout.h"

namespace lockstep::api {
namespace {

std::string json_quoted(std::string_view text) {
  std::string out;
  append_json_string(out, text);
  return out;
}

std::string wall_time(WallTime time) {
  std::int64_t second = time.unix_ms / 1000;
  std::int64_t rest = time.unix_ms % 1000;
  if (rest < 0) {
    rest += 1000;
    --second;
  }
  return format_rfc3339(second, static_cast<std::uint32_t>(rest * 1'000'000));
}

std::string_view role_name(raft::Role role) {
  switch (role) {
    case raft::Role::leader:
      return "Leader";
    case raft::Role::follower:
      return "Follower";
    case raft::Role::pre_candidate:
    case raft::Role::candidate:
      return "Candidate";
  }
  return "Follower";
}

// As rqlite: a leader shows 0, a node that never heard of one "never".
std::string last_contact(const node::NodeStatus& status) {
  if (status.role == raft::Role::leader) return "0";
  if (!status.leader_contact_age) return json_quoted("never");
  return json_quoted(lockstep::to_string(*status.leader_contact_age));
}

std::uint64_t other_voters(const node::NodeStatus& status) {
  std::uint64_t count = 0;
  for (const auto& peer : status.members) {
    if (peer.member.voter && peer.member.id != status.self) ++count;
  }
  return count;
}

std::uint64_t fsm_pending(const node::NodeStatus& status) {
  return status.commit > status.applied ? status.commit - status.applied : 0;
}

// NAME and NAME_friendly, as "1.5 MB".
void add_size(JsonObject& object, const std::string& name, std::uint64_t bytes) {
  constexpr std::string_view kPrefixes = "kMGTPE";
  std::string friendly = std::to_string(bytes) + " B";
  std::uint64_t tenths = bytes * 10;
  for (std::size_t i = 0; tenths >= 10'000; ++i) {
    tenths = (tenths + 500) / 1000;
    friendly = tenths < 100 ? fmt::format("{}.{} {}B", tenths / 10, tenths % 10, kPrefixes[i])
                            : fmt::format("{} {}B", (tenths + 5) / 10, kPrefixes[i]);
  }
  object.number(name, bytes).text(name + "_friendly", friendly);
}

// As Go prints a list of servers.
std::string configuration_text(const node::NodeStatus& status) {
  std::string text;
  for (const auto& peer : status.members)
    text += fmt::format("{}{{Suffrage:{} ID:{} Address:{}}}", text.empty() ? "" : " ",
                        peer.member.voter ? "Voter" : "Nonvoter", peer.member.id.value,
                        peer.member.address);
  return '[' + text + ']';
}

bool enforces_keys(const node::NodeStatus& status) {
  return status.settings && status.settings->foreign_keys;
}

std::string raft_json(const node::NodeStatus& status, const StatusExtras& extras) {
  JsonObject raft;
  if (extras.folder_facts) add_size(raft, "log_size", extras.folder_facts->log_bytes);
  return raft.number("applied_index", status.applied.value)
      .number("commit_index", status.commit.value)
      .number("durable_index", status.durable.value)
      .number("first_log_index", status.first_index.value)
      .number("fsm_pending", fsm_pending(status))
      .raw("last_contact", last_contact(status))
      .number("last_log_index", status.last_index.value)
      .number("last_log_term", status.last_term.value)
      // A snapshot is a durable point of the database.
      .number("last_snapshot_index", status.durable.value)
      .number("last_snapshot_term", status.durable_term.value)
      .text("latest_configuration", configuration_text(status))
      .number("latest_configuration_index", status.members_index.value)
      .number("num_peers", other_voters(status))
      .text("state", role_name(status.role))
      .number("term", status.term.value)
      .boolean("voter", status.voter)
      .print_sorted();
}

std::string members_json(const node::NodeStatus& status) {
  std::vector<std::string> members;
  for (const auto& peer : status.members) {
    members.push_back(JsonObject()
                          .text("id", peer.member.id.value)
                          .text("addr", peer.member.address)
                          .text("suffrage", peer.member.voter ? "voter" : "nonvoter")
                          .print());
  }
  return json_array(members);
}

std::string disks_json(const node::NodeStatus& status) {
  std::vector<std::string> disks;
  for (const auto& peer : status.members) {
    if (!peer.disk_free_bytes) continue;
    disks.push_back(JsonObject()
                        .text("id", peer.member.id.value)
                        .number("free_bytes", *peer.disk_free_bytes)
                        .print());
  }
  return json_array(disks);
}

// The database file itself is the one snapshot that a node keeps.
std::string snapshots_json(const node::NodeStatus& status, const StatusExtras& extras) {
  std::vector<std::string> names;
  if (status.durable != LogIndex{})
    names.push_back(json_quoted(std::to_string(status.durable.value)));
  JsonObject store;
  store.text("dir", extras.folder);
  if (extras.folder_facts) store.number("dir_size", extras.folder_facts->main_bytes);
  return store.raw("snapshots", json_array(names)).print();
}

std::string pragmas_json(const node::NodeStatus& status, const sql::Pragmas& pragmas) {
  return JsonObject()
      .text("busy_timeout", std::to_string(pragmas.busy_timeout))
      .text("foreign_keys", enforces_keys(status) ? "1" : "0")
      .text("journal_mode", "wal")
      .text("synchronous", "0")
      .text("wal_autocheckpoint", std::to_string(pragmas.wal_autocheckpoint))
      .print();
}

std::string extension_names_json() {
  std::vector<std::string> names;
  for (const std::string& name : sql::registered_extensions().names)
    names.push_back(json_quoted(name));
  return json_array(names);
}

std::string db_conf_json(const node::NodeStatus& status) {
  JsonObject conf;
  conf.boolean("fk_constraints", enforces_keys(status));
  if (!sql::registered_extensions().names.empty()) conf.raw("extensions", extension_names_json());
  return conf.print();
}

std::string sqlite_json(const node::NodeStatus& status, const StatusExtras& extras) {
  const sql::SqliteBuild& build = extras.sqlite;
  std::vector<std::string> options;
  for (const std::string& option : build.options) options.push_back(json_quoted(option));
  JsonObject sqlite;
  add_size(sqlite, "db_size", std::uint64_t{status.pages} * sql::kPageBytes);
  if (const FolderFacts* folder = extras.folder_facts)
    sqlite.text("last_modified", wall_time(folder->modified)).number("size", folder->main_bytes);
  return sqlite.raw("compile_options", json_array(options))
      .raw("extensions", extension_names_json())
      .raw("mem_stats", JsonObject()
                            .number("page_count", status.pages)
                            .number("page_size", sql::kPageBytes)
                            .print())
      .text("fingerprint", build.fingerprint)
      .text("math_package", "libc")
      .text("package", build.package)
      .text("path", extras.folder.empty() ? "" : extras.folder + "/db.sqlite")
      .raw("pragmas", JsonObject()
                          .raw("ro", pragmas_json(status, sql::kReaderPragmas))
                          .raw("rw", pragmas_json(status, sql::kWriterPragmas))
                          .print())
      .text("source_id", build.source_id)
      .number("temp_size", status.temp_bytes)
      .number("temp_size_most", status.temp_bytes_most)
      .text("version", build.version)
      .number("wal_size", status.wal_bytes)
      .print_sorted();
}

std::string preference_json(const node::PreferenceStatus& preference) {
  return JsonObject()
      .number("pause_ms", static_cast<std::uint64_t>(preference.pause_left / milliseconds(1)))
      .text("reason", preference.reason)
      .print_sorted();
}

std::string ids_json(const std::vector<NodeId>& ids) {
  std::vector<std::string> elements;
  for (const NodeId& id : ids) append_json_string(elements.emplace_back(), id.value);
  return json_array(elements);
}

std::string store_json(const node::NodeStatus& status, const StatusExtras& extras) {
  const std::string leader = JsonObject()
                                 .text("addr", status.leader_addr)
                                 .text("node_id", status.leader ? status.leader->value : "")
                                 .print_sorted();
  const std::string turned_away = JsonObject()
                                      .number("copies", status.turned_away.copies)
                                      .number("disbelieved", status.turned_away.disbelieved)
                                      .number("foreign", status.turned_away.foreign)
                                      .number("former", status.turned_away.former)
                                      .number("malformed", status.turned_away.malformed)
                                      .number("misdirected", status.turned_away.misdirected)
                                      .print_sorted();
  const std::string comparison = JsonObject()
                                     .number("applied_index", status.comparison.newest.index.value)
                                     .number("compared_index", status.comparison.compared.value)
                                     .text("hash", hex_of(status.comparison.newest.hash))
                                     .text("result", status.comparison.result)
                                     .number("rounds", status.comparison.rounds)
                                     .print_sorted();
  const std::string scrub = JsonObject()
                                .number("findings", status.scrub.findings)
                                .text("last_finding", status.scrub.last_finding)
                                .number("passes", status.scrub.passes)
                                .number("read_size", status.scrub.bytes_read)
                                .number("size", status.scrub.bytes)
                                .print_sorted();
  JsonObject store;
  store.text("addr", status.raft_addr)
      .text("cluster_id", status.cluster.is_nil() ? "" : to_string(status.cluster))
      .raw("comparison", comparison)
      .number("db_applied_index", status.applied.value)
      .raw("db_conf", db_conf_json(status))
      .text("disk_capacity_warning", status.disk.capacity_warning)
      .boolean("disk_full", status.lacks_space())
      .text("disk_full_warning", status.disk.full_warning)
      .raw("disks", disks_json(status))
      .raw("frames_turned_away", turned_away)
      .number("fsm_index", status.applied.value)
      .number("fsm_term", status.applied_term.value)
      .text("identity_warning", status.identity_warning)
      .raw("leader", leader)
      .raw("leader_preference", preference_json(status.preference))
      .text("node_id", status.self.value)
      .raw("nodes", members_json(status))
      .boolean("open", true)
      .text("out_of_service", status.out_of_service)
      .raw("raft", raft_json(status, extras))
      .boolean("ready", status.ready)
      .boolean("removed", status.removed)
      .raw("scrub", scrub)
      .raw("settings", settings_json(status))
      .text("snapshot_space_warning", status.snapshot_shortage.warning)
      .text("waits_for", status.waits_for)
      .raw("snapshot_store", snapshots_json(status, extras))
      .raw("sqlite3", sqlite_json(status, extras));
  if (extras.folder_facts) add_size(store, "dir_size", extras.folder_facts->bytes);
  if (status.applied_age)
    store.text("fsm_update_time",
               wall_time({extras.current_time.unix_ms - *status.applied_age / milliseconds(1)}));
  for (const auto& [name, json] : extras.store) store.raw(name, json);
  return store.print_sorted();
}

}  // namespace

std::string settings_json(const node::NodeStatus& status) {
  JsonObject settings;
  settings.boolean("agrees", status.differs.empty())
      .text("differs", status.differs)
      .number("min_cluster_version", status.versions.min)
      .number("max_cluster_version", status.versions.max);
  // The fingerprint has no meaning any more; clients of release 0.1.0 expect the key.
  if (status.settings)
    settings.boolean("foreign_keys", status.settings->foreign_keys)
        .boolean("concurrent_transactions", status.settings->concurrent_transactions)
        .boolean("stream_foreign_keys", status.settings->stream_foreign_keys)
        .boolean("check_vectors", status.settings->check_vectors)
        .raw("preferred_leaders", ids_json(status.settings->preferred_leaders))
        .number("cluster_version", status.settings->version)
        .text("fingerprint", "0000000000000000");
  return settings.print_sorted();
}

std::string status_json(const node::NodeStatus& status, const StatusExtras& extras) {
  JsonObject all;
  all.raw("build", JsonObject().text("version", extras.version).print());
  all.raw("cluster", JsonObject()
                         .text("addr", status.raft_addr)
                         .text("api_addr", status.api_addr)
                         .text("https", status.api_addr.starts_with("https://") ? "true" : "false")
                         .print_sorted());
  all.raw("extensions", JsonObject()
                            .text("dir", sql::registered_extensions().source)
                            .raw("names", extension_names_json())
                            .print());
  all.raw("http", JsonObject()
                      .text("auth", extras.auth ? "enabled" : "disabled")
                      .text("bind_addr", extras.http_adv_addr)
                      .print_sorted());
  all.raw("node", JsonObject()
                      .text("current_time", wall_time(extras.current_time))
                      .text("start_time", wall_time(extras.start_time))
                      .text("uptime", lockstep::to_string(extras.uptime))
                      .print_sorted());
  all.raw("store", store_json(status, extras));
  if (extras.last_backup) all.text("last_backup_time", wall_time(*extras.last_backup));
  for (const auto& [name, json] : extras.host) all.raw(name, json);
  return all.print_sorted();
}

std::string node_json(const node::NodeStatus& status, const node::PeerStatus& peer,
                      const std::string& version, const node::Answered* answered) {
  const bool is_self = peer.member.id == status.self;
  const bool reachable =
      is_self || (answered != nullptr ? answered->contains(peer.member.id) : peer.reachable);
  const std::string& api_addr = is_self ? status.api_addr : peer.api_addr;
  JsonObject object;
  if (!peer.member.id.value.empty()) object.text("id", peer.member.id.value);
  if (reachable && !api_addr.empty()) object.text("api_addr", api_addr);
  if (!peer.member.address.empty()) object.text("addr", peer.member.address);
  object.text("version", is_self ? version : peer.version);
  object.boolean("voter", peer.member.voter);
  object.boolean("reachable", reachable);
  object.boolean("leader", reachable && status.leader == peer.member.id);
  if (answered != nullptr && reachable) {
    const Duration took = is_self ? Duration::zero() : answered->at(peer.member.id);
    std::string in_seconds;
    append_json_number(in_seconds, static_cast<double>(took.count()) / 1e9);
    object.raw("time", in_seconds).text("time_s", lockstep::to_string(took));
  }
  if (!reachable) object.text("error", "timeout waiting for node to respond");
  return object.print();
}

std::string nodes_json(const node::NodeStatus& status, const std::string& version, bool non_voters,
                       bool legacy, const node::Answered& answered) {
  JsonObject by_id;
  std::vector<std::string> list;
  for (const auto& peer : status.members) {
    if (!peer.member.voter && !non_voters) continue;
    if (!peer.reachable && LOCKSTEP_BUG(nodes_omits_member)) continue;
    std::string object = node_json(status, peer, version, &answered);
    if (legacy) {
      by_id.raw(peer.member.id.value, std::move(object));
    } else {
      list.push_back(std::move(object));
    }
  }
  if (legacy) return by_id.print_sorted();
  return JsonObject().raw("nodes", json_array(list)).print();
}

}  // namespace lockstep::api
