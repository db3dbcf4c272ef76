#include "host/store/file_store.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <set>
#include <system_error>
#include <thread>
#include <utility>

#include "base/time.h"
#include "host/config/json_settings.h"
#include "host/os/small_file.h"
#include "host/store/file_labels.h"

namespace lockstep::host {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kUploadPrefix = ".upload-";
// A listing sorts this many names at a time, and reads the directory again for the next ones.
constexpr std::size_t kSortedNamesMax = 50'000;

std::unexpected<Error> file_failure(std::string_view action, const fs::path& path, int number) {
  return fail(number == ENOSPC ? Errc::no_space : Errc::io,
              fmt::format("cannot {} {}: {}", action, path.string(),
                          std::generic_category().message(number)));
}

struct OpenFile {
  explicit OpenFile(int opened) : descriptor(opened) {}
  ~OpenFile() {
    if (descriptor >= 0) ::close(descriptor);
  }
  OpenFile(const OpenFile&) = delete;
  OpenFile& operator=(const OpenFile&) = delete;
  const int descriptor;
};

Status sync_directory(const fs::path& path) {
  const OpenFile directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  // Some network file systems cannot sync a directory.
  if (directory.descriptor < 0 || (::fsync(directory.descriptor) != 0 && errno != EINVAL))
    return file_failure("sync", path, errno);
  return {};
}

Status create_durable_directory(const fs::path& path) {
  std::error_code error;
  if (fs::is_directory(path, error)) return {};
  TRY(create_durable_directory(path.parent_path()));
  fs::create_directory(path, error);
  if (error) return file_failure("create the directory", path, error.value());
  return sync_directory(path.parent_path());
}

// Another node may be writing to the same directory, so only long-idle uploads are deleted.
void delete_abandoned_uploads(const fs::path& directory) {
  const auto limit = fs::file_time_type::clock::now() - std::chrono::hours(1);
  std::error_code error;
  for (fs::directory_iterator each(directory, error), end; !error && each != end;
       each.increment(error)) {
    std::error_code ignored;
    if (each->path().filename().string().starts_with(kUploadPrefix) &&
        each->last_write_time(ignored) < limit)
      fs::remove(each->path(), ignored);
  }
}

class FileStore final : public RealStore {
 public:
  explicit FileStore(fs::path directory) : directory_(std::move(directory)) {}

  Status put_stream(const std::string& key, const env::ObjectSource& source,
                    const env::PutOptions& options) override {
    TRY_ASSIGN(const fs::path path, path_of(key));
    TRY(create_durable_directory(path.parent_path()));
    const bool has_label = options.label != env::ObjectLabel{};
    if (has_label) delete_abandoned_uploads(directory_);
    std::string temporary = path.parent_path() / fmt::format("{}XXXXXX", kUploadPrefix);
    const OpenFile file(::mkostemp(temporary.data(), O_CLOEXEC));
    if (file.descriptor < 0) return file_failure("create a file in", path.parent_path(), errno);
    Status written = fill(file, path, source);
    if (written && has_label) written = record_label(file, key, options.label);
    if (written && options.only_if_absent && ::access(path.c_str(), F_OK) == 0)
      written = fail(Errc::exists, path.string() + " exists");
    if (written && ::rename(temporary.c_str(), path.c_str()) != 0)
      written = file_failure("replace", path, errno);
    if (!written) {
      ::unlink(temporary.c_str());
      return written;
    }
    TRY(sync_directory(path.parent_path()));
    if (!has_label) return {};
    return update_metadata([&](std::string_view metadata) {
      return with_last_backup(metadata, path, options.label.id);
    });
  }

  Status get(const std::string& key, const env::ObjectSink& sink) override {
    TRY_ASSIGN(const fs::path path, path_of(key));
    const OpenFile file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    if (file.descriptor < 0 && errno == ENOENT)
      return fail(Errc::not_found, fmt::format("{} does not exist", path.string()));
    if (file.descriptor < 0) return file_failure("open", path, errno);
    std::string buffer(std::size_t{256} << 10, '\0');
    while (true) {
      TRY(check_not_cancelled());
      const ssize_t count = ::read(file.descriptor, buffer.data(), buffer.size());
      if (count == 0) return {};
      if (count < 0 && errno != EINTR) return file_failure("read", path, errno);
      if (count > 0) TRY(sink({buffer.data(), static_cast<std::size_t>(count)}));
    }
  }

  Result<env::ObjectInfo> stat(const std::string& key) override {
    TRY_ASSIGN(const fs::path path, path_of(key));
    struct stat file{};
    if (::stat(path.c_str(), &file) != 0) {
      if (errno != ENOENT) return file_failure("examine", path, errno);
      return fail(Errc::not_found, fmt::format("{} does not exist", path.string()));
    }
    TRY_ASSIGN(const std::string metadata, read_metadata());
    return env::ObjectInfo{.bytes = static_cast<std::uint64_t>(file.st_size),
                           .label = find_file_label(metadata, key, file)};
  }

  Status list(const std::string& prefix, const std::string& after,
              const env::KeyVisitor& visit) override {
    TRY(path_of(prefix + "x"));
    TRY(list_folder(prefix.substr(0, prefix.rfind('/') + 1), prefix, after, visit));
    return {};
  }

  Status remove(const std::string& key) override {
    TRY_ASSIGN(const fs::path path, path_of(key));
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return file_failure("delete", path, errno);
    return {};
  }

  void cancel() override { cancelled_ = true; }
  [[nodiscard]] std::string describe(const std::string& key) const override {
    return fmt::format("dir:{}, file:{}", directory_.string(), key);
  }

