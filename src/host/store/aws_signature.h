// AWS Signature Version 4 for S3, in the Authorization header and with a signed payload.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "host/curl/curl_client.h"

namespace lockstep::host {

struct AwsKeys {
  std::string id;
  std::string secret;
  std::string session_token;    // Empty for long-term keys.
  std::string expiration = {};  // YYYY-MM-DDTHH:MM:SSZ, or empty if it is not known.
};

struct AwsRequest {
  std::string method;
  std::string host;
  std::string path;                          // Percent-encoded.
  std::map<std::string, std::string> query;  // Not encoded.
  CurlHeaders headers;                       // Names are in lower case.
  std::string_view body;
};

// Returns the query string in the form that is signed, without "?".
std::string canonical_query(const AwsRequest& request);
// Returns the value of the header Content-MD5, or "" if OpenSSL is configured without MD5.
std::string content_md5(std::string_view body);
// Returns all headers to send, with "authorization" last. `time` is YYYYMMDDTHHMMSSZ.
CurlHeaders signed_headers(const AwsRequest& request, const AwsKeys& keys, std::string_view region,
                           const std::string& time);

}  // namespace lockstep::host
