#include "sim/apptest/app/clients/race.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <ranges>
#include <string_view>
#include <utility>

#include "api/hrana/baton.h"

namespace lockstep::sim {
namespace {

// Of one client. The oldest are dropped.
constexpr std::size_t kOpenReadsMax = 16;
// A write is taken to wait for at most this many later requests.
constexpr std::size_t kWaitedRequestsMax = 200;

using Requests = std::vector<const RequestRecord*>;
// A client's reads that a write may still depend on, once for each table. `other` is the first
// change by another client after the read.
using OpenReads = std::deque<Race>;

bool tries_to_change(const RequestRecord& request) {
  return !request.access.writes.empty() &&
         (request.changes_rows || request.result.contains("constraint"));
}

bool can_race(const RequestRecord& request) {
  return request.turn != 0 && !request.only_describes && !request.is_claim && !is_routine(request);
}

bool is_plain_read(const RequestRecord& request) {
  return request.outcome == check::Outcome::ok && request.access.writes.empty() &&
         !request.access.reads.empty();
}

// `other` was sent after `late`, and its client got the response first.
bool overtakes(const RequestRecord& other, const RequestRecord& late) {
  return other.turn > late.turn && std::max(other.turn, other.late_turn) < late.late_turn;
}

bool may_share_transaction(const RequestRecord& read, const RequestRecord& write) {
  return is_in_transaction(read) && is_in_transaction(write) &&
         (write.transaction == 0 || read.transaction == write.transaction);
}

// A commit that names none of the read's tables counts only if the comparison confirms it.
bool counts_as_change(RowsChanged answer, bool names_table) {
  return answer == RowsChanged::yes || (answer == RowsChanged::unknown && names_table);
}

void note_write(const RequestRecord& write, OpenReads& reads, std::optional<Race>& best) {
  for (Race& race : reads) {
    if (race.other == nullptr || may_share_transaction(*race.first, write)) continue;
    if (race.write != nullptr && !write.access.writes.contains(race.table)) continue;
    race.write = &write;
    if (writes_its_table(race)) race.missed = nullptr;
    if (!best || writes_its_table(race) || !writes_its_table(*best)) best = race;
  }
  // Later writes are taken to depend on later reads, once this one has used up a read. The
  // exception is a write to the table that was read, later in the same transaction.
  std::erase_if(reads, [&write](const Race& race) {
    const bool may_follow =
        race.write != nullptr && race.missed == nullptr && is_in_transaction(write);
    return (race.other != nullptr && !may_follow) || write.access.writes.contains(race.table);
  });
}

void note_request(const RequestRecord& request, OpenReads& reads, Races& found) {
  std::erase_if(reads, [&request](const Race& race) {
    return race.write != nullptr && !may_share_transaction(*race.write, request);
  });
  // A write that reads the table itself does not depend on an earlier read, and a client that reads
  // the table after a change is taken to have seen that change.
  std::erase_if(reads, [&request](const Race& race) {
    return request.access.reads.contains(race.table) &&
           (race.other != nullptr || !request.access.writes.empty() ||
            race.first->content == request.content);
  });
  for (Race& race : reads)
    if (race.other != nullptr && request.changes_no_row &&
        request.access.writes.contains(race.table))
      race.missed = &request;
  if (tries_to_change(request)) note_write(request, reads, found.stale_write);
  if (!is_plain_read(request)) return;
  for (const std::string& table : request.access.reads)
    reads.push_back({.first = &request, .table = table});
  while (reads.size() > kOpenReadsMax) reads.pop_front();
}

void note_commit(const RequestRecord& change, std::map<ClientId, OpenReads>& clients,
                 const RowComparison& compare, RaceSearch search, Races& found) {
  std::vector<Race*> candidates;
  std::vector<const RequestRecord*> requests;
  for (auto& [client, reads] : clients) {
    for (Race& race : reads) {
      if (client == change.client || race.other != nullptr ||
          (search == RaceSearch::named_tables && !change.published.contains(race.table)))
        continue;
      candidates.push_back(&race);
      requests.push_back(race.first);
    }
  }
  if (candidates.empty()) return;
  const std::vector<RowsChanged> answers = compare(requests, change.committed_at);
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    Race& race = *candidates[i];
    const bool names_table = change.published.contains(race.table);
    if (!counts_as_change(answers[i], names_table)) continue;
    race.other = &change;
    race.is_indirect = !names_table;
    race.is_about_rows = answers[i] == RowsChanged::yes;
    if (overtakes(change, *race.first)) found.late_response = race;
  }
}

// The position of the last commit below `index` that was sent after the write at `position` and
// before its client's next request. Returns `position` if there is none.
std::size_t last_commit_ahead(const Journal& journal, std::size_t position, std::uint64_t index) {
  const std::size_t end = std::min(journal.size(), position + kWaitedRequestsMax);
  std::size_t last = position;
  for (std::size_t i = position + 1; i < end && journal[i].client != journal[position].client; ++i)
    if (journal[i].committed_at > 0 && journal[i].committed_at < index) last = i;
  return last;
}

// The journal is in the order of arrival, but a write waits while another transaction has the
// writer. This moves each write behind the commits that the log has before its own.
std::vector<const RequestRecord*> in_order_of_effect(const Journal& journal) {
  std::map<std::uint64_t, std::uint64_t> indexes;  // By transaction.
  for (const RequestRecord& request : journal) {
    if (request.transaction == 0) continue;
    // An empty commit has no index. It takes the one that its entry would have had.
    if (request.may_commit_empty) indexes[request.transaction] = request.sent_after + 1;
    if (request.committed_at > 0) indexes[request.transaction] = request.committed_at;
  }
  std::multimap<std::pair<std::size_t, std::uint64_t>, const RequestRecord*> ordered;
  for (std::size_t i = 0; i < journal.size(); ++i) {
    const RequestRecord& request = journal[i];
    const std::uint64_t index = std::max(request.committed_at, indexes[request.transaction]);
    const std::size_t position =
        request.access.writes.empty() ? i : last_commit_ahead(journal, i, index);
    ordered.emplace(std::pair(position, index), &request);
  }
  const auto requests = std::views::values(ordered);
  return {requests.begin(), requests.end()};
}

// The newest write whose response was overtaken by a request that used its table.
std::optional<Race> find_late_write(const Journal& journal) {
  for (auto late = journal.rbegin(); late != journal.rend(); ++late) {
    for (auto other = late.base(); other != journal.end() && other->turn < late->late_turn;
         ++other) {
      auto table = common_table(late->published, other->published);
      if (!table) table = common_table(late->published, other->access.reads);
      if (table && !other->only_describes && !other->is_claim &&
          other->outcome == check::Outcome::ok && overtakes(*other, *late))
        return Race{.first = &*late, .other = &*other, .table = *table};
    }
  }
  return std::nullopt;
}

bool repeats(const RequestRecord& request, const RequestRecord& earlier) {
  return request.sql == earlier.sql && request.arguments == earlier.arguments;
}

// Follows one client for find_split_read().
struct Reader {
  std::deque<Race> earlier;  // One for each read. `other` is the first commit that changed it.
  std::deque<const RequestRecord*> later;  // Its requests that are still to come.

