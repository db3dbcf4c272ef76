#include "sim/oracles/plain_keys.h"

#include <fmt/format.h>
#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <algorithm>
#include <utility>

#include "sim/machine/util/excluded.h"

namespace lockstep::sim {

std::uint32_t NewKey::table() const {
  return request_.table;
}

const char* NewKey::table_name() const {
  return lockstep_sqlite3_rowid_table_name(&request_);
}

std::int64_t NewKey::natural() const {
  return request_.natural;
}

bool NewKey::is_autoincrement() const {
  return request_.is_autoincrement != 0;
}

bool NewKey::is_free(std::int64_t rowid) const {
  return lockstep_sqlite3_rowid_is_free(&request_, rowid) != 0;
}

int step_with_keys(sqlite3_stmt* statement, const KeyChoice& choice) {
  // Plain SQLite gets the shim's correction of REPLACE too, because it would otherwise corrupt its
  // own index. tests/sql/exec/execute_test.cc checks that correction.
  static_assert(excluded("the undo of a failed REPLACE"));
  if (!choice) return lockstep_sqlite3_step(statement, nullptr);
  const KeyChoice* context = &choice;
  const auto choose = [](void* given, lockstep_sqlite3_new_rowid* request) -> sqlite3_int64 {
    return (**static_cast<const KeyChoice**>(given))(NewKey(*request));
  };
  lockstep_sqlite3_rowid_hook hook{.choose = choose,
                                   .context = static_cast<void*>(&context),
                                   .virtual_table_chose = 0,
                                   .reports_all_rows = 0};
  return lockstep_sqlite3_step(statement, &hook);
}

KeyChoice keys_above(sql::GeneratedKeys reserved) {
  return [reserved = std::move(reserved)](const NewKey& key) {
    const auto found =
        std::ranges::find(reserved, sql::table_id(key.table_name()), &sql::GeneratedKey::table);
    const bool skips =
        found != reserved.end() && found->rowid >= key.natural() && key.is_free(found->rowid + 1);
    return skips ? found->rowid + 1 : key.natural();
  };
}

std::int64_t ReportedKeys::operator()(const NewKey& key) {
  if (!objection_.empty()) return key.natural();
  if (rest_.empty()) {
    objection_ = "generates more rowids than the leader has reported";
    return key.natural();
  }
  const std::int64_t rowid = rest_.front().rowid;
  rest_ = rest_.subspan(1);
  if (key.is_free(rowid)) return rowid;
  objection_ = fmt::format("was given the rowid {}, which another row has", rowid);
  return key.natural();
}

std::string ReportedKeys::objection() const {
  if (!objection_.empty() || rest_.empty()) return objection_;
  return "generates fewer rowids than the leader has reported";
}

}  // namespace lockstep::sim
