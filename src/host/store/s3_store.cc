#include "host/store/s3_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <optional>
#include <tuple>
#include <utility>

#include "host/config/json_settings.h"
#include "host/store/aws_credentials.h"
#include "host/store/aws_signature.h"
#include "host/store/remote_requests.h"

namespace lockstep::host {
namespace {

constexpr const char* kS3IdHeader = "x-amz-meta-x-rqlite-auto-backup-id";
constexpr const char* kS3ClusterHeader = "x-amz-meta-lockstep-cluster";
// S3 allows 10,000 parts. Their size doubles after this many, which reaches 496 GiB.
constexpr unsigned kPartsOfOneSize = 2'000;
constexpr unsigned kS3PartsMax = 10'000;

struct S3Config {
  Endpoint endpoint;  // Includes the bucket, in the host or in the path.
  std::string region;
  std::string name;  // Of the bucket, for describe().
  AwsKeys keys;      // Empty if find_aws_keys() is to be used.
};

// A server may be silent for minutes while it joins the parts of a large object.
constexpr Duration kCompletionStallTimeout = std::chrono::minutes(15);

class S3Store final : public RealStore {
 public:
  S3Store(S3Config config, std::unique_ptr<CurlClient> client)
      : config_(std::move(config)), client_(std::move(client)), keys_(config_.keys) {}

  Status put_stream(const std::string& key, const env::ObjectSource& source,
                    const env::PutOptions& options) override {
    PartReader parts(source);
    TRY_ASSIGN(const std::string_view first, parts.next(kUploadPartBytes));
    AwsRequest request = request_for(parts.is_last() ? "PUT" : "POST", key);
    const auto& [id, cluster] = options.label;
    if (!id.empty()) request.headers.emplace_back(kS3IdHeader, id);
    if (!cluster.empty()) request.headers.emplace_back(kS3ClusterHeader, cluster);
    if (parts.is_last()) {
      if (options.only_if_absent) request.headers.emplace_back("if-none-match", "*");
      request.body = first;
      TRY(call(request, key));
      return {};
    }
    request.query["uploads"] = "";
    TRY_ASSIGN(const CurlResponse created, call(request, key));
    const std::string upload = xml_text(created.body, "UploadId");
    if (upload.empty()) return malformed(key);
    Status uploaded = put_parts(key, upload, first, parts, options.only_if_absent);
    if (!uploaded) abort_upload(key, upload);
    return uploaded;
  }

  Status get(const std::string& key, const env::ObjectSink& sink) override {
    AwsRequest request = request_for("GET", key);
    const auto make = [&](const CurlHeaders& range) {
      request.headers = range;
      return sign(request);
    };
    TRY_ASSIGN(const CurlResponse response, download_with_retries(*client_, make, "etag", sink));
    return check(response, "GET", key);
  }

  Result<env::ObjectInfo> stat(const std::string& key) override {
    TRY_ASSIGN(const CurlResponse head, call(request_for("HEAD", key), key));
    const std::string length(head.header("content-length"));
    return env::ObjectInfo{.bytes = std::strtoull(length.c_str(), nullptr, 10),
                           .label = {.id = std::string(head.header(kS3IdHeader)),
                                     .cluster = std::string(head.header(kS3ClusterHeader))}};
  }

  Status list(const std::string& prefix, const std::string& after,
              const env::KeyVisitor& visit) override {
    AwsRequest request = request_for("GET", "");
    request.query = {{"list-type", "2"}, {"prefix", prefix}};
    if (!after.empty()) request.query["start-after"] = after;
    ListingOrder order(after);
    while (true) {
      TRY_ASSIGN(const CurlResponse page, call(request, prefix));
      if (!page.body.contains("</ListBucketResult>")) return malformed(prefix);
      for (const std::string_view entry : xml_elements(page.body, "Contents")) {
        const std::string key = xml_text(entry, "Key");
        TRY_ASSIGN(const bool is_wanted, order.admits(key));
        if (is_wanted && !visit(key)) return {};
      }
      if (xml_text(page.body, "IsTruncated") != "true") return {};
      const std::string token = xml_text(page.body, "NextContinuationToken");
      if (token.empty() || std::exchange(request.query["continuation-token"], token) == token)
        return malformed(prefix);
    }
  }

