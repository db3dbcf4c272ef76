#include "host/backup/auto_backup.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>
#include <variant>

#include "api/json/json_object.h"
#include "api/text/go_time.h"
#include "api/text/gzip.h"
#include "base/duration.h"
#include "host/backup/node_requests.h"
#include "host/runtime/loop.h"
#include "host/store/remote_requests.h"
#include "host/store/spool_file.h"
#include "sql/result_stream.h"
#include "wire/command.h"

namespace lockstep::host {
namespace {

// Writes the pieces of a backup (sql/backup/backup.h) to a spool file, on the reader's thread.
class SpoolingStream final : public sql::ResultStream {
 public:
  explicit SpoolingStream(const std::string& directory)
      : spool(std::make_shared<SpoolFile>(directory)) {}

  void begin() override {
    spool->clear();
    written = {};
  }
  bool take(const sql::CommandResult& part, bool /*goes_on*/, bool /*may_send*/) override {
    for (const sql::StatementResult& statement : part.statements) {
      const auto* rows = std::get_if<sql::Rows>(&statement.outcome);
      if (rows == nullptr) continue;
      for (const sql::Cell& cell : rows->cells) {
        if (written) written = spool->append(std::get<sql::Bytes>(cell).value);
      }
    }
    return written.has_value() && !ended_.has_ended();
  }
  void end() override { ended_.end(); }

  const std::shared_ptr<SpoolFile> spool;
  Status written;

