#include "sim/features/loads/dump_loader.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/final/healed_requests.h"
#include "sim/clients/workload.h"
#include "sim/features/loads/loader.h"

namespace lockstep::sim {
namespace {

constexpr Duration kDumpTimeout = seconds(15);
constexpr std::uint64_t kDumpPauseMaxMs = 800;
constexpr Rule kPartialDump{"part of a transaction is visible"};

std::string dump_text(std::int64_t number, std::uint64_t rows) {
  std::string text =
      "BEGIN;\nDROP TABLE IF EXISTS loaded;\nCREATE TABLE loaded(dump, rows, padding);\n";
  const std::string padding(600, static_cast<char>('a' + number % 26));
  for (std::uint64_t row = 0; row < rows; ++row)
    text += fmt::format("INSERT INTO loaded VALUES({}, {}, '{}');\n", number, rows, padding);
  return text + "COMMIT;\n";
}

}  // namespace

DumpLoader::DumpLoader(World& world) : world_(world), rng_(world.rng().derive("dump loader")) {}

void DumpLoader::start(TimePoint until) {
  until_ = until;
  think();
}

void DumpLoader::think() {
  const TimePoint next = world_.now() + milliseconds(rng_.below(kDumpPauseMaxMs) + 1);
  if (next >= until_) return;
  world_.queue().at(next, [this] {
    const std::uint64_t choice = rng_.below(6);
    if (choice == 0 || last_sent_ == 0) return load();
    choice == 1 ? write_and_roll_back() : read();
  });
}

void DumpLoader::load() {
  const std::int64_t number = ++last_sent_;
  std::string text = dump_text(number, rng_.between(1, 60));
  world_.clients().send(rng_.below(world_.size()), load_request(std::move(text)), kDumpTimeout,
                        [this, number, sent = world_.now()](const Exchange& exchange) {
                          loaded(number, sent, exchange);
                        });
}

void DumpLoader::loaded(std::int64_t dump, TimePoint sent, const Exchange& exchange) {
  Answer answer = read_answer(exchange);
  if (answer.outcome == check::Outcome::ok && is_refused_by_quota(world_, exchange.response, sent))
    answer.outcome = check::Outcome::fail;
  const bool is_ok = answer.outcome == check::Outcome::ok;
  if (is_ok && (answer.results.size() != 1 || !answer.results.front().error.empty()))
    return world_.violations().report(world_.now(), "unexpected response",
                                      "a valid SQL dump failed: " + exchange.response.body);
  if (is_ok)
    last_acknowledged_ = dump;
  else
    (answer.outcome == check::Outcome::fail ? refused_ : undecided_).insert(dump);
  think();
}

// The rows go to the free pages that a longer dump has left.
void DumpLoader::write_and_roll_back() {
  const std::string insert = fmt::format(
      "INSERT INTO loaded SELECT 0, 0, replace(hex(zeroblob(40)), '00', '{}') FROM loaded, "
      "(VALUES(1), (2), (3)) LIMIT 40",
      kRolledBackText);
  const std::string body =
      rng_.chance(1, 2)
          ? fmt::format(R"(["BEGIN", "{}", "ROLLBACK"])", insert)
          : fmt::format(R"j(["BEGIN", "UPDATE loaded SET padding = upper(padding)", )j"
                        R"("SAVEPOINT s", "{}", "ROLLBACK TO s", "COMMIT"])",
                        insert);
  world_.clients().send(rng_.below(world_.size()),
                        {.method = "POST",
                         .target = "/db/execute?timeout=2s",
                         .headers = {{"content-type", "application/json"}},
                         .body = body},
                        kDumpTimeout, [this](const Exchange&) { think(); });
}

void DumpLoader::read() {
  constexpr const char* kSummary =
      "SELECT count(*), max(rows), min(dump), max(dump), sum(length(padding)) / 600 FROM loaded";
  const bool is_linearizable = rng_.chance(1, 2);
  const auto level = is_linearizable ? check::Level::linearizable : check::Level::none;
  world_.clients().send(rng_.below(world_.size()), dump_request(kSummary, level), kDumpTimeout,
                        [this, is_linearizable](const Exchange& exchange) {
                          judge_read(exchange, is_linearizable);
                          think();
                        });
}

void DumpLoader::judge_read(const Exchange& exchange, bool is_linearizable) {
  const Answer answer = read_answer(exchange);
  if (answer.outcome != check::Outcome::ok || answer.results.size() != 1) return;
  const StatementAnswer& result = answer.results.front();
  Violations& violations = world_.violations();
  violations.judged(kPartialDump);
  std::int64_t dump = 0;
  if (!result.error.starts_with("no such table")) {
    const auto* const row = result.rows.size() == 1 ? &result.rows.front() : nullptr;
    if (row == nullptr || row->at(0) != row->at(1) || row->at(0) != row->at(4) ||
        row->at(2) != row->at(3))
      return violations.report(world_.now(), kPartialDump,
                               "a read must see all rows of one dump, but count, expected count, "
                               "first dump, last dump and whole rows are " +
                                   exchange.response.body);
    dump = to_integer(row->at(2)).value_or(0);
  }
  constexpr Rule kOutcome{"restore outcome contradicts response"};
  violations.judged(kOutcome);
  const bool is_current = dump == last_acknowledged_ || undecided_.contains(dump);
  if (refused_.contains(dump) || (is_linearizable && !is_current))
    violations.report(
        world_.now(), kOutcome,
        fmt::format("a read sees dump {}, which was {}; dump {} was the last acknowledged one",
                    dump, refused_.contains(dump) ? "refused" : "replaced", last_acknowledged_));
}

}  // namespace lockstep::sim
