#include "host/archive/archive_service.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "api/admin/metrics_text.h"
#include "api/backup/backup_keys.h"
#include "api/json/json_object.h"
#include "api/text/go_time.h"
#include "base/duration.h"
#include "host/archive/archive_config.h"
#include "host/config/flag_error.h"
#include "host/os/descriptors.h"
#include "host/runtime/loop.h"
#include "storage/log/raft_log.h"

namespace lockstep::host {
namespace {

// Each segment of the log is an open file. The backlog may take this share of the descriptors that
// are otherwise for clients.
constexpr std::uint64_t kBacklogDescriptorShare = 4;

std::uint64_t unix_seconds(std::optional<WallTime> time) {
  return static_cast<std::uint64_t>(time.value_or(WallTime{}).unix_ms / 1000);
}

std::string precise_time_text(WallTime time) {
  return api::format_rfc3339(time.unix_ms / 1000,
                             static_cast<std::uint32_t>(time.unix_ms % 1000) * 1'000'000);
}

}  // namespace

Result<std::unique_ptr<ArchiveService>> ArchiveService::open(Loop& loop, const std::string& path) {
  if (path.empty()) return nullptr;
  TRY_ASSIGN(ArchiveConfig config,
             naming_flag("-archive",
                         read_archive_config(path, StoreAccess::write, node::kArchiveWorkers)));
  config.policy.backlog_bytes_max =
      share_descriptors().clients / kBacklogDescriptorShare * storage::LogOptions{}.segment_bytes;
  std::string prefix = config.stores.front().prefix();
  std::vector<std::unique_ptr<RealStore>> stores;
  stores.reserve(config.stores.size());
  for (ArchiveStore& store : config.stores) stores.push_back(store.release());
  // The archiver uses no scratch files, so they need no directory.
  auto threads = std::make_unique<StoreThreads>(loop, std::move(stores), "");
  return std::make_unique<ArchiveService>(loop, std::move(threads), std::move(prefix),
                                          config.policy);
}

ArchiveService::ArchiveService(Loop& loop, std::unique_ptr<StoreThreads> threads,
                               std::string key_prefix, node::ArchivePolicy settings)
    : ArchiveTarget(*threads, std::move(key_prefix), settings),
      loop_(loop),
      threads_(std::move(threads)) {}

void ArchiveService::extend(api::HandlerOptions& options) const {
  options.host_status = [this, others = std::move(options.host_status)] {
    auto sections = others();
    sections.emplace_back("archive", status_json());
    return sections;
  };
  options.host_metrics = [this, others = std::move(options.host_metrics)](api::MetricsText& out) {
    if (others) others(out);
    write_metrics(out);
  };
}

// Zero means that the archive has every applied entry.
Duration ArchiveService::lag() const {
  if (!status.pending_since) return {};
  return milliseconds(
      std::max<std::int64_t>(1, loop_.wall().unix_ms - status.pending_since->unix_ms));
}

std::string ArchiveService::status_json() const {
  api::JsonObject json;
  json.text("target", workers.describe(prefix))
      .text("retention", to_string(policy.retention))
      .boolean("active", status.active)
      .number("failures", status.failures)
      .number("bases", status.bases)
      .number("gaps", status.gaps);
  if (status.active)
    json.text("history", status.history)
        .number("archived_index", status.archived.value)
        .number("backlog_bytes", status.backlog_bytes)
        .text("lag", to_string(lag()));
  if (status.base_time)
    json.text("last_base", api::format_rfc3339(status.base_time->unix_ms / 1000, 0));
  if (status.restorable_from)
    json.text("restorable_from", precise_time_text(*status.restorable_from));
  if (status.restorable_until)
    json.text("restorable_until", precise_time_text(*status.restorable_until));
  if (std::string keys = api::key_report_json(status.keys); !keys.empty())
    json.raw("encryption", std::move(keys));
  if (!status.error.empty()) json.text("error", status.error);
  if (!status.warning.empty()) json.text("warning", status.warning);
  return json.print_sorted();
}

void ArchiveService::write_metrics(api::MetricsText& out) const {
  out.gauge("lockstep_archive_active", "1 if this node is the leader and runs the archiver.",
            std::uint64_t{status.active});
  out.gauge("lockstep_archive_lag_seconds",
            "Age of the oldest applied entry that the archive lacks; 0 on a follower.", lag());
  out.gauge("lockstep_archive_index", "Last log index in the archive; 0 on a follower.",
            status.archived.value);
  out.gauge("lockstep_archive_base_timestamp_seconds",
            "Unix time of the newest complete base; 0 if there is none, and on a follower.",
            unix_seconds(status.base_time));
  out.gauge("lockstep_archive_restorable_from_timestamp_seconds",
            "Unix time from which every archived moment can be restored; 0 if none can, and on a "
            "follower.",
            unix_seconds(status.restorable_from));
  out.gauge("lockstep_archive_backlog_bytes",
            "Estimated size of the log that the archive lacks; 0 on a follower.",
            status.backlog_bytes);
  out.counter("lockstep_archive_failures_total", "Failed requests to the archive target.",
              status.failures);
  out.counter("lockstep_archive_bases_total", "Bases that this node has archived.", status.bases);
  out.counter("lockstep_archive_gaps_total",
              "Periods that cannot be restored, because entries were compacted or objects damaged.",
              status.gaps);
}

}  // namespace lockstep::host
