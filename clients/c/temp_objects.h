// Follows a connection's TEMP tables, views and triggers, so that their loss stays visible.
//
// The stream reports a loss once, and a program may ignore that error. Its later writes would then
// run without a TEMP trigger, or reach a main table that a TEMP table used to hide. Such statements
// are refused until the program creates the object again, or drops it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "request.h"
#include "sql_words.h"

namespace lockstep::library {

class TempObjects {
 public:
  struct Object {
    std::string type;        // "table", "view" or "trigger"
    std::string name;        // Names are in lower case.
    std::string table = {};  // These two describe a trigger.
    bool is_on_temp_table = false;
    int generation = 0;
  };
  using List = std::vector<Object>;
  using Send = std::function<Response(const client::Statement&)>;

  // Returns the response to a statement that must not be sent: its refusal, or the success of
  // dropping a lost object. It may `send` a query about the main schema.
  std::optional<Response> intercept(const client::Statement& statement, const Send& send);
  void note_success(const client::Statement& statement);
  void note_loss() { ++generation_; }

  // A rollback restores an earlier list. What has been lost since then stays lost.
  [[nodiscard]] const List& list() const { return objects_; }
  void restore(List earlier) { objects_ = std::move(earlier); }
  // After a commit with an unknown outcome, the objects of both lists may have existed.
  void merge(const List& earlier);

 private:
  // The object that a CREATE, DROP or ALTER statement is about.
  struct Target;

  [[nodiscard]] bool is_lost(const Object& object) const { return object.generation < generation_; }
  [[nodiscard]] const Object* find(const Target& target) const;
  [[nodiscard]] bool may_fire(const Object& trigger, const client::Statement& statement,
                              const SqlWords& words) const;
  void note_creation(const Target& target, const SqlWords& words);

  List objects_;
  int generation_ = 0;
};

}  // namespace lockstep::library
