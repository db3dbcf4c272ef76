#include "host/backup/auto_restore.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <fstream>
#include <string_view>
#include <utility>

#include "api/text/gzip.h"
#include "base/duration.h"
#include "base/hash.h"
#include "host/backup/node_requests.h"
#include "host/os/entropy.h"
#include "host/runtime/loop.h"
#include "host/store/spool_file.h"
#include "storage/meta/at_rest.h"
#include "wire/staged_file.h"

namespace lockstep::host {
namespace {

constexpr std::string_view kGzipMagic = "\x1f\x8b\x08";
constexpr std::string_view kSqliteMagic{"SQLite format 3\0", 16};

std::string marker_in(const std::string& data_directory) {
  return data_directory + "/restore-pending";
}

bool is_absent(const std::string& path) {
  return ::access(path.c_str(), F_OK) != 0 && errno == ENOENT;
}

// Writes the object to `spool`, decompressed. Returns the number of bytes downloaded.
Result<std::uint64_t> download_backup(const StoreLocation& source, SpoolFile& spool) {
  std::uint64_t bytes = 0;
  std::string head;
  api::GzipReader gzip;
  const auto store = [&](std::string_view piece) -> Status {
    if (head != kGzipMagic) return spool.append(piece);
    while (true) {
      TRY_ASSIGN(const std::string plain, gzip.read(piece, std::size_t{256} << 10));
      if (plain.empty()) return {};
      TRY(spool.append(plain));
    }
  };
  const auto receive = [&](std::string_view piece) -> Status {
    bytes += piece.size();
    while (head.size() < kGzipMagic.size() && !piece.empty()) {
      head += piece.front();
      piece.remove_prefix(1);
      if (head.size() == kGzipMagic.size()) TRY(store(head));
    }
    return store(piece);
  };
  TRY(source.store->get(source.key, receive));
  if (head == kGzipMagic) TRY(gzip.finish());
  return bytes;
}

}  // namespace

// One attempt to load the backup (wire/staged_file.h), within one term.
struct AutoRestore::Load {
  Term term;
  std::string name = fmt::format("{:016x}{:016x}", draw_seed(), draw_seed());
  std::uint64_t offset = 0;
  std::uint64_t hash = 0;
  bool is_last_step = false;
  Result<std::string> command = {};

