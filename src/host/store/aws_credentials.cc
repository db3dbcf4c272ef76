#include "host/store/aws_credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <ranges>
#include <string_view>
#include <utility>

#include "host/os/small_file.h"
#include "host/store/remote_requests.h"

namespace lockstep::host {
namespace {

constexpr std::size_t kAwsFileBytesMax = std::size_t{1} << 20;

std::string stripped(std::string_view text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos) return "";
  return std::string(text.substr(first, text.find_last_not_of(" \t\r\n") + 1 - first));
}

bool is_complete(const AwsKeys& keys) {
  return !keys.id.empty() && !keys.secret.empty();
}

AwsKeys keys_of_profile() {
  const auto text = read_small_file(
      aws_variable("AWS_SHARED_CREDENTIALS_FILE", aws_variable("HOME") + "/.aws/credentials"),
      kAwsFileBytesMax);
  AwsKeys keys;
  if (!text) return keys;
  const std::string section = "[" + aws_variable("AWS_PROFILE", "default") + "]";
  bool is_inside = false;
  for (const auto part : std::views::split(*text, '\n')) {
    const std::string line = stripped({part.begin(), part.end()});
    if (line.starts_with('[')) is_inside = line.starts_with(section);
    const std::size_t equals = line.find('=');
    if (!is_inside || equals == std::string::npos) continue;
    const std::string name = stripped(line.substr(0, equals));
    const std::string value = stripped(line.substr(equals + 1));
    if (name == "aws_access_key_id") keys.id = value;
    if (name == "aws_secret_access_key") keys.secret = value;
    if (name == "aws_session_token") keys.session_token = value;
  }
  return keys;
}

Result<std::string> ask_for_credentials(CurlClient& client, const CurlRequest& request,
                                        std::string_view secret = "") {
  TRY_ASSIGN(CurlResponse response, send_with_retries(client, [&] { return request; }));
  if (response.ok()) return std::move(response.body);
  return fail(Errc::io,
              fmt::format("status {}{}", response.status, aws_error_text(response.body, {secret})));
}

CurlRequest link_local_request(std::string url) {
  CurlRequest request;
  request.url = std::move(url);
  request.timeout = seconds(2);
  request.allow_proxy = false;
  return request;
}

Result<AwsKeys> keys_in_json(CurlClient& client, const CurlRequest& request) {
  TRY_ASSIGN(const std::string json, ask_for_credentials(client, request));
  return AwsKeys{json_text_at(json, "/AccessKeyId"), json_text_at(json, "/SecretAccessKey"),
                 json_text_at(json, "/Token"), json_text_at(json, "/Expiration")};
}

// AWS_ENDPOINT_URL applies to all services, unless it names AWS, where STS has a host of its own.
std::string sts_url(const std::string& region) {
  const auto general = parse_store_endpoint(aws_variable("AWS_ENDPOINT_URL"));
  return aws_variable("AWS_ENDPOINT_URL_STS",
                      general && !general->host.contains("amazonaws.com")
                          ? general->url() + "/"
                          : fmt::format("https://sts.{}.amazonaws.com{}/", region,
                                        region.starts_with("cn-") ? ".cn" : ""));
}

Result<AwsKeys> keys_of_web_identity(CurlClient& client, const std::string& token_file,
                                     const std::string& region) {
  TRY_ASSIGN(const std::string token, read_small_file(token_file, kAwsFileBytesMax));
  const std::string form = fmt::format(
      "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn={}&RoleSessionName={}"
      "&WebIdentityToken={}",
      percent_encode(aws_variable("AWS_ROLE_ARN")),
      percent_encode(aws_variable("AWS_ROLE_SESSION_NAME", "lockstep")),
      percent_encode(stripped(token)));
  CurlRequest request;
  request.method = "POST";
  request.url = sts_url(region);
  request.headers = {{"content-type", "application/x-www-form-urlencoded"}};
  request.body = form;
  TRY_ASSIGN(const std::string xml, ask_for_credentials(client, request, stripped(token)));
  return AwsKeys{xml_text(xml, "AccessKeyId"), xml_text(xml, "SecretAccessKey"),
                 xml_text(xml, "SessionToken"), xml_text(xml, "Expiration")};
}

Result<AwsKeys> keys_of_container(CurlClient& client, const std::string& url) {
  CurlRequest request = link_local_request(url);
  std::string token = aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
  if (const auto file = aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); !file.empty()) {
    TRY_ASSIGN(token, read_small_file(file, kAwsFileBytesMax));
  }
  if (!token.empty()) request.headers = {{"authorization", stripped(token)}};
  return keys_in_json(client, request);
}

