// KvConnection sends HTTP requests to etcd or Consul, over TLS if the endpoint asks for it. After a
// request fails, the next one goes to the next endpoint. Event-loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "host/config/discovery_config.h"
#include "host/net/http_probe.h"
#include "host/net/https_client.h"
#include "node/common/lifeline.h"

namespace lockstep::host {

class KvConnection {
 public:
  struct Response {
    unsigned status = 0;
    std::string body;
    std::string server;

    // Describes a response that the caller cannot use, with the start of its body.
    [[nodiscard]] std::unexpected<Error> error() const;
  };

  // Fails with Errc::invalid if a certificate or key cannot be used.
  static Result<std::unique_ptr<KvConnection>> open(Loop& loop, KvConfig config);
  ~KvConnection();
  KvConnection(const KvConnection&) = delete;
  KvConnection& operator=(const KvConnection&) = delete;

  // `done` runs in a later task, unless this object is destroyed first.
  void send(ProbeQuestion request, std::function<void(Result<Response>)> done);
  [[nodiscard]] const KvConfig& config() const { return config_; }

 private:
  KvConnection(Loop& loop, KvConfig config);
  Result<std::string> path_of(const PemSource& pem);

  Loop& loop_;
  const KvConfig config_;
  std::size_t endpoint_ = 0;
  std::vector<int> memory_files_;
  std::unique_ptr<HttpsClient> https_;
  node::Lifeline life_;
};

}  // namespace lockstep::host
