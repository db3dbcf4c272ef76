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
constexpr unsigned kS3PartsMax = 10'000;

struct S3Config {
  Endpoint endpoint;  // Includes the bucket, in the host or in the path.
  std::string region;
  std::string name;  // Of the bucket, for describe().
  AwsKeys keys;      // Empty if the keys of the host are to be used.
};

// A server may be silent for minutes while it joins the parts of a large object.
constexpr Duration kCompletionStallTimeout = std::chrono::minutes(15);

// All parts but the last have one size, because Cloudflare R2 requires it.
std::size_t s3_part_bytes(std::uint64_t expected_bytes) {
  constexpr std::uint64_t kPartsPlanned = 9'000;
  return std::max<std::size_t>(kUploadPartBytes, ((expected_bytes / kPartsPlanned >> 20U) + 1)
                                                     << 20U);
}

std::string_view s3_permission_for(const AwsRequest& request) {
  if (request.query.contains("list-type")) return "s3:ListBucket";
  if (request.method == "DELETE") return "s3:DeleteObject";
  return request.method == "GET" || request.method == "HEAD" ? "s3:GetObject" : "s3:PutObject";
}

// A bucket with a KMS key of its own names the missing permission on that key in its refusal.
std::string_view s3_missing_permission(const AwsRequest& request, const CurlResponse& response) {
  if (xml_text(response.body, "Message").contains("kms:"))
    return "kms:GenerateDataKey or kms:Decrypt on the bucket's KMS key";
  return s3_permission_for(request);
}

// Servers without conditional writes answer If-None-Match with status 501 or 400.
bool s3_rejects_condition(const CurlResponse& response) {
  return response.status == 501 ||
         (response.status == 400 && (xml_text(response.body, "Code") == "NotImplemented" ||
                                     response.body.contains("If-None-Match")));
}

class S3Store final : public RealStore {
 public:
  S3Store(S3Config config, std::unique_ptr<CurlClient> client)
      : config_(std::move(config)),
        client_(std::move(client)),
        credentials_(config_.keys, config_.region) {}

  Status put_stream(const std::string& key, const env::ObjectSource& source,
                    const env::PutOptions& options) override {
    PartReader parts(source);
    TRY_ASSIGN(const std::string_view first, parts.next(s3_part_bytes(options.expected_bytes)));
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
    const Status checked = check(response, request, key);
    return checked ? checked : explain_failed_read(key, checked.error());
  }

  Result<env::ObjectInfo> stat(const std::string& key) override {
    const auto response = call(request_for("HEAD", key), key);
    if (!response) return explain_failed_read(key, response.error());
    const CurlResponse& head = *response;
    const std::string length(head.header("content-length"));
    return env::ObjectInfo{.bytes = std::strtoull(length.c_str(), nullptr, 10),
                           .label = {.id = std::string(head.header(kS3IdHeader)),
                                     .cluster = std::string(head.header(kS3ClusterHeader))}};
  }

