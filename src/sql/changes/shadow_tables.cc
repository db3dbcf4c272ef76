#include "sql/changes/shadow_tables.h"

#include <sqlite3.h>
#include <sqlite3_shim.h>

#include "sql/changes/host_statement.h"
#include "sql/util/row_values.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {

Result<std::vector<ShadowTables::Owner>> ShadowTables::read_owners() {
  std::vector<Owner> owners;
  TRY(HostStatement(connection_,
                    "SELECT name, sql FROM main.sqlite_schema WHERE type='table' AND rootpage=0")
          .run({}, [&owners](sqlite3_stmt* row) {
            owners.push_back(
                {.name = to_lower(text_at(row, 0)), .module = module_text(text_at(row, 1)).name});
            return true;
          }));
  return owners;
}

// PRAGMA table_list gives the module's answer too, but it first compiles every view, however
// costly. It is therefore used only if the build cannot reach the module.
Result<bool> ShadowTables::is_shadow(const Owner& owner, std::string_view table,
                                     const std::string& suffix) {
  // sqlite-vec does not declare NAME_vector_chunks00 and so on, where a row holds 1,024 vectors.
  constexpr std::string_view kVectorChunks = "vector_chunks";
  if (owner.module == "vec0" && suffix.starts_with(kVectorChunks) &&
      suffix.size() == kVectorChunks.size() + 2 &&
      suffix.find_first_not_of("0123456789", kVectorChunks.size()) == std::string::npos)
    return true;
  if (lockstep_sqlite3_has_internals != 0) {
    const sqlite3_module* const* const module =
        lockstep_sqlite3_module(connection_.handle(), owner.module.c_str());
    return module != nullptr && (*module)->iVersion >= 3 && (*module)->xShadowName != nullptr &&
           (*module)->xShadowName(suffix.c_str()) != 0;
  }
  bool is_listed = false;
  TRY(HostStatement(connection_, "PRAGMA main.table_list(" + name_in_quotes(table) + ")")
          .run({}, [&is_listed](sqlite3_stmt* row) {
            is_listed = text_at(row, 2) == "shadow";
            return false;
          }));
  return is_listed;
}

Result<bool> ShadowTables::is_index(std::string_view table) {
  const std::string name = to_lower(table);
  if (!name.contains('_') || name.ends_with("_content")) return false;
  if (!owners_) {
    TRY_ASSIGN(owners_, read_owners());
  }
  for (const Owner& owner : *owners_) {
    if (!name.starts_with(owner.name + '_')) continue;
    TRY_ASSIGN(const bool is_found, is_shadow(owner, table, name.substr(owner.name.size() + 1)));
    if (is_found) return true;
  }
  return false;
}

}  // namespace lockstep::sql
