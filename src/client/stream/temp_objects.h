// Follows a connection's TEMP tables, views and triggers, so that their loss stays visible.
//
// The stream reports a loss once, and a program may ignore that error. Its later writes would then
// run without a TEMP trigger, or reach a main table that a TEMP table used to hide. Such statements
// are refused until the program creates the object again, or drops it. The Python and Go clients
// have the same rules.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/stream/outcome.h"
#include "client/stream/sql_words.h"
#include "client/stream/statement.h"

namespace lockstep::client {

class TempObjects {
 public:
  // Runs a query about the main schema, and sets `has_row`.
  using Ask = std::function<Outcome(const Statement& query, bool& has_row)>;

  [[nodiscard]] bool has_lost() const;
  [[nodiscard]] bool drops_lost(const Statement& statement) const;
  // Returns the outcome of a statement that must not be sent: its refusal, or the success of
  // dropping a lost object.
  [[nodiscard]] std::optional<Outcome> intercept(const Statement& statement, const Ask& ask) const;
  void note_success(const Statement& statement);
  void note_loss() { ++generation_; }

  // One of these follows each transaction, and each statement outside one. What has been lost stays
  // lost after a rollback.
  void commit();
  void roll_back();
  // While a commit is in doubt, roll_back() keeps the objects from both before and after it.
  void set_commit_in_doubt(bool is_in_doubt) { is_commit_in_doubt_ = is_in_doubt; }

 private:
  struct Object {
    std::string type;        // "table", "view" or "trigger"
    std::string name;        // Names are in lower case.
    std::string table = {};  // These two describe a trigger.
    bool is_on_temp_table = false;
    int generation = 0;
  };
  struct Savepoint {
    std::string name;
    std::vector<Object> objects;  // Those at its start.
  };
  // The object that a CREATE, DROP or ALTER statement is about.
  struct Target;

  [[nodiscard]] bool is_lost(const Object& object) const { return object.generation < generation_; }
  [[nodiscard]] const Object* find(const Target& target) const;
  [[nodiscard]] bool may_fire(const Object& trigger, const Statement& statement,
                              const SqlWords& words) const;
  void note_savepoint(const Statement& statement);
  void note_creation(const Target& target, const SqlWords& words);

  std::vector<Object> objects_;  // With the changes of the open transaction.
  std::vector<Object> committed_;
  std::vector<Savepoint> savepoints_;
  int generation_ = 0;
  bool is_commit_in_doubt_ = false;
};

}  // namespace lockstep::client
