#include "sim/features/undo/commit_undo.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "restore/rows/commit_reversal.h"
#include "sim/clients/answer.h"
#include "sim/clients/final/healed_requests.h"
#include "sim/clients/requests.h"
#include "sim/features/undo/memory_files.h"
#include "sim/oracles/committed_log.h"
#include "sim/oracles/integrity.h"
#include "sim/oracles/sqlite_file.h"
#include "sim/world/world.h"
#include "sql/backup/origin.h"
#include "wire/attempt.h"

namespace lockstep::sim {
namespace {

constexpr Rule kLostWrite{"undo lost a later write"};
constexpr Rule kWrongUndo{"undo gives the wrong rows"};
constexpr Rule kDrillRefused{"healthy request failed"};
constexpr Duration kDrillBound = seconds(150);
constexpr unsigned kDrillAttempts = 8;
// The quota must recover within this many seconds after a disk was full.
constexpr unsigned kQuotaAttempts = 30;
constexpr unsigned kDrillRounds = 3;
constexpr char kDrillKey[] = "undo drill ";

// In the SQL of this file, @ is the prefix of a round's tables. Customers 1 to 6 pay.
constexpr char kDrillShop[] =
    "CREATE TABLE @customers(id INTEGER PRIMARY KEY AUTOINCREMENT, plan TEXT, seat INT UNIQUE, "
    "spent INT DEFAULT 0);"
    "CREATE TABLE @orders(id INTEGER PRIMARY KEY, customer REFERENCES @customers ON DELETE "
    "CASCADE, "
    "item);"
    "CREATE TABLE @audit(what);"
    "CREATE TABLE @products(id INTEGER PRIMARY KEY, name, cents);"
    "CREATE TABLE @sales(product REFERENCES @products);"
    "INSERT INTO @products(name, cents) VALUES('tea', 1), ('cake', 2), ('jam', 3);"
    "CREATE TRIGGER @replanned AFTER UPDATE OF plan ON @customers BEGIN "
    "INSERT INTO @audit VALUES('plan ' || new.id); END;"
    "CREATE TRIGGER @ordered AFTER INSERT ON @orders BEGIN "
    "INSERT INTO @audit VALUES('order ' || new.id); END;"
    "WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 12) "
    "INSERT INTO @customers(plan, seat) SELECT iif(i % 2, 'gold', 'it''s silver'), i FROM c;"
    "INSERT INTO @orders SELECT id, id, iif(id % 3, 'tea', id / 7.0) FROM @customers;";
constexpr char kDrillIndex[] =
    "CREATE VIRTUAL TABLE @found USING fts5(item, content=@orders, content_rowid=id);"
    "CREATE TRIGGER @index_insert AFTER INSERT ON @orders BEGIN "
    "INSERT INTO @found(rowid, item) VALUES(new.id, new.item); END;"
    "CREATE TRIGGER @index_delete AFTER DELETE ON @orders BEGIN "
    "INSERT INTO @found(@found, rowid, item) VALUES('delete', old.id, old.item); END;"
    "CREATE TRIGGER @index_update AFTER UPDATE ON @orders BEGIN "
    "INSERT INTO @found(@found, rowid, item) VALUES('delete', old.id, old.item);"
    "INSERT INTO @found(rowid, item) VALUES(new.id, new.item); END;";
constexpr char kRebuildIndex[] = "INSERT INTO @found(@found) VALUES('rebuild');";

// Each mistake is large enough for a commit of its own, or asks for one as the shell does.
struct Accident {
  const char* mistake;
  const char* conflict;  // A later write that makes the reversal skip rows.
  std::size_t skipped;
  const char* residue = "";  // What then remains of the mistake.
  bool is_typed = false;
};
constexpr auto kAccidents = std::to_array<Accident>({
    {"UPDATE @customers SET plan = 'free'", "UPDATE @customers SET plan = 'vip' WHERE id = 2", 1},
    {"UPDATE @customers SET seat = -seat; UPDATE @customers SET seat = 13 + seat",
     "UPDATE @customers SET seat = 100 WHERE id = 1", 1},
    {"UPDATE @orders SET item = 'lost'", "DELETE FROM @orders WHERE id = 3", 1},
    {"DELETE FROM @orders; DELETE FROM @customers WHERE id > 6",
     "INSERT INTO @customers(id, seat) VALUES(8, 80)", 2,
     "DELETE FROM @orders WHERE customer = 8; DELETE FROM @customers WHERE id = 8"},
    {"UPDATE @customers SET plan = 'free'; INSERT INTO @customers(id) VALUES(21), (22)",
     "INSERT INTO @orders VALUES(50, 21, 'tea')", 1, "INSERT INTO @customers(id) VALUES(21)"},
    {"UPDATE @orders SET item = 'lost' WHERE id < 3", "DELETE FROM @orders WHERE id = 1", 1, "",
     true},
    {"INSERT INTO @audit WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT "
     "1000) SELECT i FROM c",
     "UPDATE @audit SET what = 'seen' WHERE what = 1", 1, "INSERT INTO @audit VALUES(1)"},
    {"DELETE FROM @products; INSERT INTO @products(name, cents) VALUES('sofa', 9), ('rug', 8), "
     "('bed', 7)",
     "INSERT INTO @sales VALUES(1)", 1,
     "UPDATE @products SET name = 'sofa', cents = 9 WHERE id = 1"},
});

// The functions that return false or nullopt have reported a violation, which ends the drill.
class UndoDrill {
 public:
  UndoDrill(World& world, LogImage image, const std::function<void()>& inject_fault)
      : world_(world),
        inject_fault_(inject_fault),
        rng_(world.rng().derive("commit undo")),
        image_(std::move(image)) {}

