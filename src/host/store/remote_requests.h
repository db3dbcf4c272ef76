// What the S3 and GCS stores share: retries, resumable downloads, and the encodings of requests.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "env/object_store.h"
#include "host/curl/curl_client.h"

namespace lockstep::host {

// Larger objects are uploaded in parts of this size, one at a time.
inline constexpr std::size_t kUploadPartBytes = std::size_t{8} << 20;

// Builds the request of one attempt, so that its signature or token is fresh.
using MakeRequest = std::function<Result<CurlRequest>()>;

// Makes up to four attempts while the network fails or the status is 408, 429 or 5xx, and returns
// the last response. A 200 response with an S3 error document counts as status 500.
Result<CurlResponse> send_with_retries(CurlClient& client, const MakeRequest& make);

// Downloads an object, and continues a broken transfer where it stopped. `make` gets the Range
// header to send, if any. `version_header` names the response header that identifies the object's
// content; the download fails if the object is replaced meanwhile.
Result<CurlResponse> download_with_retries(
    CurlClient& client, const std::function<Result<CurlRequest>(const CurlHeaders&)>& make,
    std::string_view version_header, const env::ObjectSink& sink);

// Cuts a source into parts.
class PartReader {
 public:
  explicit PartReader(const env::ObjectSource& source) : source_(source) {}
  // Returns the next `bytes` bytes, or fewer at the end. They stay valid until the next call.
  Result<std::string_view> next(std::size_t bytes);
  // Whether the part that next() returned is the last one.
  [[nodiscard]] bool is_last() const { return has_ended_; }

 private:
  const env::ObjectSource& source_;
  std::string part_;
  std::string_view pending_;
  bool has_ended_ = false;
};

// Checks the keys of a remote listing. Some servers ignore the key after which it is to start.
class ListingOrder {
 public:
  explicit ListingOrder(std::string after) : after_(std::move(after)) {}
  // Returns whether `key` belongs to the listing. Fails if the keys do not ascend.
  Result<bool> admits(const std::string& key);

 private:
  const std::string after_;
  std::string last_;
};

struct Endpoint {
  std::string scheme;  // "http" or "https"
  std::string host;    // With its port, if any.
  std::string path;    // Empty, or begins with "/".

  [[nodiscard]] std::string url() const { return scheme + "://" + host + path; }
};
// The default scheme is https. Returns nothing if the text has a user, a query or spaces.
std::optional<Endpoint> parse_store_endpoint(std::string_view text);

// Escapes all but RFC 3986's unreserved characters and those in `kept`.
std::string percent_encode(std::string_view text, std::string_view kept = "");
// Returns the raw contents of all elements named `tag`, which must have no attributes.
std::vector<std::string_view> xml_elements(std::string_view xml, std::string_view tag);
// Returns the unescaped text of the first such element, or "".
std::string xml_text(std::string_view xml, std::string_view tag);
// Returns the string or number at a JSON pointer as text, or "".
std::string json_text_at(std::string_view json, std::string_view pointer);
// Formats the current time in UTC, as strftime() does.
std::string utc_now(const char* format);

}  // namespace lockstep::host
