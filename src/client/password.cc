#include "client/password.h"

#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>

namespace lockstep::client {
namespace {

// A node accepts passwords of up to 511 bytes.
constexpr std::size_t kPasswordFileBytesMax = 4096;

std::string_view without_byte_order_mark(std::string_view text) {
  constexpr std::string_view kMark = "\xef\xbb\xbf";
  return text.substr(text.starts_with(kMark) ? kMark.size() : 0);
}

Result<std::string> read_password_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text(kPasswordFileBytesMax, '\0');
  if (file) file.read(text.data(), std::ssize(text));
  if (!file.is_open() || file.bad())
    return fail(Errc::invalid, std::string("cannot read --password-file: ") + std::strerror(errno));
  text.resize(static_cast<std::size_t>(file.gcount()));
  text = without_byte_order_mark(text.substr(0, text.find_first_of("\r\n")));
  if (text.contains('\0') || text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"))
    return fail(Errc::invalid, "--password-file is encoded as UTF-16; save it as UTF-8");

  if (text.empty()) return fail(Errc::invalid, "the first line of --password-file is empty");
  return text;
}

Result<std::string> find_password(const std::string& file) {
  if (!file.empty()) return read_password_file(file);
  const char* password = std::getenv("LOCKSTEP_PASSWORD");
  if (password == nullptr && ::isatty(STDIN_FILENO) == 1) password = ::getpass("Password: ");
  if (password != nullptr) {
    // A variable that was set from a file may have that file's line ending.
    const std::string_view text = without_byte_order_mark(password);
    return std::string(text.substr(0, text.find_last_not_of("\r\n") + 1));
  }
  return fail(Errc::invalid,
              "--user must be USER:PASSWORD, unless LOCKSTEP_PASSWORD or --password-file has the "
              "password");
}

}  // namespace

Result<std::string> complete_credentials(const std::string& user, const std::string& file) {
  if (user.empty() || user.contains(':')) {
    if (file.empty()) return user;
    return fail(Errc::invalid, "--password-file needs --user with a name and no password");
  }
  TRY_ASSIGN(const std::string password, find_password(file));
  return user + ':' + password;
}

}  // namespace lockstep::client
