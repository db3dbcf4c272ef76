#include "restore/archive/events.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <set>
#include <utility>

#include "base/bugs.h"
#include "restore/archive/table_tracker.h"

namespace lockstep::restore {
namespace {

constexpr char kLoadEvent[] = "load";
constexpr char kLoadOrVacuumEvent[] = "load or VACUUM";

using SchemaByName = std::map<std::pair<std::string, std::string>, const SchemaRow*>;

// Tables come first, then the other types.
SchemaByName by_name(const std::vector<SchemaRow>& schema) {
  SchemaByName objects;
  for (const SchemaRow& object : schema)
    if (!object.is_internal())
      objects[{object.type == "table" ? "" : object.type, object.name}] = &object;
  return objects;
}

std::string statement_for(std::string_view verb, const SchemaRow& object) {
  std::string type = object.type;
  for (char& c : type) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return fmt::format("{} {} {}", verb, type, object.name);
}

// The leader creates a system table with the first request that needs it, which takes a step too.
std::int64_t steps_of_request(const TransactionEffect& effect) {
  const auto system_tables = [](const std::vector<SchemaRow>& schema) {
    return std::ranges::count_if(schema, &SchemaRow::is_system);
  };
  const std::int64_t created = system_tables(effect.new_schema) - system_tables(effect.old_schema);
  return effect.schema_steps - std::max<std::int64_t>(created, 0);
}

// Describes the change of the schema, and removes the row changes that it implies.
std::vector<std::string> describe_schema(TransactionEffect& effect) {
  const std::int64_t steps = steps_of_request(effect);
  const SchemaByName before = by_name(effect.old_schema);
  const SchemaByName after = by_name(effect.new_schema);
  std::vector<const SchemaRow*> dropped;
  std::vector<const SchemaRow*> created;
  std::vector<std::string> changes;
  for (const auto& [key, object] : before) {
    const auto now = after.find(key);
    if (now == after.end())
      dropped.push_back(object);
    else if (now->second->sql != object->sql)
      changes.push_back(statement_for("ALTER", *object));
  }
  for (const auto& [key, object] : after)
    if (!before.contains(key)) created.push_back(object);
  const auto rows_of = [&effect](const SchemaRow* object) {
    const auto found = std::ranges::find(effect.tables, object->name, &TableChange::table);
    return found == effect.tables.end() || object->type != "table"
               ? 0
               : std::max(found->rows_before, found->rows_after);
  };
  const bool is_rename = steps == 1 && dropped.size() == 1 && created.size() == 1 &&
                         dropped[0]->type == "table" && dropped[0]->root == created[0]->root &&
                         rows_of(dropped[0]) == rows_of(created[0]);
  if (is_rename)
    changes.insert(changes.begin(),
                   statement_for("ALTER", *dropped[0]) + " RENAME TO " + created[0]->name);
  for (const auto& [verb, objects] : {std::pair("DROP", &dropped), std::pair("CREATE", &created)})
    for (const SchemaRow* object : *objects) {
      const std::uint64_t rows = rows_of(object);
      if (!is_rename)
        changes.push_back(statement_for(verb, *object) +
                          (rows > 0 ? fmt::format(" ({} row{})", rows, rows == 1 ? "" : "s") : ""));
      if (object->type == "table")
        std::erase_if(effect.tables, [&](auto& change) { return change.table == object->name; });
    }
  // A load advances the cookie by one, like VACUUM and like one statement. It shows only if no
  // single statement has this effect.
  const auto is_table = [](const SchemaRow* each) { return each->type == "table"; };
  const auto is_virtual = [&](auto* each) { return is_table(each) && each->root == 0; };
  const bool is_one_statement = is_rename || std::ranges::any_of(dropped, is_virtual) ||
                                std::ranges::any_of(created, is_virtual) ||
                                (created.empty() ? std::ranges::count_if(dropped, is_table) <= 1
                                                 : created.size() == 1 && changes.size() == 1);
  const bool is_same = changes.empty() && effect.old_schema.size() == effect.new_schema.size();
  if (steps == 1 && !is_one_statement) changes.insert(changes.begin(), kLoadEvent);
  if (steps == 1 && changes.empty()) changes.emplace_back(kLoadOrVacuumEvent);
  if (steps > 1 && is_same) changes.emplace_back("schema changes that left the same definitions");
  return changes;
}

std::uint64_t rows_lost(const TableChange& change) {
  return change.rows_updated + change.rows_before - std::min(change.rows_before, change.rows_after);
}

std::string describe_rows(const TableChange& change) {
  std::string text = change.table + ": ";
  if (change.rows_after < change.rows_before)
    text += fmt::format("{} of {} rows deleted", change.rows_before - change.rows_after,
                        change.rows_before);
  else if (change.rows_after > change.rows_before)
    text += fmt::format("{} rows added to {}", change.rows_after - change.rows_before,
                        change.rows_before);
  else if (change.rows_updated > 0)
    return text + fmt::format("{} of {} rows updated", change.rows_updated, change.rows_before);
  else
    return text + fmt::format("rewritten, still {} rows", change.rows_before);
  return change.rows_updated > 0 ? text + fmt::format(", {} updated", change.rows_updated) : text;
}

class EventFinder final : public ReplayObserver {
 public:
  EventFinder(const ArchiveSource& source, const node::ArchiveHistory& history,
              const EventQuery& query, env::File& scratch,
              const std::function<void(const ArchiveEvent&)>& visit)
      : history_(history),
        query_(query),
        scratch_(scratch),
        visit_(visit),
        reader_(source.reader(), source.hooks()) {}

