// What a process remembers of a cluster's responses, so that a statement needs one request: the
// descriptions of its texts, and the results of PRAGMAs that have no effect
// (docs/reference/library-requests.md).
//
// Each is kept under a scope, which names all that decides how a text compiles. Only the server
// compiles, and it does so again at each execution. An outdated entry therefore cannot change what
// a statement does, only what the program is told before the first step.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/platform.h"
#include "client/stream/pipeline.h"

namespace lockstep::client {

std::string scope_of(const std::string& cluster_id, std::int64_t schema_version,
                     const Pragmas& settings);

// The server ignores the value of this PRAGMA, and always gives the same result for it.
bool is_pragma_without_effect(const Statement& statement);

// Any thread may use it. Its lock is the platform's, which fork() takes too.
class StatementCache {
 public:
  enum class Part : std::uint8_t { description, result };

  // `platform` outlives it. Beyond `bytes_max`, the least recently used texts are dropped.
  explicit StatementCache(Platform& platform, std::size_t bytes_max = std::size_t{4} << 20U)
      : platform_(platform), bytes_max_(bytes_max) {}
  StatementCache(const StatementCache&) = delete;
  StatementCache& operator=(const StatementCache&) = delete;

  // Returns a copy in which `is_remembered` is set.
  std::optional<StatementResult> find(Part part, std::string_view text, const std::string& scope);
  // Keeps a copy under `result.scope`, unless that is empty. The result keeps its rows.
  void add(Part part, std::string_view text, StatementResult& result);
  // These two remove all that is known of the text. After the second, add() ignores it for as long
  // as the text stays among the recently used ones.
  void drop(std::string_view text);
  void exclude(std::string_view text);

 private:
  struct Known {
    Part part;
    std::string scope;
    std::vector<Column> columns;
    std::vector<std::string> parameters;
    bool is_read_only;
    std::vector<Row> rows;
  };
  struct Entry {
    std::string text;
    bool is_excluded = false;
    std::vector<Known> known = {};  // The oldest is first.
    std::size_t bytes = 0;
  };

  // These need the lock. The first two move the entry to the front.
  Entry* use(std::string_view text);
  Entry& use_or_create(std::string_view text);
  void count_and_evict(Entry& changed);

  Platform& platform_;
  const std::size_t bytes_max_;
  std::list<Entry> entries_;  // The most recently used is first.
  std::map<std::string_view, std::list<Entry>::iterator> by_text_;
  std::size_t bytes_ = 0;
};

}  // namespace lockstep::client
