// A leader reserves rowids by root page, and plain SQLite has other root pages than the nodes.
// ReplicaSchema translates between them by the tables' names.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "sim/judges/rowids/plain_keys.h"
#include "sql/generated_key.h"

namespace lockstep::sim {

using RootPages = std::map<std::string, std::uint32_t>;  // By the table's name.

class ReplicaSchema {
 public:
  // `file` is a replica's main file.
  ReplicaSchema(std::string_view file, const RootPages& pages);

  // Whether a later file of the replica still has this schema.
  [[nodiscard]] bool is_schema_of(std::string_view file) const;
  // Makes plain SQLite skip the rowids that are reserved on the replica.
  [[nodiscard]] KeyChoice keys_above(const sql::GeneratedKeys& reserved,
                                     const RootPages& plain) const;

 private:
  std::string cookie_;
  std::map<std::uint32_t, std::string> names_;  // By root page.
};

}  // namespace lockstep::sim