  void pass(const RequestRecord& request) {
    later.pop_front();
    std::erase_if(earlier, [&request](const Race& race) {
      return !request.access.writes.empty() || repeats(request, *race.first);
    });
    if (is_plain_read(request)) earlier.push_back({.first = &request, .table = ""});
    if (earlier.size() > kOpenReadsMax) earlier.pop_front();
  }

  // Its next reads that see a commit of this moment, up to one that repeats an earlier read.
  [[nodiscard]] Requests next_reads() const {
    Requests reads;
    for (const RequestRecord* request : later | std::views::take(kOpenReadsMax)) {
      const auto is_repeated = [request](const Race& race) {
        return repeats(*request, *race.first);
      };
      const auto has_snapshot = [request](const Race& race) {
        return may_share_transaction(*race.first, *request);
      };
      if (!request->access.writes.empty() || std::ranges::any_of(earlier, is_repeated)) break;
      if (is_plain_read(*request) && std::ranges::none_of(earlier, has_snapshot))
        reads.push_back(request);
    }
    return reads;
  }
};

// The reads whose results the commit has or may have changed, by their IDs.
std::map<std::uint64_t, RowsChanged> changed_reads(const RequestRecord& change,
                                                   const std::map<ClientId, Reader>& readers,
                                                   const RowComparison& compare,
                                                   RaceSearch search) {
  Requests reads;
  for (const auto& [client, reader] : readers) {
    const Requests next = reader.next_reads();
    if (client == change.client || reader.earlier.empty() || next.empty()) continue;
    for (const Race& race : reader.earlier)
      if (race.other == nullptr) reads.push_back(race.first);
    reads.insert(reads.end(), next.begin(), next.end());
  }
  const auto names_table = [&change](const RequestRecord* read) {
    return common_table(read->access.reads, change.published).has_value();
  };
  if (search == RaceSearch::named_tables) std::erase_if(reads, std::not_fn(names_table));
  std::map<std::uint64_t, RowsChanged> changed;
  if (reads.empty()) return changed;
  const std::vector<RowsChanged> answers = compare(reads, change.committed_at);
  for (std::size_t i = 0; i < reads.size(); ++i)
    if (counts_as_change(answers[i], names_table(reads[i])))
      changed.emplace(reads[i]->id, answers[i]);
  return changed;
}

void note_split_reads(const RequestRecord& change, std::map<ClientId, Reader>& readers,
                      const RowComparison& compare, RaceSearch search,
                      std::optional<Race>& newest) {
  const auto changed = changed_reads(change, readers, compare, search);
  for (Reader& reader : readers | std::views::values) {
    const Requests next = reader.next_reads();
    const auto second = std::ranges::find_if(
        next, [&changed](const RequestRecord* read) { return changed.contains(read->id); });
    for (Race& race : reader.earlier) {
      if (const auto own = changed.find(race.first->id); own != changed.end()) {
        race.other = &change;
        const auto named = common_table(race.first->access.reads, change.published);
        race.table = named.value_or(*race.first->access.reads.begin());
        race.is_indirect = !named;
        race.is_about_rows = own->second == RowsChanged::yes;
      }
      if (race.other == nullptr || second == next.end()) continue;
      newest = race;
      newest->second_read = *second;
    }
  }
}

// The requests that changed rows in the transaction that `commit` ends, oldest first. The batons
// link the requests of a transaction that has no ID.
Requests writes_committed_by(const Journal& journal, const RequestRecord& commit) {
  Requests writes;
  std::string_view baton = commit.baton;
  for (const RequestRecord& request : journal | std::views::reverse) {
    if (request.id > commit.id) continue;
    const bool is_linked =
        api::hrana::was_issued_in_transaction(baton) && request.next_baton == baton;
    if (is_linked) baton = request.baton;
    if (request.changes_rows && request.place &&
        (&request == &commit || is_linked ||
         (request.transaction != 0 && request.transaction == commit.transaction)))
      writes.push_back(&request);
  }
  std::ranges::reverse(writes);
  return writes;
}

}  // namespace

