#include "host/http/http_ports.h"

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <utility>

#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "host/config/flag_error.h"
#include "host/os/client_memory.h"
#include "host/os/descriptors.h"
#include "host/os/resources.h"

namespace lockstep::host {

namespace {

Result<std::shared_ptr<Credentials>> open_credentials(LogSink& log, const Config& config) {
  // Without a certificate, the CA file serves only -join, which would read it much later.
  if (config.http_cert.empty() && !config.http_ca_cert.empty())
    TRY(tls::Context::open({.side = tls::Side::client, .ca_file = config.http_ca_cert}));
  if (config.http_cert.empty()) return nullptr;
  return Credentials::open(log, {.name = "TLS for clients",
                                 .settings = {.side = tls::Side::server,
                                              .cert_file = config.http_cert,
                                              .key_file = config.http_key,
                                              .ca_file = config.http_ca_cert,
                                              .verify = config.http_verify_client,
                                              .common_name = config.http_verify_common_name,
                                              .speaks_http = true}});
}

// The longest body is held twice when its request is in work, as what came and as what it says.
HttpOptions http_options(const Config& config, std::shared_ptr<sql::MemoryBudget> memory,
                         std::size_t connections_max, api::Audit* audit, api::Headers common) {
  // The budget does not count small requests, so it bounds the number of connections instead.
  const auto by_memory = std::max<std::size_t>(2 * config.max_memory / kUnreservedBytesMax, 1024);
  const std::uint64_t threads =
      config.http_threads > 0 ? config.http_threads : process_resources().io_threads();
  HttpOptions options{
      .memory = std::move(memory),
      .spool = {config.data_folder, share_descriptors().spools},
      .connections_max = std::min(connections_max, by_memory),
      .io_threads = static_cast<unsigned>(std::clamp<std::uint64_t>(threads, 1, 64)),
      .offloads_under_load = threads > 0,
      .audit = audit,
      .common_headers = std::make_shared<const api::Headers>(std::move(common))};
  options.body_bytes_max =
      std::min({options.body_bytes_max, config.max_memory / 2, body_bytes_by_limits()});
  return options;
}

// Whether the directory of the Unix socket is the data directory or one of its ancestors.
bool is_made_with_data_folder(const Config& config) {
  namespace fs = std::filesystem;
  std::error_code error;
  const fs::path data = fs::weakly_canonical(fs::absolute(config.data_folder, error), error);
  const fs::path parent = fs::weakly_canonical(config.http_unix_socket, error).parent_path();
  return std::ranges::mismatch(parent, data).in1 == parent.end();
}

// There is little to ask, and so little to hold.
HttpOptions for_probes() {
  return {.body_bytes_max = 0,
          .header_bytes_max = 8u << 10,
          .connections_max = 32,
          .idle_timeout = seconds(30),
          .send_timeout = seconds(5),
          .take_timeout = seconds(5)};
}

HttpServer::Handle readiness_alone(HttpServer::Handle handle) {
  return [handle = std::move(handle)](api::Request request, api::Responder responder) {
    const std::string_view target = request.target;
    if (target.substr(0, target.find('?')) != "/readyz")
      return responder.answer(api::with_outcome(
          api::text_response(404, "this port (-http-probe-addr) serves only GET /readyz"),
          {Effect::none}));
    // Its answer goes out without the body.
    if (request.method == "HEAD") request.method = "GET";
    if (request.method != "GET")
      return responder.answer({.status = 405, .headers = {{"Allow", "GET, HEAD"}}, .body = {}});
    handle(std::move(request), std::move(responder));
  };
}

}  // namespace

Result<std::unique_ptr<HttpPorts>> HttpPorts::open(Loop& loop, LogSink& log, const Config& config,
                                                   std::size_t connections_max, api::Audit* audit,
                                                   api::Headers common, HttpServer::Handle handle) {
  std::unique_ptr<HttpPorts> ports(new HttpPorts);
  for (const std::string& warning : {doubt_about_limits(), file_size_limit_warning()})
    if (!warning.empty()) log.write(LogLevel::warning, "node", warning);
  for (const std::string& warning : resource_warnings(process_resources(), config.max_memory))
    log.write(LogLevel::warning, "node", warning);
  ports->budget_ = std::make_shared<sql::MemoryBudget>(config.max_memory);
  TRY_ASSIGN(ports->credentials_, naming_tls_flag("-http", open_credentials(log, config)));
  TRY_ASSIGN(const HostPort address, parse_host_port(config.http_addr));
  TRY_ASSIGN(const Listening socket, naming_flag("-http-addr", listen_on(address)));
  ports->port_ = socket.port;
  ports->memory_ = config.max_memory;
  ports->api_ = std::make_unique<HttpServer>(
      loop, log, socket,
      http_options(config, ports->budget_, connections_max, audit, std::move(common)), handle,
      ports->credentials_);
  if (const Status listens = ports->listen_at_socket_file(config);
      !listens && !(listens.error().code == Errc::not_found && is_made_with_data_folder(config)))
    return std::unexpected(listens.error());
  if (config.http_probe_addr.empty()) return ports;
  TRY_ASSIGN(const HostPort probe_address, parse_host_port(config.http_probe_addr));
  TRY_ASSIGN(const Listening probe_socket,
             naming_flag("-http-probe-addr", listen_on(probe_address)));
  ports->probes_ = std::make_unique<HttpServer>(loop, log, probe_socket, for_probes(),
                                                readiness_alone(std::move(handle)));
  return ports;
}

Status HttpPorts::listen_at_socket_file(const Config& config) {
  if (config.http_unix_socket.empty() || socket_file_) return {};
  TRY_ASSIGN(socket_file_,
             naming_flag("-http-unix-socket", SocketFile::listen_at(config.http_unix_socket)));
  api_->listen_in_clear(socket_file_->socket());
  return {};
}

void HttpPorts::describe(api::ProcessFacts& facts) const {
  facts.http_connections = api_->connections();
  facts.http_held_bytes = api_->held_bytes();
  facts.http_held_bytes_max = memory_;
  facts.http_spooled_bytes = api_->spooled_bytes();
  facts.failed_handshakes = api_->failed_handshakes();
  if (credentials_)
    if (const auto expires = credentials_->state().expires)
      facts.certificates.emplace_back("http", *expires);
}

void HttpPorts::close_all() {
  api_->close_all();
  socket_file_.reset();
  if (probes_) probes_->close_all();
}

}  // namespace lockstep::host
