// SchemaHistory draws the schemas of the description drill, and knows when each may have been the
// cluster's. Plain SQLite says what a statement gives on each, so no answer comes from a node or
// from the client's cache.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/rng.h"
#include "sim/clients/hrana/call.h"

namespace lockstep::sim::descriptions {

// It hides the table of that name in every schema.
inline constexpr char kCreateTempTable[] = "CREATE TEMP TABLE hr_shape(t TEXT, a BLOB)";
inline constexpr char kDropTempTable[] = "DROP TABLE temp.hr_shape";

// A call, with the state of its connection.
struct Question {
  hrana::Statement statement;
  bool describes = false;
  std::vector<std::string> setup = {};  // The connection's PRAGMAs and TEMP table.
};

// Returns all that a program can see of an outcome, except the counts of changes.
std::string answer_text(const hrana::Outcome& outcome);

class SchemaHistory {
 public:
  // The number of times that a schema has been found replaced or lost.
  using Tick = std::uint64_t;

  struct Schema {
    // It replaces any other schema, and has as many changes, so versions repeat after a rollback.
    std::vector<std::string> script;
    bool is_committed = false;
    bool is_lost = false;
    Tick until = std::numeric_limits<Tick>::max();  // No call that starts then or later sees it.
    std::map<std::string, std::string> answers = {};
  };
  using Schemas = std::vector<Schema*>;

  explicit SchemaHistory(Rng rng);

  // The caller must create this one before any other call.
  [[nodiscard]] const Schema& first() const { return schemas_.front(); }
  // Returns null while another migration is running. Only its connection sees the result.
  Schema* begin_migration();
  // The migration's COMMIT is about to be sent.
  void note_commit_sent(Schema& schema) { sent_.push_back(&schema); }
  // If the outcome is unknown, the schema stays possible for good.
  void end_migration(Schema& schema, std::optional<bool> has_committed);

  // Between these two, an old leader may run statements on a schema that is outdated or lost.
  void note_partition() { partitioned_since_ = clock_; }
  void note_convergence() { partitioned_since_.reset(); }

  // Returns the `since` of a call that starts now. The writer reads without a quorum.
  [[nodiscard]] Tick now(bool is_on_writer) const {
    return is_on_writer ? partitioned_since_.value_or(clock_) : clock_;
  }
  // Returns the number of schemas so far, or nothing during a migration or a partition. While it
  // stays the same, all calls see one schema.
  [[nodiscard]] std::optional<std::size_t> quiet_period() const {
    return is_migrating_ || partitioned_since_ ? std::nullopt : std::optional(schemas_.size());
  }
  [[nodiscard]] Schemas possible(Tick since, bool includes_lost) const;
  // Returns answer_text() of plain SQLite's outcome.
  static const std::string& answer(Schema& schema, const Question& question);

 private:
  Schema& draw_schema();

  Rng rng_;
  std::deque<Schema> schemas_;
  Schemas sent_;
  Tick clock_ = 0;
  std::optional<Tick> partitioned_since_;
  bool is_migrating_ = false;
};

}  // namespace lockstep::sim::descriptions
