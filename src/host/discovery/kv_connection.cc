#include "host/discovery/kv_connection.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "api/text/user_text.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

std::unexpected<Error> KvConnection::Response::error() const {
  constexpr std::size_t kQuotedBytesMax = 200;
  const std::string quoted = body.substr(0, std::min(body.find('\n'), kQuotedBytesMax));
  return fail(Errc::io, fmt::format("{} responded with status {}: {}", server, status,
                                    api::escape_controls(quoted)));
}

KvConnection::KvConnection(Loop& loop, KvConfig config) : loop_(loop), config_(std::move(config)) {}

KvConnection::~KvConnection() {
  for (const int file : memory_files_) ::close(file);
}

// A TLS context reads files, so PEM text from the configuration is put into a file in memory.
Result<std::string> KvConnection::path_of(const PemSource& pem) {
  if (pem.text.empty()) return pem.file;
  const int file = ::memfd_create("pem", MFD_CLOEXEC);
  if (file >= 0) memory_files_.push_back(file);
  if (file < 0 ||
      std::cmp_not_equal(::write(file, pem.text.data(), pem.text.size()), pem.text.size()))
    return fail(Errc::io, fmt::format("cannot hold PEM text in memory: {}", std::strerror(errno)));
  return fmt::format("/proc/self/fd/{}", file);
}

Result<std::unique_ptr<KvConnection>> KvConnection::open(Loop& loop, KvConfig config) {
  std::unique_ptr<KvConnection> connection(new KvConnection(loop, std::move(config)));
  const KvConfig& kept = connection->config_;
  if (std::ranges::none_of(kept.endpoints, &KvEndpoint::https)) return connection;
  tls::Settings settings{.side = tls::Side::client, .verify = kept.verify};
  TRY_ASSIGN(settings.ca_file, connection->path_of(kept.ca));
  TRY_ASSIGN(settings.cert_file, connection->path_of(kept.certificate));
  TRY_ASSIGN(settings.key_file, connection->path_of(kept.private_key));
  if (const auto context = tls::Context::open(settings); !context)
    return fail(Errc::invalid, "flag -disco-config: \"tls_config\": " + context.error().text);
  connection->https_ = std::make_unique<HttpsClient>(loop, std::move(settings));
  return connection;
}

void KvConnection::send(ProbeQuestion request, std::function<void(Result<Response>)> done) {
  const KvEndpoint& endpoint = config_.endpoints[endpoint_];
  if (endpoint.https) request.https = https_.get();
  request.server_name = config_.server_name;
  http_probe(loop_, endpoint.address, request, config_.timeout,
             life_.guard([this, server = to_string(endpoint.address),
                          done = std::move(done)](ProbeResult result) {
               loop_.begin_turn();
               const bool is_http = result.kind == ProbeResult::Kind::http;
               if (!is_http || result.status >= 500)
                 endpoint_ = (endpoint_ + 1) % config_.endpoints.size();
               if (is_http) return done(Response{result.status, std::move(result.body), server});
               const std::string reason = result.kind == ProbeResult::Kind::not_http
                                              ? "no HTTP response; does the server require HTTPS?"
                                              : result.why;
               done(fail(Errc::io, server + ": " + reason));
             }));
}

}  // namespace lockstep::host
