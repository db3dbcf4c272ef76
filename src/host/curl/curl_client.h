// CurlClient sends blocking HTTP and HTTPS requests through libcurl, and keeps connections open
// between them. It follows no redirects and never retries. One worker thread uses it at a time,
// never the event loop; only cancel() and cancelled() may be called from other threads.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/time.h"

namespace lockstep::host {

struct CurlLibrary;
struct CurlResponse;

struct CurlTls {
  std::string ca_file;      // PEM. If empty, the system's authorities are trusted.
  std::string cert_file;    // PEM client certificate.
  std::string key_file;     // Its private key.
  std::string server_name;  // Sent and verified in place of the URL's host.
  bool skip_verify = false;
};

using CurlHeaders = std::vector<std::pair<std::string, std::string>>;

struct CurlRequest {
  std::string method = "GET";
  std::string url;  // http or https. Its path is sent as it is, even with "." or ".." segments.
  CurlHeaders headers;
  std::string_view body;  // Must stay valid during send().
  // Limits the whole request. Zero means no limit.
  Duration timeout = std::chrono::seconds(30);
  // Limits connecting, and any period in which no byte moves. Rounded up to seconds.
  Duration stall_timeout = std::chrono::seconds(30);
  bool allow_proxy = true;  // Whether http_proxy and https_proxy apply. Never to loopback.
  // If set, receives the body of a 2xx response piece by piece. Its error ends the request.
  std::function<Status(std::string_view)> on_body;
  // If set, sees the status and headers before `on_body` is first called. Its error does the same.
  std::function<Status(const CurlResponse&)> on_head;
  // A longer 2xx body without `on_body` is an error, unless `truncate_body` is set. The bodies of
  // other responses are always cut to this length.
  std::size_t max_body_bytes = std::size_t{1} << 20;
  bool truncate_body = false;
};

struct CurlResponse {
  unsigned status = 0;
  CurlHeaders headers;  // Names are in lower case.
  std::string body;

  [[nodiscard]] bool ok() const { return status / 100 == 2; }
  // Returns the first value of the header `name`, given in lower case, or an empty string.
  [[nodiscard]] std::string_view header(std::string_view name) const;
};

class CurlClient {
 public:
  // Loads libcurl. Fails with a message for the operator if it is missing, or if a file of `tls`
  // cannot be read.
  static Result<std::unique_ptr<CurlClient>> open(CurlTls tls = {});
  ~CurlClient();
  CurlClient(const CurlClient&) = delete;
  CurlClient& operator=(const CurlClient&) = delete;

  // Returns any complete response, whatever its status. Fails with Errc::timeout, with Errc::io,
  // with Errc::invalid for a bad URL or header, and with Errc::cancelled after cancel(). Errors
  // contain neither headers nor the URL's password, path or query.
  Result<CurlResponse> send(const CurlRequest& request);
  // Waits between two attempts. Returns false, at once, if the client is cancelled.
  bool sleep(Duration duration);

  // Ends the current send() or sleep() and all later ones. Any thread.
  void cancel();
  [[nodiscard]] bool cancelled() const { return cancelled_; }

 private:
  struct Transfer;

  CurlClient(const CurlLibrary& curl, CurlTls tls);
  Status set_url(Transfer& transfer);
  Status set_options(Transfer& transfer);
  Status perform(Transfer& transfer);

  const CurlLibrary& curl_;
  const CurlTls tls_;
  void* easy_;
  void* multi_;
  std::atomic<bool> cancelled_ = false;
};

}  // namespace lockstep::host
