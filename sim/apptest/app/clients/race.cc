#include "sim/apptest/app/clients/race.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <ranges>
#include <utility>

#include "api/hrana/baton.h"
#include "sim/check/history/printable.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kRaceColumnWidth = 54;
constexpr std::size_t kRaceRequestsShown = 6;
// Of one client. The oldest are dropped.
constexpr std::size_t kOpenReadsMax = 16;
// A write is taken to wait for at most this many later requests.
constexpr std::size_t kWaitedRequestsMax = 200;

// A client's reads that a write may still depend on, once for each table. `other` is the first
// change by another client after the read.
using OpenReads = std::deque<Race>;

bool tries_to_change(const RequestRecord& request) {
  return !request.access.writes.empty() &&
         (request.changes_rows || request.result.contains("constraint"));
}

bool writes_its_table(const Race& race) {
  return race.write->access.writes.contains(race.table);
}

// `other` was sent after `late`, and its client got the response first.
bool overtakes(const RequestRecord& other, const RequestRecord& late) {
  return other.turn > late.turn && std::max(other.turn, other.late_turn) < late.late_turn;
}

// A transaction has no ID if it began with SAVEPOINT, or once a request of it was sent again.
bool is_in_transaction(const RequestRecord& request) {
  return request.transaction != 0 || api::hrana::was_issued_in_transaction(request.baton);
}

bool may_share_transaction(const RequestRecord& read, const RequestRecord& write) {
  return is_in_transaction(read) && is_in_transaction(write) &&
         (write.transaction == 0 || read.transaction == write.transaction);
}

void note_write(const RequestRecord& write, OpenReads& reads, std::optional<Race>& best) {
  for (Race& race : reads) {
    if (race.other == nullptr || may_share_transaction(*race.first, write)) continue;
    race.write = &write;
    if (writes_its_table(race)) race.missed = nullptr;
    if (!best || writes_its_table(race) || !writes_its_table(*best)) best = race;
  }
  // Later writes are taken to depend on later reads, once this one has used up a read.
  std::erase_if(reads, [&write](const Race& race) {
    return race.other != nullptr || write.access.writes.contains(race.table);
  });
}

void note_request(const RequestRecord& request, OpenReads& reads, Races& found) {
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
  if (request.outcome != check::Outcome::ok || !request.access.writes.empty()) return;
  for (const std::string& table : request.access.reads)
    reads.push_back({.first = &request, .table = table});
  while (reads.size() > kOpenReadsMax) reads.pop_front();
}

void note_commit(const RequestRecord& change, std::map<ClientId, OpenReads>& clients,
                 const RowComparison& compare, Races& found) {
  std::vector<Race*> candidates;
  std::vector<const RequestRecord*> requests;
  for (auto& [client, reads] : clients) {
    for (Race& race : reads) {
      if (client == change.client || race.other != nullptr ||
          !change.published.contains(race.table))
        continue;
      candidates.push_back(&race);
      requests.push_back(race.first);
    }
  }
  if (candidates.empty()) return;
  const std::vector<RowsChanged> answers = compare(requests, change.committed_at);
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    if (answers[i] == RowsChanged::no) continue;
    Race& race = *candidates[i];
    race.other = &change;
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
  for (const RequestRecord& request : journal)
    if (request.transaction != 0 && request.committed_at > 0)
      indexes[request.transaction] = request.committed_at;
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
      if (table && !other->only_describes && other->outcome == check::Outcome::ok &&
          overtakes(*other, *late))
        return Race{.first = &*late, .other = &*other, .table = *table};
    }
  }
  return std::nullopt;
}

std::string outcome_in_race(const RequestRecord& request) {
  return (request.returned.empty() ? request.result : request.returned) + request_effect(request);
}

std::string stale_write_remedy(const Race& race) {
  if (!writes_its_table(race))
    return "check the condition again in the statement or transaction that writes";
  const bool inserts =
      race.write->sql.starts_with("INSERT") || race.write->sql.starts_with("insert");
  const char* remedy = inserts ? "put the check and the insert into one transaction"
                               : "put the read and the write into one transaction";
  // The source may have the read inside its transaction's block, while the driver sends no BEGIN.
  if (is_in_transaction(*race.write) && !is_in_transaction(*race.first))
    remedy =
        "the write's transaction began only after the read, which also happens with an implicit "
        "BEGIN and at READ_COMMITTED. Begin it or take its lock before the read";
  else if (is_in_transaction(*race.first))
    remedy = "the read's transaction did not include the write. Keep it open for the write";
  return fmt::format("{}, or {}", remedy,
                     inserts ? "use a UNIQUE constraint with ON CONFLICT"
                             : "make the write conditional on what was read");
}

std::string stale_read_text(const Race& race) {
  return fmt::format("Client {} read {} {} in {}, client {} changed {} in {}", race.first->client,
                     race.is_about_rows ? "rows of" : "the table", race.table,
                     request_name(*race.first), race.other->client,
                     race.is_about_rows ? "them" : "it", request_name(*race.other));
}

