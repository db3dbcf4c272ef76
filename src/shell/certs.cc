#include "shell/certs.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <vector>

#include "base/result.h"
#include "shell/util/new_file.h"
#include "tls/issue.h"

namespace lockstep::shell {
namespace {

constexpr std::int64_t kDayMs = 24 * 3600 * 1000;
constexpr std::int64_t kCaDays = 3650;
// Some clients trust none that is valid for longer.
constexpr std::int64_t kDays = 825;
// For clocks that are behind.
constexpr std::int64_t kBefore = 1;

constexpr const char* kUsage =
    R"(Creates a CA, a node certificate, a client certificate and a cluster secret for TLS.

usage: %s certs [--ca DIR] DIR [NAME...]
  DIR       directory for the files; existing files are never overwritten
  NAME      host name or IP address that clients use for the nodes, in addition to localhost
  --ca DIR  sign with the CA that an earlier run created in DIR
)";

struct Wishes {
  std::string folder;
  std::string ca_folder;  // "": a new CA
  std::vector<std::string> names{"localhost", "127.0.0.1", "::1"};
};

WallTime days_from_now(std::int64_t days) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return {std::chrono::duration_cast<std::chrono::milliseconds>(now).count() + days * kDayMs};
}

tls::Wish wish(const std::string& name, std::int64_t days) {
  return {.common_name = name, .begin = days_from_now(-kBefore), .end = days_from_now(days)};
}

Result<std::string> read(const std::string& path) {
  std::ifstream file(path);
  std::string text(std::istreambuf_iterator<char>(file), {});
  if (!file || text.empty())
    return fail(Errc::io,
                "cannot read " + path + ": " + (file ? "the file is empty" : std::strerror(errno)));
  return text;
}

Status write(const std::string& path, const std::string& text, bool is_private) {
  TRY_ASSIGN(NewFile file, NewFile::create(path, is_private));
  TRY(file.write(text));
  return file.complete();
}

Status write(const std::string& path, const tls::Identity& identity) {
  TRY(write(path + ".key", identity.key, true));
  return write(path + ".pem", identity.certificate, false);
}

Result<tls::Identity> read_ca(const std::string& folder) {
  TRY_ASSIGN(std::string certificate, read(folder + "/ca.pem"));
  TRY_ASSIGN(std::string key, read(folder + "/ca.key"));
  return tls::Identity{std::move(certificate), std::move(key)};
}

Status prepare(const Wishes& wishes) {
  if (::mkdir(wishes.folder.c_str(), S_IRWXU) != 0 && errno != EEXIST)
    return fail(Errc::io, "cannot create " + wishes.folder + ": " + std::strerror(errno));
  for (const char* name :
       {"ca.pem", "ca.key", "node.pem", "node.key", "client.pem", "client.key", "cluster.secret"}) {
    const std::string path = wishes.folder + '/' + name;
    if (::access(path.c_str(), F_OK) == 0)
      return fail(Errc::exists,
                  path + " already exists; nothing was changed. Choose another directory");
  }
  return {};
}

Status make(const Wishes& wishes) {
  tls::Identity ca;
  if (wishes.ca_folder.empty()) {
    tls::Wish own = wish("Lockstep CA", kCaDays);
    own.signs_others = true;
    TRY_ASSIGN(ca, tls::issue(own, nullptr));
  } else {
    TRY_ASSIGN(ca, read_ca(wishes.ca_folder));
  }
  tls::Wish node = wish("node", kDays);
  node.names = wishes.names;
  TRY_ASSIGN(const tls::Identity for_nodes, tls::issue(node, &ca));
  tls::Wish client = wish("client", kDays);
  client.serves = false;  // so it opens no Raft port
  TRY_ASSIGN(const tls::Identity for_clients, tls::issue(client, &ca));
  TRY(prepare(wishes));
  if (wishes.ca_folder.empty()) {
    TRY(write(wishes.folder + "/ca", ca));
    TRY(write(wishes.folder + "/cluster.secret", tls::draw_secret() + '\n', true));
  }
  TRY(write(wishes.folder + "/node", for_nodes));
  return write(wishes.folder + "/client", for_clients);
}

void explain(const Wishes& wishes) {
  std::error_code error;
  const auto absolute = [&](const std::string& path) {
    return std::filesystem::absolute(path, error).lexically_normal().string();
  };
  const std::string own = absolute(wishes.folder + "/");
  const std::string ca = wishes.ca_folder.empty() ? own : absolute(wishes.ca_folder + "/");
  std::string names;
  for (const std::string& name : wishes.names) names += (names.empty() ? "" : ", ") + name;
  std::printf(
      "Created certificates in %s, valid for %s.\n\n"
      "Start each node with:\n"
      "  -http-cert %snode.pem -http-key %snode.key -http-ca-cert %sca.pem "
      "-cluster-secret-file %scluster.secret\n"
      "To require client certificates, add:\n"
      "  -http-verify-client\n\n"
      "Connect with:\n"
      "  lockstep -c %sca.pem -d %sclient.pem -k %sclient.key https://localhost:4001\n"
      "  curl --cacert %sca.pem --cert %sclient.pem --key %sclient.key "
      "https://localhost:4001/status\n\n"
      "%sca.key can sign more certificates. Do not keep it on a node.\n",
      own.c_str(), names.c_str(), own.c_str(), own.c_str(), ca.c_str(), ca.c_str(), ca.c_str(),
      own.c_str(), own.c_str(), ca.c_str(), own.c_str(), own.c_str(), ca.c_str());
}

// Nothing: they are no good.
std::optional<Wishes> parse(std::span<const std::string> arguments) {
  Wishes wishes;
  for (std::size_t at = 0; at < arguments.size(); ++at) {
    const std::string& each = arguments[at];
    if (each == "--ca" && at + 1 < arguments.size()) {
      wishes.ca_folder = arguments[++at];
    } else if (each.empty() || each.starts_with('-')) {
      return std::nullopt;
    } else if (wishes.folder.empty()) {
      wishes.folder = each;
    } else {
      wishes.names.push_back(each);
    }
  }
  if (wishes.folder.empty()) return std::nullopt;
  return wishes;
}

}  // namespace

int run_certs(const std::string& program, std::span<const std::string> arguments) {
  const bool help = !arguments.empty() && (arguments[0] == "-h" || arguments[0] == "--help");
  const auto wishes = parse(arguments);
  if (help || !wishes) {
    std::fprintf(help ? stdout : stderr, kUsage, program.c_str());
    return help ? 0 : 2;
  }
  const Status made = make(*wishes);
  if (!made) {
    std::fprintf(stderr, "%s: %s\n", program.c_str(), made.error().text.c_str());
    return made.error().code == Errc::invalid ? 2 : 1;
  }
  explain(*wishes);
  return 0;
}

}  // namespace lockstep::shell
