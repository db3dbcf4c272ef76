// MemoryRules follows the calls of one process, and says where the manual lets a call return
// without a request (docs/reference/library-requests.md). It never looks into the cache.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sim::descriptions {

struct Text {
  enum class Kind { query, change, pragma, pragma_without_effect };

  const char* sql;
  Kind kind = Kind::query;
  bool expands_star = false;
};

// What a connection's program knows about it.
struct ConnectionFacts {
  bool has_response = false;
  bool has_temp_table = false;
  bool is_in_transaction = false;
  bool has_deferred_keys = false;
};

class MemoryRules {
 public:
  // A small cache may also drop its note that a text must not be remembered.
  explicit MemoryRules(bool has_small_cache) : has_small_cache_(has_small_cache) {}

  void note_success(const Text& text) { proven_.insert(text.sql); }
  // The statement has failed to compile at a step, or was finalized without one.
  void note_doubt(const Text& text) { proven_.erase(text.sql); }
  // The program reads the columns before a step. Returns whether what it reads must be current.
  bool note_column_use(const Text& text, bool reads_types) {
    const bool is_sql = text.kind == Text::Kind::query || text.kind == Text::Kind::change;
    if (!is_sql || !(reads_types || text.expands_star)) return false;
    inspected_.insert(text.sql);
    return true;
  }
  // Returns the server's last answer for a PRAGMA without effect, which the caller keeps current.
  std::string& pragma_answer(const Text& text, bool describes) {
    return pragma_answers_[{text.sql, describes}];
  }

  [[nodiscard]] bool is_inspected(const Text& text) const { return inspected_.contains(text.sql); }
  // Returns why the call needs a request, or "".
  [[nodiscard]] std::string_view objection(const Text& text, bool describes,
                                           const ConnectionFacts& connection) const;

 private:
  const bool has_small_cache_;
  std::set<std::string> proven_;
  std::set<std::string> inspected_;
  std::map<std::pair<std::string, bool>, std::string> pragma_answers_;
};

}  // namespace lockstep::sim::descriptions
