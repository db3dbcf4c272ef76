// Decides, in SQLite's authorizer callback, what a client's SQL may do. It refuses what reaches
// outside the database, and notes when a request leaves state in the connection, so that the owner
// can remove that state before the next request. PRAGMAs follow sql/sandbox/pragma_policy.h.
//
// SQLite asks only while it prepares a statement. So a statement may be cached only if the decision
// is the same for every request and nothing has to be noted (sql/exec/statement.cc).
//
// Modules of SQLite (full text, R-trees) run statements of their own during a client's. These are
// checked too, because they may name tables that the client chose, but may use BEGIN and SAVEPOINT.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

struct sqlite3;
struct sqlite3_stmt;

namespace lockstep::sql {

// rqlite's answer to a read that would write.
inline constexpr std::string_view kChangeInRead = "attempt to change database via query operation";

// On whose behalf statements are prepared.
enum class Trust {
  host,                  // our own statements: everything is allowed
  reader,                // a read: no transactions, nothing that leaves state behind
  alone,                 // a write
  alone_in_transaction,  // a write, inside the transaction it asked for
};

class Authorizer {
 public:
  // Becomes the connection's authorizer; outlives the connection's use.
  explicit Authorizer(sqlite3* db);
  Authorizer(const Authorizer&) = delete;
  Authorizer& operator=(const Authorizer&) = delete;

  void set_trust(Trust trust) { trust_ = trust; }
  [[nodiscard]] Trust trust() const { return trust_; }
  // Before each prepare: the statement's first word in lower case.
  void begin_statement(std::string first_word);
  // Whether a client has prepared a statement that leaves other state than a setting in the
  // connection, such as a TEMP table; and one that changes the query planner's statistics.
  [[nodiscard]] bool changed_connection() const { return changed_connection_; }
  bool take_changed_statistics() { return std::exchange(changed_statistics_, false); }
  void connection_restored() {
    changed_connection_ = false;
    settings_restored();
  }
  // The PRAGMAs that clients have set, in lower case (sql/exec/connection_settings.h).
  using Names = std::set<std::string, std::less<>>;
  [[nodiscard]] const Names& changed_settings() const { return changed_settings_; }
  void note_setting(const std::string& name) { changed_settings_.insert(name); }
  void settings_restored() { changed_settings_.clear(); }
  // The name of the PRAGMA, in lower case, if the statement is one; otherwise "".
  [[nodiscard]] const std::string& pragma() const { return pragma_; }
  // The same, but only if the PRAGMA changes a setting of the connection.
  [[nodiscard]] const std::string& setting() const { return setting_; }
  [[nodiscard]] const std::string& setting_value() const { return setting_value_; }
  // The table or view that the statement alters or drops, or whose index or trigger it drops.
  [[nodiscard]] const std::string& schema_table() const { return schema_table_; }
  // Why the statement was refused, for a person; "" if it was not.
  [[nodiscard]] const std::string& refusal() const { return refusal_; }
  // Whether that refusal is of a reader's attempt to change something.
  [[nodiscard]] bool refused_change() const { return refused_change_; }
  // The statement that is stepped or ended, whoever asks for that; nullptr: none.
  void set_running(sqlite3_stmt* statement) { running_ = statement; }
  [[nodiscard]] sqlite3_stmt* running() const { return running_; }
  // VACUUM runs statements of its own on a database that it attaches.
  void set_vacuuming(bool vacuuming) { vacuuming_ = vacuuming; }
  // While this is on, our own statements create no table sqlite_lockstep_*. VACUUM INTO fills only
  // the tables that it has created, so no byte of those reaches its copy.
  void omit_own_tables(bool omits) { omits_own_tables_ = omits; }
  // Refuses the statement without showing it to SQLite. Returns SQLite's code for a refusal.
  int refuse_too_deep();
  // Between these two, it lists the tables, columns and other objects that the statement uses. Each
  // name ends with a NUL. The list is bounded, and valid until the next statement begins.
  void collect_names() { collects_names_ = true; }
  std::string_view take_names() {
    collects_names_ = false;
    return names_;
  }

 private:
  struct Action {
    int code;
    std::string_view first;
    std::string_view second;
    bool has_first;
    bool has_second;
    std::string_view database;
  };
  static int callback(void* self, int code, const char* first, const char* second,
                      const char* database, const char* trigger);
  void add_names(const Action& action);
  int decide(const Action& action);
  int decide_pragma(const Action& action);
  int decide_transaction(const Action& action);
  int decide_modules_transaction(const Action& action);
  int decide_attach(const Action& action);
  int decide_function(std::string_view name);
  int decide_table(const Action& action);
  // Adds the view or table that the action uses to the statement's depth. False: it is too deep.
  bool add_depth(const Action& action);
  // What is being prepared is a module's own statement, prepared as the user's is under way.
  [[nodiscard]] bool is_modules() const;
  int refuse(std::string why);
  int allow_for_request();
  int allow_statistics();

  sqlite3* const db_;
  Trust trust_ = Trust::host;
  sqlite3_stmt* running_ = nullptr;
  bool vacuuming_ = false;
  bool omits_own_tables_ = false;
  bool changed_connection_ = false;
  bool changed_statistics_ = false;
  Names changed_settings_;
  std::string first_word_;
  std::string pragma_;
  std::string setting_;
  std::string setting_value_;
  std::string schema_table_;
  std::string refusal_;
  bool refused_change_ = false;
  bool collects_names_ = false;
  std::string names_;
  std::uint64_t depth_ = 0;                         // of the definitions that the statement uses
  std::set<std::string, std::less<>> definitions_;  // their names
};

// The scope in which a statement is stepped or ended.
class RunningScope {
 public:
  RunningScope(Authorizer& authorizer, sqlite3_stmt* statement)
      : authorizer_(authorizer), before_(authorizer.running()) {
    authorizer_.set_running(statement);
  }
  ~RunningScope() { authorizer_.set_running(before_); }
  RunningScope(const RunningScope&) = delete;
  RunningScope& operator=(const RunningScope&) = delete;

 private:
  Authorizer& authorizer_;
  sqlite3_stmt* const before_;
};

// Puts another trust in force for a scope.
class TrustScope {
 public:
  TrustScope(Authorizer& authorizer, Trust trust)
      : authorizer_(authorizer), before_(authorizer.trust()) {
    authorizer_.set_trust(trust);
  }
  ~TrustScope() { authorizer_.set_trust(before_); }
  TrustScope(const TrustScope&) = delete;
  TrustScope& operator=(const TrustScope&) = delete;

 private:
  Authorizer& authorizer_;
  const Trust before_;
};

}  // namespace lockstep::sql