  Result<std::string> next_step(const SpoolFile& spool) {
    TRY_ASSIGN(const std::string piece, spool.read(offset, wire::kStagedPieceMax));
    is_last_step = piece.empty();
    if (is_last_step)
      return wire::encode_staged(wire::StagedFile{.load = name, .bytes = offset, .hash = hash});
    hash = hash64(piece, hash);
    const std::uint64_t start = std::exchange(offset, offset + piece.size());
    return wire::encode_staged(wire::StagedPiece{.load = name,
                                                 .offset = start,
                                                 .bytes = static_cast<std::uint32_t>(piece.size()),
                                                 .packed = piece});
  }
};

void abandon_restore(const std::string& data_directory) {
  ::unlink(marker_in(data_directory).c_str());
}

AutoRestore::AutoRestore(Loop& loop, LogSink& log, RestoreConfig config, std::string data_directory,
                         std::function<void(const Error&)> fatal)
    : loop_(loop),
      log_(log),
      config_(std::move(config)),
      data_directory_(std::move(data_directory)),
      name_(config_.source.store->describe(config_.source.key)),
      fatal_(std::move(fatal)) {}

AutoRestore::~AutoRestore() {
  config_.source.store->cancel();
}

void AutoRestore::prepare(std::function<void()> open_node) {
  if (!is_absent(fmt::format("{}/{}", data_directory_, storage::kManifestName)) &&
      is_absent(marker_in(data_directory_))) {
    log_.write(LogLevel::info, "restore", "ignoring -auto-restore because this node has data");
    ++counts_.skipped;
    gate_->end();
    return open_node();
  }
  log_.write(LogLevel::info, "restore", "downloading the backup " + name_);
  spool_ = std::make_shared<SpoolFile>(data_directory_);
  loop_.at(loop_.now() + config_.timeout, alive_.guard([this] {
    has_timed_out_ = true;
    config_.source.store->cancel();
  }));
  auto done = alive_.guard([this, open_node](const Result<std::uint64_t>& bytes) {
    loop_.begin_turn();
    downloaded(bytes, open_node);
  });
  worker_ = std::jthread([this, done, spool = spool_] {
    loop_.post_from_any_thread(
        [done = done, bytes = download_backup(config_.source, *spool)]() mutable { done(bytes); });
  });
}

void AutoRestore::downloaded(const Result<std::uint64_t>& bytes,
                             const std::function<void()>& open_node) {
  if (!bytes) {
    ++counts_.downloads_failed;
    const std::string reason =
        has_timed_out_ ? fmt::format("the download did not finish within \"timeout\" ({})",
                                     to_string(config_.timeout))
                       : bytes.error().text;
    if (!config_.continue_on_failure) return stop_start(reason);
    log_.write(LogLevel::error, "restore",
               fmt::format("starting without the backup {} because \"continue_on_failure\" is "
                           "set: {}",
                           name_, reason));
    finish();
    return open_node();
  }
  ++counts_.downloads;
  counts_.download_bytes = *bytes;
  if (spool_->read(0, kSqliteMagic.size()) != kSqliteMagic)
    return stop_start("it is not a SQLite database file");
  // The node syncs the directory when it creates its own files.
  if (!std::ofstream(marker_in(data_directory_)))
    return stop_start("cannot create " + marker_in(data_directory_));
  open_node();
}

void AutoRestore::attach(node::Node& node) {
  node_ = &node;
  attached_.emplace();
  if (!gate_->has_ended()) look();
}

void AutoRestore::detach() {
  node_ = nullptr;
  attached_.reset();
}

void AutoRestore::look() {
  const bool leads = node_->core().role() == raft::Role::leader;
  const auto decide = [this, leads, term = node_->core().term()](const Result<bool>& has_schema) {
    if (has_schema == true) {
      log_.write(LogLevel::info, "restore",
                 "discarding the downloaded backup because the cluster has data");
      ++counts_.skipped;
      return finish();
    }
    if (!has_schema || !leads) return look_later();
    read_piece(std::make_shared<Load>(Load{.term = term}));
  };
  has_user_schema(*node_, leads ? node::ReadLevel::linearizable : node::ReadLevel::none,
                  attached_->guard(decide));
}

void AutoRestore::look_later() {
  loop_.at(loop_.now() + milliseconds(100), attached_->guard([this] { look(); }));
}

void AutoRestore::read_piece(const std::shared_ptr<Load>& load) {
  node_->aside([load, spool = spool_] { load->command = load->next_step(*spool); },
               attached_->guard([this, load] { write_step(load); }));
}

void AutoRestore::write_step(const std::shared_ptr<Load>& load) {
  if (!load->command) return stop_start(load->command.error().text);
  // The database is known to be empty only in the term in which it was read.
  if (node_->core().term() != load->term) return look_later();
  const auto written = [this, load](const Result<node::Answer>& answer) {
    if (const Status done = outcome_of(answer); !done) return load_failed(*load, done.error());
    if (!load->is_last_step) return read_piece(load);
    log_.write(LogLevel::info, "restore",
               fmt::format("restored {} bytes from {}", load->offset, name_));
    ++counts_.restored;
    finish();
  };
  node_->write(std::move(*load->command), attached_->guard(written), gate_);
}

void AutoRestore::load_failed(const Load& load, const Error& error) {
  ++counts_.loads_failed;
  if (error.code == Errc::invalid || error.code == Errc::no_space) return stop_start(error.text);
  log_.write(LogLevel::warning, "restore",
             "loading the backup was interrupted, and begins again if the database is still "
             "empty: " +
                 error.text);
  node_->write(wire::encode_staged(wire::StagedDrop{load.name}),
               attached_->guard([this](const Result<node::Answer>&) { look_later(); }), gate_);
}

void AutoRestore::finish() {
  abandon_restore(data_directory_);
  gate_->end();
  // Freeing a large file takes too long for the event loop.
  worker_ = std::jthread([spool = std::move(spool_)]() mutable { spool.reset(); });
}

void AutoRestore::stop_start(const std::string& reason) {
  fatal_({Errc::invalid, fmt::format("flag -auto-restore: cannot restore {}: {}", name_, reason)});
}

}  // namespace lockstep::host