  Status remove(const std::string& key) override {
    const auto response = call(request_for("DELETE", key), key);
    if (response || response.error().code == Errc::not_found) return {};
    return std::unexpected(response.error());
  }

  void cancel() override { client_->cancel(); }
  [[nodiscard]] std::string describe(const std::string& key) const override {
    return config_.name + "/" + key;
  }

 private:
  [[nodiscard]] AwsRequest request_for(std::string method, const std::string& key) const {
    return {.method = std::move(method),
            .host = config_.endpoint.host,
            .path = config_.endpoint.path + "/" + percent_encode(key, "/"),
            .query = {},
            .headers = {},
            .body = {}};
  }

  Result<CurlRequest> sign(const AwsRequest& request) {
    const auto now = std::chrono::steady_clock::now();
    if (config_.keys.id.empty() && now >= renew_keys_at_ && !client_->cancelled()) {
      TRY_ASSIGN(keys_, find_aws_keys(*client_, config_.region));
      renew_keys_at_ = now + std::chrono::minutes(4);
    }
    CurlRequest http;
    http.method = request.method;
    http.url = config_.endpoint.scheme + "://" + request.host + request.path;
    if (!request.query.empty()) http.url += "?" + canonical_query(request);
    http.headers = signed_headers(request, keys_, config_.region, utc_now("%Y%m%dT%H%M%SZ"));
    http.body = request.body;
    http.timeout = {};
    http.max_body_bytes = kUploadPartBytes;
    return http;
  }

  // Only the error's code is quoted, because its message may repeat the key ID or the token.
  [[nodiscard]] Status check(const CurlResponse& response, std::string_view method,
                             const std::string& key) const {
    if (response.ok()) return {};
    const std::string code = percent_encode(xml_text(response.body, "Code").substr(0, 64));
    const std::string region = percent_encode(response.header("x-amz-bucket-region"));
    std::string advice;
    if (!region.empty() && region != config_.region)
      advice = fmt::format("; set \"sub.region\" to {}", region);
    else if (response.status == 401 || response.status == 403)
      advice = "; check the credentials and their permissions";
    Errc kind = Errc::io;
    if (response.status == 404 && (code.empty() || code == "NoSuchKey")) kind = Errc::not_found;
    if (response.status == 403 && (code.empty() || code == "AccessDenied")) kind = Errc::refused;
    if (response.status == 412) kind = Errc::exists;
    return fail(kind, fmt::format("{} {} returned status {}{}{}{}", method, describe(key),
                                  response.status, code.empty() ? "" : " ", code, advice));
  }

  [[nodiscard]] std::unexpected<Error> malformed(const std::string& key) const {
    return fail(Errc::io, fmt::format("the response for {} is not one of an S3 server; check "
                                      "\"sub.endpoint\"",
                                      describe(key)));
  }

  Result<CurlResponse> call(const AwsRequest& request, const std::string& key,
                            std::optional<Duration> stall_timeout = {}) {
    const auto make = [&] {
      Result<CurlRequest> http = sign(request);
      if (http && stall_timeout) http->stall_timeout = *stall_timeout;
      return http;
    };
    TRY_ASSIGN(CurlResponse response, send_with_retries(*client_, make));
    TRY(check(response, request.method, key));
    return response;
  }

  Status put_parts(const std::string& key, const std::string& upload, std::string_view part,
                   PartReader& parts, bool only_if_absent) {
    std::string list = "<CompleteMultipartUpload>";
    for (unsigned number = 1; !part.empty(); ++number) {
      if (number > kS3PartsMax)
        return fail(Errc::invalid, describe(key) + " would be larger than 496 GiB");
      AwsRequest request = request_for("PUT", key);
      request.query = {{"partNumber", std::to_string(number)}, {"uploadId", upload}};
      request.body = part;
      TRY_ASSIGN(const CurlResponse stored, call(request, key));
      list += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", number,
                          stored.header("etag"));
      TRY_ASSIGN(part, parts.next(kUploadPartBytes << (number / kPartsOfOneSize)));
    }
    list += "</CompleteMultipartUpload>";
    AwsRequest request = request_for("POST", key);
    request.query["uploadId"] = upload;
    request.headers = {{"content-type", "application/xml"}};
    if (only_if_absent) request.headers.emplace_back("if-none-match", "*");
    request.body = list;
    TRY_ASSIGN(const CurlResponse completed, call(request, key, kCompletionStallTimeout));
    if (!completed.body.contains("CompleteMultipartUploadResult")) return malformed(key);
    return {};
  }

