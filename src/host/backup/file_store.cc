#include "host/backup/file_store.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "base/time.h"
#include "host/config/json_settings.h"
#include "host/os/small_file.h"

namespace lockstep::host {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kUploadPrefix = ".upload-";
constexpr const char* kMetadataFile = "METADATA.json";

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

class FileStore final : public ObjectStore {
 public:
  explicit FileStore(fs::path directory) : directory_(std::move(directory)) {}

  Status put_stream(const std::string& key, const ObjectSource& source,
                    const std::string& id) override {
    TRY_ASSIGN(const fs::path path, path_of(key));
    TRY(create_durable_directory(path.parent_path()));
    if (!id.empty()) delete_abandoned_uploads(directory_);
    std::string temporary = path.parent_path() / fmt::format("{}XXXXXX", kUploadPrefix);
    const OpenFile file(::mkostemp(temporary.data(), O_CLOEXEC));
    if (file.descriptor < 0) return file_failure("create a file in", path.parent_path(), errno);
    Status written = fill(file, path, source);
    if (written && ::rename(temporary.c_str(), path.c_str()) != 0)
      written = file_failure("replace", path, errno);
    if (!written) {
      ::unlink(temporary.c_str());
      return written;
    }
    TRY(sync_directory(path.parent_path()));
    if (id.empty()) return {};
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return put(kMetadataFile, boost::json::serialize(boost::json::object{
                                  {"id", id},
                                  {"timestamp", std::chrono::floor<milliseconds>(now).count()},
                                  {"name", path.string()}}));
  }

  Status get(const std::string& key, const ObjectSink& sink) override {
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

  // The ID counts only while the file that METADATA.json names exists, under `key` or under `key`
  // with a timestamp.
  Result<std::string> backup_id(const std::string& key) override {
    const fs::path path = directory_ / kMetadataFile;
    const auto text = read_small_file(path, std::size_t{1} << 20);
    if (!text) return text.error().code == Errc::not_found ? std::string() : text;
    boost::system::error_code malformed;
    const boost::json::value json = boost::json::parse(*text, malformed);
    const auto* id = json.find_pointer("/id", malformed);
    const auto* name = json.find_pointer("/name", malformed);
    if (id == nullptr || name == nullptr || !id->is_string() || !name->is_string())
      return fail(Errc::corrupt, fmt::format("{} has no \"id\" and \"name\"", path.string()));
    const std::string file = fs::path(name->get_string().c_str()).filename();
    std::error_code error;
    if (!file.ends_with(key) || !fs::exists(directory_ / file, error)) return std::string();
    return std::string(id->get_string());
  }

  Result<std::vector<ObjectInfo>> list(const std::string& prefix) override {
    TRY_ASSIGN(const fs::path inside, path_of(prefix + "x"));
    std::vector<ObjectInfo> objects;
    std::error_code error;
    fs::recursive_directory_iterator each(inside.parent_path(), error);
    if (error == std::errc::no_such_file_or_directory) return objects;
    for (; !error && each != fs::recursive_directory_iterator(); each.increment(error)) {
      TRY(check_not_cancelled());
      std::string key = each->path().lexically_relative(directory_);
      if (!key.starts_with(prefix) || each->path().filename().string().starts_with('.')) {
        each.disable_recursion_pending();
        continue;
      }
      std::error_code not_a_file;
      const std::uint64_t bytes = each->file_size(not_a_file);
      if (!not_a_file) objects.push_back({std::move(key), bytes});
    }
    if (error) return file_failure("list", inside.parent_path(), error.value());
    std::ranges::sort(objects, {}, &ObjectInfo::key);
    return objects;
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
    if (cancelled_) return fail(Errc::refused, "the request was cancelled");
    return {};
  }

  [[nodiscard]] Result<fs::path> path_of(const std::string& key) const {
    TRY(check_not_cancelled());
    if (key.starts_with('/') || ("/" + key + "/").contains("/../") || key.contains('\0'))
      return fail(Errc::invalid, fmt::format("\"{}\" is not a path within the directory", key));
    return directory_ / key;
  }

  Status fill(const OpenFile& file, const fs::path& path, const ObjectSource& source) const {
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
