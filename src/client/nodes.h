// Nodes: the members of a cluster as a client knows them, in the order in which it asks them. A
// node that does not answer is left for the next one; nothing is sent twice that may have taken
// effect.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/host_port.h"
#include "base/result.h"
#include "client/http.h"
#include "tls/context.h"

namespace lockstep::client {

// What may be done again at another node once a connection broke in the middle.
enum class Repeat {
  never,   // writes: only what was certainly not executed goes to the next node
  safely,  // reads
  here,    // what is about the present node: no other one is asked, whatever happens
};

struct NodesOptions {
  std::vector<HostPort> hosts;  // at least one
  std::string prefix;           // of every path: "" or "/db1"
  std::string credentials;      // "user:password", or none
  bool https = false;           // they are asked over TLS
  // How, if so, and where a node that is redirected to wants it.
  tls::Settings tls = {.side = tls::Side::client, .speaks_http = true};
  Duration connect_silence = seconds(5);
  // Called when another node is asked from now on, and why.
  std::function<void(const HostPort& now, const std::string& why)> moved = {};
};

class Nodes {
 public:
  explicit Nodes(NodesOptions options);

  // Sends to the present node; if it is not there, to the others in turn, once each. A redirection
  // is followed. After status 503, a read goes to the next node, and so does a write that has
  // certainly had no effect (client/answer_outcome.h); the last one's answer counts. Errc::refused:
  // no node could be reached; nothing was sent. Errc::unknown: it was sent, and no answer came: a
  // write may or may not have taken effect.
  Result<Answer> ask(const Request& request, const Patience& patience, Repeat repeat,
                     const Receiver& receiver = {});

  // Makes the next node the present one.
  void move_on(const std::string& why);

  [[nodiscard]] const HostPort& present() const { return options_.hosts[present_]; }
  [[nodiscard]] const std::vector<HostPort>& hosts() const { return options_.hosts; }
  [[nodiscard]] const NodesOptions& options() const { return options_; }

 private:
  Result<Answer> ask_present(const Request& request, const Patience& patience,
                             const Receiver& receiver);
  Result<Answer> follow(const Request& request, Answer answer, const Patience& patience,
                        const Receiver& receiver);
  Result<HttpConnection> connect(const HostPort& address, bool https, const Patience& patience);

  NodesOptions options_;
  std::size_t present_ = 0;
  std::optional<HttpConnection> connection_;     // to the present one
  std::shared_ptr<const tls::Context> context_;  // once somebody was asked over TLS
};

}  // namespace lockstep::client
