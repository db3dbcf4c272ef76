#include "sim/judges/rowids/replica_schema.h"

#include <cstddef>
#include <utility>

namespace lockstep::sim {
namespace {

// SQLite increments these bytes of the header with each change of the schema.
std::string_view schema_cookie(std::string_view file) {
  constexpr std::size_t kOffset = 40;
  return file.size() < kOffset ? "" : file.substr(kOffset, 4);
}

}  // namespace

ReplicaSchema::ReplicaSchema(std::string_view file, const RootPages& pages)
    : cookie_(schema_cookie(file)) {
  for (const auto& [name, page] : pages) names_[page] = name;
}

bool ReplicaSchema::is_schema_of(std::string_view file) const {
  return schema_cookie(file) == cookie_;
}

KeyChoice ReplicaSchema::keys_above(const sql::GeneratedKeys& reserved,
                                    const RootPages& plain) const {
  std::map<std::uint32_t, std::int64_t> highest;
  for (const sql::GeneratedKey& key : reserved) {
    const auto name = names_.find(key.table);
    const auto page = name == names_.end() ? plain.end() : plain.find(name->second);
    if (page != plain.end()) highest[page->second] = key.rowid;
  }
  return sim::keys_above(std::move(highest));
}

}  // namespace lockstep::sim
