#include "sim/features/loads/imports.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "sim/clients/answer.h"
#include "sim/clients/full_disks.h"
#include "sim/clients/requests.h"
#include "sim/features/loads/foreign_database.h"
#include "sim/features/undo/commit_undo.h"
#include "sim/features/undo/table_undo.h"
#include "sim/oracles/backup_oracle.h"
#include "sim/oracles/errors.h"
#include "sim/oracles/integrity.h"
#include "sim/world/world.h"
#include "sql/restore/candidate.h"

namespace lockstep::sim {
namespace {

// An upload gives up after 60 s without a leader, and so does its last step.
constexpr Duration kImportBound = seconds(150);
constexpr Duration kSettleBound = seconds(90);
constexpr unsigned kImportAttempts = 4;
constexpr unsigned kDownloadAttempts = 20;
constexpr Rule kImportRule{"loaded database differs from its source"};

// The rest of a body that arrives in chunks.
class ChunkedBody final : public api::BodyRest {
 public:
  ChunkedBody(Machine& machine, std::string rest, std::size_t chunk_bytes)
      : machine_(machine), rest_(std::move(rest)), chunk_bytes_(chunk_bytes) {}
  void next(Got got) override {
    machine_.post([got = std::move(got), chunk = rest_.substr(0, chunk_bytes_)]() mutable {
      got(std::move(chunk));
    });
    rest_.erase(0, chunk_bytes_);
  }

 private:
  Machine& machine_;
  std::string rest_;
  std::size_t chunk_bytes_;
};

struct Import {
  std::string what;  // For the report.
  std::string body;
  std::string target = "/db/load?timeout=10s";
  std::optional<Contents> expected = {};  // Nullopt: it must be refused.
  Fidelity fidelity = Fidelity::dump;
  Rule rule = kImportRule;
  std::optional<std::string> damaged_file = {};  // The body before any compression.
};

// A file above the size limit gets only PRAGMA quick_check (docs/operations/backup.md), which does
// not compare an index with its table. Plain SQLite decides whether that is the file's damage.
bool escapes_quick_check(const std::string& file) {
  if (file.size() <= sql::kCheckedFully()) return false;
  SqliteFile plain(file);
  const auto quick = plain.rows("PRAGMA quick_check");
  const auto full = plain.rows("PRAGMA integrity_check");
  return !quick.empty() && quick[0][0] == "ok" && !full.empty() &&
         std::ranges::all_of(full,
                             [](const auto& row) { return row[0].contains("missing from index"); });
}

enum class LoadOutcome : std::uint8_t {
  loaded,
  invalid,  // The content was refused.
  not_loaded,
  unknown,
};

// When the first attempt of a load was sent.
struct LoadStart {
  explicit LoadStart(const World& world) : time(world.now()) {
    for (std::size_t i = 0; i < world.size(); ++i) clocks.push_back(world.machine(i).clock().now());
  }

