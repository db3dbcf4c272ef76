#include "sim/features/sql/vector_client.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/clients/requests.h"
#include "sim/features/sql/vector_setting.h"
#include "sim/features/sql/vector_sql.h"
#include "sim/machine/util/draws.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/errors.h"
#include "sim/oracles/plain_vectors.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

class VectorClient : public std::enable_shared_from_this<VectorClient> {
 public:
  VectorClient(World& world, TimePoint until)
      : world_(world),
        until_(until),
        rng_(world.rng().derive("vector client")),
        setting_(world, rng_.derive("setting")) {
    for (std::uint64_t i = 0; i < kTables; ++i)
      tables_.emplace_back(fmt::format("vec_{}", i), rng_.derive("table", i));
  }

  void schedule() {
    world_.queue().after(milliseconds(rng_.between(5, 100)),
                         [self = shared_from_this()] { self->act(); });
  }

 private:
  // The values that JsonCheck::at() gives for the statements of a VectorTable::Search.
  struct Seen {
    std::string wrong_rows;
    std::string expected;
    std::string found;
    std::string error;  // Of the search.
  };
  // One search is repeated with limits that close in on the steps that it needs, so that some run
  // out during its scan.
  struct Bisection {
    VectorTable::Search search;
    bool writes;
    int steps = 4'000;
    int change = 4'000;
  };
  using Then = std::function<void(const JsonCheck& body)>;

  static constexpr Rule kRule{"query result differs from plain SQLite"};
  static constexpr Rule kCheckRule{"wrong outcome of a vector check"};
  static constexpr std::uint64_t kTables = 2;
  static constexpr unsigned kRequestsMax = 150;
  static constexpr int kStepsResolution = 50;
  static constexpr std::string_view kAbsent = "absent";

  // No statement has a character that JSON must escape.
  static std::string array_of(const std::vector<std::string>& statements) {
    return fmt::format(R"(["{}"])", fmt::join(statements, R"(",")"));
  }

  void act() {
    if (world_.now() >= until_ || ++requests_ > kRequestsMax) return;
    if (bisection_) return search_in_request(bisection_->search, bisection_->writes);
    setting_.advance();
    if (writes_ < kTables) return write(tables_[writes_]);
    if (const VectorTable* const table = std::exchange(to_clean_, nullptr))
      return send("/db/execute", array_of({table->cleanup()}), [](const JsonCheck&) {});
    VectorTable& table = tables_[rng_.below(kTables)];
    if (rng_.chance(1, setting_.settled_value() == true ? 3 : 16)) return write_wrong_vector(table);
    if (table.has_trigger() && rng_.chance(1, 5))
      return send("/db/execute", array_of({table.failing_write()}), [](const JsonCheck&) {});
    const std::uint64_t choice = rng_.below(8);
    if (choice < 2) return write(table);
    const VectorTable::Search search = table.search();
    const bool writes = choice >= 5 || rng_.chance(1, 3);
    if (choice >= 5) bisection_ = Bisection{search, writes};
    choice < 4 ? search_on_stream(search, writes) : search_in_request(search, writes);
  }

  // The table and its index exist together or not at all, whichever writes fail.
  void write(VectorTable& table) {
    std::vector<std::string> statements = table.schema();
    const std::string changes = fmt::format("/results/{}/rows_affected", statements.size());
    statements.push_back(table.write());
    send("/db/execute?transaction", array_of(statements),
         [this, changes](const JsonCheck& body) { writes_ += body.number(changes) > 0 ? 1 : 0; });
  }

  // The statement runs alone, in a request's transaction, or in a transaction that commits even if
  // the statement fails. Plain SQLite's rows show whether a refused one has left anything behind.
  void write_wrong_vector(VectorTable& table) {
    const std::string sql = table.wrong_write();
    std::vector<std::string> statements{sql};
    const std::string target =
        one_of<const char*>(rng_, {"/", "/", "/db/execute", "/db/execute?transaction"});
    const bool begins = !target.contains('?') && rng_.chance(1, 2);
    if (begins) statements = {"BEGIN", sql, "COMMIT"};
    const bool is_stream = target == "/";
    const std::string result = fmt::format("{}/{}", is_stream ? "" : "/results", begins ? 1 : 0);
    send(target,
         is_stream ? fmt::format(R"({{"statements":{}}})", array_of(statements))
                   : array_of(statements),
         [this, &table, sql, result, is_stream, begins,
          is_on = setting_.settled_value()](const JsonCheck& body) {
           const bool is_refused = body.at(result + "/error").starts_with(kVectorRefusal);
           // A deposed leader may run a statement with an old setting, but cannot commit it.
           const std::string success = is_stream ? "/results/columns" : "/rows_affected";
           const bool is_stored = body.at(result + success) != kAbsent &&
                                  (!is_stream || !begins || body.at("/2" + success) != kAbsent);
           if (is_stored && rng_.chance(2, 3)) to_clean_ = &table;
           if (!is_on || is_on != setting_.settled_value() || (!is_refused && !is_stored)) return;
           world_.violations().judged(kCheckRule);
           if (is_refused == *is_on) return;
           world_.violations().report(
               world_.now(), kCheckRule,
               fmt::format("check_vectors is {}, but {:.300} on {} was {}", *is_on, sql,
                           is_stream ? "a stream" : "/db/execute",
                           is_refused ? "refused" : "accepted"));
         });
  }