std::string late_response_advice(const Race& race) {
  const std::string events =
      race.first->published.empty()
          ? stale_read_text(race)
          : fmt::format("Client {} changed the table {} in {}, client {} then {} it in {}",
                        race.first->client, race.table, request_name(*race.first),
                        race.other->client, race.other->published.empty() ? "read" : "changed",
                        request_name(*race.other));
  return fmt::format(
      "A response arrived after a newer one; if the application keeps results, as in a cache, hold "
      "a "
      "lock from the request to the store, or store only if no other write came in between. {}, "
      "and "
      "client {} got its response first.",
      events, race.other->client);
}

std::string missed_write_advice(const Race& race) {
  return fmt::format(
      "Two clients raced; check how many rows the conditional write changed, and {} if the count "
      "is 0. {}, and the write in {} changed no row, but client {} still wrote in {}.",
      is_in_transaction(*race.missed) ? "roll back and read again" : "stop or read again",
      stale_read_text(race), request_name(*race.missed), race.write->client,
      request_name(*race.write));
}

// Drops the requests that are farthest from the change first, but none that the advice names.
void shorten_race(const Race& race, std::deque<const RequestRecord*>& shown) {
  const std::set<std::uint64_t> named = race_requests(race);
  for (std::size_t i = shown.size() - 1; i-- > 1 && shown.size() > kRaceRequestsShown;)
    if (shown[i]->id > race.other->id && !named.contains(shown[i]->id))
      shown.erase(shown.begin() + static_cast<std::ptrdiff_t>(i));
  while (shown.size() > kRaceRequestsShown)
    shown.erase(std::ranges::find_if(
        shown, [&named](const RequestRecord* each) { return !named.contains(each->id); }));
}

}  // namespace

Races find_races(const Journal& journal, const RowComparison& compare) {
  std::map<ClientId, OpenReads> clients;
  Races found;
  for (const RequestRecord* const each : in_order_of_effect(journal)) {
    const RequestRecord& request = *each;
    if (request.turn == 0 || request.only_describes || is_routine(request)) continue;
    note_request(request, clients[request.client], found);
    if (request.committed_at > 0) note_commit(request, clients, compare, found);
  }
  if (!found.late_response) found.late_response = find_late_write(journal);
  return found;
}

std::string race_advice(const Race& race) {
  if (race.write == nullptr) return check::printable(late_response_advice(race));
  if (race.missed != nullptr) return check::printable(missed_write_advice(race));
  return check::printable(fmt::format(
      "Two clients raced; {}. {}, and client {} then wrote in {} without reading again.{}",
      stale_write_remedy(race), stale_read_text(race), race.write->client,
      request_name(*race.write),
      race.write->id < race.other->id
          ? " That write was sent before the change committed, but took effect after it."
          : ""));
}

std::set<std::uint64_t> race_requests(const Race& race) {
  std::set<std::uint64_t> ids;
  for (const RequestRecord* request : {race.first, race.other, race.missed, race.write})
    if (request != nullptr) ids.insert(request->id);
  return ids;
}

std::vector<std::string> race_lines(const Journal& journal, const Race& race) {
  const bool is_late = race.write == nullptr;
  std::deque<const RequestRecord*> shown;
  for (const RequestRecord& request : journal)
    if (request.turn >= race.first->turn && request.place &&
        (&request == race.other || !is_routine(request)) &&
        request.turn <=
            (is_late ? race.first->late_turn : std::max(race.write->turn, race.other->turn)) &&
        (request.client == race.first->client || request.client == race.other->client))
      shown.push_back(&request);
  const std::size_t all = shown.size();
  shorten_race(race, shown);
  std::vector<std::string> lines{
      fmt::format("race ({} of {} requests of the two clients):", shown.size(), all),
      fmt::format("{:8}{:{}}client {}", "", fmt::format("client {}", race.first->client),
                  kRaceColumnWidth, race.other->client)};
  const auto add = [&](const RequestRecord& request, bool has_number, const std::string& text) {
    const std::size_t indent = request.client == race.first->client ? 0 : kRaceColumnWidth;
    lines.push_back(check::printable(fmt::format(
        "{:>6}  {:{}}{}", has_number ? place_text(*request.place) : "", "", indent, text)));
  };
  for (const RequestRecord* request : shown) {
    add(*request, true, request_sql(*request));
    const std::string outcome = "  -> " + outcome_in_race(*request);
    if (request != race.first)
      add(*request, false, outcome);
    else
      add(*request, false,
          is_late ? "  (executed, but the response is held)"
                  : outcome + "  <- this read goes stale");
  }
  if (is_late)
    add(*race.first, true,
        "  -> " + outcome_in_race(*race.first) + "  <- the response arrives only now");
  return lines;
}

}  // namespace lockstep::sim
