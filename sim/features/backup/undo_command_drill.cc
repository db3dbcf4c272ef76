#include "sim/features/backup/undo_command_drill.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "restore/undo/undo.h"
#include "sim/clients/requests.h"
#include "sim/features/backup/drill_site.h"
#include "sim/features/undo/undo_files.h"
#include "sim/machine/store/memory_store.h"
#include "sim/oracles/sqlite_file.h"

namespace lockstep::sim {
namespace undo_steps {
namespace {

constexpr Rule kLostWrite{"undo lost a later write"};
constexpr Rule kWrongRows{"undo gives the wrong rows"};
constexpr int kRounds = 3;

using Rows = std::vector<std::vector<std::string>>;

Rows rows_in(SqliteFile& file) {
  return file.rows("SELECT * FROM items ORDER BY id");
}

// The text after `"key":` in a JSON response.
std::string value_in(const std::string& body, std::string_view key) {
  const std::size_t at = body.find(fmt::format("\"{}\":", key));
  return at == std::string::npos ? "0" : body.substr(at + key.size() + 3);
}

// What happens to one run of the command.
struct Events {
  bool declines = false;
  bool writes_meanwhile = false;  // At the prompt, and just before the load.
  bool bucket_fails = false;      // From the prompt on.
  bool leader_crashes = false;    // During the load.
  bool loses_response = false;
};

// One mistake and its undo. It stands for the user and for the command's HTTP client.
class Round final : restore::UndoCluster, restore::UndoTerminal {
 public:
  Round(DrillSite& drill, SideCluster& cluster, Rng rng)
      : drill_(drill), cluster_(cluster), rng_(rng) {}

  bool run() {
    write("DROP TABLE IF EXISTS items");
    write("CREATE TABLE items(id INTEGER PRIMARY KEY AUTOINCREMENT, price, stock)");
    write("INSERT INTO items(price, stock) VALUES (1, 1), (2, 2), (3, 3), (4, 4), (5, 5)");
    const Rows earlier = rows_in(unrepaired_);
    restore::UndoRequest request = make_mistake();
    const bool is_rewind = !request.commit && request.selection.tables.empty();
    request.dry_run = rng_.chance(1, 10);
    events_ = {.declines = rng_.chance(1, 10),
               .writes_meanwhile = rng_.chance(2, 3),
               .bucket_fails = rng_.chance(1, 8),
               .leader_crashes = rng_.chance(1, 3),
               .loses_response = rng_.chance(1, 8)};
    if (events_.bucket_fails) request.wait = seconds(2);
    const auto outcome = undo(request);
    if (!expect_outcome(request, outcome)) return false;
    if (!outcome || request.dry_run)
      return expect_rows(kLostWrite, rows_in(unrepaired_), "an undo that reports no change");
    if (!expect_rows(kWrongRows, is_rewind ? earlier : rows_in(repaired_), "the undo"))
      return false;
    return outcome != restore::UndoOutcome::done || follow_advice();
  }

 private:
  // The mistake changes rows 1 to 3, which write_more() leaves alone.
  restore::UndoRequest make_mistake() {
    restore::UndoRequest request;
    const bool deletes = rng_.chance(1, 2);
    const LogIndex before = acknowledged_;
    write(deletes ? "DELETE FROM items WHERE id <= 3" : "UPDATE items SET price = 0 WHERE id <= 3",
          false);
    if (rng_.chance(1, 2)) {
      request.commit = acknowledged_;
      if (rng_.chance(1, 2))
        obstacle_ = rng_.chance(2, 3) ? "VACUUM" : "REPLACE INTO items VALUES (2, 99, 99)";
    } else {
      request.earlier.point.index = before;
      if (deletes && rng_.chance(2, 3)) {
        request.selection.tables = {"items"};
        request.changed_rows = restore::ChangedRows::keep;
      }
    }
    for (std::uint64_t left = rng_.below(3); left > 0; --left) write_more();
    if (!obstacle_.empty()) write(obstacle_);
    return request;
  }

  bool expect_outcome(const restore::UndoRequest& request,
                      const Result<restore::UndoOutcome>& outcome) {
    using enum restore::UndoOutcome;
    if (!obstacle_.empty())
      return expect(kLostWrite, !outcome, "the undo was not refused after " + obstacle_);
    if (events_.declines && !request.dry_run)
      return expect(kLostWrite, !outcome, "the undo went on without a confirmation");
    if (events_.bucket_fails &&
        (outcome ? *outcome == not_recoverable : outcome.error().code == Errc::timeout))
      return true;
    return expect(kWrongRows,
                  outcome == (events_.loses_response && !request.dry_run ? unknown : done),
                  "the undo reports the wrong outcome");
  }

  // The command that the undo has printed must bring back every write from before its load.
  bool follow_advice() {
    if (!expect(kLostWrite, !advice_.empty(), "the undo does not say how to take it back"))
      return false;
    restore::UndoRequest request;
    const LogIndex index{std::stoull(advice_.back())};
    if (advice_.front() == "--undo-commit")
      request.commit = index;
    else
      request.earlier = {.point = {.index = index}, .history = advice_.at(1)};
    events_ = {};
    const bool is_done = undo(request) == restore::UndoOutcome::done;
    return expect(kLostWrite, is_done, "the printed command failed") &&
           expect_rows(kLostWrite, rows_in(unrepaired_), "the printed command");
  }