  TimePoint time;
  std::vector<TimePoint> clocks;  // The monotonic clock of each machine.
};

// A load may fail on a full disk, at a seed's limit of steps or at -write-timeout. It must then
// change nothing.
bool has_load_hit_a_limit(World& world, const std::string& body, const LoadStart& start) {
  if (body.contains("may or may not")) return false;
  if (body.contains("disk is full")) return may_have_met_full_disk(world, start.time);
  if (!body.contains("execute timeout") && !body.contains("(-write-timeout)")) return false;
  if (world.swarm().node.database.limits.write_steps_max < sql::RequestLimits{}.write_steps_max)
    return true;
  // A node that has not restarted since the recovery still has the limit of the seed.
  const Duration limit =
      std::min(world.swarm().node.write_timeout, world.node_limits().write_timeout);
  for (std::size_t i = 0; i < world.size(); ++i)
    if (world.machine(i).clock().now() - start.clocks[i] >= limit) return true;
  return false;
}

LoadOutcome outcome_of_load(World& world, const Exchange& exchange, bool is_boot,
                            const LoadStart& start) {
  if (exchange.fate != Fate::answered) return LoadOutcome::unknown;
  const api::Response& response = exchange.response;
  // /boot has no other status for a lost leader.
  if (is_boot && response.status == 503)
    return effect_of_header(response) == ErrorEffect::none ? LoadOutcome::not_loaded
                                                           : LoadOutcome::unknown;
  if (is_boot && response.status == 200) return LoadOutcome::loaded;
  const Answer answer = read_answer(exchange);
  if (response.status == 200 && answer.outcome == check::Outcome::ok &&
      !response.body.contains("\"error\""))
    return LoadOutcome::loaded;
  if (has_load_hit_a_limit(world, response.body, start) &&
      excluded("loads that hit a resource limit"))
    return LoadOutcome::not_loaded;
  if (response.status == 400 || response.status == 500 || answer.outcome == check::Outcome::ok)
    return LoadOutcome::invalid;
  return answer.outcome == check::Outcome::fail ? LoadOutcome::not_loaded : LoadOutcome::unknown;
}

class Importer {
 public:
  explicit Importer(World& world) : world_(world), rng_(world.rng().derive("imports")) {}

  void run() {
    if (!settle() || !read_current()) return;
    for (unsigned i = 0; i < 2; ++i)
      if (!import_one(fmt::format("import{}_", i))) break;
    if (world_.violations().any() || !settle() || !read_current()) return;
    run_commit_undo(world_, LogImage(world_, current_, LogIndex{current_since_}),
                    [this] { inject_fault(); });
  }

 private:
  // These return false if the imports cannot go on.
  bool import_one(const std::string& prefix) {
    const std::uint64_t choice = rng_.below(10);
    if (choice < 3) return perform(draw_file(prefix));
    if (choice < 6) return perform(draw_dump(prefix));
    if (choice < 8) return perform(draw_invalid(prefix));
    const TableUndo undo(rng_);
    if (!perform(file_import("a SQLite file", undo.damaged())) || !is_loaded_) return false;
    constexpr Rule kUndoRule{"undo gives the wrong rows"};
    const std::string what = "the undo of " + undo.mistake();
    auto script = undo.plan(current_);
    if (!script) return report(kUndoRule, what + ": " + script.error().text);
    return perform(
        {.what = what, .body = std::move(*script), .expected = undo.repaired(), .rule = kUndoRule});
  }

  static Import file_import(std::string what, const std::string& file) {
    return {.what = std::move(what),
            .body = file,
            .expected = SqliteFile(file).contents(Fidelity::file),
            .fidelity = Fidelity::file};
  }

  Import draw_file(const std::string& prefix) {
    const auto statements = draw_foreign_schema(rng_, prefix);
    Import import = file_import("a foreign SQLite file", draw_foreign_file(rng_, statements));
    if (world_.size() == 1 && rng_.chance(1, 2)) import.target = "/boot";
    return import;
  }

  Import draw_dump(const std::string& prefix) {
    const auto statements = draw_foreign_schema(rng_, prefix);
    const std::string text = draw_foreign_dump(rng_, statements);
    const bool replaces = rng_.chance(1, 2);
    SqliteFile plain(replaces ? "" : current_);
    CHECK(plain.run(text).has_value());
    Import import{.what = "a dump",
                  .body = draw_text_encoding(rng_, text),
                  .expected = plain.contents(Fidelity::dump)};
    if (replaces) import.target += "&replace";
    return import;
  }

  Import draw_invalid(const std::string& prefix) {
    if (rng_.chance(1, 2)) {
      const std::string file = draw_damaged_file(rng_, prefix);
      return {.what = "a damaged file", .body = file, .damaged_file = file};
    }
    const auto statements = draw_foreign_schema(rng_, prefix);
    std::string text = draw_foreign_dump(rng_, statements);
    Import import{.what = "a damaged dump", .body = {}};
    if (rng_.chance(1, 2)) import.target += "&replace";
    if (rng_.chance(1, 5)) {
      import.body = gzip_of(text);
      import.body[import.body.size() - rng_.between(1, 8)] ^= 1;  // In the checksum or the length.
      return import;
    }
    text.resize(text.rfind("COMMIT"));
    text += one_of(rng_,
                   {"", "ROLLBACK; -- due to errors\n", "INSERT INTO absent VALUES(1);\nCOMMIT;\n",
                    "INSERT INTO absent VALUES('cut"});
    import.body = draw_text_encoding(rng_, text);
    return import;
  }

