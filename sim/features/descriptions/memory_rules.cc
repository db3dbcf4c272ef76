#include "sim/features/descriptions/memory_rules.h"

namespace lockstep::sim::descriptions {

std::string_view MemoryRules::objection(const Text& text, bool describes,
                                        const ConnectionFacts& connection) const {
  if (!connection.has_response) return "its connection has had no response yet";
  if (connection.has_temp_table) return "its connection has a TEMP table";
  if (text.kind == Text::Kind::pragma) return "the PRAGMA reads the database";
  if (describes) {
    if (is_inspected(text) && !has_small_cache_)
      return "the program reads its types, or the columns of its *, before a step";
    return proven_.contains(text.sql) ? "" : "the text has not run, or was in doubt afterwards";
  }
  if (text.kind != Text::Kind::pragma_without_effect) return "the statement uses the database";
  if (connection.is_in_transaction) return "it may have to open its transaction's snapshot";
  return connection.has_deferred_keys ? "it may have to end defer_foreign_keys" : "";
}

}  // namespace lockstep::sim::descriptions
