// Access tokens for Google Cloud Storage, from the key file of a service account (RFC 7523).
#pragma once

#include <openssl/types.h>

#include <chrono>
#include <memory>
#include <string>

#include "base/result.h"
#include "host/curl/curl_client.h"

namespace lockstep::host {

class GcsToken {
 public:
  // Reads "client_email", "private_key" and, if present, "token_uri".
  static Result<GcsToken> from_key_file(const std::string& path);

  // Returns a token that is valid for at least two more minutes. Blocks if it needs a new one.
  Result<std::string> get(CurlClient& client);
  // The next get() asks for a new token.
  void forget() { renew_at_ = {}; }

 private:
  GcsToken() = default;
  [[nodiscard]] Result<std::string> assertion() const;

  std::string email_;
  std::string url_;
  std::shared_ptr<EVP_PKEY> key_;
  std::string token_;
  std::chrono::system_clock::time_point renew_at_;
};

}  // namespace lockstep::host
