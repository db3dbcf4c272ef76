#include "host/curl/curl_client.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <optional>
#include <system_error>

#include "host/curl/curl_library.h"

namespace lockstep::host {
namespace {

constexpr std::size_t kMaxResponseHeaders = 256;

// Newer headers declare CURLM as void, and older ones as a struct if CURL_STRICTER is set.
CURLM* as_multi(void* handle) {
  return static_cast<CURLM*>(handle);
}

long whole_milliseconds(Duration duration) {
  return static_cast<long>(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
}

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return lower;
}

bool is_loopback_host(std::string_view host) {
  return host == "localhost" || host == "[::1]" ||
         (host.starts_with("127.") && host.find_first_not_of("0123456789.") == host.npos);
}

}  // namespace

// The state of one request, which libcurl's callbacks fill.
struct CurlClient::Transfer {
  Transfer(CurlClient& owner, const CurlRequest& sent) : client(owner), request(sent) {}
  ~Transfer() {
    client.curl_.easy_reset(client.easy_);
    client.curl_.slist_free_all(headers);
    client.curl_.slist_free_all(connect_to);
    client.curl_.url_cleanup(url);
  }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  [[nodiscard]] std::string url_part(CURLUPart part, unsigned flags = 0) const {
    char* text = nullptr;
    if (client.curl_.url_get(url, part, &text, flags) != CURLUE_OK) return {};
    std::string copy = text;
    client.curl_.free(text);
    return copy;
  }

  void add_header(const std::string& line) {
    headers = client.curl_.slist_append(headers, line.c_str());
  }

  void read_status() {
    long status = 0;
    client.curl_.easy_getinfo(client.easy_, CURLINFO_RESPONSE_CODE, &status);
    response.status = static_cast<unsigned>(status);
  }

  static std::size_t on_header(char* data, std::size_t, std::size_t size, void* self) {
    CurlHeaders& received = static_cast<Transfer*>(self)->response.headers;
    const std::string_view line(data, size);
    const std::size_t colon = line.find(':');
    if (line.starts_with("HTTP/")) {
      received.clear();  // Earlier headers belong to an interim response.
    } else if (colon != line.npos && received.size() < kMaxResponseHeaders) {
      std::string_view value = line.substr(colon + 1);
      value.remove_prefix(std::min(value.find_first_not_of(" \t"), value.size()));
      value = value.substr(0, value.find_last_not_of(" \t\r\n") + 1);
      received.emplace_back(lower_case(line.substr(0, colon)), value);
    }
    return size;
  }

  static std::size_t on_data(char* data, std::size_t, std::size_t size, void* self) {
    auto& transfer = *static_cast<Transfer*>(self);
    transfer.accepted = transfer.accept({data, size});
    return transfer.accepted ? size : 0;
  }

  Status accept(std::string_view piece) {
    const bool is_first = response.status == 0;
    read_status();
    if (is_first && response.ok() && request.on_head) TRY(request.on_head(response));
    if (response.ok() && request.on_body) return request.on_body(piece);
    const std::size_t room = request.max_body_bytes - response.body.size();
    if (piece.size() > room && response.ok() && !request.truncate_body) {
      return fail(Errc::io, fmt::format("the response of {} is longer than {} bytes", server,
                                        request.max_body_bytes));
    }
    response.body += piece.substr(0, room);
    return {};
  }

