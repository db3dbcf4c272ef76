// The files of sweep records. A record is replaced whole: it is written to a temporary file, which
// is synced and then renamed. A kill or a power loss therefore leaves the old record or the new
// one. Every error names the file.
#pragma once

#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "sim/cli/record/sweep_record.h"

namespace lockstep::sim {

// Errc::not_found if there is no such file.
Result<SweepRecord> read_record(const std::string& path);
// For a directory, its files *.json in order, without hidden ones and without `except`. For any
// other path, that path.
Result<std::vector<std::string>> record_paths(const std::string& path, const std::string& except);
// A hash of the content of a regular file, as 16 hexadecimal digits.
Result<std::string> hash_of_file(const std::string& path);

// The right to write one record. It uses the files .NAME.lock and .NAME.tmp beside the record.
class RecordWriter {
 public:
  // Waits, with a message on standard error, while another process has that right.
  static Result<RecordWriter> open(const std::string& path);

  Status write(const SweepRecord& record);
  // Whether a second has passed since the last write.
  [[nodiscard]] bool is_due() const;

 private:
  using File = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

  RecordWriter(std::string path, File lock) : path_(std::move(path)), lock_(std::move(lock)) {}

  std::string path_;  // Absolute, with symbolic links resolved.
  File lock_;
  std::chrono::nanoseconds written_at_{};  // On the monotonic clock.
};

}  // namespace lockstep::sim