Result<AwsKeys> keys_of_instance(CurlClient& client) {
  if (aws_variable("AWS_EC2_METADATA_DISABLED") == "true")
    return fail(Errc::not_found, "AWS_EC2_METADATA_DISABLED is true");
  std::string service = aws_variable("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://169.254.169.254");
  if (service.ends_with('/')) service.pop_back();
  CurlRequest request = link_local_request(service + "/latest/api/token");
  request.method = "PUT";
  request.headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "60"}};
  TRY_ASSIGN(const std::string token, ask_for_credentials(client, request));
  request = link_local_request(service + "/latest/meta-data/iam/security-credentials/");
  request.headers = {{"x-aws-ec2-metadata-token", token}};
  TRY_ASSIGN(const std::string role, ask_for_credentials(client, request));
  request.url += percent_encode(stripped(role), "+=,@");
  return keys_in_json(client, request);
}

Result<AwsKeys> naming_source(std::string_view source, Result<AwsKeys> keys,
                              std::string_view advice = "attach a role") {
  if (keys && is_complete(*keys)) return keys;
  if (!keys && keys.error().code == Errc::cancelled) return keys;
  return fail(Errc::io,
              fmt::format("cannot get AWS credentials from {} ({}); {}, or "
                          "set \"sub.access_key_id\" and \"sub.secret_access_key\"",
                          source, keys ? "the response has no keys" : keys.error().text, advice));
}

Result<AwsKeys> find_aws_keys(CurlClient& client, const std::string& region) {
  AwsKeys keys{aws_variable("AWS_ACCESS_KEY_ID"), aws_variable("AWS_SECRET_ACCESS_KEY"),
               aws_variable("AWS_SESSION_TOKEN")};
  if (is_complete(keys)) return keys;
  if (const auto file = aws_variable("AWS_WEB_IDENTITY_TOKEN_FILE"); !file.empty())
    return naming_source("the web identity", keys_of_web_identity(client, file, region),
                         "check AWS_ROLE_ARN and the trust policy of that role");
  keys = keys_of_profile();
  if (is_complete(keys)) return keys;
  const std::string relative = aws_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  const std::string url = relative.empty() ? aws_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                                           : "http://169.254.170.2" + relative;
  if (!url.empty()) return naming_source("the container role", keys_of_container(client, url));
  return naming_source("the environment, the credentials file or the instance role",
                       keys_of_instance(client));
}

// Temporary keys are renewed when they have less than this time left.
constexpr std::time_t kRenewalMarginSeconds = 300;

std::optional<std::time_t> seconds_left(const AwsKeys& keys) {
  std::tm fields{};
  if (::strptime(keys.expiration.c_str(), "%Y-%m-%dT%H:%M:%S", &fields) == nullptr)
    return std::nullopt;
  return ::timegm(&fields) - std::time(nullptr);
}

}  // namespace

std::string aws_variable(const char* name, const std::string& otherwise) {
  const char* value = std::getenv(name);
  return value != nullptr && *value != '\0' ? value : otherwise;
}

std::string aws_error_text(std::string_view xml, std::initializer_list<std::string_view> secrets) {
  const std::string code = percent_encode(xml_text(xml, "Code").substr(0, 64));
  std::string message = xml_text(xml, "Message");
  for (const std::string_view secret : secrets)
    for (std::size_t at = 0;
         !secret.empty() && (at = message.find(secret, at)) != std::string::npos; at += 3)
      message.replace(at, secret.size(), "...");
  message = percent_encode(message.substr(0, 300), " !\"#$%&'()*+,/:;<=>?@[]");
  return (code.empty() ? "" : " " + code) + (message.empty() ? "" : " (" + message + ")");
}

AwsCredentials::AwsCredentials(AwsKeys configured, std::string region)
    : region_(std::move(region)), is_fixed_(!configured.id.empty()), keys_(std::move(configured)) {
  if (is_fixed_ && keys_.id == aws_variable("AWS_ACCESS_KEY_ID"))
    keys_.session_token = aws_variable("AWS_SESSION_TOKEN");
}

Status AwsCredentials::refresh(CurlClient& client) {
  const auto now = std::chrono::steady_clock::now();
  if (is_fixed_ || now < renew_at_ || client.cancelled()) return {};
  auto found = find_aws_keys(client, region_);
  if (found) keys_ = std::move(*found);
  const auto left = seconds_left(keys_);
  if (!found && (!is_complete(keys_) || left.value_or(1) <= 0))
    return std::unexpected(found.error());
  // Keys without an expiration may come from a file that is rewritten.
  const std::time_t wait = found && !left ? 240 : left.value_or(0) - kRenewalMarginSeconds;
  renew_at_ = now + std::chrono::seconds(std::max<std::time_t>(wait, 1));
  if (!found) renew_at_ = std::chrono::steady_clock::now() + std::chrono::seconds(15);
  return {};
}

}  // namespace lockstep::host