bool writes_its_table(const Race& race) {
  return race.write->access.writes.contains(race.table);
}

// A transaction has no ID if it began with SAVEPOINT, or once a request of it was sent again.
bool is_in_transaction(const RequestRecord& request) {
  return request.transaction != 0 || api::hrana::was_issued_in_transaction(request.baton);
}

Races find_races(const Journal& journal, const RowComparison& compare, RaceSearch search) {
  std::map<ClientId, OpenReads> clients;
  Races found;
  for (const RequestRecord* const each : in_order_of_effect(journal)) {
    const RequestRecord& request = *each;
    if (!can_race(request)) continue;
    note_request(request, clients[request.client], found);
    if (request.committed_at > 0) note_commit(request, clients, compare, search, found);
  }
  if (!found.late_response) found.late_response = find_late_write(journal);
  return found;
}

std::optional<Race> find_split_read(const Journal& journal, const RowComparison& compare,
                                    RaceSearch search) {
  Requests requests = in_order_of_effect(journal);
  std::erase_if(requests, [](const RequestRecord* request) { return !can_race(*request); });
  std::map<ClientId, Reader> readers;
  for (const RequestRecord* request : requests) readers[request->client].later.push_back(request);
  std::optional<Race> newest;
  for (const RequestRecord* request : requests) {
    readers[request->client].pass(*request);
    if (request->committed_at > 0) note_split_reads(*request, readers, compare, search, newest);
  }
  return newest;
}

void find_cause(const Journal& journal, const CommitHistory& history, Race& race) {
  if (!race.first->published.empty()) return;
  const Requests writes = writes_committed_by(journal, *race.other);
  const std::vector<RequestStatement> statements = statements_of(writes);
  std::optional<RequestStatement> cause =
      history.first_change(*race.first, statements, race.other->committed_at);
  for (const RequestStatement& each : statements) {
    SqlAccess access;
    access.add(each.statement.sql);
    if (!cause && access.writes.contains(race.table)) cause = each;
  }
  if (cause) {
    race.cause = cause->request;
    if (race.cause->access.work_count > 1) race.cause_sql = statement_text(cause->statement);
    return;
  }
  const auto found = std::ranges::find_if(writes, [&race](const RequestRecord* each) {
    return each->access.writes.contains(race.table);
  });
  if (found != writes.end()) race.cause = *found;
}

}  // namespace lockstep::sim
