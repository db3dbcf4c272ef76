#include "sim/cli/record/record_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <functional>
#include <string_view>
#include <system_error>

#include "base/hash.h"
#include "sim/check/history/printable.h"

namespace lockstep::sim {
namespace {

namespace fs = std::filesystem;
using Stream = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

constexpr std::size_t kBlockBytes = 1u << 20;
constexpr std::size_t kRecordMiBMax = 256;
constexpr auto kWriteInterval = std::chrono::seconds(1);

Stream open_stream(const fs::path& path, const char* mode) {
  return {std::fopen(path.c_str(), mode), &std::fclose};
}

std::unexpected<Error> cannot(std::string_view verb, const std::string& path, int number = errno) {
  return fail(number == ENOENT ? Errc::not_found : Errc::io,
              fmt::format("cannot {} {}: {}", verb, check::printable(path), std::strerror(number)));
}

// A pipe could not be read a second time, and a rename would replace a device.
Status refuse_special_file(const std::string& path) {
  std::error_code problem;
  const fs::file_status status = fs::status(path, problem);
  if (!fs::exists(status) || fs::is_regular_file(status)) return {};
  return fail(Errc::invalid, check::printable(path) + " is not a regular file");
}

// Stops early once `each` returns false.
Status read_blocks(const std::string& path, const std::function<bool(std::string_view)>& each) {
  TRY(refuse_special_file(path));
  const Stream file = open_stream(path, "rbe");
  if (!file) return cannot("read", path);
  std::string block(kBlockBytes, '\0');
  while (std::feof(file.get()) == 0) {
    const std::size_t size = std::fread(block.data(), 1, block.size(), file.get());
    if (std::ferror(file.get()) != 0) return cannot("read", path);
    if (!each(std::string_view(block).substr(0, size))) break;
  }
  return {};
}

fs::path hidden_sibling(const fs::path& path, std::string_view suffix) {
  return path.parent_path() / fmt::format(".{}.{}", path.filename().string(), suffix);
}

// Worker processes do not inherit a lock of fcntl(), so it ends with the sweep's own process. On a
// file system without locks, the sweep goes on without one.
void lock_or_wait(int fd, const std::string& path) {
  struct flock whole{};
  whole.l_type = F_WRLCK;
  if (::fcntl(fd, F_SETLK, &whole) == 0 || (errno != EACCES && errno != EAGAIN)) return;
  fmt::print(stderr, "lockstep-sim: another process is writing {}; waiting for it to end\n",
             check::printable(path));
  while (::fcntl(fd, F_SETLKW, &whole) != 0 && errno == EINTR) {
  }
}

std::chrono::nanoseconds monotonic_time() {
  return std::chrono::steady_clock::now().time_since_epoch();
}

}  // namespace

Result<SweepRecord> read_record(const std::string& path) {
  std::string text;
  const auto fits = [&text] { return text.size() <= kRecordMiBMax << 20; };
  TRY(read_blocks(path, [&](std::string_view block) {
    text += block;
    return fits();
  }));
  if (!fits())
    return fail(Errc::invalid, fmt::format("{} is not a sweep record: it is larger than {} MiB",
                                           check::printable(path), kRecordMiBMax));
  auto record = parse_record(text);
  if (record) return record;
  return fail(record.error().code, check::printable(path) + " " + record.error().text);
}

Result<std::vector<std::string>> record_paths(const std::string& path, const std::string& except) {
  std::error_code ignored;
  if (!fs::is_directory(path, ignored)) return std::vector{path};
  std::vector<std::string> paths;
  std::error_code problem;
  for (fs::directory_iterator at(path, problem), end; !problem && at != end;
       at.increment(problem)) {
    const fs::path& file = at->path();
    if (file.extension() == ".json" && !file.filename().string().starts_with('.') &&
        !fs::equivalent(file, except, ignored))
      paths.push_back(file);
  }
  if (problem) return cannot("list", path, problem.value());
  if (paths.empty())
    return fail(Errc::invalid,
                fmt::format("the directory {} has no *.json to merge", check::printable(path)));
  std::ranges::sort(paths);
  return paths;
}

Result<std::string> hash_of_file(const std::string& path) {
  std::uint64_t hash = 0;
  TRY(read_blocks(path, [&hash](std::string_view block) {
    hash = hash64(block, hash);
    return true;
  }));
  return hex_of(hash);
}

Result<RecordWriter> RecordWriter::open(const std::string& path) {
  TRY(refuse_special_file(path));
  std::error_code problem;
  fs::path resolved = fs::absolute(path, problem);
  if (!problem) resolved = fs::weakly_canonical(resolved, problem);
  if (problem) return cannot("write", path, problem.value());
  Stream lock = open_stream(hidden_sibling(resolved, "lock"), "ae");
  if (!lock) return cannot("write", path);
  lock_or_wait(::fileno(lock.get()), path);
  return RecordWriter(resolved, std::move(lock));
}

Status RecordWriter::write(const SweepRecord& record) {
  const std::string text = record_json(record);
  const fs::path temporary = hidden_sibling(path_, "tmp");
  const Stream file = open_stream(temporary, "wbe");
  if (!file || std::fwrite(text.data(), 1, text.size(), file.get()) != text.size() ||
      std::fflush(file.get()) != 0 || ::fsync(::fileno(file.get())) != 0 ||
      std::rename(temporary.c_str(), path_.c_str()) != 0)
    return cannot("write", path_);
  // EINVAL means that this file system does not sync directories.
  const Stream directory = open_stream(temporary.parent_path(), "re");
  if (!directory || (::fsync(::fileno(directory.get())) != 0 && errno != EINVAL))
    return cannot("sync the directory of", path_);
  written_at_ = monotonic_time();
  return {};
}

bool RecordWriter::is_due() const {
  return monotonic_time() - written_at_ >= kWriteInterval;
}

}  // namespace lockstep::sim
