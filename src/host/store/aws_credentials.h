// Finds AWS keys when a configuration has none, in the order of the AWS SDKs: the environment, a
// web identity (EKS), the shared credentials file, a container role (ECS, EKS Pod Identity) and an
// instance role (IMDSv2). The SDKs' environment variables apply.
#pragma once

#include <chrono>
#include <initializer_list>
#include <string>
#include <string_view>

#include "base/result.h"
#include "host/curl/curl_client.h"
#include "host/store/aws_signature.h"

namespace lockstep::host {

// Returns the value of an environment variable, or `otherwise` if it is unset or empty.
std::string aws_variable(const char* name, const std::string& otherwise = "");

// Returns " CODE (MESSAGE)" from an error document of S3 or STS, as far as it has them. The result
// is printable ASCII, and lacks the `secrets`, which a message may repeat.
std::string aws_error_text(std::string_view xml, std::initializer_list<std::string_view> secrets);

// The keys of one connection. One thread uses it at a time.
class AwsCredentials {
 public:
  // If `configured` has keys, they are used. They get AWS_SESSION_TOKEN if they are the keys of the
  // environment.
  AwsCredentials(AwsKeys configured, std::string region);

  // Fetches keys if there are none, or if they expire within five minutes. If that fails, the old
  // ones stay in use until they expire. Blocks.
  Status refresh(CurlClient& client);
  // The server has rejected the keys, so the next refresh() fetches new ones.
  void mark_rejected() { renew_at_ = {}; }
  [[nodiscard]] const AwsKeys& keys() const { return keys_; }

 private:
  const std::string region_;
  const bool is_fixed_;
  AwsKeys keys_;
  std::chrono::steady_clock::time_point renew_at_;
};

}  // namespace lockstep::host
