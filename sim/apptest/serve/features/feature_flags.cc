#include "sim/apptest/serve/features/feature_flags.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "api/auth/users.h"
#include "api/db/gzip_body.h"
#include "host/auth/password_hash.h"
#include "host/cdc/cdc_config.h"
#include "host/cdc/webhook_client.h"
#include "host/cli/import_source.h"
#include "host/extensions/extension_loader.h"
#include "host/os/small_file.h"
#include "sim/apptest/app/features/start_database.h"
#include "sim/cli/options.h"
#include "sql/changes/capture_check.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kUsersFileBytesMax = 1U << 20U;
constexpr std::size_t kComparisonsKeptMax = 1'000;
// Every node holds the database in memory.
constexpr std::size_t kDatabaseBytesMax = 512U << 20U;
// Enough of a compressed file to find the first bytes of its content.
constexpr std::size_t kDatabaseHeadBytes = 64U << 10U;
constexpr std::string_view kSqliteMagic = "SQLite format";

Status use_users(const std::string& path, FeatureOptions& features) {
  TRY_ASSIGN(const std::string text, host::read_small_file(path, kUsersFileBytesMax));
  auto users = api::Users::parse(text);
  if (!users) return fail(Errc::invalid, path + ": " + users.error().text);
  features.users = std::make_shared<api::Users>(std::move(*users));
  // A hash is slow by design, and every request brings its password again.
  features.password_fits = [known = std::map<std::pair<std::string, std::string>, bool>()](
                               const std::string& password, const std::string& hash) mutable {
    if (known.size() >= kComparisonsKeptMax) known.clear();
    const auto [entry, is_new] = known.try_emplace({password, hash});
    if (is_new) entry->second = host::fits(password, hash);
    return entry->second;
  };
  return {};
}

// `sink` is "SCHEME://HOST[:PORT]" in lower case.
bool is_plain_loopback(std::string_view sink) {
  constexpr std::string_view kScheme = "http://";
  if (!sink.starts_with(kScheme)) return false;
  sink.remove_prefix(kScheme.size());
  if (sink.starts_with("[::1]")) return true;
  const std::string host(sink.substr(0, sink.find(':')));
  in_addr address{};
  return host == "localhost" || (::inet_pton(AF_INET, host.c_str(), &address) == 1 &&
                                 ntohl(address.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET);
}

Status use_changes(const std::string& value, FeatureOptions& features) {
  TRY_ASSIGN(const host::CdcConfig config, host::read_cdc_config(value));
  TRY(sql::check_capture(*config.service->capture));
  features.changes = config.service;
  if (!config.service->capture->has_webhook) return {};
  // A configuration from production must not send test data to its consumers.
  if (!is_plain_loopback(config.service->sink))
    return fail(Errc::invalid,
                fmt::format("the simulator does not deliver changes to {}; use feed, or an http:// "
                            "URL on localhost, 127.0.0.1 or [::1]",
                            config.service->sink));
  TRY(host::WebhookClient::open(config));
  features.webhook_url = config.endpoint;
  features.webhook_timeout = config.transmit_timeout;
  return {};
}

bool is_sqlite_file(const std::filesystem::path& file) {
  std::string head(kDatabaseHeadBytes, '\0');
  std::ifstream stream(file, std::ios::binary);
  head.resize(static_cast<std::size_t>(stream.read(head.data(), std::ssize(head)).gcount()));
  return head.starts_with(kSqliteMagic) ||
         (api::is_gzip(head) && api::gzip_prefix(head, kSqliteMagic.size()) == kSqliteMagic);
}

Result<std::shared_ptr<StartDatabase>> read_database(const std::string& path) {
  std::error_code error;
  // SQLite keeps the write-ahead log beside the file itself, not beside a link to it.
  const std::filesystem::path file = std::filesystem::canonical(path, error);
  if (error) return fail(Errc::io, error.message());
  const std::uintmax_t bytes = std::filesystem::file_size(file, error);
  if (error) return fail(Errc::invalid, "it is not a regular file; name a SQLite file or SQL dump");
  if (bytes == 0)
    return fail(Errc::invalid, "the file is empty; omit the flag to start with an empty database");
  if (bytes > kDatabaseBytesMax)
    return fail(Errc::invalid, fmt::format("the file has {} MiB, and the limit is {} MiB",
                                           bytes >> 20U, kDatabaseBytesMax >> 20U));
  if (!is_sqlite_file(file)) {
    TRY_ASSIGN(std::string dump, host::read_small_file(file, kDatabaseBytesMax));
    auto database = StartDatabase::from_dump(std::move(dump));
    if (database) return database;
    return fail(Errc::invalid, "it is not a SQLite file, and loading it as a SQL dump failed: " +
                                   database.error().text);
  }
  TRY_ASSIGN(const auto source, host::ImportSource::open_file(file));
  TRY_ASSIGN(auto database, StartDatabase::from_file(*source, file.filename()));
  TRY(source->check_unchanged());
  return database;
}

Status use_feature(std::string_view flag, const std::string& value, SessionOptions& session) {
  if (value.empty()) return fail(Errc::invalid, "the value is empty");
  if (flag == "--extensions-path") return host::load_extensions(value);
  if (flag == "--auth") return use_users(value, session.features);
  if (flag == "--cdc-config") return use_changes(value, session.features);
  auto database = read_database(value);
  if (!database) return fail(Errc::invalid, value + ": " + database.error().text);
  session.foreign_keys = session.foreign_keys || (*database)->has_foreign_keys();
  session.features.database = std::move(*database);
  return {};
}

}  // namespace

Result<std::string> take_feature_flags(std::vector<Argument>& given, SessionOptions& session) {
  std::string replay;
  for (const std::string_view flag : kFeatureValueFlags) {
    if (std::ranges::count(given, flag, &Argument::name) > 1)
      return fail(Errc::invalid, fmt::format("{} may be given only once", flag));
    const auto argument = std::ranges::find(given, flag, &Argument::name);
    if (argument == given.end()) continue;
    if (const Status used = use_feature(flag, argument->value, session); !used)
      return fail(Errc::invalid, fmt::format("{}: {}", flag, used.error().text));
    replay += fmt::format(" {} {}", flag, shell_word(argument->value));
    given.erase(argument);
  }
  const auto take_switch = [&](std::string_view flag) {
    if (std::erase_if(given, [flag](const Argument& each) { return each.name == flag; }) == 0)
      return false;
    replay += fmt::format(" {}", flag);
    return true;
  };
  session.features.concurrent_transactions = take_switch("--concurrent-transactions");
  session.features.stream_foreign_keys = take_switch("--stream-foreign-keys");
  return replay;
}

}  // namespace lockstep::sim