 private:
  [[nodiscard]] Status check_not_cancelled() const {
    if (cancelled_) return fail(Errc::cancelled, "the request was cancelled");
    return {};
  }

  [[nodiscard]] Result<fs::path> path_of(const std::string& key) const {
    TRY(check_not_cancelled());
    if (key.starts_with('/') || ("/" + key + "/").contains("/../") || key.contains('\0'))
      return fail(Errc::invalid, fmt::format("\"{}\" is not a path within the directory", key));
    return directory_ / key;
  }

  [[nodiscard]] Result<std::string> read_metadata() const {
    const auto text = read_small_file(directory_ / kMetadataFile, std::size_t{1} << 20);
    return !text && text.error().code == Errc::not_found ? std::string() : text;
  }

  // Other clusters may keep their backups in the same directory. Without the lock, which a network
  // file system may refuse, a label can be lost, and its file then passes for another cluster's.
  Status update_metadata(const std::function<std::string(std::string_view)>& update) {
    const OpenFile lock(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    for (int attempt = 0; attempt < 100; ++attempt) {
      if (::flock(lock.descriptor, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) break;
      std::this_thread::sleep_for(milliseconds(10));
    }
    TRY_ASSIGN(const std::string metadata, read_metadata());
    return put(kMetadataFile, update(metadata));
  }

  Status record_label(const OpenFile& file, const std::string& key, const env::ObjectLabel& label) {
    struct stat facts{};
    if (::fstat(file.descriptor, &facts) != 0) return file_failure("examine", key, errno);
    return update_metadata(
        [&](std::string_view metadata) { return with_file_label(metadata, key, facts, label); });
  }

  // Returns the first keys in `folder` that are greater than `last` and that may belong to the
  // listing. The key of a directory ends with "/".
  [[nodiscard]] Result<std::set<std::string>> next_keys(const std::string& folder,
                                                        const std::string& prefix,
                                                        const std::string& after,
                                                        const std::string& last) const {
    std::set<std::string> keys;
    const fs::path path = directory_ / folder;
    const std::unique_ptr<DIR, int (*)(DIR*)> entries(::opendir(path.c_str()), ::closedir);
    if (!entries && errno == ENOENT) return keys;
    if (!entries) return file_failure("list", path, errno);
    std::string key;
    for (errno = 0; const dirent* entry = ::readdir(entries.get()); errno = 0) {
      TRY(check_not_cancelled());
      if (entry->d_name[0] == '.') continue;
      key.assign(folder).append(entry->d_name);
      std::error_code ignored;
      const bool is_folder =
          entry->d_type == DT_DIR ||
          (entry->d_type != DT_REG && fs::is_directory(directory_ / key, ignored));
      if (is_folder) key += '/';
      const bool is_wanted = key > after || (is_folder && after.starts_with(key));
      if (!is_wanted || key <= last || !key.starts_with(prefix)) continue;
      if (keys.size() == kSortedNamesMax && key > *keys.rbegin()) continue;
      keys.insert(key);
      if (keys.size() > kSortedNamesMax) keys.erase(std::prev(keys.end()));
    }
    if (errno != 0) return file_failure("list", path, errno);
    return keys;
  }

  // Returns false if the visitor has ended the listing.
  [[nodiscard]] Result<bool> list_folder(const std::string& folder, const std::string& prefix,
                                         const std::string& after,
                                         const env::KeyVisitor& visit) const {
    for (std::string last;;) {
      TRY_ASSIGN(const std::set<std::string> keys, next_keys(folder, prefix, after, last));
      for (const std::string& key : keys) {
        TRY_ASSIGN(const bool goes_on,
                   key.ends_with('/') ? list_folder(key, prefix, after, visit) : visit(key));
        if (!goes_on) return false;
      }
      if (keys.size() < kSortedNamesMax) return true;
      last = *keys.rbegin();
    }
  }

  Status fill(const OpenFile& file, const fs::path& path, const env::ObjectSource& source) const {
    while (true) {
      TRY(check_not_cancelled());
      TRY_ASSIGN(std::string_view piece, source());
      if (piece.empty()) break;
      while (!piece.empty()) {
        const ssize_t count = ::write(file.descriptor, piece.data(), piece.size());
        if (count < 0 && errno != EINTR) return file_failure("write", path, errno);
        if (count > 0) piece.remove_prefix(static_cast<std::size_t>(count));
      }
    }
    if (::fsync(file.descriptor) != 0) return file_failure("sync", path, errno);
    return {};
  }

  const fs::path directory_;
  std::atomic<bool> cancelled_ = false;
};

}  // namespace

Result<StoreLocation> open_file_store(const JsonSettings& sub, StoreAccess access) {
  TRY(sub.allow_only({"dir", "name"}));
  std::string dir;
  std::string name;
  TRY(sub.read("dir", dir));
  TRY(sub.read("name", name));
  if (!dir.starts_with('/')) return sub.invalid("dir", "must be an absolute path");
  if (name.empty() || name == "." || name.contains('/') || name.contains("..") ||
      name == kMetadataFile)
    return sub.invalid("name", R"(must be a file name without "/" or "..", not METADATA.json)");
  fs::path directory = fs::path(dir).lexically_normal();
  if (!directory.has_filename()) directory = directory.parent_path();
  if (access == StoreAccess::write) {
    Status usable = create_durable_directory(directory);
    if (usable && ::access(directory.c_str(), W_OK | X_OK) != 0)
      usable = file_failure("write to", directory, errno);
    if (!usable) return sub.invalid("dir", "is not usable: " + usable.error().text);
  }
  return StoreLocation{std::make_unique<FileStore>(directory), name};
}

}  // namespace lockstep::host