  // A request may take a step for each nanosecond of its db_timeout.
  void search_in_request(const VectorTable::Search& search, bool writes) {
    const std::string& sql = writes ? search.write : search.read;
    std::string target = writes ? "/db/request?transaction" : "/db/query?transaction";
    if (!writes && rng_.chance(1, 2)) target += "&level=none";
    if (bisection_) target += fmt::format("&db_timeout={}ns", bisection_->steps);
    send(target, array_of({search.wrong_rows, search.expected, sql}),
         [this, sql](const JsonCheck& body) {
           const Seen seen{body.at("/results/0/values/0/0"), body.at("/results/1/values/0/0"),
                           body.at("/results/2/values/0/0"), body.at("/results/2/error")};
           if (!bisection_) return judge(sql, seen);
           const bool is_late = seen.error == "query timeout" || seen.error == "execute timeout";
           if (!is_late) judge(sql, seen);
           bisection_->change /= 2;
           const bool is_raised = seen.expected == kAbsent || (is_late && rng_.chance(1, 2));
           bisection_->steps += is_raised ? bisection_->change : -bisection_->change;
           // On a slow node the time runs out in the first statement, whatever the limit.
           if (bisection_->change < kStepsResolution || seen.wrong_rows == kAbsent)
             bisection_.reset();
         });
  }

  void search_on_stream(const VectorTable::Search& search, bool writes) {
    const std::string& sql = writes ? search.write : search.read;
    send("/",
         fmt::format(R"({{"statements":{}}})",
                     array_of({"BEGIN", search.wrong_rows, search.expected, sql, "COMMIT"})),
         [this, sql](const JsonCheck& body) {
           // These are the errors of load, conflicts and failover.
           if (find_hrana_error(body.at("/3/code")) != nullptr) return;
           judge(sql, {body.at("/1/results/rows/0/0"), body.at("/2/results/rows/0/0"),
                       body.at("/3/results/rows/0/0"), body.at("/3/error")});
         });
  }

  static bool names_wrong_row(const Seen& seen) {
    const JsonCheck ids(seen.wrong_rows);
    for (std::size_t i = 0; i < ids.size(""); ++i)
      if (seen.error.contains(fmt::format(" = {}:", ids.at(fmt::format("/{}", i))))) return true;
    return false;
  }

  void judge(const std::string& sql, const Seen& seen) {
    if (seen.wrong_rows == kAbsent || seen.expected == kAbsent) return;
    if (is_load_error(seen.error) && excluded("reads that give way to other work")) return;
    // The ledger of causes judges this error.
    if (seen.error.starts_with("database or disk is full:")) return;
    world_.violations().judged(kRule);
    const bool must_fail = seen.wrong_rows != "[]";
    if (must_fail ? names_wrong_row(seen) : seen.found == seen.expected) return;
    world_.violations().report(
        world_.now(), kRule,
        fmt::format("{:.300} gave {}, but {} {}", sql,
                    seen.error == kAbsent ? seen.found : seen.error,
                    must_fail ? "it must report one of the wrong rows" : "ORDER BY gives",
                    must_fail ? seen.wrong_rows : seen.expected));
  }

  void send(std::string target, std::string body, Then then) {
    // After a lost reply, a follower would otherwise wait for the leader longer than the run lasts.
    target += target.contains('?') ? "&timeout=5s" : "?timeout=5s";
    auto done = [self = shared_from_this(), then = std::move(then)](const Exchange& exchange) {
      if (exchange.fate == Fate::answered && exchange.response.status == 200)
        then(JsonCheck(exchange.response.body));
      else
        self->bisection_.reset();
      self->schedule();
    };
    world_.clients().send(rng_.below(world_.size()),
                          http_request("POST", std::move(target), std::move(body)),
                          world_.swarm().client_timeout, std::move(done));
  }

  World& world_;
  const TimePoint until_;
  Rng rng_;
  VectorSetting setting_;
  std::vector<VectorTable> tables_;
  unsigned requests_ = 0;
  std::size_t writes_ = 0;  // Those that have changed rows. The first ones fill each table.
  std::optional<Bisection> bisection_;
  const VectorTable* to_clean_ = nullptr;  // Its wrong row would fail most of the later searches.
};

}  // namespace

void start_vector_client(World& world, TimePoint until) {
  std::make_shared<VectorClient>(world, until)->schedule();
}

}  // namespace lockstep::sim
