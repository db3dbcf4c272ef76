// How a Machine observes its disk, its log and its Raft state, and their trace events.
#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/machine/cause_ledger.h"
#include "sim/machine/machine.h"
#include "storage/log/log_format.h"

namespace lockstep::sim {
namespace {

constexpr Duration kSlowSync = milliseconds(20);

// Of a long batch the beginning is written last, and makes one of what stands behind it.
std::string with_rest_of_batch(const SimDisk& disk, std::string_view file, std::uint64_t offset,
                               std::string_view written) {
  const auto segment = storage::decode_segment_header(written);
  const std::size_t at = segment ? storage::segment_header_bytes(*segment) : 0;
  const auto batch = storage::decode_batch_header(written.substr(std::min(at, written.size())));
  std::string bytes(written);
  if (!batch || at + storage::batch_bytes(*batch) <= written.size()) return bytes;
  const std::string all = disk.contents(file).value_or("");
  const std::size_t end = std::min(all.size(), offset + written.size());
  return bytes + all.substr(end, at + storage::batch_bytes(*batch) - written.size());
}

bool is_whole_batch(std::string_view bytes) {
  const auto batch = storage::decode_batch_header(bytes);
  return batch && storage::batch_bytes(*batch) <= bytes.size() &&
         storage::body_is_intact(*batch, bytes);
}

// A node's log lines are events of the trace, but not part of its hash. The scrubber logs only the
// damage that it finds.
class TraceLog final : public LogSink {
 public:
  TraceLog(Trace& trace, Machine& machine, ProcessWatcher* watcher)
      : trace_(trace), machine_(machine), watcher_(watcher) {}
  void write(LogLevel level, std::string_view module, std::string_view line) override {
    if (module == "scrub") trace_.count(Sign::scrubbed);
    if (trace_.enabled()) {
      const char* const severity = level == LogLevel::error     ? "error"
                                   : level == LogLevel::warning ? "warning"
                                                                : "";
      trace_.emit(EventKind::log, module, machine_.number(),
                  {{"severity", severity}, {"text", line}});
    }
    if (watcher_ != nullptr) watcher_->logged(machine_, module, line);
  }

 private:
  Trace& trace_;
  Machine& machine_;
  ProcessWatcher* watcher_;
};

}  // namespace

std::unique_ptr<LogSink> Machine::new_log() {
  return std::make_unique<TraceLog>(trace_, *this, options_.watcher);
}

void Machine::watch_disk() {
  disk_.watch_space([this](bool is_limited) {
    trace_.causes().set_active(CauseKind::full_disk, {options_.number}, is_limited);
  });
  disk_.before_each([this] {
    if (has_workers()) process_->runtime->sim_lanes->may_pause();
  });
  disk_.observe([this](std::string_view op, std::string_view file, std::uint64_t offset,
                       std::string_view bytes) {
    if (trace_.enabled()) trace_disk(op, file, offset, bytes);
    if (op == "read") return trace_.add(file, offset, options_.number);
    trace_.add(op, offset, options_.number);
    trace_.add_bytes(file, options_.number, bytes);
    if (op == "sync" || op == "sync_dir") host_.before_sync(*this, file);
    if (op == "write" && file == "db.sqlite-wal") host_.wal_written(*this);
    if (op == "write" && offset > 0 && file.starts_with("sums-")) trace_.count(Sign::later_sums);
    if (op == "write" && file.find("log-") != std::string_view::npos)
      host_.log_written(*this, with_rest_of_batch(disk_, file, offset, bytes));
    if ((op == "write failed" || op == "no room") && file.starts_with("log-")) {
      // The part that came may be all but the zeros behind it.
      const std::string there = with_rest_of_batch(disk_, file, offset, bytes);
      if (is_whole_batch(there)) host_.log_written(*this, there);
    }
    if (op == "sync failed" || op == "sync_dir failed" || op == "rename failed" ||
        op == "list failed") {
      trace_.count(Sign::failed_sync);
      trace_.causes().note(CauseKind::damaged_disk, {options_.number});
      host_.sync_failed(*this);
    }
    if (op == "write failed") {
      trace_.count(Sign::failed_write);
      trace_.causes().note(CauseKind::damaged_disk, {options_.number});
      host_.write_failed(*this);
    }
    const auto draw = [this](Duration low, Duration high) {
      return Duration(disk_rng_.between(static_cast<std::uint64_t>(low.count()),
                                        static_cast<std::uint64_t>(high.count())));
    };
    if (op == "no room") trace_.count(Sign::no_room);
    const bool waits = op.starts_with("sync");
    const Duration took = waits ? draw(disk_speed_.sync_min, disk_speed_.sync_max)
                                : draw(Duration::zero(), disk_speed_.operation_max);
    if (took >= kSlowSync) trace_.count(Sign::slow_sync);
    disk_time_ += took;
  });
}

Duration Machine::take_disk_time() {
  return std::exchange(disk_time_, Duration::zero());
}

void Machine::trace_disk(std::string_view op, std::string_view file, std::uint64_t offset,
                         std::string_view bytes) {
  // The `exit` and `power_loss` events cover these.
  if (op == "kill_process" || op == "lose_power") return;
  std::string type(op == "no room" ? "no space" : op);
  std::ranges::replace(type, ' ', '_');
  TraceFields fields;
  if (!file.empty()) fields.emplace_back("file", file);
  if (op == "rename") {
    fields.emplace_back("to", bytes);
  } else if (op == "truncate") {
    fields.emplace_back("size", offset);
  } else {
    if (op == "read" || offset > 0 || !bytes.empty()) fields.emplace_back("offset", offset);
    if (!bytes.empty()) fields.emplace_back("bytes", bytes.size());
  }
  trace_.emit(EventKind::disk, type, options_.number, std::move(fields));
}

void Machine::trace_power_loss(Loss loss) {
  constexpr std::array kLosses = {"all", "suffix", "some_writes", "some_512B_sectors",
                                  "some_4KiB_sectors"};
  std::string unsynced;
  const std::vector<std::string> names = disk_.unsynced();
  for (const std::string& name : std::set(names.begin(), names.end())) {
    // SQLite's temporary files are never synced, and never read after a restart.
    if (!name.starts_with("tmp.sqlite-")) unsynced += (unsynced.empty() ? "" : ",") + name;
  }
  TraceFields fields;
  if (!unsynced.empty())
    fields = {{"unsynced", unsynced}, {"loses", kLosses.at(static_cast<std::size_t>(loss))}};
  trace_.emit(EventKind::fault, "power_loss", options_.number, std::move(fields));
}

void Machine::trace_raft_state() {
  if (running()) process_->runtime->tracer.observe(trace_, options_.number, node());
}

}  // namespace lockstep::sim
