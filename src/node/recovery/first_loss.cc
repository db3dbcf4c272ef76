#include "node/recovery/first_loss.h"

#include <algorithm>
#include <optional>

#include "node/recovery/table_tracker.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {
namespace {

// TableTracker does not count the updated rows of a larger transaction.
constexpr std::size_t kPagesWithCountedUpdates = 4096;

class LossFinder final : public ReplayObserver {
 public:
  LossFinder(env::File& file, const std::set<std::string>& tables)
      : tracker_(file), tables_(tables) {}

  Status start() { return tracker_.start(); }
  [[nodiscard]] std::optional<LogIndex> found() const { return found_; }

  Status before(const ReplayedTransaction& transaction) override {
    return tracker_.before(transaction);
  }

  Status after(const ReplayedTransaction& transaction) override {
    TRY_ASSIGN(const TransactionEffect effect, tracker_.after(transaction));
    const auto loses_rows = [&](const TableChange& change) {
      return is_watched(change.table) &&
             (change.rows_after < change.rows_before || change.rows_updated > 0 ||
              transaction.pages.size() > kPagesWithCountedUpdates);
    };
    const auto watched_in = [this](const std::vector<SchemaObject>& schema) {
      return std::ranges::count_if(schema, [this](const SchemaObject& object) {
        return object.type == "table" && is_watched(object.name);
      });
    };
    if (std::ranges::any_of(effect.tables, loses_rows) ||
        watched_in(effect.new_schema) < watched_in(effect.old_schema))
      found_ = transaction.first.prev();
    return {};
  }

 private:
  [[nodiscard]] bool is_watched(const std::string& name) const {
    return tables_.contains(sql::to_lower(name));
  }

  TableTracker tracker_;
  const std::set<std::string>& tables_;
  std::optional<LogIndex> found_;
};

}  // namespace

Result<LogIndex> index_before_first_loss(const ArchiveSource& source, const ArchiveHistory& history,
                                         LogIndex after, LogIndex last,
                                         const std::set<std::string>& tables, env::File& scratch) {
  const ObjectName* base = nullptr;
  for (const ObjectName& each : history.bases)
    if (each.last <= after) base = &each;
  if (base == nullptr)
    return fail(Errc::corrupt, "history " + history.name + " begins after that point");
  ArchiveReader reader(source.reader(), source.hooks());
  Replay replay(history, reader, scratch);
  LossFinder finder(scratch, tables);
  LogCursor log(history, reader, base->first, last);
  const auto replay_to = [&](LogIndex end) -> Status {
    while (replay.at().index < end && !finder.found()) {
      TRY(reader.report({.phase = "looking for the mistake",
                         .done = replay.at().index - base->first,
                         .total = last - base->first}));
      TRY_ASSIGN(const ArchivedEntry entry, log.next());
      TRY(replay.apply(entry));
    }
    return {};
  };
  TRY(replay.copy_base(*base));
  TRY(replay_to(after));
  TRY(finder.start());
  replay.observe(finder);
  TRY(replay_to(last));
  return std::max(after, finder.found().value_or(last));
}

}  // namespace lockstep::node
