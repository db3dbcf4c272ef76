// The SQL of the Hrana clients: a small shop with few, hot rows, whose tables begin with "hr_".
//
// The results must not depend on the query plan, and the rowids must survive a VACUUM. Only the
// statements that insert into hr_events use the clock or random numbers in a write.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "base/rng.h"
#include "sim/clients/hrana/call.h"

namespace lockstep::sim::hrana {

// A statement before a driver has chosen how to send it. Each ? in the text stands for a value.
struct Draft;
using Drafts = std::deque<Draft>;
struct Draft {
  Role role = Role::read;
  std::string sql = {};
  std::vector<sql::Cell> values = {};
  // Returns the statements that follow from a successful result. May be empty.
  std::function<Drafts(const Outcome& outcome)> then = {};
  bool has_wrong_arguments = false;  // The values are sent as they are, and do not fit.
  bool joins_next = false;           // The next statement goes into the same request.
};

// All clients of a run share one generator, which must outlive the drafts.
class SqlGenerator {
 public:
  explicit SqlGenerator(Rng rng) : rng_(rng) {}

  // From now on, some reads and writes have results of about this size.
  void add_large_results(std::uint64_t bytes) { large_bytes_ = bytes; }
  // Creates the tables. It may be repeated.
  Drafts schema();
  // Reads the schema and all rows.
  [[nodiscard]] static Drafts dump();

  // Chooses the rows that half of the next actions compete for.
  void change_focus();
  // Until the next change of focus, all actions insert, and compete for one unique name or for the
  // next rowid of a table.
  void focus_on_name() { focus_on_inserts(2); }
  void focus_on_rowid() { focus_on_inserts(1); }
  // Whether all actions compete for the same rows, until the next change of focus.
  [[nodiscard]] bool is_race() const { return is_race_; }
  // Until the next change of focus, all jobs are writes that commit by themselves.
  void focus_on_autocommit() { is_autocommit_focus_ = true; }
  [[nodiscard]] bool is_autocommit_focus() const { return is_autocommit_focus_; }
  // What an application does in one place of its code.
  Drafts action(bool only_reads);
  Drafts schema_change();
  // Changes the state of a stream that is outside a transaction.
  Drafts session_setup();
  // Uses what session_setup() may have created.
  Drafts session_action();
  // A write that succeeds.
  Draft plain_write();
  // A statement that needs no result of another one, and whose result no other one needs.
  Draft independent(bool writes);
  // A write that fails and rolls its transaction back.
  Draft conflicting_write();

 private:
  void focus_on_inserts(std::uint64_t kind) {
    focus_kind_ = kind;
    is_race_ = is_insert_focus_ = true;
  }
  Draft read();
  Draft failing_statement();
  // A read, and a write that depends on its result.
  Draft read_then_write(std::uint64_t kind, std::int64_t row);
  Draft change_balance(std::int64_t account, std::int64_t by, bool is_transfer);
  Drafts write();
  static Draft writing(std::string sql, std::vector<sql::Cell> values);
  // These three are in inserts.cc.
  Draft write_item();
  Drafts inserts();
  Draft insert();
  Draft ddl(const std::string& head, const std::string& rest);
  std::int64_t draw(std::uint64_t low, std::uint64_t high) {
    return static_cast<std::int64_t>(rng_.between(low, high));
  }
  std::int64_t draw_large_size();
  sql::Cell draw_value();
  std::string draw_code() { return std::string(1, static_cast<char>('a' + rng_.below(5))); }
  std::int64_t tag() { return next_tag_++; }

  Rng rng_;
  std::uint64_t large_bytes_ = 0;
  std::uint64_t focus_kind_ = 0;
  std::int64_t focus_row_ = 1;
  bool is_race_ = false;
  bool is_insert_focus_ = false;
  bool is_autocommit_focus_ = false;
  std::int64_t focus_claim_ = 0;  // A name that no row of hr_claims had before this focus.
  std::int64_t next_tag_ = kFirstTag;
};

}  // namespace lockstep::sim::hrana
