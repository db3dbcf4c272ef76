#include "chaos/workload/finale.h"

#include <array>
#include <thread>

#include "chaos/cluster/http_client.h"
#include "sim/check/history/history_text.h"

namespace lockstep::chaos {
namespace {

using check::Level;
using sim::Act;

constexpr Duration kReadyBound = seconds(60);
constexpr Duration kAnswerBound = seconds(20);
constexpr int kHashTries = 50;

Verdict no_progress(const std::string& words) {
  return {Cause::no_progress, "no progress\n" + words};
}

struct HashAt {
  std::string index;
  std::string hash;
};

std::optional<HashAt> hash_of(const Place& place, const std::string& index) {
  const auto page =
      get_page(place, "/db/hash?timeout=2s" + (index.empty() ? "" : "&index=" + index), seconds(3));
  if (!page) return std::nullopt;
  const auto read = check::DatumReader(*page).next();
  const auto* at = read ? read->find("index") : nullptr;
  const auto* hash = read ? read->find("hash") : nullptr;
  if (at == nullptr || hash == nullptr) return std::nullopt;
  return HashAt{at->text, hash->text};
}

std::optional<std::string> dump(const std::vector<Place>& places, const std::string& sql) {
  for (int attempt = 0; attempt < 20; ++attempt) {
    HttpClient client(places[static_cast<std::size_t>(attempt) % places.size()]);
    sim::Exchange exchange = client.ask(sim::dump_request(sql, Level::strong), seconds(10));
    const sim::Answer answer = sim::read_answer(exchange);
    if (answer.outcome == check::Outcome::ok && !answer.results.empty() &&
        answer.results.front().error.empty())
      return std::move(exchange.response.body);
    std::this_thread::sleep_for(milliseconds(100));
  }
  return std::nullopt;
}

}  // namespace

Verdict see_progress(const std::vector<Place>& places, Workload& workload) {
  const auto deadline = std::chrono::steady_clock::now() + kReadyBound;
  for (const Place& place : places) {
    while (!get_page(place, "/readyz?sync")) {
      if (std::chrono::steady_clock::now() > deadline)
        return no_progress(place.name + " was not ready 60 s after all faults were healed");
      std::this_thread::sleep_for(milliseconds(50));
    }
  }
  for (std::size_t i = 0; i < places.size(); ++i) {
    const auto level = i % 2 == 0 ? Level::linearizable : Level::strong;
    for (const Act act :
         {Act::write, Act::increment, Act::read_many, Act::read_bank, Act::transaction}) {
      const sim::Task task{
          .act = act, .level = level, .key = static_cast<std::int64_t>(i) + 1, .machine = i};
      if (!workload.insist(task, kAnswerBound))
        return no_progress(std::string(sim::act_name(act)) +
                           " kept failing for 20 s after all faults were healed, on " +
                           places[i].name);
    }
  }
  return {};
}

Verdict compare_replicas(const std::vector<Place>& places) {
  for (int attempt = 0; attempt < kHashTries; ++attempt) {
    const auto first = hash_of(places.front(), "");
    bool all = first.has_value();
    for (std::size_t i = 1; all && i < places.size(); ++i) {
      const auto other = hash_of(places[i], first->index);
      all = other.has_value();
      if (all && other->hash != first->hash)
        return {Cause::replicas_differ, "replicas differ\nat index " + first->index + ": " +
                                            places.front().name + " " + first->hash + ", " +
                                            places[i].name + " " + other->hash};
    }
    if (all) return {};
    std::this_thread::sleep_for(milliseconds(100));
  }
  return no_progress("the nodes did not report /db/hash for a common log index");
}

Verdict audit_tables(const std::vector<Place>& places, sim::Record& record) {
  sim::Tables tables;
  std::string log;
  const std::array<std::pair<const char*, std::string*>, 5> wanted = {{
      {kLogQuery, &log},
      {"SELECT k, v FROM kv ORDER BY k", &tables.kv},
      {"SELECT id, n FROM counter ORDER BY id", &tables.counter},
      {"SELECT id, balance FROM bank ORDER BY id", &tables.bank},
      {"SELECT id, tag FROM noise ORDER BY id", &tables.noise},
  }};
  for (const auto& [sql, body] : wanted) {
    auto answer = dump(places, sql);
    if (!answer) return no_progress(std::string("no node answered the final query ") + sql);
    *body = std::move(*answer);
  }
  for (const auto& row : sim::rows_of(log)) {
    record.history.log.push_back(
        {.index = static_cast<std::uint64_t>(sim::to_integer(row.at(0)).value_or(0)),
         .key = row.at(1).value_or(""),
         .value = row.at(2)});
  }
  sim::Violations violations;
  sim::audit(record, tables, TimePoint(), violations);
  if (!violations.any()) return {};
  return {Cause::write_lost_or_doubled, violations.first()->rule + "\n" + violations.first()->text};
}

}  // namespace lockstep::chaos
