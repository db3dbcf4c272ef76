#include "sim/app/clients/race.h"

#include <fmt/format.h>

#include <cstddef>
#include <deque>
#include <map>

#include "sim/check/history/printable.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kRaceColumnWidth = 54;
constexpr std::size_t kRaceRequestsShown = 6;

// For each table, a client's newest read, and the first change by another client after it.
using ReadTables = std::map<std::string, Race>;

bool tries_to_change(const RequestRecord& request) {
  return !request.access.writes.empty() &&
         (request.changes_rows || request.result.contains("constraint"));
}

bool writes_its_table(const Race& race) {
  return race.write->access.writes.contains(race.table);
}

void note_write(const RequestRecord& write, ReadTables& tables, std::optional<Race>& best) {
  for (auto& [table, race] : tables) {
    const bool is_protected = write.transaction != 0 && race.read->transaction == write.transaction;
    if (race.change == nullptr || is_protected) continue;
    race.write = &write;
    if (!best || writes_its_table(race) || !writes_its_table(*best)) best = race;
  }
  // Later writes are taken to depend on later reads, once this one has used up a read.
  std::erase_if(tables, [&write](const auto& each) {
    return each.second.change != nullptr || write.access.writes.contains(each.first);
  });
}

std::string outcome_in_race(const RequestRecord& request, const Race& race) {
  std::string text = request.returned.empty() ? request.result : request.returned;
  if (request.committed_at > 0)
    text += fmt::format(", committed at index {}", request.committed_at);
  if (&request == race.read) text += "  <- this read goes stale";
  return text;
}

}  // namespace

std::optional<Race> find_race(const Journal& journal) {
  std::map<ClientId, ReadTables> clients;
  std::optional<Race> best;
  for (const RequestRecord& request : journal) {
    if (request.turn == 0) continue;
    ReadTables& own = clients[request.client];
    // A write that reads the table itself does not depend on the earlier read.
    for (const std::string& table : request.access.reads) own.erase(table);
    if (tries_to_change(request)) note_write(request, own, best);
    if (request.outcome == check::Outcome::ok && request.access.writes.empty())
      for (const std::string& table : request.access.reads)
        own[table] = {.read = &request, .table = table};
    if (request.committed_at == 0) continue;
    for (auto& [client, tables] : clients)
      for (auto& [table, race] : tables)
        if (client != request.client && race.change == nullptr && request.published.contains(table))
          race.change = &request;
  }
  return best;
}

std::string race_advice(const Race& race) {
  const char* remedy =
      "put the read and the write into one transaction, or make the write conditional on what was "
      "read";
  if (!writes_its_table(race))
    remedy = "check the condition again in the statement or transaction that writes";
  else if (race.write->sql.starts_with("INSERT") || race.write->sql.starts_with("insert"))
    remedy =
        "put the check and the insert into one transaction, or use a UNIQUE constraint with ON "
        "CONFLICT";
  return check::printable(fmt::format(
      "Two clients raced; {}. Client {} read the table {} in {}, client {} changed it in {}, and "
      "client {} then wrote in {} without reading it again.",
      remedy, race.read->client, race.table, request_name(*race.read), race.change->client,
      request_name(*race.change), race.write->client, request_name(*race.write)));
}

std::vector<std::string> race_lines(const Journal& journal, const Race& race) {
  std::deque<const RequestRecord*> shown;
  for (const RequestRecord& request : journal)
    if (request.id >= race.read->id && request.id <= race.write->id && request.place &&
        request.turn > 0 &&
        (request.client == race.read->client || request.client == race.change->client))
      shown.push_back(&request);
  const std::size_t all = shown.size();
  // The requests that are farthest from the change go first.
  for (std::size_t i = shown.size() - 1; i-- > 1 && shown.size() > kRaceRequestsShown;)
    if (shown[i]->id > race.change->id) shown.erase(shown.begin() + static_cast<std::ptrdiff_t>(i));
  while (shown.size() > kRaceRequestsShown) shown.erase(shown.begin() + 1);
  std::vector<std::string> lines{
      fmt::format("race ({} of {} requests of the two clients):", shown.size(), all),
      fmt::format("{:8}{:{}}client {}", "", fmt::format("client {}", race.read->client),
                  kRaceColumnWidth, race.change->client)};
  for (const RequestRecord* request : shown) {
    const std::size_t indent = request->client == race.read->client ? 0 : kRaceColumnWidth;
    const std::string sql =
        request->sql + (request->arguments.empty() ? "" : " [" + request->arguments + "]");
    lines.push_back(check::printable(
        fmt::format("{:>6}  {:{}}{}", place_text(*request->place), "", indent, sql)));
    lines.push_back(check::printable(
        fmt::format("{:8}{:{}}  -> {}", "", "", indent, outcome_in_race(*request, race))));
  }
  return lines;
}

}  // namespace lockstep::sim
