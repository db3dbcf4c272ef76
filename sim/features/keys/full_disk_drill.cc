#include "sim/features/keys/full_disk_drill.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "sim/clients/answer.h"
#include "sim/clients/drills/drill.h"
#include "sim/clients/requests.h"
#include "sim/machine/util/draws.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// Another program's file leaves less than a third of the disk free, which is all reserve.
constexpr char kForeignFile[] = "another-program";
constexpr std::uint64_t kForeignFileBytes = 18U << 20U;
constexpr std::uint64_t kBytesLeftFree = 7U << 20U;
constexpr int kDoomedRows = 100;
constexpr int kDeletionRounds = 24;
constexpr int kDeletionAttempts = 60;
// A second run of it would delete two more rows. It frees no page.
constexpr std::string_view kDeleteTwo =
    "DELETE FROM doomed WHERE id IN (SELECT id FROM doomed ORDER BY id LIMIT 2)";

class FullDiskDrill : public Drill {
 public:
  explicit FullDiskDrill(World& world) : Drill(world, "full disk drill") {}

  void run() {
    if (!settle() || !execute("CREATE TABLE IF NOT EXISTS doomed(id INTEGER PRIMARY KEY)") ||
        !execute("CREATE TABLE IF NOT EXISTS padding(v)") ||
        !execute(fmt::format("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT "
                             "{}) INSERT OR IGNORE INTO doomed SELECT i FROM n",
                             kDoomedRows)) ||
        !converge())
      return;
    fill_disks();
    use_free_pages();
    for (int round = 0; round < kDeletionRounds; ++round)
      if (!delete_rows() || !converge() || !check_rows()) return;
    if (check_other_write_is_refused()) free_disks();
  }

 private:
  enum class Route : std::uint8_t { execute, autocommit, script, transaction };

  void fill_disks() {
    // The quota is what a quorum has room for, so the other voters may be one short of a quorum.
    full_ = draw_order(rng_, swarm_.nodes);
    if (rng_.chance(1, 2)) full_.resize((swarm_.nodes + 1) / 2);
    if (swarm_.learner) full_.push_back(swarm_.nodes);
    for (const std::size_t i : full_) {
      SimDisk& disk = world_.machine(i).disk();
      auto file = disk.open(kForeignFile, env::OpenMode::create);
      CHECK(file && (*file)->truncate(kForeignFileBytes) && (*file)->sync() && disk.sync_dir());
      const env::Disk::Space space = disk.space().value();
      disk.set_capacity(space.total_bytes - space.free_bytes + kBytesLeftFree);
    }
    world_.run_for(seconds(4));
  }

  void free_disks() {
    for (const std::size_t i : full_) {
      SimDisk& disk = world_.machine(i).disk();
      CHECK(disk.remove(kForeignFile) && disk.sync_dir());
      disk.set_capacity(SimDisk::kUnbounded);
    }
    world_.run_for(seconds(4));
  }

  void use_free_pages() {
    const api::Request request =
        http_request("POST", "/db/execute", R"j(["INSERT INTO padding VALUES(zeroblob(9000))"])j");
    for (int i = 0; i < 100; ++i) {
      const auto response = world_.ask(0, request);
      if (!response || response->body.contains("error")) return;
    }
  }

  static std::string pipeline_body(std::string_view type, std::string_view sql,
                                   const std::string& baton, bool closes) {
    return fmt::format(R"({{"baton":{},"requests":[{{"type":"{}",{}}}{}]}})",
                       baton.empty() ? "null" : '"' + baton + '"', type,
                       type == "sequence" ? fmt::format(R"("sql":"{}")", sql)
                                          : fmt::format(R"("stmt":{{"sql":"{}"}})", sql),
                       closes ? R"(,{"type":"close"})" : "");
  }