  // S3 charges for the parts of an unfinished upload. A separate client works after cancel() too.
  void abort_upload(const std::string& key, const std::string& upload) {
    AwsRequest request = request_for("DELETE", key);
    request.query["uploadId"] = upload;
    auto http = sign(request);
    const auto client = CurlClient::open();
    if (!http || !client) return;
    http->timeout = seconds(2);
    std::ignore = (*client)->send(*http);
  }

  const S3Config config_;
  const std::unique_ptr<CurlClient> client_;
  AwsKeys keys_;
  std::chrono::steady_clock::time_point renew_keys_at_;
};

Status read_s3_endpoint(const JsonSettings& sub, const std::string& bucket, S3Config& config) {
  std::string given = aws_variable("AWS_ENDPOINT_URL_S3", aws_variable("AWS_ENDPOINT_URL"));
  bool path_style = false;
  TRY(sub.read("endpoint", given));
  TRY(sub.read("force_path_style", path_style));
  config.region = aws_variable("AWS_REGION", aws_variable("AWS_DEFAULT_REGION"));
  TRY(sub.read("region", config.region));
  if (config.region.empty() && !given.empty()) config.region = "us-east-1";
  if (config.region.empty() || percent_encode(config.region) != config.region)
    return sub.invalid("region", "must be the name of a region, such as us-east-1");
  const auto endpoint = parse_store_endpoint(
      given.empty() ? fmt::format("s3.{}.amazonaws.com{}", config.region,
                                  config.region.starts_with("cn-") ? ".cn" : "")
                    : given);
  if (!endpoint)
    return sub.invalid("endpoint", "must be a host or an http(s) URL, without a user or query");
  config.endpoint = *endpoint;
  const std::string& host = endpoint->host;
  config.name = given.empty() || host.ends_with("amazonaws.com") ? "s3://" + bucket
                                                                 : endpoint->url() + "/" + bucket;
  // An IP address has no subdomains, and a wildcard certificate covers only one label.
  if (path_style || host.starts_with('[') ||
      host.find_first_not_of("0123456789.:") == std::string::npos ||
      bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos)
    config.endpoint.path += "/" + bucket;
  else
    config.endpoint.host = bucket + "." + host;
  return {};
}

}  // namespace

Result<StoreLocation> open_s3_store(const JsonSettings& sub) {
  TRY(sub.allow_only({"access_key_id", "secret_access_key", "region", "bucket", "path", "endpoint",
                      "force_path_style"}));
  S3Config config;
  std::string bucket;
  std::string path;
  TRY(sub.read("access_key_id", config.keys.id));
  TRY(sub.read("secret_access_key", config.keys.secret));
  TRY(sub.read("bucket", bucket));
  TRY(sub.read("path", path));
  if (config.keys.id.empty() != config.keys.secret.empty())
    return sub.invalid(config.keys.id.empty() ? "access_key_id" : "secret_access_key",
                       "is empty; set both keys, or neither to use the credentials of the host");
  if (bucket.empty() || percent_encode(bucket) != bucket)
    return sub.invalid("bucket", "must be the name of a bucket, without s3:// or a path");
  if (path.empty()) return sub.invalid("path", "is required");
  TRY(read_s3_endpoint(sub, bucket, config));
  TRY_ASSIGN(auto client, CurlClient::open({.ca_file = aws_variable("AWS_CA_BUNDLE"),
                                            .cert_file = {},
                                            .key_file = {},
                                            .server_name = {}}));
  return StoreLocation{std::make_unique<S3Store>(std::move(config), std::move(client)), path};
}

}  // namespace lockstep::host
