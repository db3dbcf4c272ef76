#include "host/extensions/extension_files.h"

#include <archive.h>
#include <archive_entry.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <system_error>
#include <utility>

namespace lockstep::host {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kReadBytes = 64U << 10;

std::unexpected<Error> invalid(const fs::path& path, std::string_view problem) {
  return fail(Errc::invalid, fmt::format("{}: {}", path.string(), problem));
}

std::unexpected<Error> damaged(const fs::path& path, archive* reader) {
  const char* const reason = archive_error_string(reader);
  return invalid(path, fmt::format("cannot read the archive: {}",
                                   reason != nullptr ? reason : "it is truncated or damaged"));
}

bool is_archive(std::string_view content) {
  constexpr std::size_t kTarMagicAt = 257;
  return content.starts_with("PK") || content.starts_with("\x1f\x8b") ||
         (!content.starts_with("\177ELF") &&
          content.substr(std::min(kTarMagicAt, content.size())).starts_with("ustar"));
}

// The name under which an archive entry is loaded, or "" if it is skipped.
Result<std::string> name_of_entry(const fs::path& path, archive_entry* entry) {
  const char* text = archive_entry_pathname_utf8(entry);
  if (text == nullptr) text = archive_entry_pathname(entry);
  if (text == nullptr) return invalid(path, "an entry has a name that is not ASCII; rename it");
  const auto refuse = [&](const char* problem) {
    return invalid(path, fmt::format("the entry \"{}\" {}", text, problem));
  };
  const fs::path stored(text);
  if (stored.is_absolute() || std::ranges::count(stored, fs::path("..")) > 0)
    return refuse("points outside the archive");
  // `tar -C DIRECTORY .` writes "./" and "./NAME", and macOS adds its metadata.
  const std::string name = stored.lexically_normal().string();
  if (name.starts_with('.') || name.starts_with("__MACOSX/")) return "";
  if (name.contains('/') || archive_entry_filetype(entry) == AE_IFDIR)
    return refuse(
        "is or lies in a subdirectory; put the libraries at the top level of the archive");
  if (archive_entry_filetype(entry) != AE_IFREG || archive_entry_hardlink(entry) != nullptr)
    return refuse("is a link or a special file; an archive may hold only regular files");
  return name;
}

class Collector {
 public:
  explicit Collector(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

  Status add(const fs::path& path) {
    std::error_code error;
    const fs::file_status status = fs::status(path, error);
    if (error) return invalid(path, error.message());
    if (fs::is_directory(status)) return add_directory(path);
    if (!fs::is_regular_file(status)) return invalid(path, "it is neither a file nor a directory");
    TRY_ASSIGN(std::string content, read_file(path));
    if (is_archive(content)) return add_archive(path, content);
    files[path.filename().string()] = std::move(content);
    return {};
  }

  ExtensionFiles files;

 private:
  Status count(const fs::path& path, std::uint64_t bytes) {
    bytes_ += bytes;
    if (bytes_ <= bytes_max_) return {};
    return invalid(path, fmt::format("the extensions exceed the limit of {} bytes", bytes_max_));
  }

  Result<std::string> read_file(const fs::path& path) {
    std::error_code error;
    const std::uintmax_t size = fs::file_size(path, error);
    if (error) return invalid(path, error.message());
    TRY(count(path, size));
    std::ifstream file(path, std::ios::binary);
    if (!file) return invalid(path, std::strerror(errno));
    std::string content(size, '\0');
    if (!file.read(content.data(), static_cast<std::streamsize>(size)))
      return invalid(path, "cannot read the whole file");
    return content;
  }

  Status add_directory(const fs::path& path) {
    std::error_code error;
    for (fs::directory_iterator at(path, error); !error && at != fs::directory_iterator();
         at.increment(error)) {
      const std::string name = at->path().filename().string();
      std::error_code ignored;  // Reading the file reports it.
      if (name.starts_with('.') || at->is_directory(ignored)) continue;
      TRY_ASSIGN(files[name], read_file(at->path()));
    }
    return error ? Status(invalid(path, error.message())) : Status();
  }

  Status add_archive(const fs::path& path, const std::string& content) {
    const std::unique_ptr<archive, int (*)(archive*)> reader(archive_read_new(), archive_read_free);
    if (!reader) return invalid(path, "not enough memory to read the archive");
    archive_read_support_filter_gzip(reader.get());
    archive_read_support_format_tar(reader.get());
    archive_read_support_format_zip_seekable(reader.get());
    if (archive_read_open_memory(reader.get(), content.data(), content.size()) != ARCHIVE_OK)
      return damaged(path, reader.get());
    for (;;) {
      archive_entry* entry = nullptr;
      const int code = archive_read_next_header(reader.get(), &entry);
      if (code == ARCHIVE_EOF) return {};
      if (code != ARCHIVE_OK && code != ARCHIVE_WARN) return damaged(path, reader.get());
      TRY_ASSIGN(const std::string name, name_of_entry(path, entry));
      TRY_ASSIGN(std::string data, read_entry(path, reader.get()));
      if (!name.empty()) files[name] = std::move(data);
    }
  }

  Result<std::string> read_entry(const fs::path& path, archive* reader) {
    std::string data;
    std::array<char, kReadBytes> buffer{};
    for (;;) {
      const la_ssize_t bytes = archive_read_data(reader, buffer.data(), buffer.size());
      if (bytes == 0) return data;
      if (bytes < 0) return damaged(path, reader);
      TRY(count(path, static_cast<std::uint64_t>(bytes)));
      data.append(buffer.data(), static_cast<std::size_t>(bytes));
    }
  }

  const std::uint64_t bytes_max_;
  std::uint64_t bytes_ = 0;
};

}  // namespace

Result<ExtensionFiles> read_extension_files(std::string_view list, std::uint64_t bytes_max) {
  Collector collector(bytes_max);
  while (!list.empty()) {
    std::string_view item = list.substr(0, list.find(','));
    list.remove_prefix(std::min(item.size() + 1, list.size()));
    while (item.starts_with(' ')) item.remove_prefix(1);
    while (item.ends_with(' ')) item.remove_suffix(1);
    if (!item.empty()) TRY(collector.add(item));
  }
  return std::move(collector.files);
}

}  // namespace lockstep::host