  // AWS keeps a leading slash in a key. MinIO drops it, and lists the object only without it.
  Status list(const std::string& prefix, const std::string& after,
              const env::KeyVisitor& visit) override {
    const auto unslashed = [](const std::string& key) {
      return key.substr(std::min(key.size(), key.find_first_not_of('/')));
    };
    const std::string bare = unslashed(prefix);
    const std::string slashes = prefix.substr(0, prefix.size() - bare.size());
    if (!slashes.empty() && !drops_slashes_) TRY(detect_dropped_slashes(slashes, bare));
    if (slashes.empty() || drops_slashes_ != true) return list_as_named(prefix, after, visit);
    return list_as_named(bare, unslashed(after),
                         [&](std::string_view key) { return visit(slashes + std::string(key)); });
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

  Status list_as_named(const std::string& prefix, const std::string& after,
                       const env::KeyVisitor& visit) {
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

  Result<std::optional<std::string>> first_key(const std::string& prefix) {
    std::optional<std::string> first;
    TRY(list_as_named(prefix, "", [&](std::string_view key) {
      first = key;
      return false;
    }));
    return first;
  }

  // The question stays open while the prefix has no object in either form.
  Status detect_dropped_slashes(const std::string& slashes, const std::string& bare) {
    TRY_ASSIGN(const auto kept, first_key(slashes + bare));
    if (kept && kept->starts_with('/')) {
      drops_slashes_ = false;
      return {};
    }
    const auto dropped = first_key(bare);
    if (!dropped && dropped.error().code != Errc::refused) return std::unexpected(dropped.error());
    if (!dropped || !*dropped) return {};
    const auto head = call(request_for("HEAD", slashes + **dropped), **dropped);
    if (!head && head.error().code != Errc::not_found) return std::unexpected(head.error());
    if (head) drops_slashes_ = true;
    return {};
  }

  // S3 denies access to an absent object unless the credentials may list the whole bucket. They may
  // still be allowed to list the object's own name.
  std::unexpected<Error> explain_failed_read(const std::string& key, Error error) {
    if (error.code != Errc::refused) return std::unexpected(std::move(error));
    bool exists = false;
    const Status listed = list(key, "", [&](std::string_view first) {
      exists = first == key;
      return false;
    });
    if (!listed && listed.error().code != Errc::refused) return std::unexpected(listed.error());
    if (listed && !exists) return fail(Errc::not_found, describe(key) + " does not exist");
    if (!listed)
      error.text +=
          ", or the object does not exist, which S3 tells only credentials with s3:ListBucket";
    return std::unexpected(std::move(error));
  }

  Result<CurlRequest> sign(const AwsRequest& request) {
    TRY(credentials_.refresh(*client_));
    CurlRequest http;
    http.method = request.method;
    http.url = config_.endpoint.scheme + "://" + request.host + request.path;
    if (!request.query.empty()) http.url += "?" + canonical_query(request);
    http.headers =
        signed_headers(request, credentials_.keys(), config_.region, utc_now("%Y%m%dT%H%M%SZ"));
    http.body = request.body;
    http.timeout = {};
    http.max_body_bytes = kUploadPartBytes;
    return http;
  }

  Status check(const CurlResponse& response, const AwsRequest& request, const std::string& key) {
    if (response.ok()) return {};
    const std::string code = xml_text(response.body, "Code");
    const std::string region = percent_encode(response.header("x-amz-bucket-region"));
    Errc kind = Errc::io;
    std::string advice;
    if (!region.empty() && region != config_.region) {
      advice = fmt::format("; set \"sub.region\" to {}", region);
    } else if (code == "RequestTimeTooSkewed") {
      advice = "; correct the clock of this machine";
    } else if (response.status == 403 && (code.empty() || code == "AccessDenied")) {
      kind = Errc::refused;
      advice = fmt::format("; the credentials lack the permission {}",
                           s3_missing_permission(request, response));
    } else if (response.status == 401 || response.status == 403 || code.ends_with("Token")) {
      credentials_.mark_rejected();
      advice = "; check the credentials";
    } else if (response.status == 404 && (code.empty() || code == "NoSuchKey")) {
      kind = Errc::not_found;
    } else if (response.status == 412) {
      kind = Errc::exists;
    }
    const AwsKeys& keys = credentials_.keys();
    return fail(
        kind,
        fmt::format("{} {} returned status {}{}{}", request.method, describe(key), response.status,
                    aws_error_text(response.body, {keys.id, keys.secret, keys.session_token}),
                    advice));
  }

  [[nodiscard]] std::unexpected<Error> malformed(const std::string& key) const {
    return fail(Errc::io, fmt::format("the response for {} is not one of an S3 server; check "
                                      "\"sub.endpoint\"",
                                      describe(key)));
  }

  Result<CurlResponse> call(AwsRequest request, const std::string& key,
                            std::optional<Duration> stall_timeout = {}) {
    // A bucket with Object Lock refuses an upload without a checksum.
    if (request.method == "PUT")
      if (std::string md5 = content_md5(request.body); !md5.empty())
        request.headers.emplace_back("content-md5", std::move(md5));
    const auto make = [&] {
      Result<CurlRequest> http = sign(request);
      if (http && stall_timeout) http->stall_timeout = *stall_timeout;
      return http;
    };
    TRY_ASSIGN(CurlResponse response, send_with_retries(*client_, make));
    const auto is_condition = [](const auto& header) { return header.first == "if-none-match"; };
    if (s3_rejects_condition(response) && std::erase_if(request.headers, is_condition) > 0) {
      TRY_ASSIGN(response, send_with_retries(*client_, make));
    }
    TRY(check(response, request, key));
    return response;
  }

  Status put_parts(const std::string& key, const std::string& upload, std::string_view part,
                   PartReader& parts, bool only_if_absent) {
    const std::size_t part_bytes = part.size();
    std::string list = "<CompleteMultipartUpload>";
    for (unsigned number = 1; !part.empty(); ++number) {
      if (number > kS3PartsMax)
        return fail(Errc::invalid, fmt::format("{} would need more than {} parts of {} MiB",
                                               describe(key), kS3PartsMax, part_bytes >> 20U));
      AwsRequest request = request_for("PUT", key);
      request.query = {{"partNumber", std::to_string(number)}, {"uploadId", upload}};
      request.body = part;
      TRY_ASSIGN(const CurlResponse stored, call(request, key));
      list += fmt::format("<Part><PartNumber>{}</PartNumber><ETag>{}</ETag></Part>", number,
                          stored.header("etag"));
      TRY_ASSIGN(part, parts.next(part_bytes));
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
  AwsCredentials credentials_;
  std::optional<bool> drops_slashes_;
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