 private:
  sql::Demand ended_;
};

// Returns the size of the object.
Result<std::uint64_t> upload_spool(const SpoolFile& spool, const BackupConfig& config,
                                   const std::string& id) {
  std::string key = config.target.key;
  if (config.timestamp) key.insert(key.rfind('/') + 1, utc_now("%Y%m%d%H%M%S_"));
  api::GzipWriter gzip;
  std::uint64_t offset = 0;
  std::uint64_t sent = 0;
  std::string piece;
  const auto source = [&]() -> Result<std::string_view> {
    piece.clear();
    while (piece.empty() && offset < spool.size()) {
      TRY_ASSIGN(std::string plain, spool.read(offset, std::size_t{256} << 10));
      offset += plain.size();
      if (config.no_compress) {
        piece = std::move(plain);
      } else {
        gzip.append(piece, plain);
        if (offset == spool.size()) gzip.finish(piece);
      }
    }
    sent += piece.size();
    return piece;
  };
  TRY(config.target.store->put_stream(key, source, {.label = {.id = id, .cluster = {}}}));
  return sent;
}

}  // namespace

AutoBackup::AutoBackup(Loop& loop, LogSink& log, BackupConfig config, std::string data_directory)
    : loop_(loop),
      log_(log),
      config_(std::move(config)),
      data_directory_(std::move(data_directory)) {}

AutoBackup::~AutoBackup() {
  config_.target.store->cancel();
}

void AutoBackup::attach(node::Node& node) {
  node_ = &node;
  attached_.emplace();
  wait_for_cluster();
}

void AutoBackup::detach() {
  node_ = nullptr;
  attached_.reset();
  if (!is_worker_busy_) attempt_.reset();
}

void AutoBackup::wait_for_cluster() {
  if (node_->core().leader()) return schedule();
  loop_.at(loop_.now() + milliseconds(100), attached_->guard([this] { wait_for_cluster(); }));
}

void AutoBackup::schedule() {
  loop_.at(loop_.now() + config_.interval, attached_->guard([this] {
    schedule();
    tick();
  }));
}

void AutoBackup::tick() {
  if (node_->core().role() != raft::Role::leader) {
    counts_.consecutive_failures = 0;
    return;
  }
  if (attempt_) return;
  ++counts_.checks;
  attempt_ = Attempt{.term = node_->core().term(), .index = {}, .id = {}, .began = loop_.now()};
  // The linearizable read keeps a deposed leader from replacing a newer backup.
  has_user_schema(*node_, node::ReadLevel::linearizable,
                  attached_->guard([this](const Result<bool>& found) { compare(found); }));
}

void AutoBackup::compare(const Result<bool>& has_schema) {
  if (!has_schema) return give_up(has_schema.error());
  // A new, empty cluster must not replace the backup of the cluster that was lost.
  if (!*has_schema) return succeed(counts_.skipped);
  attempt_->id = fmt::format("{:016x}", node_->newest_hash().hash);
  if (!stored_ || stored_->term != attempt_->term) return compare_with_store();
  if (stored_->id == attempt_->id) return succeed(counts_.skipped);
  copy();
}

void AutoBackup::compare_with_store() {
  on_worker([this] {
    return [this, info = config_.target.store->stat(config_.target.key)] {
      // The credentials may allow only uploads, so this failure does not end the attempt.
      if (!info && info.error().code != Errc::not_found) ++counts_.id_reads_failed;
      if (!info || info->label.id != attempt_->id) return copy();
      stored_ = attempt_;
      succeed(counts_.skipped_by_id);
    };
  });
}

void AutoBackup::copy() {
  if (node_ == nullptr || node_->core().role() != raft::Role::leader) return attempt_.reset();
  const wire::HashPoint before = node_->newest_hash();
  attempt_->index = before.index;
  attempt_->id = fmt::format("{:016x}", before.hash);
  wire::CommandWriter command(wire::CommandKind::backup, !config_.vacuum, false, {});
  command.statement(config_.vacuum ? "vacuum" : "wal");
  const auto stream = std::make_shared<SpoolingStream>(data_directory_);
  const auto copied = [this, stream, before](const Result<node::Answer>& answer) {
    if (answer) stream->take(answer->result, false, false);
    if (const Status whole = stream->written ? outcome_of(answer) : stream->written; !whole) {
      ++counts_.copies_failed;
      return give_up(whole.error());
    }
    ++counts_.copies;
    // The copy may include later writes, so its ID must not equal the hash of any state.
    if (node_->newest_hash() != before) attempt_->id += "+";
    upload(stream->spool);
  };
  node_->read(node::ReadLevel::linearizable, command.take(), seconds(30), attached_->guard(copied),
              {.stream = stream});
}

void AutoBackup::upload(std::shared_ptr<SpoolFile> spool) {
  // A failed upload may still have replaced the object.
  stored_.reset();
  on_worker([this, spool = std::move(spool), id = attempt_->id] {
    auto bytes = upload_spool(*spool, config_, id);
    spool->clear();  // Freeing a large file takes too long for the event loop.
    return [this, bytes = std::move(bytes)] { uploaded(bytes); };
  });
}

void AutoBackup::uploaded(const Result<std::uint64_t>& bytes) {
  if (!bytes) return give_up(bytes.error());
  stored_ = attempt_;
  last_index_ = attempt_->index;
  last_duration_ = loop_.now() - attempt_->began;
  counts_.last_upload = loop_.wall();
  counts_.last_bytes = *bytes;
  counts_.total_bytes += *bytes;
  if (counts_.uploaded == 0 || counts_.consecutive_failures > 0)
    log_.write(LogLevel::info, "backup",
               fmt::format("uploaded a backup of {} bytes to {}", *bytes,
                           config_.target.store->describe(config_.target.key)));
  succeed(counts_.uploaded);
}

void AutoBackup::succeed(std::uint64_t& counter) {
  ++counter;
  counts_.consecutive_failures = 0;
  last_error_.clear();
  attempt_.reset();
}

void AutoBackup::give_up(const Error& error) {
  attempt_.reset();
  if (error.code == Errc::not_leader || error.code == Errc::no_leader) return;
  ++counts_.failed;
  ++counts_.consecutive_failures;
  last_error_ = error.text;
  log_.write(LogLevel::error, "backup",
             fmt::format("automatic backup to {} failed and is retried every {}: {}",
                         config_.target.store->describe(config_.target.key),
                         to_string(config_.interval), error.text));
}

void AutoBackup::on_worker(std::function<std::function<void()>()> work) {
  is_worker_busy_ = true;
  auto finish = alive_.guard([this](const std::function<void()>& then) {
    loop_.begin_turn();
    is_worker_busy_ = false;
    then();
  });
  worker_ = std::jthread([this, work = std::move(work), finish] {
    loop_.post_from_any_thread([finish = finish, then = work()]() mutable { finish(then); });
  });
}

std::string AutoBackup::status() const {
  const std::int64_t time = counts_.last_upload.unix_ms;
  api::JsonObject json;
  if (!last_error_.empty()) json.text("last_error", last_error_);
  return json.text("last_index", to_string(last_index_))
      .text("last_upload_duration", to_string(last_duration_))
      .text("last_upload_time",
            time == 0 ? "0001-01-01T00:00:00Z"
                      : api::format_rfc3339(time / 1000,
                                            static_cast<std::uint32_t>(time % 1000) * 1'000'000))
      .text("upload_destination", config_.target.store->describe(config_.target.key))
      .text("upload_interval", to_string(config_.interval))
      .print();
}

}  // namespace lockstep::host
