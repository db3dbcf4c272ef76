#include "sim/soak/growth.h"

#include <fmt/ranges.h>
#include <malloc.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "sim/machine/util/excluded.h"
#include "sql/util/file_layout.h"
#include "storage/log/segment.h"

// It is null unless the program is linked with tcmalloc.
extern "C" [[gnu::weak]] int MallocExtension_GetNumericProperty(const char* name,
                                                                std::size_t* value);

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kMebibyte = 1U << 20U;
// A key with its response, or the entry of a row in its table and its index.
constexpr std::uint64_t kRowOverheadBytes = 200;
// Apart from the log's segments. A data directory has about ten.
constexpr std::size_t kOtherFilesMax = 16;
// Files that are ready to become the next segments.
constexpr std::size_t kSparesMax = 2;
constexpr int kWorkSamples = 4;
// On the first day every tree is one page. Later a write follows six paths of up to four pages: for
// its row, for a new and an old key, for a new and an old change, and in the free list. Each node
// may read and write each of these pages.
constexpr std::uint64_t kWorkForDeepTrees = std::uint64_t{6} * 4 * 2;
// The executor, the applier, two for checkpoints and copies, and three readers.
constexpr std::uint64_t kConnections = 7;

// Returns 0 where the allocator does not tell, as under a sanitizer.
std::uint64_t allocated_bytes() {
  if (std::size_t bytes = 0;
      MallocExtension_GetNumericProperty != nullptr &&
      MallocExtension_GetNumericProperty("generic.current_allocated_bytes", &bytes) != 0)
    return bytes;
#ifdef __GLIBC__
  const struct mallinfo2 info = mallinfo2();
  return info.uordblks + info.hblkhd;
#else
  return 0;
#endif
}

std::uint64_t file_size(SimDisk& disk, const std::string& name) {
  const auto file = disk.open(name, env::OpenMode::existing);
  return file ? (*file)->size().value_or(0) : 0;
}

}  // namespace

// A page may be half empty, and free pages are reused but not returned.
void GrowthOracle::check_database(std::uint64_t feed_bytes) {
  const TableState& table = cluster_.ledger.newest().after;
  const std::uint64_t rows = static_cast<std::uint64_t>(table.rows) + cluster_.sizes.keys;
  peak_content_bytes_ = std::max(peak_content_bytes_, static_cast<std::uint64_t>(table.bytes) +
                                                          (rows * kRowOverheadBytes) + feed_bytes);
  // The database may take twice its content plus 1 MiB, and the other bounds are as loose. The work
  // of a write is not counted while it deletes expired changes, and memory is not measured under a
  // sanitizer.
  static_assert(excluded("bounds on the growth of an aged node"));
  const auto pages = cluster_.query("PRAGMA page_count");
  if (!pages) return;
  const std::uint64_t bytes = static_cast<std::uint64_t>(pages->at(0)) * sql::kPageBytes;
  cluster_.sizes.database_bytes = std::max(cluster_.sizes.database_bytes, bytes);
  cluster_.expect(
      "unbounded growth", bytes <= (2 * peak_content_bytes_) + kMebibyte,
      "the database has {} bytes, but its rows, keys and changes never had more than {}", bytes,
      peak_content_bytes_);
}

void GrowthOracle::check_files() {
  const node::NodeOptions& limits = cluster_.world.swarm().node;
  for (std::size_t i = 0; i < cluster_.world.size(); ++i) {
    Machine& machine = cluster_.world.machine(i);
    if (!machine.running()) continue;
    std::vector<std::uint64_t> segments;
    std::vector<std::string> others;
    for (std::string& name : machine.disk().names()) {
      if (const auto sequence = storage::segment_sequence(name))
        segments.push_back(*sequence);
      else
        others.push_back(std::move(name));
    }
    std::ranges::sort(segments);
    check_log(i, segments);
    cluster_.expect("unbounded growth", others.size() <= kOtherFilesMax,
                    "{} has {} files besides its log: {}", machine.name(), others.size(),
                    fmt::join(others, ", "));
    // No read is long, so the WAL restarts at four times the size that triggers a checkpoint. One
    // more batch or VACUUM may come on top.
    const std::uint64_t database = cluster_.sizes.database_bytes + kMebibyte;
    const std::uint64_t wal = (4 * limits.checkpoint_wal_bytes) + limits.batch_bytes_max + database;
    std::size_t spares = 0;
    for (const std::string& name : others) {
      std::uint64_t bound = kMebibyte + (database / 64);
      if (name == "db.sqlite") bound = database;
      if (name == "db.sqlite-wal") bound = wal;
      if (name.starts_with("tmp.spare-") && ++spares <= kSparesMax)
        bound = limits.log.segment_bytes;
      const std::uint64_t bytes = file_size(machine.disk(), name);
      cluster_.expect("unbounded growth", bytes <= bound,
                      "{} of {} has {} bytes, and expected are at most {}", name, machine.name(),
                      bytes, bound);
    }
  }
}