  void run() {
    const auto first = present_file();
    if (!first) return;
    was_intact_ = integrity_error(*first).empty();
    for (unsigned round = 0; round < kDrillRounds; ++round) {
      prefix_ = fmt::format("undo{}_", round);
      if (!undo_one()) return;
    }
    rewind();
  }

 private:
  enum class Conflict : std::uint8_t { none, before_preview, after_preview };
  struct Commit {
    std::string before;
    std::string after;
  };
  struct Preview {
    restore::ReversalPlan plan;
    std::string script;
  };

  bool undo_one() {
    accident_ = &kAccidents[rng_.below(kAccidents.size())];
    const auto conflict =
        one_of(rng_, {Conflict::none, Conflict::before_preview, Conflict::after_preview});
    has_index_ = rng_.chance(1, 3);
    const std::string setup =
        std::string(kDrillShop) + (has_index_ ? std::string(kDrillIndex) + kRebuildIndex : "");
    SqliteFile expected;
    CHECK(expected.run(named(setup)).has_value());
    payments_.clear();
    if (!write(setup, 0)) return false;
    const auto commit = make_mistake();
    if (!commit || (conflict == Conflict::before_preview && !write(accident_->conflict, 2)) ||
        !reverse(*commit, conflict))
      return false;
    if (conflict != Conflict::none) {
      sqlite3_db_config(expected.handle(), SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr);
      CHECK(expected.run(named(accident_->residue)).has_value());
      sqlite3_db_config(expected.handle(), SQLITE_DBCONFIG_ENABLE_TRIGGER, 1, nullptr);
      CHECK(expected.run(named(accident_->conflict)).has_value());
    }
    CHECK(expected.run(named(payments_ + (has_index_ ? kRebuildIndex : ""))).has_value());
    return compare_with(expected);
  }

  std::optional<Commit> make_mistake() {
    const auto index = write(accident_->mistake, 8, accident_->is_typed);
    if (!index) return std::nullopt;
    auto before = file_at(index->prev());
    auto after = file_at(*index);
    if (!before || !after) return std::nullopt;
    return Commit{.before = std::move(*before), .after = std::move(*after)};
  }

