#include "sim/features/archive/inspection_oracle.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <set>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "restore/archive/archive_restore.h"
#include "restore/archive/events.h"
#include "restore/archive/first_loss.h"
#include "restore/archive/later_commits.h"
#include "restore/archive/verify.h"
#include "sim/machine/store/memory_store.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/sqlite_file.h"
#include "sql/util/sql_text.h"

namespace lockstep::sim {
namespace {

constexpr Rule kWrongInspection = "archive is described wrongly";
// Each index costs a restore, so only this many are compared at a time.
constexpr std::uint64_t kInspectedIndexes = 12;
constexpr std::size_t kInspectedBytesMax = 1U << 20U;

struct InspectedState {
  std::uint64_t page_sum = 0;
  std::map<std::string, std::uint64_t> rows;  // Of each table that has pages of its own.
  // Hashes of the pages of Lockstep's tables, and of all other objects and the version numbers.
  std::uint64_t system_hash = 0;
  std::uint64_t users_hash = 0;
};

class Inspection {
 public:
  Inspection(const std::map<std::string, std::string_view>& objects, Rng rng) : rng_(rng) {
    std::vector<std::string> names;
    for (const auto& [name, bytes] : objects) {
      store_.objects["a/" + name] = bytes;
      names.push_back(name);
    }
    history_ = node::read_catalog(names).at(0);
  }

  // Whether the history is one unbroken range, and so has something to inspect.
  [[nodiscard]] bool is_whole() const {
    const auto ranges = history_.ranges();
    return ranges.size() == 1 && ranges[0].first == history_.bases.front().last &&
           ranges[0].last == node::state_index(*history_.tail()) &&
           ranges[0].first < ranges[0].last &&
           std::ranges::all_of(
               history_.bases,
               [this](const node::ObjectName& base) {
                 return history_.parts_of(base).has_value();
               });
  }

  // These return what is wrong, or "".
  std::string check_events() {
    std::vector<restore::ArchiveEvent> events;
    const auto skipped = restore::list_events(
        source_, history_, {.bytes_min = 0}, scratch_,
        [&events](const restore::ArchiveEvent& event) { events.push_back(event); });
    if (!skipped) return "listing its events failed: " + skipped.error().text;
    if (!skipped->empty()) return "it is intact, but " + skipped->front();
    const node::RestorableRange range = history_.ranges()[0];
    const LogIndex first{rng_.between(range.first.value, range.last.value - 1)};
    const LogIndex last = std::min(range.last, LogIndex{first.value + kInspectedIndexes});
    for (LogIndex index = first; index <= last; index = index.next()) {
      if (const Status read = read_state(index); !read) return read.error().text;
      // Comparing the events of a larger database would be too slow.
      if (scratch_.bytes.size() > kInspectedBytesMax && excluded("inspection of large archives"))
        return "";
    }
    for (LogIndex index = first.next(); index <= last; index = index.next()) {
      const auto event = std::ranges::find(events, index, &restore::ArchiveEvent::index);
      if (event == events.end() && states_[index].page_sum != states_[index.prev()].page_sum)
        return fmt::format("entry {} changed the database, but is no event", index.value);
      if (event == events.end()) continue;
      if (const std::string wrong = check_event(*event); !wrong.empty())
        return fmt::format("the event of entry {} is \"{}\", but {}", index.value,
                           fmt::join(event->changes, "; "), wrong);
    }
    const std::string wrong = check_first_loss(first, last);
    return wrong.empty() ? check_later_commits(first, last) : wrong;
  }

  std::string check_verification() {
    const node::ObjectName& base = history_.bases.back();
    const auto verify = [&] { return restore::verify_archive(source_, "", base.time, scratch_); };
    const auto intact = verify();
    if (!intact) return "its verification failed: " + intact.error().text;
    if (!intact->problems.empty()) return "it is intact, but " + intact->problems.front();
    if (const LogIndex end = node::state_index(*history_.tail()); intact->newest.index != end)
      return fmt::format("it ends at index {}, but was verified up to index {}", end.value,
                         intact->newest.index.value);
    const std::vector<node::ObjectName> parts = history_.parts_of(base).value();
    if (parts.empty()) return "";
    const std::string victim = "a/" + to_string(parts[rng_.below(parts.size())]);
    std::string bytes(store_.objects.at(victim));
    bytes.back() ^= 1;
    const std::string_view original = std::exchange(store_.objects[victim], bytes);
    const auto damaged = verify();
    store_.objects[victim] = original;
    if (damaged && !damaged->problems.empty()) return "";
    return fmt::format("a flipped bit in {} is not reported as a problem", victim);
  }

 private:
  Status read_state(LogIndex index) {
    if (states_.contains(index)) return {};
    const auto restored =
        restore::restore_from_archive(source_, {.point = {.index = index}}, scratch_);
    if (!restored)
      return fail(Errc::corrupt, fmt::format("a restore to index {} failed: {}", index.value,
                                             restored.error().text));
    InspectedState& state = states_[index];
    state.page_sum = restored->database.state.page_sum;
    SqliteFile file(scratch_.bytes);
    for (const auto& table :
         file.rows("SELECT name, format('\"%w\"', name) FROM sqlite_schema WHERE type = 'table' "
                   "AND rootpage > 0 AND name NOT GLOB 'sqlite_*'"))
      state.rows[table[0]] = std::stoull(file.rows("SELECT count(*) FROM " + table[1]).at(0).at(0));
    for (const auto& page :
         file.rows("SELECT name GLOB 'sqlite_lockstep_*', pageno FROM dbstat WHERE pageno > 1")) {
      std::uint64_t& hash = page[0] == "1" ? state.system_hash : state.users_hash;
      const std::size_t offset = (std::stoull(page[1]) - 1) * wire::kPageSize;
      hash = hash64(std::string_view(scratch_.bytes).substr(offset, wire::kPageSize), hash);
    }
    for (const auto& numbers :
         file.rows("SELECT * FROM pragma_schema_version, pragma_user_version, "
                   "pragma_application_id"))
      for (const std::string& number : numbers) state.users_hash = hash64(number, state.users_hash);
    return {};
  }