  Result<std::vector<std::string>> run() {
    std::vector<std::string> skipped;
    if (history_.bases.empty()) return skipped;
    done_ = history_.bases.front().last;
    for (const node::ObjectName& base : history_.bases)
      if (query_.since && base.time < *query_.since) done_ = base.last;
    end_ = query_.until ? done_ : node::state_index(*history_.tail());
    // The object after the last one that ends by `until` may begin before it.
    for (bool is_wanted = true; const node::ObjectName& log : history_.logs) {
      const bool ends_in_time = query_.until && log.time <= *query_.until;
      if (std::exchange(is_wanted, ends_in_time) || ends_in_time) end_ = std::max(end_, log.last);
    }
    std::string damage;
    while (done_ < end_) {
      const node::ObjectName* base = next_base();
      const LogIndex resumed = base == nullptr ? end_ : std::min(base->last, end_);
      if (resumed > done_)
        skipped.push_back(fmt::format("the events from index {} to {} are unknown: {}",
                                      done_.next().value, resumed.value, damage));
      done_ = std::max(done_, resumed);
      if (done_ == end_) break;
      const Status replayed = replay_from(*base);
      if (replayed) break;
      if (replayed.error().code != Errc::corrupt) return std::unexpected(replayed.error());
      damage = replayed.error().text;
    }
    return skipped;
  }

  Status before(const ReplayedTransaction& transaction) override {
    return tracker_->before(transaction);
  }