  // Returns the request that commits, or nothing if a transaction could not begin. The keys are
  // long, so that they soon need new pages.
  std::optional<api::Request> prepare(Route route, std::string_view sql) {
    api::Request request = http_request("POST", "/v2/pipeline");
    switch (route) {
      case Route::execute:
        request = http_request("POST", "/db/execute", fmt::format(R"(["{}"])", sql));
        break;
      case Route::autocommit:
        request.body = pipeline_body("execute", sql, "", true);
        break;
      case Route::script:
        request.body = pipeline_body("sequence", fmt::format("BEGIN; {}; COMMIT", sql), "", true);
        break;
      case Route::transaction: {
        request.body = pipeline_body("sequence", fmt::format("BEGIN; {}", sql), "", false);
        const auto begun = world_.ask(rng_.below(world_.size()), request);
        if (!begun || !has_succeeded(*begun)) return std::nullopt;
        request.body =
            pipeline_body("execute", "COMMIT", JsonCheck(begun->body).at("/baton"), true);
        break;
      }
    }
    request.headers.emplace_back("idempotency-key", fmt::format("{:k>200}", ++keys_));
    return request;
  }

  static bool has_succeeded(const api::Response& response) {
    return response.status == 200 && !response.body.contains(R"("error")");
  }

  Route draw_route() {
    return one_of(rng_, {Route::execute, Route::autocommit, Route::script, Route::transaction});
  }

  // The client ignores the first response, and the leader may crash before or after the commit.
  void send_and_lose(const api::Request& request) {
    world_.clients().send(rng_.below(world_.size()), request, seconds(5), [](const Exchange&) {});
    const Duration delay = microseconds(rng_.below(12'000));
    world_.run_for(rng_.chance(1, 3) ? Duration::zero() : delay);
    if (const auto victim = world_.leader(); victim && rng_.chance(1, 2))
      world_.crash(*victim, {.power = rng_.chance(1, 2)}, milliseconds(300));
  }

  bool delete_rows() {
    const Route route = draw_route();
    const std::optional<api::Request> request = prepare(route, kDeleteTwo);
    if (!request)
      return expect("healthy request failed", false, "a small deletion cannot begin on full disks");
    const bool is_lost = rng_.chance(1, 2);
    if (is_lost) send_and_lose(*request);
    for (int attempt = 0; attempt < kDeletionAttempts; ++attempt) {
      const auto response = world_.ask(rng_.below(world_.size()), *request);
      if (response && !expect("healthy request failed", !response->body.contains("is full"),
                              "a small deletion was refused on full disks: " + response->body))
        return false;
      if (response && has_succeeded(*response)) {
        rows_ -= 2;
        return true;
      }
      // The manual says that nothing was committed with the key.
      if (response && response->body.contains("STREAM_EXPIRED"))
        return expect("healthy request failed", is_lost && route == Route::transaction,
                      "the only attempt of a small deletion got " + response->body);
      world_.run_for(milliseconds(250));
    }
    return expect("no progress", false, "a small deletion keeps failing on full disks");
  }

  bool check_rows() {
    const auto response = world_.ask(leader(), http_request("POST", "/db/query?level=strong",
                                                            R"(["SELECT count(*) FROM doomed"])"));
    if (!response || !has_succeeded(*response))
      return expect("healthy request failed", false, "a strong read failed on full disks");
    const std::uint64_t count = JsonCheck(response->body).number("/results/0/values/0/0");
    const std::string text = fmt::format(
        "the table has {} rows after deletions on full disks, and should have {}", count, rows_);
    return expect("idempotent request executed twice", count >= rows_, text) &&
           expect("acknowledged row lost", count <= rows_, text);
  }

  // A leader knows the disks of the other voters a few seconds after its election.
  bool check_other_write_is_refused() {
    world_.run_for(seconds(4));
    const auto request = prepare(draw_route(), "UPDATE doomed SET id = id + 0");
    const auto response = request ? world_.ask(rng_.below(world_.size()), *request) : std::nullopt;
    return !response || expect("unexpected response", !has_succeeded(*response),
                               "an UPDATE has stored its idempotency key in the disks' reserve");
  }

  std::vector<std::size_t> full_;  // The machines whose disks are full.
  std::uint64_t keys_ = 0;
  std::uint64_t rows_ = kDoomedRows;
};

}  // namespace

void run_full_disk_drill(World& world) {
  FullDiskDrill(world).run();
}

}  // namespace lockstep::sim
