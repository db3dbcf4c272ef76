#include "host/cdc/cdc_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <regex>
#include <set>
#include <string_view>
#include <utility>

#include "host/config/json_settings.h"
#include "host/os/small_file.h"
#include "sql/util/sql_text.h"

namespace lockstep::host {
namespace {

constexpr std::size_t kCdcFileBytesMax = std::size_t{1} << 20U;
constexpr std::uint64_t kRetentionBytesMin = std::uint64_t{1} << 20U;
constexpr std::uint64_t kRetentionBytesMax = std::uint64_t{1} << 50U;
constexpr Duration kCdcDurationMax = std::chrono::hours(24 * 3650);
constexpr char kEndpointForms[] = "an http:// or https:// URL with a host, stdout or feed";

// Returns the endpoint without the URL's user, password, path and query, any of which may be a
// secret. Returns "" if it is not valid.
std::string sink_of(std::string_view endpoint) {
  std::string lower = sql::to_lower(endpoint);
  if (lower == "feed" || lower == "stdout") return lower;
  if (!lower.starts_with("http://") && !lower.starts_with("https://")) return "";
  if (std::ranges::any_of(endpoint, [](unsigned char each) { return each <= ' '; })) return "";
  const std::size_t start = lower.find("//") + 2;
  std::string host = lower.substr(start, lower.find_first_of("/?#", start) - start);
  host.erase(0, host.rfind('@') + 1);
  static const std::regex host_and_port(R"((\[[0-9a-f:.]+\]|[^\[\]:]+)(:([0-9]{1,5}))?)");
  constexpr std::size_t kHostBytesMax = 300;
  std::smatch parts;
  if (host.size() > kHostBytesMax || !std::regex_match(host, parts, host_and_port)) return "";
  if (parts[3].matched && std::stoi(parts[3]) > UINT16_MAX) return "";
  return lower.substr(0, start) + host;
}

// rqlite takes nanoseconds, and its manual shows strings. Zero selects the default.
Status read_cdc_duration(const JsonSettings& json, std::string_view key, Duration& value,
                         DurationRule::Number number = DurationRule::Number::nanoseconds) {
  return json.read(key,
                   {.least = milliseconds(1),
                    .most = kCdcDurationMax,
                    .number = number,
                    .zero_is_default = true},
                   value);
}

// As in rqlite, a count below 1 selects the default.
Status read_cdc_count(const JsonSettings& json, std::string_view key, std::uint64_t& value) {
  std::int64_t count = 0;
  TRY(json.read(key, count));
  if (count > 0) value = static_cast<std::uint64_t>(count);
  return {};
}

Status read_retry_policy(const JsonSettings& json, bool& is_exponential) {
  constexpr std::string_view kKey = "transmit_retry_policy";
  std::uint64_t number = 0;
  std::string name;
  if (json.read(kKey, number))
    name = std::to_string(number);
  else if (json.read(kKey, name))
    name = sql::to_lower(name);
  is_exponential = name == "1" || name.starts_with("exponential");
  if (is_exponential || name == "0" || name.starts_with("linear")) return {};
  return json.invalid(kKey, R"(must be 0 or "linear", or 1 or "exponential")");
}

// Whether the pattern has a comma that is not escaped, in a class or in a repetition such as {1,3}.
bool has_plain_comma(std::string_view pattern) {
  char closing = '\0';
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    const char each = pattern[at];
    if (each == '\\') {
      ++at;
    } else if (closing != '\0') {
      if (each == closing) closing = '\0';
    } else if (each == '[' || each == '{') {
      closing = each == '[' ? ']' : '}';
    } else if (each == ',') {
      return true;
    }
  }
  return false;
}

// rqlite uses RE2. Its syntax is ECMAScript's, except for what is translated or refused here.
Status read_table_filter(const JsonSettings& json, sql::CaptureOptions& capture) {
  constexpr std::string_view kKey = "table_filter";
  std::string pattern;
  TRY(json.read(kKey, pattern));
  if (pattern.empty()) return {};
  if (has_plain_comma(pattern))
    return json.invalid(kKey,
                        "is a regular expression, not a list; write ^(orders|users)$ for several "
                        "tables, or [,] for a comma in a name");
  // The polynomial matcher does not recurse for each character of a name.
  auto flags = std::regex::ECMAScript | std::regex::nosubs | std::regex_constants::__polynomial;
  if (pattern.starts_with("(?i)")) {
    pattern.erase(0, 4);
    flags |= std::regex::icase;
  }
  for (std::size_t at = 0; at + 1 < pattern.size(); ++at) {
    if (pattern[at] != '\\') continue;
    const char escaped = pattern[at + 1];
    if (std::string_view("pPQEC").contains(escaped))
      return json.invalid(kKey, R"(uses \p, \P, \Q, \E or \C, which are not supported)");
    if (escaped == 'A' || escaped == 'z')
      pattern.replace(at, 2, escaped == 'A' ? "^" : "$");
    else
      ++at;
  }
  try {
    capture.table_filter = [filter = std::regex(pattern, flags)](std::string_view table) {
      return std::regex_search(table.begin(), table.end(), filter);
    };
  } catch (const std::regex_error& error) {
    return json.invalid(kKey, std::string("is not a valid regular expression: ") + error.what());
  }
  return {};
}

Status read_capture(const JsonSettings& json, sql::CaptureOptions& capture) {
  TRY(json.read("row_ids_only", capture.row_ids_only));
  TRY(read_table_filter(json, capture));
  TRY(json.read_size("retention_bytes", capture.retention_bytes));
  if (capture.retention_bytes < kRetentionBytesMin || capture.retention_bytes > kRetentionBytesMax)
    return json.invalid("retention_bytes", "must be from 1048576 (1 MiB) to 2^50");
  Duration age = milliseconds(capture.retention_ms);
  TRY(read_cdc_duration(json, "retention_time", age, DurationRule::Number::round_nanoseconds));
  capture.retention_ms = age / milliseconds(1);
  return {};
}

Status read_webhook(const JsonSettings& json, api::WebhookOptions& webhook) {
  TRY(json.read("service_id", webhook.service_id));
  TRY(json.read("schema_events", webhook.schema_events));
  TRY(read_cdc_count(json, "max_batch_size", webhook.max_batch_size));
  TRY(read_cdc_count(json, "transmit_max_retries", webhook.max_attempts));
  TRY(read_cdc_duration(json, "max_batch_delay", webhook.max_batch_delay));
  TRY(read_cdc_duration(json, "high_watermark_interval", webhook.high_watermark_interval));
  TRY(read_cdc_duration(json, "transmit_min_backoff", webhook.min_backoff));
  TRY(read_cdc_duration(json, "transmit_max_backoff", webhook.max_backoff));
  return read_retry_policy(json, webhook.is_exponential);
}

Status read_cdc_tls(const JsonSettings& json, CurlTls& tls) {
  TRY(json.allow_only(
      {"ca_cert_file", "cert_file", "key_file", "insecure_skip_verify", "server_name"}));
  for (const auto& [key, path] :
       {std::pair("ca_cert_file", &tls.ca_file), std::pair("cert_file", &tls.cert_file),
        std::pair("key_file", &tls.key_file)}) {
    TRY(json.read(key, *path));
    if (path->empty()) continue;
    const auto content = read_small_file(*path, 16 * kCdcFileBytesMax);
    if (!content) return json.invalid(key, "cannot be used: " + content.error().text);
    if (!content->contains("-----BEGIN ")) return json.invalid(key, "must name a PEM file");
  }
  if (tls.cert_file.empty() != tls.key_file.empty())
    return json.invalid("cert_file", "and \"key_file\" must be given together");
  TRY(json.read("insecure_skip_verify", tls.skip_verify));
  return json.read("server_name", tls.server_name);
}

Status read_cdc_file(std::string_view text, CdcConfig& config) {
  TRY_ASSIGN(const JsonSettings json, JsonSettings::parse(text));
  TRY(json.allow_only({"endpoint", "service_id", "row_ids_only", "table_filter", "tls",
                       "max_batch_size", "max_batch_delay", "high_watermark_interval",
                       "transmit_timeout", "transmit_max_retries", "transmit_retry_policy",
                       "transmit_min_backoff", "transmit_max_backoff", "schema_events",
                       "retention_bytes", "retention_time"}));
  TRY(json.read("endpoint", config.endpoint));
  if (sink_of(config.endpoint).empty())
    return json.invalid("endpoint", std::string("must be ") + kEndpointForms);
  TRY(read_capture(json, *config.service->capture));
  TRY(read_webhook(json, config.service->webhook));
  TRY(read_cdc_duration(json, "transmit_timeout", config.transmit_timeout));
  TRY_ASSIGN(const JsonSettings tls, json.object("tls"));
  return read_cdc_tls(tls, config.tls);
}

}  // namespace

