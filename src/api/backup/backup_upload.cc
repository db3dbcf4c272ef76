#include "api/backup/backup_upload.h"

#include <fmt/format.h>

#include <cstddef>
#include <string_view>
#include <utility>

#include "api/backup/backup_rivals.h"
#include "api/text/gzip.h"
#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::api {
namespace {

constexpr Tunable<std::size_t> kUploadPieceBytes{"backup_upload_chunk_bytes",
                                                 std::size_t{256} << 10U};

template <class Value>
bool failed_with(const Result<Value>& result, Errc code) {
  return !result && result.error().code == code;
}

class BackupUpload {
 public:
  BackupUpload(env::ObjectStore& store, const UploadPlan& plan, const env::ScratchFile& copy,
               env::ScratchFile& scratch, TransferProgress& progress)
      : store_(store), plan_(plan), copy_(copy), scratch_(scratch), progress_(progress) {}

  Result<UploadOutcome> run() {
    const auto found = examine_backup(store_, plan_.key);
    if (failed_with(found, Errc::refused)) {
      TRY(upload_unseen());
      return outcome_;
    }
    if (!found && !failed_with(found, Errc::not_found)) return std::unexpected(found.error());
    outcome_.was_unreadable =
        found && !found->info.can_decrypt && !LOCKSTEP_BUG(undecryptable_backup_replaced);
    if (found && !is_own(found->label))
      TRY(displace(*found));
    else if (outcome_.was_unreadable)
      TRY(keep_or_fail(*found));
    TRY(put(plan_.key));
    return outcome_;
  }

 private:
  [[nodiscard]] bool is_own(const BackupLabel& label) const {
    return (plan_.is_seen_own && !plan_.is_seen_unproven && label == plan_.seen) ||
           (label.cluster == plan_.label.cluster && label.writer == plan_.label.writer);
  }

  [[nodiscard]] bool is_unproven(const BackupLabel& label) const {
    return plan_.is_seen_unproven && label == plan_.seen;
  }

  [[nodiscard]] std::unexpected<Error> appeared() const {
    return fail(Errc::busy,
                fmt::format("another process wrote {} meanwhile", store_.describe(plan_.key)));
  }

  // The credentials do not show whether the object exists.
  Status upload_unseen() {
    bool is_written = false;
    if (!plan_.is_upload_only) {
      Status created = put(plan_.key, true);
      if (!created && !failed_with(created, Errc::exists)) return created;
      is_written = created.has_value();
      const auto found = examine_backup(store_, plan_.key);
      // The store may have repeated a request that had succeeded.
      if (found) return is_written || found->label == plan_.label ? Status{} : appeared();
      if (!failed_with(found, Errc::refused)) return std::unexpected(found.error());
    }
    outcome_.is_upload_only = true;
    if (plan_.restore_failed && !is_written) return put(plan_.cluster_key);
    // A successor with such credentials cannot keep this backup, so it gets a second name now.
    if (!plan_.is_key_unique) {
      Status second = put(plan_.cluster_key);
      if (!second && !failed_with(second, Errc::refused)) return second;
    }
    outcome_.key = plan_.key;
    return is_written ? Status{} : put(plan_.key);
  }

  Status displace(const StoredBackup& found) {
    const bool is_of_cluster = found.label.cluster == plan_.label.cluster;
    if (is_of_cluster && found.label != plan_.seen && found.label.term > plan_.label.term) {
      LOCKSTEP_DEFENCE(backup_of_later_leader_spared);
      return fail(Errc::not_leader, "a later leader has uploaded a backup");
    }
    if (!is_of_cluster && plan_.restore_failed && plan_.key != plan_.cluster_key) return appeared();
    if (LOCKSTEP_BUG(foreign_backup_replaced)) return {};
    outcome_.displaced = found.label;
    if (is_unproven(found.label)) return keep_or_fail(found);
    const auto own = examine_backup(store_, plan_.cluster_key);
    if (!own && !failed_with(own, Errc::not_found) && !failed_with(own, Errc::refused))
      return std::unexpected(own.error());
    outcome_.was_own_kept = own.has_value();
    // The record comes before the upload, by which the other cluster learns of this one.
    if ((outcome_.was_own_kept || plan_.had_own) && !plan_.is_key_unique &&
        plan_.key != plan_.cluster_key)
      TRY(record_rival(store_, plan_.key, plan_.label.cluster, found.label.cluster, true));
    return keep_or_fail(found);
  }

