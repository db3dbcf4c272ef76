// PosixDisk: env::Disk over one folder of the real file system. Calls are synchronous and restart
// after signals and short transfers.
//
// ENOSPC and EDQUOT of an open, write, truncate or rename become Errc::no_space. Of a sync they
// become Errc::io: with delayed allocation the pages may be gone by then, so nothing may be
// concluded from it.
//
// Where descriptors are used up, a few are left for files.
//
// Writes that no sync follows begin their way to the disk in portions, each after the one before,
// so that the sync of any file finds little before it. A write may therefore wait for earlier ones
// of its handle, and report their failure (Errc::io). The WAL and temporary files put that off
// (host/disk/deferred_writes.h).
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/log.h"
#include "env/disk.h"
#include "host/disk/file_claims.h"
#include "host/os/descriptors.h"

namespace lockstep::host {

// The name under which the folder is locked; not a file of the node's state.
inline constexpr std::string_view kLockName = "LOCK";

class DeferredWrites;
class FileSizeLimitReport;

class PosixDisk final : public env::Disk {
 public:
  // Takes ownership of both descriptors. `folder` is for messages. The WAL and each temporary file
  // may leave `deferral_limit` bytes in the system's cache.
  PosixDisk(std::string folder, int dir_fd, int lock_fd, std::uint64_t deferral_limit = 0);
  ~PosixDisk() override;
  PosixDisk(const PosixDisk&) = delete;
  PosixDisk& operator=(const PosixDisk&) = delete;

  Result<std::unique_ptr<env::File>> open(std::string_view name, env::OpenMode mode) override;
  Status remove(std::string_view name) override;
  Status rename(std::string_view from, std::string_view to) override;
  Status sync_dir() override;
  Status claim(std::string_view name, env::ByteRange range) override;
  // Files and links, without the lock and folders.
  Result<std::vector<std::string>> list() override;
  std::optional<Space> space() override;

  // A file that reaches `ulimit -f` fails with Errc::no_space, which the node reports as a full
  // disk. Files opened after this call also log the real cause, once for the whole disk. `log` must
  // outlive them and accept lines from any thread.
  void report_file_size_limit(LogSink& log);
  // Clients' reads copy single pages from a mapping of this much of the database and of the WAL. It
  // applies to files that are opened later.
  void map_pages(std::uint64_t bytes_max) { mapped_bytes_max_ = bytes_max; }

 private:
  std::string folder_;
  int dir_fd_;
  int lock_fd_;  // -1: none
  FileClaims claims_;
  SpareDescriptors spares_;
  const std::uint64_t deferral_limit_;
  std::uint64_t mapped_bytes_max_ = 0;
  const std::shared_ptr<DeferredWrites> deferred_wal_;
  std::shared_ptr<FileSizeLimitReport> limit_report_;  // Null until it is asked for.
};

// A file by its path, for reading only: of another program, whose folder is not ours to write.
// Errc::not_found: there is none.
Result<std::unique_ptr<env::File>> open_to_read(const std::string& path);

// Opens the data folder: creates it and missing parents (0755), checks that it can be written, and
// locks it against others until the disk is destroyed. Errors are one line: "data folder X is in
// use by another process". Errc::refused: it is another program's, or damaged, and left alone.
Result<std::unique_ptr<PosixDisk>> open_data_folder(const std::string& path);

}  // namespace lockstep::host
