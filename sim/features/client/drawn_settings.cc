#include "sim/features/client/drawn_settings.h"

#include <fmt/format.h>

#include "sim/machine/util/draws.h"

namespace lockstep::sim::real_client {

// The generated programs set query_only and the rules for double-quoted strings.
DrawnSettings::Setting DrawnSettings::draw(Rng& rng) {
  const std::string name =
      one_of(rng, {"analysis_limit", "automatic_index", "case_sensitive_like", "count_changes",
                   "foreign_keys", "full_column_names", "ignore_check_constraints",
                   "legacy_alter_table", "recursive_triggers", "reverse_unordered_selects",
                   "short_column_names", "trusted_schema"});
  const bool is_on = rng.chance(1, 2);
  const char* const number = is_on ? one_of(rng, {"1", "+1", "0x1"}) : "0";
  const char* const word =
      is_on ? one_of(rng, {"ON", "true", "'yes'"}) : one_of(rng, {"off", "FALSE", "no"});
  const char* const value = name == "analysis_limit" || rng.chance(1, 2) ? number : word;
  const char* const pattern =
      one_of(rng, {"PRAGMA {}={}", "PRAGMA {} = {};", "pragma {}({})", R"(PRAGMA main."{}" = {})"});
  return {name, is_on, fmt::format(fmt::runtime(pattern), name, value)};
}

// SQLite ignores foreign_keys inside a transaction. No rollback undoes the others.
void DrawnSettings::note_success(const Setting& setting, bool is_in_transaction) {
  if (!is_in_transaction || setting.name != "foreign_keys") values_[setting.name] = setting.is_on;
}

std::string DrawnSettings::query_for(const std::string& name) {
  return name == "case_sensitive_like" ? "SELECT 'a' NOT LIKE 'A'" : "PRAGMA " + name;
}

}  // namespace lockstep::sim::real_client
