#include "sim/apptest/app/clients/race_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <deque>

#include "sim/check/history/printable.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kRaceColumnWidth = 54;
constexpr std::size_t kRaceRequestsShown = 6;

// Rows do not hide that their response was lost, or that another statement failed.
std::string outcome_in_race(const RequestRecord& request, bool shows_rows) {
  if (!shows_rows || request.returned.empty()) return request.result + request_effect(request);
  return request.returned + (request.result == "200" ? "" : "; " + request.result) +
         request_effect(request);
}

std::string_view remark_on(const RequestRecord& request, const Race& race) {
  if (&request == race.first) return "  <- this read goes stale";
  if (&request == race.cause) return "  <- this write changes what was read";
  return &request == race.second_read ? "  <- this read is of a later state" : "";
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
  const bool is_http =
      race.first->client_kind == ClientKind::http && race.write->client_kind == ClientKind::http;
  return fmt::format("{}{}, or {}", remedy, is_http ? ", which on /db/ means one request" : "",
                     inserts ? "use a UNIQUE constraint with ON CONFLICT"
                             : "make the write conditional on what was read");
}

std::string stale_read_text(const Race& race) {
  std::string change = request_name(*race.other);
  if (race.cause != nullptr && race.cause != race.other)
    change = fmt::format("{} and committed that in {}", request_name(*race.cause), change);
  std::string read = (race.is_about_rows ? "rows of " : "the table ") + race.table;
  if (race.is_indirect) read = "rows";
  return fmt::format("Client {} read {} in {}, client {} changed {} in {}", race.first->client,
                     read, request_name(*race.first), race.other->client,
                     race.is_about_rows ? "them" : "it", change);
}

std::string split_read_advice(const Race& race) {
  return fmt::format(
      "Two reads saw different states of the database; if their results must agree, {}. {}, and "
      "client {} then read newer data in {}.",
      phrases_for(race.first->client_kind).read_together, stale_read_text(race), race.first->client,
      request_name(*race.second_read));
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

std::string race_advice(const Race& race) {
  if (race.second_read != nullptr) return check::printable(split_read_advice(race));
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
  for (const RequestRecord* request :
       {race.first, race.cause, race.other, race.missed, race.write, race.second_read})
    if (request != nullptr) ids.insert(request->id);
  return ids;
}

std::vector<std::string> race_lines(const Journal& journal, const Race& race) {
  const bool is_late = race.is_late_response();
  const std::set<std::uint64_t> named = race_requests(race);
  const RequestRecord* const last = race.write != nullptr ? race.write : race.second_read;
  const std::uint64_t end =
      is_late ? race.first->late_turn : std::max(last->turn, race.other->turn);
  std::deque<const RequestRecord*> shown;
  for (const RequestRecord& request : journal) {
    const bool is_between =
        request.turn >= race.first->turn && request.turn <= end && !is_routine(request) &&
        (request.client == race.first->client || request.client == race.other->client);
    if (request.place && (is_between || named.contains(request.id))) shown.push_back(&request);
  }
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
    // The journal has only the rows of the statement that it shows itself.
    const bool shows_cause = request == race.cause && !race.cause_sql.empty();
    add(*request, true,
        shows_cause
            ? fmt::format("{}  (one of {} statements)", race.cause_sql, request->access.work_count)
            : request_sql(*request));
    add(*request, false,
        is_late && request == race.first
            ? "  (executed, but the response is held)"
            : fmt::format("  -> {}{}", outcome_in_race(*request, !shows_cause),
                          remark_on(*request, race)));
  }
  if (is_late)
    add(*race.first, true,
        "  -> " + outcome_in_race(*race.first, true) + "  <- the response arrives only now");
  return lines;
}

}  // namespace lockstep::sim
