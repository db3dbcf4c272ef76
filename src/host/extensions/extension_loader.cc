#include "host/extensions/extension_loader.h"

#include <dlfcn.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>
#include <vector>

#include "host/extensions/extension_files.h"
#include "sql/extensions.h"

namespace lockstep::host {
namespace {

std::unexpected<Error> cannot_load(const std::string& name, std::string_view reason) {
  return fail(Errc::invalid, fmt::format("cannot load the extension {}: {}", name, reason));
}

// dlopen() maps the segments of a truncated library without a check, and then dies of SIGBUS.
bool is_truncated(std::string_view library) {
  ElfW(Ehdr) header{};
  if (library.size() < sizeof header) return true;
  std::memcpy(&header, library.data(), sizeof header);
  // dlopen() reports a library of another word size itself.
  if (header.e_phentsize != sizeof(ElfW(Phdr))) return false;
  const auto fits = [&library](std::uint64_t offset, std::uint64_t bytes) {
    return offset <= library.size() && bytes <= library.size() - offset;
  };
  if (!fits(header.e_phoff, header.e_phnum * sizeof(ElfW(Phdr)))) return true;
  for (std::size_t i = 0; i < header.e_phnum; ++i) {
    ElfW(Phdr) segment{};
    std::memcpy(&segment, library.data() + header.e_phoff + i * sizeof segment, sizeof segment);
    if (!fits(segment.p_offset, segment.p_filesz)) return true;
  }
  return false;
}

// The names that SQLite's own loader tries, in its order: for "libRot13.so" they are
// sqlite3_extension_init, sqlite3_rot_init and sqlite3_rot13_init.
std::vector<std::string> entry_points(std::string name) {
  for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  name = name.substr(0, name.find('.'));
  if (name.starts_with("lib")) name.erase(0, 3);
  std::erase_if(name, [](unsigned char c) { return std::isalnum(c) == 0; });
  std::string letters = name;
  std::erase_if(letters, [](unsigned char c) { return std::isdigit(c) != 0; });
  std::vector<std::string> names{"sqlite3_extension_init", "sqlite3_" + letters + "_init"};
  if (letters != name) names.push_back("sqlite3_" + name + "_init");
  return names;
}

// Returns a path for dlopen(). The descriptor stays open, because dlopen() would take a later
// library with the same path for this one.
Result<std::string> copy_to_memory(const std::string& name, std::string_view content) {
  constexpr std::size_t kNameBytesMax = 200;
  const int file = ::memfd_create(name.substr(0, kNameBytesMax).c_str(), MFD_CLOEXEC);
  while (file >= 0 && !content.empty()) {
    const ssize_t written = ::write(file, content.data(), content.size());
    if (written < 0) break;
    content.remove_prefix(static_cast<std::size_t>(written));
  }
  if (file >= 0 && content.empty()) return fmt::format("/proc/self/fd/{}", file);
  return cannot_load(name, fmt::format("cannot copy it to memory: {}", std::strerror(errno)));
}

Result<sql::Extension> load_library(const std::string& name, std::string_view content) {
  if (!content.starts_with(ELFMAG))
    return cannot_load(name,
                       "it is not a Linux shared library. Every file in a directory or archive is "
                       "loaded, so remove any others");
  if (is_truncated(content)) return cannot_load(name, "the file is truncated");
  TRY_ASSIGN(const std::string path, copy_to_memory(name, content));
  // SQLite also loads with RTLD_GLOBAL, and some bundles rely on the symbols of an earlier library.
  void* const library = ::dlopen(path.c_str(), RTLD_NOW | RTLD_GLOBAL);
  if (library == nullptr) {
    std::string_view reason = ::dlerror();
    if (!reason.starts_with(path + ": ")) return cannot_load(name, reason);
    reason.remove_prefix(path.size() + 2);
    // The C library says this of a library for another processor, too.
    if (reason.starts_with("cannot open shared object file"))
      reason = "it was built for another processor architecture, or /proc is not mounted";
    return cannot_load(name, reason);
  }
  const std::vector<std::string> candidates = entry_points(name);
  for (const std::string& entry : candidates)
    if (void* const symbol = ::dlsym(library, entry.c_str()))
      return sql::Extension{name, reinterpret_cast<sql::Extension::Init>(symbol)};
  return cannot_load(name, fmt::format("it has no function {}. The entry point's name follows from "
                                       "the file's, so keep the original file name",
                                       fmt::join(candidates, " or ")));
}

}  // namespace

Status load_extensions(const std::string& list, LogSink* log) {
  if (list.empty()) return {};
  TRY_ASSIGN(const ExtensionFiles files, read_extension_files(list));
  std::vector<sql::Extension> extensions;
  for (const auto& [name, content] : files) {
    TRY_ASSIGN(sql::Extension extension, load_library(name, content));
    extensions.push_back(std::move(extension));
    if (log != nullptr) log->write(LogLevel::info, "sql", "loaded the extension " + name);
  }
  return sql::register_extensions(std::move(extensions), list);
}

}  // namespace lockstep::host
