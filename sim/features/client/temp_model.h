// TempModel follows the TEMP objects of one connection, and says which statements the client must
// refuse after their loss (docs/reference/clients.md#temp-objects). It knows what each statement
// means from how it was drawn, whereas the client must read that from the SQL.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim::real_client {

// A TEMP table or view with one of these names hides a table of the main database.
inline constexpr std::string_view kHiddenTablePrefix = "lo_both";

struct TempObject {
  enum class Type : std::uint8_t { table, view, trigger };

  Type type = Type::table;
  std::string name = {};
  std::string table = {};  // These two describe a trigger.
  bool is_on_temp_table = false;
  bool is_lost = false;
};

struct TempStep {
  enum class Kind : std::uint8_t {
    create,
    drop,
    rename,
    drop_main_table,
    insert,
    other_change,
    query,
    begin,
    savepoint,
    rollback_to,
    release,
    commit,
    rollback,
  };
  enum class Schema : std::uint8_t { none, main, temp };

  Kind kind = Kind::query;
  std::string sql = {};
  TempObject object = {};  // It is created, dropped or renamed.
  // These two are the table that a query, a change or a new trigger names.
  std::string table = {};
  Schema schema = Schema::none;
  std::string name = {};  // That of the savepoint, or the new one of the object.
};

class TempModel {
 public:
  enum class Verdict : std::uint8_t {
    runs,  // SQLite may still refuse it.
    succeeds,
    is_refused,
    // The client does not tell a TEMP table's trigger from one on the main table of that name.
    may_be_refused,
  };

  [[nodiscard]] Verdict verdict_on(const TempStep& step) const;
  void note_success(const TempStep& step);
  // After a commit with an unknown outcome, the program may rely on the objects of either state.
  void roll_back(bool may_have_committed);
  void note_loss();

  [[nodiscard]] const std::vector<TempObject>& objects() const { return objects_; }
  // Returns null if there is none. No trigger has the name of a table or view.
  [[nodiscard]] const TempObject* find(std::string_view name) const;
  // They are sorted, and in the form of SQL's literals.
  [[nodiscard]] std::vector<std::string> existing_names() const;
  [[nodiscard]] bool is_in_transaction() const { return !savepoints_.empty(); }
  [[nodiscard]] bool has_savepoint() const { return savepoints_.size() > 1; }

 private:
  [[nodiscard]] bool has_trigger(bool is_lost, bool is_on_temp_table,
                                 std::string_view table = {}) const;
  [[nodiscard]] Verdict verdict_on_change(const TempStep& step) const;
  void change_object(const TempStep& step);

  std::vector<TempObject> objects_;
  // Each has its name, and the objects at its start. The first is the transaction itself.
  std::vector<std::pair<std::string, std::vector<TempObject>>> savepoints_;
};

}  // namespace lockstep::sim::real_client
