// WebhookClient posts batches to the webhook's URL, and follows the redirects 307 and 308. The
// URL's user and password, and the client certificate, go only to the configured server, and a
// redirect never leads from HTTPS to HTTP. One worker thread uses it; cancel() may be called from
// any.
#pragma once

#include <memory>
#include <string>

#include "api/changes/change_service.h"
#include "base/result.h"
#include "host/cdc/cdc_config.h"
#include "host/curl/curl_client.h"

namespace lockstep::host {

class WebhookClient {
 public:
  // Fails as CurlClient::open() does.
  static Result<std::unique_ptr<WebhookClient>> open(const CdcConfig& config);

  // An error contains no password, path or query of any URL.
  api::WebhookReply post(const std::string& body);
  // Ends the current post() and all later ones.
  void cancel();

 private:
  explicit WebhookClient(const CdcConfig& config)
      : endpoint_(config.endpoint), timeout_(config.transmit_timeout) {}
  Result<unsigned> final_status(const std::string& body);

  const std::string endpoint_;
  const Duration timeout_;
  std::unique_ptr<CurlClient> configured_;
  // For other servers. Of the TLS settings it has only the trusted authorities.
  std::unique_ptr<CurlClient> anonymous_;
};

}  // namespace lockstep::host