  // An entry that changes the number of a table's rows must be counted, and one that changes only
  // Lockstep's tables must not.
  std::string check_later_commits(LogIndex first, LogIndex last) {
    const auto found = restore::examine_later_commits(source_, history_, first, last, {}, scratch_);
    if (!found) return "counting its commits failed: " + found.error().text;
    std::uint64_t least = 0;
    std::uint64_t most = 0;
    for (LogIndex index = first.next(); index <= last; index = index.next()) {
      const InspectedState& before = states_[index.prev()];
      const InspectedState& after = states_[index];
      const bool is_system_only =
          before.users_hash == after.users_hash && before.system_hash != after.system_hash;
      if (before.rows != after.rows) ++least;
      if (before.page_sum != after.page_sum && !is_system_only) ++most;
    }
    if (least <= found->commits && found->commits <= most) return "";
    return fmt::format(
        "users made {} to {} commits between the indexes {} and {}, but {} are counted", least,
        most, first.value, last.value, found->commits);
  }

  std::string check_event(const restore::ArchiveEvent& event) {
    if (event.before >= event.index) return "it does not follow its index before";
    if (event.before >= history_.bases.front().last) {
      if (const Status read = read_state(event.before); !read) return read.error().text;
      if (states_[event.before].page_sum != states_[event.index.prev()].page_sum)
        return fmt::format("index {} is not the state just before it", event.before.value);
    }
    const auto& before = states_[event.index.prev()].rows;
    const auto& after = states_[event.index].rows;
    const auto names = [&event](const std::string& verb, const std::string& table) {
      return std::ranges::any_of(event.changes, [&](const std::string& change) {
        return change == verb + table || change.starts_with(verb + table + " (") ||
               (change.contains(" RENAME TO ") && change.contains(table));
      });
    };
    std::set<std::string> expected;
    for (const auto& [table, rows] : before) {
      const auto now = after.find(table);
      if (now == after.end() && !names("DROP TABLE ", table)) return "it dropped " + table;
      if (now == after.end() || now->second == rows) continue;
      expected.insert(
          now->second < rows
              ? fmt::format("{}: {} of {} rows deleted", table, rows - now->second, rows)
              : fmt::format("{}: {} rows added to {}", table, now->second - rows, rows));
    }
    for (const auto& [table, rows] : after)
      if (!before.contains(table) && !names("CREATE TABLE ", table)) return "it created " + table;
    std::set<std::string> listed;
    for (const std::string& change : event.changes)
      if (change.contains(" rows deleted") || change.contains(" rows added to "))
        listed.insert(change.substr(0, change.find(',', change.rfind(" rows "))));
    if (listed == expected) return "";
    return fmt::format("the numbers of rows changed like this: {}", fmt::join(expected, "; "));
  }

  std::string check_first_loss(LogIndex first, LogIndex last) {
    const auto& tables = states_[first].rows;
    if (tables.empty()) return "";
    const std::string& table =
        std::next(tables.begin(), static_cast<std::ptrdiff_t>(rng_.below(tables.size())))->first;
    const auto found = restore::index_before_first_loss(source_, history_, first, last,
                                                        {sql::to_lower(table)}, scratch_);
    if (!found) return "the search for a loss of rows failed: " + found.error().text;
    if (*found < first || *found > last)
      return fmt::format("the search for a loss of rows from index {} to {} gave index {}",
                         first.value, last.value, found->value);
    for (LogIndex index = first.next(); index <= *found; index = index.next()) {
      const auto now = states_[index].rows.find(table);
      if (now == states_[index].rows.end() || now->second < states_[index.prev()].rows.at(table))
        return fmt::format("{} lost rows in entry {}, but is said to keep them until index {}",
                           table, index.value, found->value);
    }
    return "";
  }

  Rng rng_;
  MemoryStore store_;
  const restore::ArchiveSource source_{.store = store_, .prefix = "a/"};
  MemoryFile scratch_;
  node::ArchiveHistory history_;
  std::map<LogIndex, InspectedState> states_;
};

}  // namespace

void check_inspection(Violations& violations, TimePoint now,
                      const std::map<std::string, std::string_view>& objects, Rng rng) {
  const auto is_intact = [](const auto& object) {
    return node::decode_object(object.first, object.second).has_value();
  };
  if (!std::ranges::all_of(objects, is_intact) && excluded("damaged archives")) return;
  Inspection inspection(objects, rng);
  if (!inspection.is_whole() && excluded("inspection of histories that are not one range")) return;
  violations.judged(kWrongInspection);
  std::string wrong = inspection.check_events();
  if (wrong.empty()) wrong = inspection.check_verification();
  if (wrong.empty()) return;
  const std::string& name = objects.begin()->first;
  violations.report(now, kWrongInspection,
                    fmt::format("history {}: {}", name.substr(0, name.find('/')), wrong));
}

}  // namespace lockstep::sim
