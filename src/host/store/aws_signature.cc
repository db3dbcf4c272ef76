#include "host/store/aws_signature.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <vector>

#include "base/check.h"
#include "host/store/remote_requests.h"

namespace lockstep::host {
namespace {

using Sha256 = std::array<unsigned char, 32>;

std::string sha256_hex(std::string_view bytes) {
  Sha256 digest{};
  CHECK(EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, EVP_sha256(), nullptr) == 1);
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

template <class Key>
Sha256 hmac_sha256(const Key& key, std::string_view text) {
  Sha256 digest{};
  CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(),
             nullptr) != nullptr);
  return digest;
}

}  // namespace

std::string canonical_query(const AwsRequest& request) {
  std::string query;
  for (const auto& [name, value] : request.query)
    query += (query.empty() ? "" : "&") + percent_encode(name) + "=" + percent_encode(value);
  return query;
}

std::string content_md5(std::string_view body) {
  std::array<unsigned char, 16> digest{};
  if (EVP_Digest(body.data(), body.size(), digest.data(), nullptr, EVP_md5(), nullptr) != 1)
    return "";
  std::array<unsigned char, 25> text{};
  const int length = EVP_EncodeBlock(text.data(), digest.data(), static_cast<int>(digest.size()));
  return {text.begin(), text.begin() + length};
}

CurlHeaders signed_headers(const AwsRequest& request, const AwsKeys& keys, std::string_view region,
                           const std::string& time) {
  const std::string payload = sha256_hex(request.body);
  CurlHeaders headers = request.headers;
  headers.emplace_back("host", request.host);
  headers.emplace_back("x-amz-content-sha256", payload);
  headers.emplace_back("x-amz-date", time);
  if (!keys.session_token.empty()) headers.emplace_back("x-amz-security-token", keys.session_token);
  std::ranges::sort(headers);

  std::string lines;
  std::string names;
  for (const auto& [name, value] : headers) {
    lines += fmt::format("{}:{}\n", name, value);
    names += (names.empty() ? "" : ";") + name;
  }
  const std::string canonical = fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, request.path,
                                            canonical_query(request), lines, names, payload);
  const std::string date = time.substr(0, 8);
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", date, region);
  Sha256 key = hmac_sha256("AWS4" + keys.secret, date);
  key = hmac_sha256(hmac_sha256(hmac_sha256(key, region), "s3"), "aws4_request");
  const Sha256 signature = hmac_sha256(
      key, fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, sha256_hex(canonical)));
  headers.emplace_back(
      "authorization",
      fmt::format("AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={:02x}", keys.id,
                  scope, names, fmt::join(signature, "")));
  return headers;
}

}  // namespace lockstep::host