  Status keep_or_fail(const StoredBackup& found) {
    auto kept = keep(found);
    if (kept) {
      outcome_.kept_as = std::move(*kept);
      return {};
    }
    // Release 0.2.0 needed permissions for one name only. After an upgrade the backup without a
    // label is this cluster's own, and the backups must go on. So they must after a leader has
    // failed between its upload and the record of it.
    const bool is_refused = failed_with(kept, Errc::refused);
    const bool may_be_own = found.label.cluster.empty() || is_unproven(found.label);
    if (is_refused && may_be_own && !outcome_.was_unreadable) return {};
    return fail(
        kept.error().code,
        fmt::format(
            "{} {}, and cannot be kept under another name{}: {}", store_.describe(found.key),
            outcome_.was_unreadable
                ? "needs the encryption key " + found.info.key_id + ", which this node lacks"
                : "was not written by this cluster",
            is_refused ? " (move it away, or allow names that begin with it)" : "",
            kept.error().text));
  }

  // Returns the name of the copy.
  Result<std::string> keep(const StoredBackup& found) {
    const BackupLabel& label = found.label;
    const bool has_label = !label.cluster.empty();
    std::string name = has_label ? cluster_backup_name(found.key, label.cluster)
                                 : unlabelled_backup_name(found.key, plan_.label.cluster);
    if (label.cluster == plan_.label.cluster && !is_own(label))
      name += fmt::format("-{:016x}", label.writer);
    if (outcome_.was_unreadable) name += "-key-" + found.info.key_id;
    const auto earlier = examine_backup(store_, name);
    if (!earlier && !failed_with(earlier, Errc::not_found) && !failed_with(earlier, Errc::refused))
      return std::unexpected(earlier.error());
    if (earlier) {
      const bool is_same = earlier->label == label && !label.state.id.empty() &&
                           earlier->info.bytes == found.info.bytes;
      if (is_same || (has_label && earlier->label.index > label.index)) return name;
      if (!has_label) name += "-latest";
    }
    TRY(store_.copy(found.key, name, {.label = found.info.label, .only_if_absent = !earlier},
                    scratch_));
    LOCKSTEP_DEFENCE(backup_kept_before_replacement);
    return name;
  }

  Status put(const std::string& key, bool only_if_absent = false) {
    GzipWriter gzip;
    std::uint64_t offset = 0;
    std::string piece;
    outcome_.key = key;
    outcome_.bytes = 0;
    TRY(progress_.report("", 0, 0));
    const auto source = [&]() -> Result<std::string_view> {
      const std::uint64_t start = offset;
      piece.clear();
      while (piece.empty() && offset < copy_.size()) {
        TRY_ASSIGN(std::string plain, copy_.read(offset, kUploadPieceBytes()));
        offset += plain.size();
        if (plan_.compress) {
          gzip.append(piece, plain);
          if (offset == copy_.size()) gzip.finish(piece);
        } else {
          piece = std::move(plain);
        }
      }
      TRY(progress_.advance(offset - start));
      outcome_.bytes += piece.size();
      return piece;
    };
    return store_.put_stream(key, source,
                             {.label = encode_label(plan_.label),
                              .only_if_absent = only_if_absent,
                              .expected_bytes = copy_.size()});
  }

  env::ObjectStore& store_;
  const UploadPlan& plan_;
  const env::ScratchFile& copy_;
  env::ScratchFile& scratch_;
  TransferProgress& progress_;
  UploadOutcome outcome_;
};

}  // namespace

Result<StoredBackup> examine_backup(env::ObjectStore& store, const std::string& key) {
  TRY_ASSIGN(const env::ObjectInfo info, store.stat(key));
  return StoredBackup{.key = key, .label = decode_label(info.label), .info = info};
}

Result<UploadOutcome> upload_backup(env::ObjectStore& store, const UploadPlan& plan,
                                    const env::ScratchFile& copy, env::ScratchFile& scratch,
                                    TransferProgress& progress) {
  return BackupUpload(store, plan, copy, scratch, progress).run();
}

}  // namespace lockstep::api