  bool perform(Import import) {
    if (rng_.chance(1, 3) && !import.body.starts_with("\x1f\x8b"))
      import.body = gzip_of(import.body);
    const std::string key = fmt::format("import {}", ++imports_);
    LoadOutcome outcome = LoadOutcome::not_loaded;
    Exchange last;
    const LoadStart start(world_);
    for (unsigned attempt = 0; attempt < kImportAttempts; ++attempt) {
      last = send(import, key, attempt == 0 && rng_.chance(1, 2));
      if (!settle()) return false;
      // The key makes it safe to send again, but a refusal says nothing of an earlier attempt.
      const LoadOutcome now = outcome_of_load(world_, last, import.target == "/boot", start);
      if (now != LoadOutcome::not_loaded) outcome = now;
      if (now == LoadOutcome::loaded || now == LoadOutcome::invalid) break;
    }
    const std::string told = fmt::format("POST {} of {} (HTTP {}: {:.300})", import.target,
                                         import.what, last.response.status, last.response.body);
    is_loaded_ = outcome == LoadOutcome::loaded;
    const bool has_wrong_index = is_loaded_ && import.damaged_file &&
                                 escapes_quick_check(*import.damaged_file) &&
                                 excluded("wrong indexes in large loaded files");
    if (has_wrong_index) {
      import.fidelity = Fidelity::file;
      import.expected = SqliteFile(*import.damaged_file).contents(import.fidelity);
    }
    if (is_loaded_ && !import.expected)
      return report("invalid restore acknowledged", told + " must be refused");
    if (outcome == LoadOutcome::invalid && import.expected)
      return report(import.rule, told + " was refused, but plain SQLite accepts it");
    if (outcome == LoadOutcome::unknown && import.expected) return check_atomic(import, told);
    const Contents expected =
        is_loaded_ ? std::move(*import.expected) : SqliteFile(current_).contents(import.fidelity);
    if (!read_current()) return false;
    world_.violations().judged(import.rule);
    SqliteFile state(current_);
    const std::string differs = contents_difference(state.contents(import.fidelity), expected);
    if (!differs.empty()) return report(import.rule, fmt::format("after {}: {}", told, differs));
    if (!is_loaded_) return true;
    // The index may still be wrong, so the imports end here.
    if (has_wrong_index) return false;
    if (const std::string error = integrity_error(current_); !error.empty())
      return report(import.rule, fmt::format("after {}, integrity_check says: {}", told, error));
    return check_backup();
  }

  // The load may still take effect later, so the imports end after this check.
  bool check_atomic(const Import& import, const std::string& told) {
    const Contents before = SqliteFile(current_).contents(import.fidelity);
    if (!read_current()) return false;
    world_.violations().judged(import.rule);
    const Contents after = SqliteFile(current_).contents(import.fidelity);
    const std::string differs = contents_difference(after, *import.expected);
    if (differs.empty() || contents_difference(after, before).empty()) return false;
    return report(import.rule, fmt::format("{} took effect in part: {}", told, differs));
  }

  // The foreign schemas have much that the workload's tables lack.
  bool check_backup() {
    const BackupForm form = BackupForm::draw(rng_);
    std::string file;
    if (!download(form, file)) return false;
    const std::string differs = contents_difference(SqliteFile(file).contents(form.fidelity()),
                                                    form.contents_for(current_));
    return differs.empty() ||
           report("backup differs from the committed state",
                  fmt::format("GET {} after a load: {}", form.target(), differs));
  }