  bool reverse(const Commit& commit, Conflict conflict) {
    const bool may_skip = rng_.chance(1, 2);
    const auto first =
        preview(commit, may_skip, conflict == Conflict::before_preview ? accident_->skipped : 0);
    if (!first || (conflict == Conflict::after_preview && !write(accident_->conflict, 2)))
      return false;
    if (first->plan.has_script) {
      const auto is_loaded = load(first->script);
      if (!is_loaded) return false;
      if (*is_loaded && conflict == Conflict::after_preview && !may_skip)
        return report(kLostWrite,
                      "it succeeded, although a conflicting write followed the preview");
      if (*is_loaded) return true;
      if (conflict != Conflict::after_preview)
        return report(kWrongUndo, "it failed, although only other columns were written");
    }
    const auto second = preview(commit, true, accident_->skipped);
    const auto is_loaded = second ? load(second->script) : std::nullopt;
    return is_loaded && (*is_loaded || report(kWrongUndo, "it failed again after a new preview"));
  }

  std::optional<Preview> preview(const Commit& commit, bool may_skip, std::size_t skipped) {
    const auto present = present_file();
    if (!present) return std::nullopt;
    MemoryFiles files;
    std::string script;
    auto plan = restore::plan_commit_reversal({.before = files.add(commit.before),
                                               .after = files.add(commit.after),
                                               .present = files.add(*present),
                                               .may_skip_rows = may_skip},
                                              [&script](std::string_view piece) {
                                                script += piece;
                                                return Status();
                                              });
    if (!plan)
      report(kWrongUndo, "its preview failed: " + plan.error().text);
    else if (plan->skipped != skipped || plan->has_script != (may_skip || skipped == 0))
      report(kLostWrite,
             fmt::format("its preview skips {} rows and has {} script, but later writes "
                         "conflict with {} rows",
                         plan->skipped, plan->has_script ? "a" : "no", skipped));
    else
      return Preview{.plan = std::move(*plan), .script = std::move(script)};
    return std::nullopt;
  }

  bool compare_with(SqliteFile& expected) {
    const auto present = present_file();
    if (!present) return false;
    const auto contents = [this](SqliteFile& file) {
      Contents all = file.contents(Fidelity::dump,
                                   {prefix_ + "customers", prefix_ + "orders", prefix_ + "audit",
                                    prefix_ + "products", prefix_ + "sales", prefix_ + "found"});
      // The undo of a commit does not take the counter back. rewind() checks that no number is used
      // twice.
      static_assert(excluded("AUTOINCREMENT counters after the undo of a commit"));
      all.erase("AUTOINCREMENT counter of " + prefix_ + "customers");
      return all;
    };
    SqliteFile got(*present);
    world_.violations().judged(kLostWrite);
    const std::string differs = contents_difference(contents(got), contents(expected));
    return differs.empty() || report(kLostWrite, differs);
  }

  // The order with the number 500 stands for one that arrives after the preview.
  void rewind() {
    auto earlier = present_file();
    if (!earlier || !write("INSERT INTO @customers(id) VALUES(500)", 0)) return;
    // An earlier import may have left a wrong index, for which a load may refuse the file.
    if (!was_intact_ && excluded("wrong indexes in large loaded files")) return;
    judge_integrity(world_.violations(), world_.now(), *earlier, "the database after an undo");
    sql::write_origin(*earlier, {.cluster = {}, .keeps_autoincrement = true});
    if (load(*earlier) != true || !write("INSERT INTO @customers(plan) VALUES('newest')", 0))
      return;
    const auto present = present_file();
    if (!present) return;
    const auto ids = SqliteFile(*present).rows(
        named("SELECT id FROM @customers WHERE plan = 'newest' OR id = 500"));
    world_.violations().judged(kWrongUndo);
    if (ids.size() != 1 || ids[0][0] != "501")
      world_.violations().report(
          world_.now(), kWrongUndo,
          fmt::format("the row with the AUTOINCREMENT number 500 was undone, so the next row must "
                      "get 501, but these numbers exist: {}",
                      ids));
  }

  // Runs `sql` as one transaction among this many payments, and returns the index of its commit.
  std::optional<LogIndex> write(std::string_view sql, unsigned payments, bool is_typed = false) {
    api::Request request = execution_of(sql);
    if (is_typed) request.headers.emplace_back("x-lockstep-options", "own-commit");
    const auto exchange = send_among_payments(std::move(request), payments);
    if (!exchange || !expect_success(*exchange, named(sql))) return std::nullopt;
    return LogIndex{read_answer(*exchange).raft_index.value()};
  }

