#include "host/server/peers_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <string_view>
#include <utility>

#include "host/os/small_file.h"

namespace lockstep::host {
namespace {

constexpr std::size_t kPeersFileBytesMax = 1u << 20;

std::unexpected<Error> bad_peers_file(const std::string& path, std::string_view what) {
  return fail(Errc::io, path + " " + std::string(what) + ": " + std::strerror(errno));
}

}  // namespace

std::string peers_file_path(const std::string& data_folder) {
  return data_folder + "/raft/peers.json";
}

Result<std::optional<std::string>> read_peers_file(const std::string& data_folder) {
  auto text = read_small_file(peers_file_path(data_folder), kPeersFileBytesMax);
  if (!text && text.error().code == Errc::not_found) return std::nullopt;
  if (!text) return std::unexpected(std::move(text).error());
  return std::move(*text);
}

Status retire_peers_file(const std::string& data_folder) {
  const std::string path = peers_file_path(data_folder);
  const std::string folder = data_folder + "/raft";
  if (::rename(path.c_str(), (folder + "/peers.info").c_str()) != 0)
    return bad_peers_file(path, "cannot be renamed");
  const int fd = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return bad_peers_file(folder, "cannot be opened");
  const int failed = ::fsync(fd) == 0 ? 0 : errno;
  ::close(fd);
  errno = failed;
  if (failed != 0) return bad_peers_file(folder, "cannot be synced");
  return {};
}

}  // namespace lockstep::host
