// Sends one HTTP request, and reports the response, another protocol, or a failed connection. It
// tells HTTP from Raft addresses in -join, and carries the requests to etcd and Consul.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/auth/users.h"
#include "base/time.h"
#include "host/os/address.h"

namespace lockstep::host {

class HttpsClient;
class Loop;

struct ProbeResult {
  enum class Kind {
    silent,    // nobody there, or no answer in time; `why` says which
    not_http,  // the connection was accepted, then closed or answered with something else
    http,      // `status` and `body`
  } kind = Kind::silent;
  unsigned status = 0;
  std::string body = {};
  std::string why = {};
};

struct ProbeQuestion {
  std::string path;
  std::optional<api::Login> login = {};
  HttpsClient* https = nullptr;  // it is asked over TLS; outlives the answer, or is stopped first
  std::string server_name = {};  // The name that the certificate must have, if not the host's.
  std::string method = "GET";
  std::vector<std::pair<std::string, std::string>> headers = {};
  std::string body = {};
};

// Strand thread. `done` runs as a handler of the loop, exactly once, at the latest
// after `timeout`, never inside this call. At most 1 MiB of an answer is read.
void http_probe(Loop& loop, const HostPort& address, const ProbeQuestion& question,
                Duration timeout, std::function<void(ProbeResult)> done);

// What a server of HTTPS says to who speaks plain HTTP.
bool wants_https(const ProbeResult& answer);

// Parses all that a server sent. The kind is not_http without a status line, and silent if the
// response is cut off.
ProbeResult parse_http_answer(std::string_view bytes);

}  // namespace lockstep::host