  // False: the cluster has refused it, because a check of the script failed.
  std::optional<bool> load(const std::string& body) {
    const auto exchange = send_among_payments(http_request("POST", "/db/load?timeout=10s", body),
                                              body.starts_with("SQLite") ? 0 : 4);
    if (!exchange) return std::nullopt;
    if (has_succeeded(*exchange)) return true;
    const std::string& response = exchange->response.body;
    if (response.contains("constraint failed") && !body.starts_with("SQLite")) return false;
    report(kWrongUndo, "its load failed: " + response);
    return std::nullopt;
  }

  std::optional<Exchange> send_among_payments(api::Request request, unsigned payments) {
    // All keys must still be remembered when a request is sent again.
    const std::int64_t kept_keys = world_.swarm().node.database.keys.count_min;
    payments = static_cast<unsigned>(std::clamp<std::int64_t>(kept_keys - 1, 0, payments));
    std::vector<api::Request> requests;
    for (unsigned i = 0; i < payments; ++i) {
      const std::uint64_t customer = rng_.between(1, 6);
      const std::string sql = fmt::format("UPDATE @customers SET spent = spent + {} WHERE id = {};",
                                          rng_.between(1, 1'000'000), customer);
      payments_ += sql;
      requests.push_back(execution_of(sql));
    }
    const std::size_t position = payments / 2;
    requests.insert(requests.begin() + static_cast<std::ptrdiff_t>(position), std::move(request));
    const auto exchanges = send_until_admitted(requests);
    if (!exchanges) return std::nullopt;
    for (std::size_t i = 0; i < exchanges->size(); ++i)
      if (i != position && !expect_success((*exchanges)[i], "a payment")) return std::nullopt;
    return judge_request_counts(*exchanges) ? std::optional((*exchanges)[position]) : std::nullopt;
  }

  // A commit records at least as many requests as got its index in their responses.
  bool judge_request_counts(const std::vector<Exchange>& exchanges) {
    std::map<std::uint64_t, std::uint32_t> acknowledged;
    for (const Exchange& exchange : exchanges)
      if (const auto index =
              has_succeeded(exchange) ? read_answer(exchange).raft_index : std::nullopt)
        ++acknowledged[*index];
    const EntryAt entry_at = committed_entries(world_.raft_oracle(), world_.wire_oracle());
    for (const auto& [index, requests] : acknowledged) {
      const raft::Entry* const entry = entry_at(LogIndex{index});
      if (entry == nullptr) continue;
      const std::uint32_t recorded =
          wire::request_count_in(wire::receipts_in(entry->payload.view())).value_or(0);
      if (recorded < requests)
        return report(kLostWrite,
                      fmt::format("index {} records {} requests, but {} were acknowledged with it",
                                  index, recorded, requests));
    }
    return true;
  }

  // A request that the disk quota refuses has no effect, so it is sent again with a new key.
  std::optional<std::vector<Exchange>> send_until_admitted(const std::vector<api::Request>& all) {
    std::vector<Exchange> exchanges(all.size());
    for (unsigned attempt = 0; attempt < kQuotaAttempts; ++attempt) {
      const TimePoint sent = world_.now();
      std::vector<api::Request> with_keys;
      for (const api::Request& request : all) with_keys.push_back(keyed(request));
      if (!send_until_decided(with_keys, exchanges, attempt == 0)) return std::nullopt;
      for (Exchange& exchange : exchanges)
        if (is_refused_by_quota(world_, exchange.response, sent)) exchange = {};
      if (std::ranges::all_of(exchanges, is_decided)) return exchanges;
      world_.run_for(seconds(1));
    }
    report(kDrillRefused,
           fmt::format("the disk quota still refuses a write {} s after the disks got room again",
                       kQuotaAttempts));
    return std::nullopt;
  }