Result<CdcConfig> read_cdc_config(const std::string& flag) {
  CdcConfig config;
  if (flag == "feed" || flag == "stdout" || flag.contains("://") || flag.starts_with('{')) {
    config.endpoint = flag;
    if (sink_of(flag).empty())
      return fail(Errc::invalid,
                  std::string("the value must be the name of a JSON file, ") + kEndpointForms);
  } else {
    TRY_ASSIGN(const std::string text, read_small_file(flag, kCdcFileBytesMax));
    if (const Status read = read_cdc_file(text, config); !read)
      return fail(Errc::invalid, flag + ": " + read.error().text);
  }
  config.service->sink = sink_of(config.endpoint);
  config.service->capture->has_webhook = config.service->sink != "feed";
  return config;
}

void log_excluded_tables(sql::CaptureOptions& capture, LogSink& log) {
  if (!capture.table_filter) return;
  capture.table_filter = [matches = std::move(capture.table_filter), &log, has_matched = false,
                          logged = std::set<std::string>()](std::string_view table) mutable {
    constexpr std::size_t kLoggedMax = 20;
    constexpr std::size_t kNameBytesMax = 200;
    if (matches(table)) return has_matched = true;
    const std::string_view name = table.substr(0, kNameBytesMax);
    if (!name.starts_with("sqlite_") && logged.size() < kLoggedMax && logged.emplace(name).second)
      log.write(has_matched ? LogLevel::info : LogLevel::warning, "cdc",
                fmt::format("table_filter does not match the table \"{}\", so its changes are not "
                            "captured. The filter is a regular expression, and ignores case only "
                            "if it begins with (?i)",
                            name));
    return false;
  };
}

}  // namespace lockstep::host
