#include "sim/clients/audit.h"

#include <fmt/format.h>

#include <map>
#include <utility>

#include "sim/clients/answer.h"

namespace lockstep::sim {
namespace {

std::string row_count_text(const Tag& tag, int times) {
  const char* expected = "at most 1, because the outcome of its INSERT is unknown";
  if (tag.outcome == check::Outcome::ok) expected = "1, because its INSERT was acknowledged";
  if (tag.outcome == check::Outcome::fail) expected = "0, because its INSERT was rejected";
  return fmt::format("found {} rows with tag {}; expected {}", times, tag.value, expected);
}

class Audit {
 public:
  Audit(const Record& record, TimePoint now, Violations& violations)
      : record_(record), now_(now), violations_(violations) {}

  void counter(const Increments& asked, Rule twice, std::int64_t counter) {
    const auto low = static_cast<std::int64_t>(asked.ok);
    const auto high = low + static_cast<std::int64_t>(asked.unknown);
    violations_.judged("acknowledged increments lost", asked.ok);
    violations_.judged(twice, asked.ok);
    if (counter >= low && counter <= high) return;
    violations_.report(now_, counter < low ? Rule("acknowledged increments lost") : twice,
                       fmt::format("the counter is {}; expected {} to {} ({} acknowledged "
                                   "increments, {} with unknown outcome)",
                                   counter, low, high, low, high - low));
  }

  void bank(const std::string& body) {
    std::int64_t sum = 0;
    violations_.judged("bank total changed");
    for (const auto& row : rows_of(body)) sum += to_integer(row.at(1)).value_or(0);
    if (sum != kAccounts * kBalance)
      violations_.report(
          now_, "bank total changed",
          fmt::format("the accounts sum to {}; expected {}", sum, kAccounts * kBalance));
  }

  void tags(const std::string& body) {
    std::map<std::int64_t, int> found;
    for (const auto& row : rows_of(body)) ++found[to_integer(row.at(1)).value_or(0)];
    for (const Tag& tag : record_.tags) {
      const auto it = found.find(tag.value);
      const int times = it == found.end() ? 0 : it->second;
      const Rule twice =
          tag.has_key ? Rule("idempotent request executed twice") : Rule("row inserted twice");
      violations_.judged(twice);
      if (tag.outcome == check::Outcome::ok) violations_.judged("acknowledged row lost");
      if (tag.outcome == check::Outcome::fail) violations_.judged("rejected write took effect");
      const bool lost = tag.outcome == check::Outcome::ok && times == 0;
      const bool ghost = tag.outcome == check::Outcome::fail && times > 0;
      if (!lost && !ghost && times < 2) continue;
      violations_.report(now_,
                         lost    ? Rule("acknowledged row lost")
                         : ghost ? Rule("rejected write took effect")
                                 : twice,
                         row_count_text(tag, times));
    }
  }

  void queued(const std::string& body) {
    std::map<std::int64_t, int> found;
    for (const auto& row : rows_of(body)) ++found[to_integer(row.at(1)).value_or(0)];
    for (const Tag& tag : record_.queued) {
      const auto it = found.find(tag.value);
      const int times = it == found.end() ? 0 : it->second;
      violations_.judged("queued write applied twice");
      if (tag.outcome == check::Outcome::ok) violations_.judged("queued write lost");
      const std::string text = row_count_text(tag, times);
      if (tag.outcome == check::Outcome::ok && times == 0)
        violations_.report(now_, "queued write lost", text);
      else if (tag.outcome == check::Outcome::fail && times > 0)
        violations_.report(now_, "rejected write took effect", text);
      else if (times > 1)
        violations_.report(now_, "queued write applied twice", text);
    }
  }

  void order_of_queues(const std::string& body) {
    std::map<std::int64_t, std::size_t> places;
    for (const auto& row : rows_of(body))
      places.emplace(to_integer(row.at(1)).value_or(0), places.size());
    for (const auto& [process, tags] : record_.queues) {
      std::size_t before = 0;
      for (const auto& [number, tag] : tags) {
        const auto place = places.find(tag);
        if (place == places.end()) continue;
        violations_.judged("queued writes out of order");
        if (std::exchange(before, place->second) > place->second)
          violations_.report(now_, "queued writes out of order",
                             fmt::format("the row with tag {} (sequence number {}) was inserted "
                                         "before an earlier write of the same queue",
                                         tag, number));
      }
    }
  }

 private:
  const Record& record_;
  const TimePoint now_;
  Violations& violations_;
};

}  // namespace

std::vector<std::vector<check::Value>> rows_of(const std::string& body) {
  Answer answer = read_answer(
      {.fate = Fate::answered, .response = {.status = 200, .headers = {}, .body = body}});
  if (answer.results.empty()) return {};
  return std::move(answer.results.front().rows);
}

void audit(const Record& record, const Tables& tables, TimePoint now, Violations& violations) {
  Audit audit(record, now, violations);
  const auto counter = rows_of(tables.counter);
  if (counter.size() == 2) {
    const auto at = [&counter](std::size_t i) { return to_integer(counter[i].at(1)).value_or(-1); };
    audit.counter(record.increments, "increments applied twice", at(0));
    audit.counter(record.keyed_increments, "idempotent request executed twice", at(1));
  }
  audit.bank(tables.bank);
  audit.tags(tables.noise);
  audit.queued(tables.queued);
  audit.order_of_queues(tables.queued);
}

}  // namespace lockstep::sim
