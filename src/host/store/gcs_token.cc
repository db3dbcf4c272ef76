#include "host/store/gcs_token.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <string_view>

#include "api/json/json_object.h"
#include "api/json/json_syntax.h"
#include "base/base64.h"
#include "host/os/small_file.h"
#include "host/store/remote_requests.h"

namespace lockstep::host {
namespace {

std::string base64_url(std::string_view bytes) {
  std::string text;
  append_base64(text, bytes);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  std::erase(text, '=');
  return text;
}

int no_passphrase(char* /*buffer*/, int /*size*/, int /*writes*/, void* /*data*/) {
  return -1;
}

}  // namespace

Result<GcsToken> GcsToken::from_key_file(const std::string& path) {
  TRY_ASSIGN(const std::string text, read_small_file(path, std::size_t{1} << 20));
  const auto json = api::checked_json(text);
  if (!json) return fail(Errc::invalid, path + " is not valid JSON");
  GcsToken token;
  token.email_ = json_text_at(*json, "/client_email");
  token.url_ = json_text_at(*json, "/token_uri");
  if (token.url_.empty()) token.url_ = "https://oauth2.googleapis.com/token";
  if (token.email_.empty()) return fail(Errc::invalid, path + " has no \"client_email\"");
  const std::string pem = json_text_at(*json, "/private_key");
  const std::unique_ptr<BIO, decltype(&BIO_free)> input(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free);
  token.key_.reset(PEM_read_bio_PrivateKey(input.get(), nullptr, no_passphrase, nullptr),
                   EVP_PKEY_free);
  ERR_clear_error();
  if (!token.key_ || EVP_PKEY_is_a(token.key_.get(), "RSA") != 1)
    return fail(Errc::invalid, path + " has no RSA key in PEM form as its \"private_key\"");
  return token;
}

Result<std::string> GcsToken::assertion() const {
  const auto now = static_cast<std::uint64_t>(std::time(nullptr));
  const std::string claims =
      api::JsonObject()
          .text("iss", email_)
          .text("scope", "https://www.googleapis.com/auth/devstorage.read_write")
          .text("aud", url_)
          .number("iat", now)
          .number("exp", now + 3600)
          .print();
  const std::string text = base64_url(R"({"alg":"RS256","typ":"JWT"})") + "." + base64_url(claims);
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                        EVP_MD_CTX_free);
  auto size = static_cast<std::size_t>(EVP_PKEY_get_size(key_.get()));
  std::string signature(size, '\0');
  if (!context ||
      EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key_.get()) != 1 ||
      EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                     reinterpret_cast<const unsigned char*>(text.data()), text.size()) != 1)
    return fail(Errc::invalid, "cannot sign with the private key of the service account");
  return text + "." + base64_url(signature.substr(0, size));
}

Result<std::string> GcsToken::get(CurlClient& client) {
  const auto now = std::chrono::system_clock::now();
  if (now < renew_at_) return token_;
  TRY_ASSIGN(const std::string jwt, assertion());
  const std::string form =
      "grant_type=urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer&assertion=" + jwt;
  CurlRequest request;
  request.method = "POST";
  request.url = url_;
  request.headers = {{"content-type", "application/x-www-form-urlencoded"}};
  request.body = form;
  TRY_ASSIGN(const CurlResponse response, send_with_retries(client, [&] { return request; }));
  token_ = json_text_at(response.body, "/access_token");
  if (!response.ok() || token_.empty())
    return fail(Errc::io,
                fmt::format("the token server returned no token for {} (status {} {}); check the "
                            "service account's key and this host's clock",
                            email_, response.status,
                            percent_encode(json_text_at(response.body, "/error").substr(0, 64))));
  const long lifetime =
      std::strtol(json_text_at(response.body, "/expires_in").c_str(), nullptr, 10);
  renew_at_ = now + seconds(std::clamp(lifetime, 0L, 3600L) - 120);
  return token_;
}

}  // namespace lockstep::host