  Result<restore::UndoOutcome> undo(const restore::UndoRequest& request) {
    MemoryUndoFiles files;
    auto outcome = restore::run_undo(request, {.store = bucket_, .prefix = SideCluster::kArchive},
                                     {.cluster = *this,
                                      .files = files,
                                      .terminal = *this,
                                      .elapsed = [this] { return paused_; },
                                      .pause = [this](Duration span) { pause(span); }});
    if (!outcome) warn(outcome.error().text);
    drill_.set_outage(false);
    return outcome;
  }

  bool expect(PlacedRule rule, bool holds, const std::string& otherwise) {
    return drill_.expect(rule, holds, otherwise + ". The command printed:\n" + output_);
  }

  bool expect_rows(PlacedRule rule, const Rows& expected, std::string_view after) {
    SqliteFile file(ask(http_request("GET", "/db/backup")));
    const Rows found = rows_in(file);
    return expect(rule, found == expected,
                  fmt::format("after {} the rows are {}, not {}", after, found, expected));
  }

  void write(const std::string& sql, bool is_intended = true) {
    acknowledged_ = index_of(with_key(SideCluster::statement("/db/execute?raft_index", sql)));
    if (sql == "VACUUM") return;
    CHECK(unrepaired_.run(sql).has_value());
    if (is_intended) CHECK(repaired_.run(sql).has_value());
  }

  void write_more() {
    write(rng_.chance(1, 2) ? "INSERT INTO items(price, stock) VALUES (7, 7)"
                            : "UPDATE items SET stock = stock + 1 WHERE id > 3");
  }

  api::Request with_key(api::Request request) {
    request.headers.emplace_back("idempotency-key", fmt::format("undo {:x}", rng_.next()));
    return request;
  }

  LogIndex index_of(const api::Request& request) {
    return LogIndex{std::stoull(value_in(ask(request), "raft_index"))};
  }

  std::string ask(const api::Request& request) {
    std::string body = drill_.ask(cluster_, request, false).value_or("");
    view_bucket();
    return body;
  }

  void pause(Duration span) {
    paused_ += span;
    drill_.pass(span);
    view_bucket();
  }

  // `bucket_` refers to the objects' bytes, so this must follow whenever time has passed.
  void view_bucket() {
    bucket_.objects.clear();
    for (const auto& [key, object] : drill_.store().objects()) bucket_.objects[key] = object.bytes;
  }

  [[nodiscard]] bool is_archived(LogIndex index) const {
    return std::ranges::any_of(bucket_.objects, [index](const auto& each) {
      const auto name = node::parse_object_name(each.first.substr(each.first.find('/') + 1));
      return name && name->last >= index;
    });
  }

  Result<restore::ClusterFacts> facts() override {
    const std::string store = ask(http_request("GET", "/status?key=store"));
    return restore::ClusterFacts{.id = value_in(store, "cluster_id").substr(1, 32)};
  }

  Result<LogIndex> barrier() override {
    return index_of(SideCluster::statement("/db/query?level=strong&raft_index", "SELECT 1"));
  }

  Status download_backup(env::File& out) override {
    return out.write(0, ask(http_request("GET", "/db/backup")));
  }

  Result<LogIndex> load(env::File& content) override {
    if (!expect(kLostWrite, is_archived(acknowledged_),
                fmt::format("the undo loads before index {} is archived", acknowledged_.value)))
      return fail(Errc::cancelled, "the run has ended");
    if (events_.writes_meanwhile) write_more();
    const api::Request request =
        with_key(http_request("POST", "/db/load?raft_index", whole_file(content)));
    if (const auto leader = cluster_.leader(); leader && events_.leader_crashes) {
      cluster_.send(*leader, request, [](const std::optional<std::string>&) {});
      pause(microseconds(rng_.below(5'000)));
      cluster_.crash(*leader, {.power = rng_.chance(1, 2)}, milliseconds(50));
    }
    const LogIndex loaded = index_of(request);
    if (events_.loses_response) return fail(Errc::unknown, "the connection was reset");
    return loaded;
  }

  bool confirm() override {
    drill_.set_outage(events_.bucket_fails);
    if (events_.writes_meanwhile) write_more();
    return !events_.declines;
  }

  void say(const std::string& line) override { output_ += line + '\n'; }
  void warn(const std::string& text) override { say(text); }
  void show(const restore::RestoreProgress& /*progress*/) override {}
  std::string escape(std::string_view text) override { return std::string(text); }
  std::string undo_command(const std::vector<std::string>& arguments) override {
    advice_ = arguments;
    return fmt::to_string(fmt::join(arguments, " "));
  }
  std::string load_command(const std::string& file) override { return ".restore " + file; }
  std::string extract_command(const std::string& history, LogIndex index,
                              const std::string& file) override {
    return fmt::format("--history {} --to-index {} {}", history, index.value, file);
  }

  DrillSite& drill_;
  SideCluster& cluster_;
  Rng rng_;
  MemoryStore bucket_;
  SqliteFile unrepaired_;  // It gets all writes.
  SqliteFile repaired_;    // It gets all but the mistake.
  LogIndex acknowledged_;  // The last write.
  std::string obstacle_;   // A later statement because of which the undo must refuse.
  Events events_;
  Duration paused_{};  // The undo's clock. Unlike the drill's, it goes on after a violation.
  std::vector<std::string> advice_;
  std::string output_;
};

}  // namespace
}  // namespace undo_steps

void run_undo_command_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  SideCluster& cluster = drill.add({.archive = node::ArchivePolicy{.interval = milliseconds(100)}});
  if (!drill.add_mark(cluster, "first")) return;
  for (int round = 0; round < undo_steps::kRounds; ++round)
    if (!drill.wait_for_archive(cluster) ||
        !undo_steps::Round(drill, cluster, rng.derive("round", round)).run())
      return;
}

}  // namespace lockstep::sim