  Status after(const ReplayedTransaction& transaction) override {
    TRY_ASSIGN(TransactionEffect effect, tracker_->after(transaction));
    if ((query_.since && transaction.time < *query_.since) ||
        (query_.until && transaction.time > *query_.until))
      return {};
    std::vector<std::uint32_t> pages = transaction.pages;
    std::ranges::sort(pages);
    pages.erase(std::ranges::unique(pages).begin(), pages.end());
    ArchiveEvent event{.index = transaction.last,
                       .before = LOCKSTEP_BUG(event_before_too_early)
                                     ? transaction.first.prev().prev()
                                     : transaction.first.prev(),
                       .time = transaction.time,
                       .is_time_exact = is_time_exact_,
                       .bytes = pages.size() * wire::kPageSize,
                       .changes = describe_schema(effect),
                       .requests = transaction.requests};
    const auto is_mass = [this](const TableChange& each) {
      return each.rows_after - std::min(each.rows_before, each.rows_after) >= query_.rows_min ||
             sql::is_mass_change(rows_lost(each), each.rows_before, query_.rows_min);
    };
    if (event.changes.empty() && event.bytes < query_.bytes_min &&
        std::ranges::none_of(effect.tables, is_mass)) {
      report_omitted(event.index, effect.tables);
      return {};
    }
    std::ranges::sort(effect.tables, [](const TableChange& a, const TableChange& b) {
      return rows_lost(a) != rows_lost(b) ? rows_lost(a) > rows_lost(b) : a.table < b.table;
    });
    for (const TableChange& change : effect.tables)
      if (effect.schema_steps == 0 || rows_lost(change) > 0 ||
          change.rows_after > change.rows_before)
        event.changes.push_back(describe_rows(change));
    if (event.changes.empty()) event.changes.emplace_back("large transaction");
    visit_(event);
    return {};
  }

 private:
  void report_omitted(LogIndex commit, const std::vector<TableChange>& tables) const {
    std::uint64_t most = 0;
    bool adds_rows = false;
    for (const TableChange& change : tables) {
      most = std::max(most, rows_lost(change));
      adds_rows = adds_rows || change.rows_after > change.rows_before;
    }
    if (query_.on_omitted && (most > 0 || adds_rows)) query_.on_omitted(commit, most);
  }

  // The newest untried base that can reach `done_`, or else the first after it.
  const node::ObjectName* next_base() {
    const node::ObjectName* best = nullptr;
    for (const node::ObjectName& base : history_.bases)
      if (!tried_.contains(to_string(base)) && base.first >= unavailable_ &&
          (best == nullptr || base.last <= done_))
        best = &base;
    if (best != nullptr) tried_.insert(to_string(*best));
    return best;
  }

  Status replay_from(const node::ObjectName& base) {
    Replay replay(history_, reader_, scratch_);
    TRY(replay.copy_base(base));
    LogCursor log(history_, reader_, base.first, end_);
    const auto replay_to = [&](LogIndex end) -> Status {
      while (replay.at().index < end) {
        TRY(reader_.report({.phase = "replaying the log",
                            .done = replay.at().index - base.first,
                            .total = end_ - base.first}));
        const auto entry = log.next();
        if (!entry) unavailable_ = replay.at().index.next();
        if (!entry) return std::unexpected(entry.error());
        is_time_exact_ = entry->earliest == entry->time;
        TRY(replay.apply(*entry));
        done_ = std::max(done_, replay.at().index);
      }
      return {};
    };
    TRY(replay_to(done_));
    TRY(replay.verify());
    TRY(tracker_.emplace(scratch_).start());
    replay.observe(*this);
    return replay_to(end_);
  }

  const node::ArchiveHistory& history_;
  const EventQuery& query_;
  env::File& scratch_;
  const std::function<void(const ArchiveEvent&)>& visit_;
  ArchiveReader reader_;
  std::optional<TableTracker> tracker_;
  std::set<std::string> tried_;
  LogIndex done_;  // The events up to here have been visited or skipped.
  LogIndex end_;
  LogIndex unavailable_;  // An entry that no intact object has.
  bool is_time_exact_ = true;
};

}  // namespace

bool may_replace_database(TransactionEffect effect) {
  const std::vector<std::string> changes = describe_schema(effect);
  return !changes.empty() && (changes[0] == kLoadEvent || changes[0] == kLoadOrVacuumEvent);
}

Result<std::vector<std::string>> list_events(
    const ArchiveSource& source, const node::ArchiveHistory& history, const EventQuery& query,
    env::File& scratch, const std::function<void(const ArchiveEvent&)>& visit) {
  return EventFinder(source, history, query, scratch, visit).run();
}

}  // namespace lockstep::restore