  // Sends all undecided requests at once. Their idempotency keys make it safe to send them again.
  bool send_until_decided(const std::vector<api::Request>& all, std::vector<Exchange>& exchanges,
                          bool may_inject) {
    for (unsigned attempt = 0; attempt < kDrillAttempts; ++attempt) {
      std::size_t machine = rng_.below(world_.size());
      while (world_.is_lost(machine)) machine = (machine + 1) % world_.size();
      // With a tiny `seen_request_ids`, the leader drops reordered chunks of every forwarded
      // upload.
      if (attempt >= kDrillAttempts / 2) machine = world_.leader().value_or(machine);
      const std::uint64_t starts = world_.machine(machine).starts();
      const auto arrived = std::make_shared<std::vector<std::pair<std::size_t, Exchange>>>();
      std::size_t sent = 0;
      for (std::size_t i = 0; i < all.size(); ++i) {
        if (is_decided(exchanges[i])) continue;
        ++sent;
        world_.clients().send(machine, all[i], kDrillBound, [arrived, i](Exchange exchange) {
          arrived->emplace_back(i, std::move(exchange));
        });
      }
      const bool has_fault = may_inject && attempt == 0 && rng_.chance(1, 4);
      if (has_fault) inject_fault_();
      world_.run_until(
          [&] { return arrived->size() == sent || world_.machine(machine).starts() != starts; },
          kDrillBound);
      if (has_fault) world_.heal();
      if (!world_.run_until([this] { return world_.converged(); }, kDrillBound))
        return report("no progress", "the cluster did not converge: " + world_.progress_text());
      for (auto& [i, exchange] : *arrived) exchanges[i] = std::move(exchange);
      if (std::ranges::all_of(exchanges, is_decided)) return true;
      world_.run_for(attempt * seconds(1));
    }
    const api::Response& last = std::ranges::find_if_not(exchanges, is_decided)->response;
    return report(kDrillRefused,
                  fmt::format("a request failed {} times, last with: {:.300}", kDrillAttempts,
                              last.body.empty() ? "no response" : last.body));
  }

  bool expect_success(const Exchange& exchange, std::string_view what) {
    world_.violations().judged(kDrillRefused);
    return has_succeeded(exchange) ||
           report(kDrillRefused,
                  fmt::format("{:.100} failed: {:.300}", what, exchange.response.body));
  }

  static bool is_decided(const Exchange& exchange) {
    return exchange.fate == Fate::answered && (exchange.response.body.contains(" (line ") ||
                                               read_answer(exchange).outcome == check::Outcome::ok);
  }

  static bool has_succeeded(const Exchange& exchange) {
    return exchange.response.status == 200 && !exchange.response.body.contains("\"error\"");
  }

  api::Request execution_of(std::string_view sql) {
    return {.method = "POST",
            .target = "/db/execute?transaction&raft_index&timeout=10s",
            .headers = {{"content-type", "application/json"}},
            .body = fmt::format(R"(["{}"])", named(sql))};
  }

  api::Request keyed(api::Request request) {
    request.headers.emplace_back("idempotency-key", kDrillKey + std::to_string(++requests_));
    return request;
  }

  [[nodiscard]] std::string named(std::string_view sql) const {
    std::string text;
    for (const char c : sql) c == '@' ? text += prefix_ : text += c;
    return text;
  }

  std::optional<std::string> present_file() {
    return file_at(LogIndex{world_.raft_oracle().committed().size()});
  }

  std::optional<std::string> file_at(LogIndex index) {
    auto file = image_.at(index);
    if (!file)
      report("history could not be checked",
             fmt::format("an entry up to index {} is not known", index.value));
    return file;
  }

  bool report(PlacedRule rule, const std::string& problem) {
    world_.violations().report(
        world_.now(), rule,
        fmt::format("the undo of \"{}\": {}", named(accident_->mistake), problem));
    return false;
  }

  World& world_;
  const std::function<void()>& inject_fault_;
  Rng rng_;
  LogImage image_;
  unsigned requests_ = 0;
  bool was_intact_ = false;  // The database passed integrity_check before the drill.
  // Of the present round.
  std::string prefix_;
  const Accident* accident_ = kAccidents.data();
  bool has_index_ = false;
  std::string payments_;  // The SQL of all that were sent.
};

}  // namespace

void run_commit_undo(World& world, LogImage image, const std::function<void()>& inject_fault) {
  UndoDrill(world, std::move(image), inject_fault).run();
}

}  // namespace lockstep::sim
