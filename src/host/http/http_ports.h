// HttpPorts: where a node's clients come in. The HTTP API, plain or over TLS, as the flags say, and
// at a Unix socket if they name one; and if they say so a plain port beside it, which answers only
// whether the node is ready, so that health checks need no certificate. Strand thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "api/http/message.h"
#include "api/http/process_facts.h"
#include "host/config/flags.h"
#include "host/http/http_server.h"
#include "host/net/credentials.h"

namespace lockstep::host {

class HttpPorts {
 public:
  // Blocks. An Error names the file or the address. `loop`, `log` and `audit` (null: none)
  // outlive it; the log takes lines from any thread. `common` has the headers of every response.
  static Result<std::unique_ptr<HttpPorts>> open(Loop& loop, LogSink& log, const Config& config,
                                                 std::size_t connections_max, api::Audit* audit,
                                                 api::Headers common, HttpServer::Handle handle);

  // open() leaves out a Unix socket whose directory is yet to be created with the data directory.
  // Call this once that exists; it does nothing if there is no such socket.
  Status listen_at_socket_file(const Config& config);

  void close_all();

  [[nodiscard]] HttpServer& api() { return *api_; }
  [[nodiscard]] const HttpServer& api() const { return *api_; }
  // The real one, if port 0 was asked for.
  [[nodiscard]] std::uint16_t port() const { return port_; }
  // Null: plain HTTP.
  [[nodiscard]] const std::shared_ptr<Credentials>& credentials() const { return credentials_; }
  // What the API's connections draw on, for reads to share.
  [[nodiscard]] const std::shared_ptr<sql::MemoryBudget>& budget() const { return budget_; }
  // Fills in what is about clients.
  void describe(api::ProcessFacts& facts) const;

 private:
  HttpPorts() = default;

  std::shared_ptr<Credentials> credentials_;
  std::shared_ptr<sql::MemoryBudget> budget_;
  std::unique_ptr<HttpServer> api_;
  std::unique_ptr<SocketFile> socket_file_;  // where it listens too; null: there is none
  std::unique_ptr<HttpServer> probes_;       // null: there is none
  std::uint16_t port_ = 0;
  std::uint64_t memory_ = 0;  // for clients
};

}  // namespace lockstep::host
