// The settings and limits of an HTTP server.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "api/http/message.h"
#include "api/request/audit.h"
#include "base/time.h"
#include "sql/limits/memory_budget.h"

namespace lockstep::host {

// A connection may hold this much without reserving it from the memory budget.
inline constexpr std::uint64_t kUnreservedBytesMax = 32u << 10;

// Where responses wait for slow clients. Beyond a limit, the query waits instead.
struct SpoolOptions {
  std::string directory = {};
  std::size_t files_max = 0;
  std::uint64_t file_bytes_max = 1u << 30;
  std::uint64_t total_bytes_max = std::uint64_t{4} << 30;
};

struct HttpOptions {
  std::uint64_t body_bytes_max = 256u << 20;
  std::uint32_t header_bytes_max = 1u << 20;
  // A request that does not fit gets 503. A response that does not fit, and that its client does
  // not read at once, is cut off.
  std::shared_ptr<sql::MemoryBudget> memory = std::make_shared<sql::MemoryBudget>(1u << 30);
  SpoolOptions spool = {};
  // At the limit an idle connection is closed. If there is none, new ones wait in the kernel.
  std::size_t connections_max = 8192;
  unsigned io_threads = 0;
  bool offloads_under_load = true;  // Otherwise the I/O threads only stream large responses.
  // It records refused handshakes, and makes api::Request::client name the client. It may be null,
  // and outlives the server.
  api::Audit* audit = nullptr;
  // The headers of every response (api::common_headers()), for the refusals that the server makes
  // before its handler sees a request. It may be null.
  std::shared_ptr<const api::Headers> common_headers = nullptr;
  Duration idle_timeout = seconds(600);  // Between two requests.
  // For the next byte of a request, or the next 64 KiB of one that has reserved memory.
  Duration send_timeout = seconds(60);
  Duration take_timeout = seconds(60);   // For the client to read a byte of the response.
  Duration wait_when_full = seconds(5);  // For a response, while others need the connection.
};

}  // namespace lockstep::host
