#include "restore/archive/first_loss.h"

#include <algorithm>
#include <optional>

#include "restore/archive/replay_stretch.h"
#include "restore/archive/table_tracker.h"
#include "sql/util/sql_text.h"

namespace lockstep::restore {
namespace {

// TableTracker does not count the updated rows of a larger transaction.
constexpr std::size_t kPagesWithCountedUpdates = 4096;

class LossFinder final : public ReplayObserver {
 public:
  LossFinder(env::File& file, const std::set<std::string>& tables)
      : tracker_(file), tables_(tables) {}

  // Transactions before this call are ignored.
  Status start() {
    is_started_ = true;
    return tracker_.start();
  }
  [[nodiscard]] std::optional<LogIndex> found() const { return found_; }

  Status before(const ReplayedTransaction& transaction) override {
    return is_started_ ? tracker_.before(transaction) : Status();
  }

  Status after(const ReplayedTransaction& transaction) override {
    if (!is_started_) return {};
    TRY_ASSIGN(const TransactionEffect effect, tracker_.after(transaction));
    const auto loses_rows = [&](const TableChange& change) {
      return is_watched(change.table) &&
             (change.rows_after < change.rows_before || change.rows_updated > 0 ||
              transaction.pages.size() > kPagesWithCountedUpdates);
    };
    const auto watched_in = [this](const std::vector<SchemaRow>& schema) {
      return std::ranges::count_if(schema, [this](const SchemaRow& object) {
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
  bool is_started_ = false;
  std::optional<LogIndex> found_;
};

}  // namespace

Result<LogIndex> index_before_first_loss(const ArchiveSource& source,
                                         const node::ArchiveHistory& history, LogIndex after,
                                         LogIndex last, const std::set<std::string>& tables,
                                         env::File& scratch) {
  LossFinder finder(scratch, tables);
  TRY(replay_stretch(source, history, after, last, scratch,
                     {.observer = finder,
                      .phase = "looking for the mistake",
                      .start = [&finder] { return finder.start(); },
                      .is_done = [&finder] { return finder.found().has_value(); }}));
  return std::max(after, finder.found().value_or(last));
}

}  // namespace lockstep::restore
