#include "sim/features/transactions/queue_drill.h"

#include <fmt/format.h>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/drills/drill.h"
#include "sim/clients/requests.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kQueueDrillBound = seconds(30);

class QueueDrill : public Drill {
 public:
  explicit QueueDrill(World& world) : Drill(world, "queue drill") {}

  void run() {
    if (!settle() || !execute("CREATE TABLE IF NOT EXISTS queue_drill(name)") || !converge())
      return;
    leader_ = leader();
    const Term term = node().core().term();
    const auto begun = world_.ask(leader_, pipeline("null", "BEGIN EXCLUSIVE", false));
    if (!expect("healthy request failed", begun && begun->status == 200, "BEGIN failed")) return;
    std::string singles;
    std::string transactions;
    const auto last = static_cast<char>('a' + rng_.between(1, 11));
    for (char name = 'a'; name <= last; ++name) {
      const bool is_single = rng_.chance(1, 2);
      (is_single ? singles : transactions) += name;
      if (!enqueue(name, is_single)) return;
    }
    world_.ask(leader_, pipeline('"' + JsonCheck(begun->body).at("/baton") + '"',
                                 rng_.chance(1, 2) ? "COMMIT" : "ROLLBACK", true));
    world_.run_until([this] { return *unanswered_ == 0; }, kQueueDrillBound);
    const auto rows = world_.ask(
        leader_,
        http_request("POST", "/db/query", R"(["SELECT group_concat(name, '') FROM queue_drill"])"));
    if (!expect("election without a cause", node().core().term() == term, "the leader has changed"))
      return;
    const std::string order = rows ? JsonCheck(rows->body).at("/results/0/values/0/0") : "";
    expect(
        "transaction delayed other writes", order == singles + transactions,
        fmt::format("the single writes '{}' and the transactions '{}' committed in the order '{}'",
                    singles, transactions, order));
  }

 private:
  [[nodiscard]] const node::Node& node() const { return world_.machine(leader_).node(); }

  static api::Request pipeline(const std::string& baton, const std::string& sql, bool closes) {
    return http_request(
        "POST", "/v2/pipeline",
        fmt::format(R"({{"baton":{},"requests":[{{"type":"sequence","sql":"{}"}}{}]}})", baton, sql,
                    closes ? R"(,{"type":"close"})" : ""));
  }

  // Returns when the leader lists the write as waiting.
  bool enqueue(char name, bool is_single) {
    const std::string insert = fmt::format("INSERT INTO queue_drill VALUES('{}')", name);
    api::Request request = is_single
                               ? http_request("POST", "/db/execute", "[\"" + insert + "\"]")
                               : pipeline("null", "BEGIN EXCLUSIVE; " + insert + "; COMMIT", true);
    const std::size_t listed = node().writes().size();
    ++*unanswered_;
    world_.clients().send(rng_.below(world_.size()), std::move(request), kQueueDrillBound,
                          [unanswered = unanswered_](const Exchange&) { --*unanswered; });
    const auto is_listed = [&] { return node().writes().size() > listed; };
    return expect("no progress", world_.run_until(is_listed, kQueueDrillBound),
                  "the leader does not list a waiting write");
  }

  std::size_t leader_ = 0;
  std::shared_ptr<int> unanswered_ = std::make_shared<int>(0);
};

}  // namespace

void run_queue_drill(World& world) {
  QueueDrill(world).run();
}

}  // namespace lockstep::sim
