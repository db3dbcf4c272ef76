#include "host/store/gcs_store.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "api/json/json_object.h"
#include "host/config/json_settings.h"
#include "host/os/entropy.h"
#include "host/store/gcs_token.h"
#include "host/store/remote_requests.h"

namespace lockstep::host {
namespace {

constexpr unsigned kResumeIncomplete = 308;

class GcsStore final : public RealStore {
 public:
  GcsStore(std::string endpoint, std::string bucket, GcsToken token,
           std::unique_ptr<CurlClient> client)
      : endpoint_(std::move(endpoint)),
        bucket_(std::move(bucket)),
        token_(std::move(token)),
        client_(std::move(client)) {}

  Status put_stream(const std::string& key, const env::ObjectSource& source,
                    const env::PutOptions& options) override {
    api::JsonObject resource;
    resource.text("name", key);
    if (options.label != env::ObjectLabel{})
      resource.raw("metadata", api::JsonObject()
                                   .text("rqlite-auto-backup-id", options.label.id)
                                   .text("lockstep-cluster", options.label.cluster)
                                   .print());
    const std::string url = fmt::format("{}/upload/storage/v1/b/{}/o?{}", endpoint_, bucket_,
                                        options.only_if_absent ? "ifGenerationMatch=0&" : "");
    PartReader parts(source);
    TRY_ASSIGN(std::string_view part, parts.next(kUploadPartBytes));
    if (parts.is_last()) return put_whole(key, url, resource.print(), part);

    TRY_ASSIGN(const CurlResponse created,
               send("POST", url + "uploadType=resumable",
                    {{"content-type", "application/json; charset=UTF-8"}}, resource.print()));
    TRY(check(created, "POST", key));
    const std::string session(created.header("location"));
    for (std::uint64_t offset = 0;; offset += kUploadPartBytes) {
      TRY(put_chunk(key, session, offset, part, parts.is_last()));
      if (parts.is_last()) return {};
      TRY_ASSIGN(part, parts.next(kUploadPartBytes));
    }
  }

  Status get(const std::string& key, const env::ObjectSink& sink) override {
    const auto make = [&](const CurlHeaders& range) {
      return authorize("GET", object_url(key) + "?alt=media", range, {});
    };
    TRY_ASSIGN(const CurlResponse response,
               download_with_retries(*client_, make, "x-goog-generation", sink));
    return check(response, "GET", key, "get");
  }

  Result<env::ObjectInfo> stat(const std::string& key) override {
    TRY_ASSIGN(const CurlResponse response, send("GET", object_url(key)));
    TRY(check(response, "GET", key, "get"));
    const std::string& json = response.body;
    return env::ObjectInfo{.bytes = std::strtoull(json_text_at(json, "/size").c_str(), nullptr, 10),
                           .label = {.id = json_text_at(json, "/metadata/rqlite-auto-backup-id"),
                                     .cluster = json_text_at(json, "/metadata/lockstep-cluster")}};
  }

  Status list(const std::string& prefix, const std::string& after,
              const env::KeyVisitor& visit) override {
    std::string url =
        fmt::format("{}/storage/v1/b/{}/o?prefix={}", endpoint_, bucket_, percent_encode(prefix));
    if (!after.empty()) url += "&startOffset=" + percent_encode(after);
    ListingOrder order(after);
    std::string token;
    do {
      TRY_ASSIGN(const CurlResponse page,
                 send("GET", token.empty() ? url : url + "&pageToken=" + percent_encode(token)));
      TRY(check(page, "GET", prefix, "list"));
      boost::system::error_code error;
      const boost::json::value json = boost::json::parse(page.body, error);
      if (!json.is_object())
        return fail(Errc::io, fmt::format("the listing of {} is not JSON", describe(prefix)));
      if (const auto* items = json.find_pointer("/items", error);
          items != nullptr && items->is_array()) {
        for (const auto& item : items->get_array()) {
          const std::string key = json_text_at(boost::json::serialize(item), "/name");
          TRY_ASSIGN(const bool is_wanted, order.admits(key));
          if (is_wanted && !visit(key)) return {};
        }
      }
      token = json_text_at(page.body, "/nextPageToken");
    } while (!token.empty());
    return {};
  }

  Status remove(const std::string& key) override {
    TRY_ASSIGN(const CurlResponse response, send("DELETE", object_url(key)));
    return response.status == 404 ? Status{} : check(response, "DELETE", key, "delete");
  }

  void cancel() override { client_->cancel(); }
  [[nodiscard]] std::string describe(const std::string& key) const override {
    return fmt::format("gs://{}/{}", bucket_, key);
  }

 private:
  [[nodiscard]] std::string object_url(const std::string& key) const {
    return fmt::format("{}/storage/v1/b/{}/o/{}", endpoint_, bucket_, percent_encode(key));
  }

