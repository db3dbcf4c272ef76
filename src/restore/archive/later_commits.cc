#include "restore/archive/later_commits.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "base/bugs.h"
#include "restore/archive/events.h"
#include "restore/archive/replay_stretch.h"
#include "restore/archive/table_tracker.h"
#include "sql/util/sql_text.h"

namespace lockstep::restore {
namespace {

const SchemaRow* table_named(const std::vector<SchemaRow>& schema, std::string_view name) {
  const auto found = std::ranges::find_if(
      schema, [name](const SchemaRow& each) { return each.type == "table" && each.name == name; });
  return found == schema.end() ? nullptr : &*found;
}

std::set<std::string> users_definitions(const std::vector<SchemaRow>& schema) {
  std::set<std::string> definitions;
  for (const SchemaRow& object : schema)
    if (!object.is_internal()) definitions.insert(object.sql);
  return definitions;
}

class CommitExaminer final : public ReplayObserver {
 public:
  CommitExaminer(env::File& file, const std::set<std::string>& watched)
      : file_(file), tracker_(file), watched_(watched) {}

  // Transactions before this call are ignored.
  Status start() {
    is_started_ = true;
    TRY(tracker_.start());
    TRY_ASSIGN(const auto schema, read_schema(file_));
    TRY(note_version_numbers());
    find_counters(schema);
    return note_counters();
  }

  Status before(const ReplayedTransaction& transaction) override {
    return is_started_ ? tracker_.before(transaction) : Status();
  }

  Status after(const ReplayedTransaction& transaction) override {
    if (!is_started_) return {};
    if (std::exchange(is_first_, false)) found.first_requests = transaction.requests;
    TRY_ASSIGN(const TransactionEffect effect, tracker_.after(transaction));
    const bool is_replaced = effect.schema_steps > 0 && may_replace_database(effect);
    if (is_replaced && !found.replaced) found.replaced = transaction.last;
    TRY_ASSIGN(const bool has_new_numbers, note_version_numbers());
    // The tracker attributes no overflow page to its table.
    const bool has_unknown_pages =
        !effect.changes_system_tables && effect.schema_steps == 0 &&
        std::ranges::any_of(transaction.pages, [](std::uint32_t page) { return page != 1; });
    if (!effect.tables.empty() || is_replaced || has_new_numbers || has_unknown_pages ||
        users_definitions(effect.old_schema) != users_definitions(effect.new_schema) ||
        (LOCKSTEP_BUG(undo_counts_own_writes) && !transaction.pages.empty()))
      ++found.commits;
    if (std::ranges::any_of(effect.tables, [this](const TableChange& change) {
          return watched_.contains(sql::to_lower(change.table));
        }))
      ++found.watched_commits;
    if (effect.schema_steps > 0) note_schema(effect);
    const auto has_counters = [this](std::uint32_t page) { return counter_pages_.contains(page); };
    if (effect.schema_steps == 0 && std::ranges::none_of(transaction.pages, has_counters))
      return {};
    return note_counters();
  }

  LaterCommits found;

 private:
  // Returns whether `user_version` or `application_id` has changed.
  Result<bool> note_version_numbers() {
    constexpr std::uint64_t kUserVersionAt = 60;
    VersionNumbers numbers{};
    TRY(file_.read(kUserVersionAt, numbers));
    return std::exchange(version_numbers_, numbers) != numbers;
  }

  void note_schema(const TransactionEffect& effect) {
    for (const SchemaRow& old : effect.old_schema) {
      if (old.type != "table") continue;
      const SchemaRow* const now = table_named(effect.new_schema, old.name);
      if (now == nullptr || now->sql != old.sql || now->root != old.root)
        found.redefined.insert(sql::to_lower(old.name));
      if (now != nullptr || old.root == 0 || effect.schema_steps != 1) continue;
      const auto renamed = std::ranges::find(effect.new_schema, old.root, &SchemaRow::root);
      if (renamed == effect.new_schema.end()) continue;
      std::set<std::string>& names = former_names_[renamed->name];
      names.merge(std::exchange(former_names_[old.name], {}));
      names.insert(old.name);
    }
    find_counters(effect.new_schema);
  }

  void find_counters(const std::vector<SchemaRow>& schema) {
    const SchemaRow* const table = table_named(schema, "sqlite_sequence");
    counter_root_ = table == nullptr ? 0 : table->root;
  }

  Status note_counters() {
    if (counter_root_ == 0) return {};
    TRY_ASSIGN(StoredCounters stored, read_counters(file_, counter_root_));
    counter_pages_ = std::move(stored.pages);
    for (const auto& [table, value] : stored.values) {
      raise(table, value);
      for (const std::string& name : former_names_[table]) raise(name, value);
    }
    return {};
  }

  void raise(const std::string& table, std::int64_t value) {
    std::int64_t& counter = found.counters[table];
    counter = std::max(counter, value);
  }

  using VersionNumbers = std::array<char, 12>;

  env::File& file_;
  TableTracker tracker_;
  const std::set<std::string>& watched_;
  bool is_started_ = false;
  bool is_first_ = true;
  VersionNumbers version_numbers_{};
  std::uint32_t counter_root_ = 0;
  std::set<std::uint32_t> counter_pages_;
  std::map<std::string, std::set<std::string>> former_names_;
};

}  // namespace

Result<LaterCommits> examine_later_commits(const ArchiveSource& source,
                                           const node::ArchiveHistory& history, LogIndex after,
                                           LogIndex last, const std::set<std::string>& watched,
                                           env::File& scratch) {
  CommitExaminer examiner(scratch, watched);
  TRY(replay_stretch(source, history, after, last, scratch,
                     {.observer = examiner,
                      .phase = "examining the later commits",
                      .start = [&examiner] { return examiner.start(); }}));
  return std::move(examiner.found);
}

}  // namespace lockstep::restore