  CurlClient& client;
  const CurlRequest& request;
  CURLU* url = nullptr;
  curl_slist* headers = nullptr;
  curl_slist* connect_to = nullptr;
  std::string server;  // HOST:PORT, for errors.
  std::array<char, CURL_ERROR_SIZE> error{};
  Status accepted;
  CurlResponse response;
};

std::string_view CurlResponse::header(std::string_view name) const {
  for (const auto& [key, value] : headers) {
    if (key == name) return value;
  }
  return {};
}

Result<std::unique_ptr<CurlClient>> CurlClient::open(CurlTls tls) {
  const Result<CurlLibrary>& curl = CurlLibrary::system();
  if (!curl) return std::unexpected(curl.error());
  for (const std::string& file : {tls.ca_file, tls.cert_file, tls.key_file}) {
    if (!file.empty() && ::access(file.c_str(), R_OK) != 0) {
      return fail(Errc::invalid,
                  fmt::format("cannot read {}: {}", file, std::generic_category().message(errno)));
    }
  }
  std::unique_ptr<CurlClient> client(new CurlClient(*curl, std::move(tls)));
  if (client->easy_ == nullptr || client->multi_ == nullptr) {
    return fail(Errc::io, "libcurl cannot create a handle (out of memory or file descriptors)");
  }
  return client;
}

CurlClient::CurlClient(const CurlLibrary& curl, CurlTls tls)
    : curl_(curl), tls_(std::move(tls)), easy_(curl.easy_init()), multi_(curl.multi_init()) {}

CurlClient::~CurlClient() {
  curl_.easy_cleanup(easy_);
  curl_.multi_cleanup(as_multi(multi_));
}

void CurlClient::cancel() {
  cancelled_ = true;
  curl_.multi_wakeup(as_multi(multi_));
}

bool CurlClient::sleep(Duration duration) {
  const auto end = std::chrono::steady_clock::now() + duration;
  while (!cancelled_) {
    const long left = whole_milliseconds(end - std::chrono::steady_clock::now());
    if (left <= 0) return true;
    curl_.multi_poll(as_multi(multi_), nullptr, 0, static_cast<int>(std::min(left, 1000L)),
                     nullptr);
  }
  return false;
}

Result<CurlResponse> CurlClient::send(const CurlRequest& request) {
  Transfer transfer(*this, request);
  TRY(set_url(transfer));
  TRY(set_options(transfer));
  TRY(perform(transfer));
  transfer.read_status();
  return std::move(transfer.response);
}

Status CurlClient::set_url(Transfer& transfer) {
  transfer.url = curl_.url();
  const bool parsed = curl_.url_set(transfer.url, CURLUPART_URL, transfer.request.url.c_str(),
                                    CURLU_PATH_AS_IS) == CURLUE_OK;
  const std::string scheme = transfer.url_part(CURLUPART_SCHEME);
  if (!parsed || (scheme != "http" && scheme != "https")) {
    return fail(Errc::invalid, "the URL is not a valid http:// or https:// URL");
  }
  const std::string host = transfer.url_part(CURLUPART_HOST);
  transfer.server = host + ":" + transfer.url_part(CURLUPART_PORT, CURLU_DEFAULT_PORT);
  if (!transfer.request.allow_proxy || is_loopback_host(host)) {
    curl_.easy_setopt(easy_, CURLOPT_PROXY, "");
  }
  if (scheme == "https" && !tls_.server_name.empty()) {
    // libcurl verifies the URL's host, so the URL gets the server name and the connection and the
    // Host header get the original host.
    const bool has_port = !transfer.url_part(CURLUPART_PORT).empty();
    transfer.add_header("Host: " + (has_port ? transfer.server : host));
    transfer.connect_to = curl_.slist_append(nullptr, ("::" + transfer.server).c_str());
    curl_.easy_setopt(easy_, CURLOPT_CONNECT_TO, transfer.connect_to);
    if (curl_.url_set(transfer.url, CURLUPART_HOST, tls_.server_name.c_str(), 0) != CURLUE_OK) {
      return fail(Errc::invalid, "the TLS server name is not a valid host name");
    }
  }
  curl_.easy_setopt(easy_, CURLOPT_CURLU, transfer.url);
  curl_.easy_setopt(easy_, CURLOPT_PATH_AS_IS, 1L);
  return {};
}

Status CurlClient::set_options(Transfer& transfer) {
  const CurlRequest& request = transfer.request;
  const auto set = [&](CURLoption option, auto value) { curl_.easy_setopt(easy_, option, value); };
  bool has_content_type = false;
  for (const auto& [name, value] : request.headers) {
    if ((name + value).find_first_of(std::string_view("\r\n\0", 3)) != std::string::npos) {
      return fail(Errc::invalid, "a request header contains a line break or a NUL byte");
    }
    has_content_type |= lower_case(name) == "content-type";
    transfer.add_header(value.empty() ? name + ";" : name + ": " + value);
  }
  // A name without a value removes the header that libcurl would add.
  transfer.add_header("Expect:");
  if (!has_content_type) transfer.add_header("Content-Type:");
  set(CURLOPT_HTTPHEADER, transfer.headers);
  set(CURLOPT_USERAGENT, "lockstep");

  if (request.method == "HEAD") {
    set(CURLOPT_NOBODY, 1L);
  } else {
    set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
  }
  if (!request.body.empty() || request.method == "POST" || request.method == "PUT") {
    set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
    set(CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
  }

  const long stall_ms = whole_milliseconds(request.stall_timeout);
  set(CURLOPT_TIMEOUT_MS, whole_milliseconds(request.timeout));
  set(CURLOPT_CONNECTTIMEOUT_MS, stall_ms);
  set(CURLOPT_LOW_SPEED_LIMIT, 1L);
  set(CURLOPT_LOW_SPEED_TIME, (stall_ms + 999) / 1000);
  set(CURLOPT_NOSIGNAL, 1L);
#if LIBCURL_VERSION_NUM >= 0x075700
  set(CURLOPT_QUICK_EXIT, 1L);  // A cancelled request does not wait for a name lookup.
#endif

  if (!tls_.ca_file.empty()) {
    set(CURLOPT_CAINFO, tls_.ca_file.c_str());
    set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  }
  if (!tls_.cert_file.empty()) set(CURLOPT_SSLCERT, tls_.cert_file.c_str());
  if (!tls_.key_file.empty()) set(CURLOPT_SSLKEY, tls_.key_file.c_str());
  set(CURLOPT_SSL_VERIFYPEER, tls_.skip_verify ? 0L : 1L);
  set(CURLOPT_SSL_VERIFYHOST, tls_.skip_verify ? 0L : 2L);

  set(CURLOPT_ERRORBUFFER, transfer.error.data());
  set(CURLOPT_HEADERFUNCTION, &Transfer::on_header);
  set(CURLOPT_HEADERDATA, &transfer);
  set(CURLOPT_WRITEFUNCTION, &Transfer::on_data);
  set(CURLOPT_WRITEDATA, &transfer);
  return {};
}

Status CurlClient::perform(Transfer& transfer) {
  CURLM* multi = as_multi(multi_);
  CURLMcode progress = curl_.multi_add_handle(multi, easy_);
  std::optional<CURLcode> result;
  while (progress == CURLM_OK && !cancelled_) {
    int count = 0;
    progress = curl_.multi_perform(multi, &count);
    if (const CURLMsg* message = curl_.multi_info_read(multi, &count)) {
      result = message->data.result;
      break;
    }
    if (progress == CURLM_OK) progress = curl_.multi_poll(multi, nullptr, 0, 1000, nullptr);
  }
  curl_.multi_remove_handle(multi, easy_);

  TRY(transfer.accepted);
  if (result == CURLE_OK) return {};
  if (cancelled_) return fail(Errc::cancelled, "the request was cancelled");
  const char* reason = !result                     ? curl_.multi_strerror(progress)
                       : transfer.error[0] != '\0' ? transfer.error.data()
                                                   : curl_.easy_strerror(*result);
  return fail(result == CURLE_OPERATION_TIMEDOUT ? Errc::timeout : Errc::io,
              fmt::format("the request to {} failed: {}", transfer.server, reason));
}

}  // namespace lockstep::host