  Result<CurlRequest> authorize(const char* method, const std::string& url,
                                const CurlHeaders& headers, std::string_view body) {
    TRY_ASSIGN(const std::string token, token_.get(*client_));
    CurlRequest request;
    request.method = method;
    request.url = url;
    request.headers = headers;
    request.headers.emplace_back("authorization", "Bearer " + token);
    request.body = body;
    request.timeout = {};
    request.max_body_bytes = kUploadPartBytes;
    return request;
  }

  Result<CurlResponse> send(const char* method, const std::string& url,
                            const CurlHeaders& headers = {}, std::string_view body = {}) {
    return send_with_retries(*client_, [&] { return authorize(method, url, headers, body); });
  }

  Status check(
      const CurlResponse& response, std::string_view method, const std::string& key,
      std::string_view permission = "create, and storage.objects.delete to replace an object") {
    if (response.ok()) return {};
    if (response.status == 401) token_.forget();
    const std::string reason =
        percent_encode(json_text_at(response.body, "/error/errors/0/reason").substr(0, 64));
    std::string advice;
    if (response.status == 401) advice = "; check the key of the service account";
    if (response.status == 403)
      advice =
          fmt::format("; the service account needs the permission storage.objects.{}", permission);
    Errc kind = Errc::io;
    if (response.status == 403) kind = Errc::refused;
    if (response.status == 404 && !response.body.contains("bucket does not exist"))
      kind = Errc::not_found;
    if (response.status == 412) kind = Errc::exists;
    return fail(kind, fmt::format("{} {} returned status {}{}{}{}", method, describe(key),
                                  response.status, reason.empty() ? "" : " ", reason, advice));
  }

  Status put_whole(const std::string& key, const std::string& url, const std::string& resource,
                   std::string_view content) {
    const std::string boundary = fmt::format("{:016x}{:016x}", draw_seed(), draw_seed());
    const std::string body = fmt::format(
        "--{0}\r\nContent-Type: application/json; charset=UTF-8\r\n\r\n{1}\r\n"
        "--{0}\r\nContent-Type: application/octet-stream\r\n\r\n{2}\r\n--{0}--\r\n",
        boundary, resource, content);
    TRY_ASSIGN(const CurlResponse response,
               send("POST", url + "uploadType=multipart",
                    {{"content-type", "multipart/related; boundary=" + boundary}}, body));
    return check(response, "POST", key);
  }

  // The server may keep only the beginning of a chunk. Its Range header says how much it has.
  Status put_chunk(const std::string& key, const std::string& session, std::uint64_t offset,
                   std::string_view chunk, bool is_last) {
    const std::uint64_t end = offset + chunk.size();
    const std::string total = is_last ? std::to_string(end) : "*";
    while (true) {
      const std::string range = fmt::format("bytes {}-{}/{}", offset, end - 1, total);
      TRY_ASSIGN(const CurlResponse response,
                 send("PUT", session, {{"content-range", range}}, chunk));
      if (response.status != kResumeIncomplete) return check(response, "PUT", key);
      const std::string kept(response.header("range"));
      const std::uint64_t stored =
          kept.starts_with("bytes=0-") ? std::strtoull(kept.substr(8).c_str(), nullptr, 10) + 1 : 0;
      if (stored == end && !is_last) return {};
      if (stored <= offset || stored >= end)
        return fail(Errc::io, fmt::format("the upload of {} stopped at byte {} of {}",
                                          describe(key), stored, end));
      chunk.remove_prefix(stored - offset);
      offset = stored;
    }
  }

  const std::string endpoint_;
  const std::string bucket_;
  GcsToken token_;
  const std::unique_ptr<CurlClient> client_;
};

}  // namespace

Result<StoreLocation> open_gcs_store(const JsonSettings& sub) {
  TRY(sub.allow_only({"project_id", "bucket", "name", "credentials_path", "endpoint"}));
  std::string bucket;
  std::string name;
  std::string key_file;
  std::string given = "https://storage.googleapis.com";
  TRY(sub.read("bucket", bucket));
  TRY(sub.read("name", name));
  TRY(sub.read("credentials_path", key_file));
  TRY(sub.read("endpoint", given));
  if (bucket.empty() || percent_encode(bucket) != bucket)
    return sub.invalid("bucket", "must be the name of a bucket, without gs:// or a path");
  if (name.empty()) return sub.invalid("name", "is required");
  const auto endpoint = parse_store_endpoint(given);
  if (!endpoint)
    return sub.invalid("endpoint", "must be a host or an http(s) URL, without a user or query");
  if (key_file.empty() || key_file.contains('{'))
    return sub.invalid("credentials_path", "must be the path of a service account's key file");
  auto token = GcsToken::from_key_file(key_file);
  if (!token) return sub.invalid("credentials_path", "is not usable: " + token.error().text);
  TRY_ASSIGN(auto client, CurlClient::open());
  return StoreLocation{
      std::make_unique<GcsStore>(endpoint->url(), bucket, std::move(*token), std::move(client)),
      name};
}

}  // namespace lockstep::host