  Exchange send(const Import& import, const std::string& key, bool with_fault) {
    const std::size_t number = draw_machine();
    Machine& machine = world_.machine(number);
    api::Request request{.method = "POST",
                         .target = import.target,
                         .headers = {{"idempotency-key", key}},
                         .body = import.body};
    constexpr std::size_t kBeginningBytes = 2'000;
    // The server decides by a body's size whether to stream it, and so alike for each attempt.
    if (request.body.size() > kBeginningBytes && api::comes_in_parts(request) &&
        world_.rng().derive(key).chance(1, 3)) {
      request.rest = std::make_shared<ChunkedBody>(machine, request.body.substr(kBeginningBytes),
                                                   rng_.between(1'000, 20'000));
      request.body.resize(kBeginningBytes);
    }
    const auto answer = std::make_shared<std::optional<Exchange>>();
    const std::uint64_t starts = machine.starts();
    world_.clients().send(number, std::move(request), kImportBound,
                          [answer](Exchange exchange) { *answer = std::move(exchange); });
    if (with_fault) inject_fault();
    // The client of a process that has ended sees its connection close.
    world_.run_until([&] { return answer->has_value() || machine.starts() != starts; },
                     kImportBound);
    if (with_fault) world_.heal();
    return answer->value_or(Exchange{});
  }

  void inject_fault() {
    world_.run_for(microseconds(rng_.below(one_of(rng_, {5'000u, 40'000u, 300'000u}))));
    const std::size_t any = draw_machine();
    const std::size_t victim = rng_.chance(2, 3) ? world_.leader().value_or(any) : any;
    const Duration span = milliseconds(rng_.between(1, 700));
    const Crash how{.power = rng_.chance(1, 2), .loss = Loss::all};
    const std::uint64_t choice = rng_.below(4);
    if (choice == 0) return world_.pause(victim, span);
    if (choice == 1) return world_.crash_in_job(victim, rng_.between(1, 30), how, span);
    if (choice == 2 || !world_.swarm().draws(Fault::full_disk))
      return world_.crash(victim, how, span);
    world_.set_full(victim, true);
    world_.run_for(span);
    world_.set_full(victim, false);
  }

  bool read_current() {
    current_since_ = world_.raft_oracle().committed().size();
    return download({}, current_);
  }

  // A backup comes from the file of the drawn replica. The hash oracle compares the replicas.
  bool download(const BackupForm& form, std::string& file) {
    std::string why = "no response";
    for (unsigned attempt = 0; attempt < kDownloadAttempts; ++attempt) {
      auto response = world_.ask(draw_machine(), http_request("GET", form.target()), kSettleBound);
      if (response && response->status == 200) {
        auto database = form.database_in(std::move(response->body));
        if (!database)
          return report("backup differs from the committed state",
                        fmt::format("GET {}: {}", form.target(), database.error().text));
        file = std::move(*database);
        return true;
      }
      if (response) why = response->body;
      world_.run_for(milliseconds(500));
      if (!settle()) return false;
    }
    return report("no progress",
                  fmt::format("GET {} kept failing without a fault: {}", form.target(), why));
  }

  bool settle() {
    return world_.run_until([this] { return world_.converged(); }, kSettleBound) ||
           report("no progress",
                  "the cluster did not converge after a load: " + world_.progress_text());
  }

  std::size_t draw_machine() {
    std::size_t machine = rng_.below(world_.size());
    while (world_.is_lost(machine)) machine = (machine + 1) % world_.size();
    return machine;
  }

  bool report(PlacedRule rule, std::string text) {
    world_.violations().report(world_.now(), rule, std::move(text));
    return false;
  }

  World& world_;
  Rng rng_;
  std::string current_;            // The cluster's database file.
  std::size_t current_since_ = 0;  // It has at least the entries up to this index.
  unsigned imports_ = 0;
  bool is_loaded_ = false;  // By the last import.
};

}  // namespace

void run_imports(World& world) {
  Importer(world).run();
}

}  // namespace lockstep::sim
