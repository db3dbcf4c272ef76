#include "sim/features/backup/upload_oracle.h"

#include <fmt/format.h>

#include "sim/machine/trace.h"

namespace lockstep::sim {

void UploadOracle::stored(TimePoint now, Upload upload, LogIndex committed) {
  by_cluster_[upload.cluster].add(
      {.request = fmt::format("the automatic backup that was stored at {} s", seconds_text(now)),
       .form = upload.form,
       .body = upload.bytes,
       .oldest = upload.index,
       .newest = upload.id.ends_with('+') ? committed : upload.index});
  Upload& newest = newest_by_id_[upload.id];
  newest = std::move(upload);
}

void UploadOracle::claimed(TimePoint now, std::string_view leader, const std::string& cluster,
                           const std::string& id, LogIndex applied) {
  violations_.judged("backup status is wrong");
  const auto upload = newest_by_id_.find(id);
  if (upload == newest_by_id_.end())
    return violations_.report(
        now, "backup status is wrong",
        fmt::format("{} reports a current backup that was never stored", leader));
  const bool is_judged_as_upload =
      upload->second.cluster == cluster && upload->second.index == applied;
  if (is_judged_as_upload || !claims_.emplace(id, applied).second) return;
  by_cluster_[cluster].add({.request = fmt::format("the backup that {} reported as current at {} s",
                                                   leader, seconds_text(now)),
                            .form = upload->second.form,
                            .body = upload->second.bytes,
                            .oldest = applied,
                            .newest = applied});
}

void UploadOracle::judge(TimePoint now, const std::string& cluster, const EntryAt& log,
                         const sql::DatabaseOptions& options) {
  by_cluster_[cluster].judge(violations_, now, log, options);
}

}  // namespace lockstep::sim
