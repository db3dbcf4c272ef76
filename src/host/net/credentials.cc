#include "host/net/credentials.h"

#include <sys/stat.h>

#include <utility>

#include "host/os/small_file.h"
#include "tls/secret.h"

namespace lockstep::host {

namespace {

constexpr std::size_t kSecretFileBytesMax = 64u << 10;

}  // namespace

Result<std::shared_ptr<Credentials>> Credentials::open(LogSink& log, Files files) {
  std::shared_ptr<Credentials> credentials(new Credentials(log, std::move(files)));
  credentials->seen_ = credentials->look();
  TRY_ASSIGN(credentials->now_, credentials->read());
  return credentials;
}

Credentials::Credentials(LogSink& log, Files files) : log_(log), files_(std::move(files)) {}

std::shared_ptr<const tls::Context> Credentials::now() const {
  const std::scoped_lock lock(mutex_);
  return now_;
}

Credentials::State Credentials::state() const {
  const std::scoped_lock lock(mutex_);
  return {.expires = now_->expires(), .trouble = trouble_};
}

// A change between the look and the reading is seen by the next look.
void Credentials::refresh(bool in_any_case) {
  std::string seen = look();
  const bool rests = std::exchange(changing_, seen) == seen;
  if (!in_any_case && (seen == seen_ || !rests)) return;
  seen_ = std::move(seen);
  auto context = read_again();
  const std::scoped_lock lock(mutex_);
  if (context) {
    now_ = std::move(*context);
    trouble_.clear();
    return log_.write(LogLevel::info, "tls",
                      files_.name + ": reloaded the files; new connections use them");
  }
  trouble_ = context.error().text;
  log_.write(LogLevel::error, "tls",
             files_.name + ": reload failed, so the previous files stay in use: " + trouble_);
}

// To open a pipe would wait for its writer, and newer files with it.
Result<std::shared_ptr<const tls::Context>> Credentials::read_again() const {
  for (const std::string& path :
       {files_.settings.cert_file, files_.settings.key_file, files_.settings.ca_file}) {
    struct stat file{};
    if (!path.empty() && ::stat(path.c_str(), &file) == 0 && !S_ISREG(file.st_mode))
      return fail(Errc::invalid, path + " is not a regular file");
  }
  return read();
}

Result<std::shared_ptr<const tls::Context>> Credentials::read() const {
  tls::Settings settings = files_.settings;
  if (!files_.secret_file.empty()) {
    TRY_ASSIGN(const std::string text, read_small_file(files_.secret_file, kSecretFileBytesMax));
    auto secrets = tls::parse_secrets(text);
    if (!secrets) return fail(Errc::invalid, files_.secret_file + ": " + secrets.error().text);
    settings.secrets = std::move(*secrets);
  }
  return tls::Context::open(settings);
}

// What tells that a file is another one now.
std::string Credentials::look() const {
  std::string seen;
  for (const std::string& path : {files_.settings.cert_file, files_.settings.key_file,
                                  files_.settings.ca_file, files_.secret_file}) {
    struct stat file{};
    if (path.empty() || ::stat(path.c_str(), &file) != 0) {
      seen += "-;";
      continue;
    }
    for (const auto number :
         {static_cast<std::uint64_t>(file.st_ino), static_cast<std::uint64_t>(file.st_size),
          static_cast<std::uint64_t>(file.st_mtim.tv_sec),
          static_cast<std::uint64_t>(file.st_mtim.tv_nsec),
          // Also that it may be read now, and a copy that kept the time of its original.
          static_cast<std::uint64_t>(file.st_ctim.tv_sec),
          static_cast<std::uint64_t>(file.st_ctim.tv_nsec)})
      seen += std::to_string(number) + ",";
    seen += ';';
  }
  return seen;
}

}  // namespace lockstep::host
