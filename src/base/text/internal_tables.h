// The output of `.schema` and the exports of other tools treat internal tables like any other:
// sqlite_sequence, the statistics, the node's own tables and the shadow tables of virtual tables.
// No user may create these. InternalTables follows a file, and replaces the statements that would
// fail with ones that have the intended effect.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

// What a statement does to a table of the main database, as far as its first tokens show.
struct TableAction {
  enum class Verb : std::uint8_t { other, create, drop, empty, insert, rename };

  static TableAction of(std::span<const std::string_view> tokens);
  [[nodiscard]] bool is_on_statistics() const { return table.starts_with("sqlite_stat"); }

  Verb verb = Verb::other;
  std::string table;          // In lower case and without its quotes.
  std::string_view spelling;  // The token of the table's name.
  std::string module;         // Set if the statement creates a virtual table.
};

class InternalTables {
 public:
  static constexpr std::size_t kTokens = 11;
  using Names = std::set<std::string>;

  InternalTables() = default;
  // For a second pass over a file, on a connection that may write to shadow tables. `restored` is
  // filled_virtual_tables() of the first pass. Their shadow tables get exactly the file's rows.
  explicit InternalTables(Names restored) : restored_(std::move(restored)) {}

  // Call this for each statement of a file in order, with its first kTokens tokens. Returns false
  // if the caller is to run the statement. Otherwise `run` has been called with each statement that
  // takes its place, if there are any. A call from inside `run` returns false.
  bool replace(std::string_view sql, std::span<const std::string_view> tokens,
               const std::function<void(const std::string&)>& run);

  // The virtual tables that the file has created, and into whose shadow tables it has inserted.
  [[nodiscard]] const Names& filled_virtual_tables() const { return filled_; }

 private:
  using Statements = std::vector<std::string>;
  using Replacement = std::optional<Statements>;  // Without a value, the statement stays.
  struct Shadow {
    std::string owner;
    bool is_certain = true;  // If not, the user may have a table of this name.
  };

  Replacement replacement_of(std::string_view sql, const TableAction& action);
  Replacement for_sequence(std::string_view sql, const TableAction& action);
  Replacement for_statistics(std::string_view sql, const TableAction& action);
  Replacement for_shadow(const TableAction& action, const Shadow& shadow);
  Replacement for_new_table(std::string_view sql, const TableAction& action);
  void add_shadows(std::string_view sql, const TableAction& action);

  Names restored_;
  Names filled_;
  Names created_;  // The tables for which the file has had a CREATE, internal ones too.
  std::map<std::string, Shadow> shadows_;
  Statements counters_;  // The file's INSERTs into sqlite_sequence.
  std::size_t counter_bytes_ = 0;
  bool has_sequence_ = false;     // The table sqlite_sequence is known to exist.
  bool merges_counters_ = false;  // The file takes it to be empty, but it may have rows.
  bool is_replacing_ = false;
};

}  // namespace lockstep
