// CommitHistory keeps the newest committed entries of a session. After a failure, it tells whether
// a commit changed the rows that a query returns, by running the query before and after that
// commit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "raft/messages.h"
#include "sim/apptest/app/clients/journal.h"
#include "sim/apptest/workload/database_copy.h"

namespace lockstep::sim {

enum class RowsChanged : std::uint8_t { no, yes, unknown };
// Says for each of `reads` whether the commit at `index` changed its result.
using RowComparison = std::function<std::vector<RowsChanged>(
    std::span<const RequestRecord* const> reads, std::uint64_t index)>;

// One statement of a request. Its views point into RequestRecord::queries.
struct RequestStatement {
  const RequestRecord* request = nullptr;
  wire::Statement statement = {};
};
// The statements of these requests, in order, as far as the journal has them.
std::vector<RequestStatement> statements_of(std::span<const RequestRecord* const> requests);

class CommitHistory {
 public:
  // The first entry follows the database whose main file `file` returns, instead of an empty one.
  void start_from(std::function<std::string()> file) { first_file_ = std::move(file); }
  // Takes the next committed entry. Beyond 64 MiB, the oldest are merged into one database.
  void add(const raft::Entry& entry);

  // This object outlives the result, and gets no entry meanwhile. The answer is `unknown` for an
  // index that was merged or is lower than an earlier one, for a query that plain SQLite cannot
  // run, and for all reads after the first 4,000.
  [[nodiscard]] RowComparison comparison() const;
  // Runs `writes` one by one on the state before the commit at `index`, and returns the first that
  // changes the result of `read`. Returns nullopt if none does, or for the reasons above.
  [[nodiscard]] std::optional<RequestStatement> first_change(
      const RequestRecord& read, std::span<const RequestStatement> writes,
      std::uint64_t index) const;

 private:
  class Replay;

  std::function<std::string()> first_file_ = new_database;
  std::optional<DatabaseCopy> merged_;  // The state before `entries_`, once any were merged.
  std::deque<raft::Entry> entries_;
  std::size_t bytes_ = 0;
};

}  // namespace lockstep::sim