void GrowthOracle::check_log(std::size_t machine, const std::vector<std::uint64_t>& segments) {
  const node::NodeOptions& limits = cluster_.world.swarm().node;
  const std::string& name = cluster_.world.machine(machine).name();
  const raft::Core& core = cluster_.world.machine(machine).node().core();
  static_assert(excluded("the state of the Raft core"));
  const std::uint64_t entries = core.last_index() - core.first_index().prev();
  cluster_.sizes.log_entries = std::max(cluster_.sizes.log_entries, entries);
  cluster_.sizes.log_segments =
      std::max<std::uint64_t>(cluster_.sizes.log_segments, segments.size());
  // The log keeps what the archive lacks.
  if (segments.empty() || !cluster_.store_has_worked_for(kTimerSlack)) return;
  const std::uint64_t bound =
      limits.log_keep_entries + limits.durable_point_entries + limits.batch_entries_max;
  // A snapshot from the leader replaces the log.
  LogHistory& log = logs_[machine];
  if (log.opened_at != cluster_.opened_at(machine))
    log = {.opened_at = cluster_.opened_at(machine), .marks = {}};
  cluster_.expect("unbounded growth", entries <= bound,
                  "the log of {} has the entries {} to {}, and expected are at most {}", name,
                  core.first_index().value, core.last_index().value, bound);
  const std::uint64_t newest = segments.back();
  if (log.marks.empty() || log.marks.back().segment != newest)
    log.marks.push_back({.last_index = core.last_index(), .segment = newest});
  for (; !log.marks.empty() && log.marks.front().last_index < core.first_index();
       log.marks.pop_front())
    cluster_.expect("unbounded growth", segments.front() >= log.marks.front().segment,
                    "{} still has {}, although its log begins at index {}", name,
                    storage::segment_name(segments.front()), core.first_index().value);
}

// The least of several samples leaves out periodic work and cold caches.
void GrowthOracle::check_work(AgedTraffic& traffic) {
  const Trace& trace = cluster_.world.trace();
  std::uint64_t work = UINT64_MAX;
  for (int sample = 0; sample < kWorkSamples; ++sample) {
    if (!cluster_.finish_background_work()) return;
    const std::uint64_t before = trace.records();
    if (!traffic.touch(false)) return;
    cluster_.world.run_for(2 * cluster_.world.swarm().node.raft.heartbeat_interval);
    work = std::min(work, trace.records() - before);
  }
  if (first_work_ == 0) first_work_ = work;
  cluster_.expect("unbounded growth",
                  work <= first_work_ + (kWorkForDeepTrees * cluster_.world.size()),
                  "a small write takes {} disk operations, jobs and messages, and took {} on the "
                  "first day",
                  work, first_work_);
}

void GrowthOracle::kill_and_weigh(std::size_t machine) {
  World& world = cluster_.world;
  if (!world.machine(machine).running()) return;
  const std::uint64_t before = allocated_bytes();
  world.crash(machine, {}, std::nullopt);
  const std::uint64_t freed = before - std::min(before, allocated_bytes());
  if (freed == 0 && excluded("bounds on the growth of an aged node")) return;
  const node::NodeOptions& limits = world.swarm().node;
  const AgedSizes& sizes = cluster_.sizes;
  const std::uint64_t cache =
      std::min(sizes.database_bytes,
               static_cast<std::uint64_t>(limits.database.cache_pages) * sql::kPageBytes);
  // Containers may have reserved twice of what a key, an entry or a page needs.
  const std::uint64_t indexes =
      2 * ((40 * (sizes.keys + sizes.log_entries)) + (16 * sizes.database_bytes / sql::kPageBytes));
  const std::uint64_t bound =
      (kConnections * cache) + (2 * limits.cache_bytes_max) + indexes + (4 * kMebibyte);
  cluster_.expect(
      "unbounded growth", freed <= bound,
      "the process of {} held {} bytes of memory, and its caches and indexes explain {}",
      world.machine(machine).name(), freed, bound);
}

}  // namespace lockstep::sim
