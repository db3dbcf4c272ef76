#include "sim/features/admin/permission_table.h"

#include <algorithm>
#include <array>

#include "base/check.h"

namespace lockstep::sim {
namespace {

struct ManualRow {
  std::string_view method;  // "" stands for every method.
  std::string_view prefix;  // Of the target.
  std::string_view needs = {};
  std::string_view also_needs = {};
  std::string_view audit = {};
};

// The first row that fits counts.
constexpr auto kManualRows = std::to_array<ManualRow>({
    {"OPTIONS", "/"},
    {"", "/readyz?noleader"},
    {"", "/v2/pipeline", "query"},
    {"", "/v3/pipeline", "query"},
    {"", "/v3/cursor", "query"},
    {"", "/v1/", "query"},
    {"POST", "/?", "query"},
    {"", "/dump", "backup", "", "backup"},
    {"", "/health"},
    {"", "/version"},
    {"", "/v2"},
    {"", "/v3"},
    {"", "/db/query", "query"},
    {"", "/db/sql", "query"},
    {"", "/db/changes", "query"},
    {"", "/db/execute", "execute"},
    {"", "/db/queue", "execute"},
    {"", "/db/request", "query", "execute"},
    {"GET", "/statements", "query", "status"},
    {"DELETE", "/statements", "leader-ops", "", "cancel"},
    {"GET", "/top", "query", "status"},
    {"", "/top", "leader-ops"},
    {"", "/db/load", "load", "", "load"},
    {"", "/boot", "load", "", "load"},
    {"", "/db/backup", "backup", "", "backup"},
    {"", "/snapshot", "snapshot"},
    {"", "/reap", "snapshot"},
    {"DELETE", "/remove", "remove", "", "membership"},
    {"", "/remove", "remove"},
    {"POST", "/leader", "leader-ops", "", "leadership"},
    {"", "/leader", "leader-ops"},
    {"POST", "/settings", "leader-ops", "", "settings"},
    {"", "/settings", "status"},
    {"", "/status", "status"},
    {"", "/nodes", "status"},
    {"", "/replication", "status"},
    {"", "/metrics", "status"},
    {"", "/db/hash", "status"},
    {"", "/licenses", "status"},
    {"", "/debug/", "status"},
    {"", "/readyz", "ready"},
    {"", "/console", "ui"},
    {"", "/"},
});

const ManualRow& manual_row(const api::Request& request) {
  const auto found = std::ranges::find_if(kManualRows, [&request](const ManualRow& row) {
    return (row.method.empty() || row.method == request.method) &&
           request.target.starts_with(row.prefix);
  });
  CHECK(found != kManualRows.end());
  return *found;
}

}  // namespace

bool is_permitted(const api::Request& request, const SimUsers::Grants& grants) {
  const ManualRow& row = manual_row(request);
  const auto has = [&grants](std::string_view name) {
    return name.empty() || grants.contains(name);
  };
  return (has(row.needs) && has(row.also_needs)) ||
         (row.prefix == "/status" && may_join(false, grants));
}

bool may_join(bool as_voter, const SimUsers::Grants& grants) {
  return grants.contains("join") ||
         (!as_voter && (grants.contains("join-read-only") || grants.contains("join-read-replica")));
}

std::string_view audit_kind_of(const api::Request& request) {
  return manual_row(request).audit;
}

}  // namespace lockstep::sim
