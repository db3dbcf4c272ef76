#include "host/cdc/webhook_client.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

#include "host/curl/curl_library.h"
#include "sql/util/sql_text.h"

namespace lockstep::host {
namespace {

constexpr int kRedirectsMax = 5;

// A URL as libcurl parses it, so that the server that is judged is the one that is contacted.
class ParsedUrl {
 public:
  ParsedUrl() : curl_(*CurlLibrary::system()), handle_(curl_.url()) {}
  ~ParsedUrl() { curl_.url_cleanup(handle_); }
  ParsedUrl(const ParsedUrl&) = delete;
  ParsedUrl& operator=(const ParsedUrl&) = delete;

  // A relative URL is resolved against the present one. An empty value removes the part.
  bool set(CURLUPart part, const std::string& value) {
    return curl_.url_set(handle_, part, value.empty() ? nullptr : value.c_str(), 0) == CURLUE_OK;
  }
  [[nodiscard]] std::string get(CURLUPart part, unsigned flags = 0) const {
    char* text = nullptr;
    if (curl_.url_get(handle_, part, &text, flags) != CURLUE_OK) return {};
    std::string copy = text;
    curl_.free(text);
    return copy;
  }
  [[nodiscard]] std::string host() const { return sql::to_lower(get(CURLUPART_HOST)); }
  [[nodiscard]] std::string origin() const {
    return get(CURLUPART_SCHEME) + "://" + host() + ":" + get(CURLUPART_PORT, CURLU_DEFAULT_PORT);
  }

 private:
  const CurlLibrary& curl_;
  CURLU* const handle_;
};

struct RedirectHop {
  std::string url;
  bool is_configured_server = true;
};

// The step from HTTP to HTTPS on the default ports stays on the same server.
Result<RedirectHop> follow_redirect(const RedirectHop& from, const std::string& location) {
  ParsedUrl old_url;
  ParsedUrl url;
  const bool is_parsed = !location.empty() && old_url.set(CURLUPART_URL, from.url) &&
                         url.set(CURLUPART_URL, from.url) && url.set(CURLUPART_URL, location);
  const std::string scheme = url.get(CURLUPART_SCHEME);
  if (!is_parsed || (scheme != "http" && scheme != "https"))
    return fail(Errc::io,
                "the Location of a redirect is missing, or not an http:// or https:// URL");
  if (scheme == "http" && old_url.get(CURLUPART_SCHEME) == "https")
    return fail(
        Errc::io,
        fmt::format("the redirect to {} was not followed, because it leads from HTTPS to HTTP",
                    url.origin()));
  const bool is_upgrade = old_url.origin() == "http://" + url.host() + ":80" &&
                          url.origin() == "https://" + url.host() + ":443";
  const bool is_same =
      from.is_configured_server && (url.origin() == old_url.origin() || is_upgrade);
  for (const CURLUPart part : {CURLUPART_USER, CURLUPART_PASSWORD})
    if (!url.set(part, is_same ? old_url.get(part) : ""))
      return fail(Errc::io, "libcurl cannot build the URL of a redirect");
  return RedirectHop{.url = url.get(CURLUPART_URL), .is_configured_server = is_same};
}

}  // namespace

Result<std::unique_ptr<WebhookClient>> WebhookClient::open(const CdcConfig& config) {
  std::unique_ptr<WebhookClient> client(new WebhookClient(config));
  TRY_ASSIGN(client->configured_, CurlClient::open(config.tls));
  CurlTls authorities;
  authorities.ca_file = config.tls.ca_file;
  TRY_ASSIGN(client->anonymous_, CurlClient::open(std::move(authorities)));
  return client;
}

void WebhookClient::cancel() {
  configured_->cancel();
  anonymous_->cancel();
}

Result<unsigned> WebhookClient::final_status(const std::string& body) {
  CurlRequest request;
  request.method = "POST";
  request.headers = {{"Content-Type", "application/json"}};
  request.body = body;
  request.timeout = request.stall_timeout = timeout_;
  request.max_body_bytes = 1024;
  request.truncate_body = true;
  RedirectHop hop{.url = endpoint_};
  for (int redirects = 0; redirects <= kRedirectsMax; ++redirects) {
    request.url = hop.url;
    CurlClient& client = hop.is_configured_server ? *configured_ : *anonymous_;
    TRY_ASSIGN(const CurlResponse response, client.send(request));
    if (response.status != 307 && response.status != 308) return response.status;
    TRY_ASSIGN(hop, follow_redirect(hop, std::string(response.header("location"))));
  }
  return fail(Errc::io,
              fmt::format("the request was redirected more than {} times", kRedirectsMax));
}

// The other redirects ask for a GET, often of a login page, whose status 200 would lose the batch.
api::WebhookReply WebhookClient::post(const std::string& body) {
  const Result<unsigned> status = final_status(body);
  if (!status) return {.error = status.error().text};
  if (*status / 100 == 2) return {.http_status = *status};
  const std::string_view advice =
      *status / 100 == 3
          ? "; only the redirects 307 and 308 are followed, so set the endpoint to the final URL"
          : "";
  return {.error = fmt::format("the response has HTTP status {}{}", *status, advice),
          .http_status = *status};
}

}  // namespace lockstep::host
