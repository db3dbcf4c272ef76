// One configured address, with its idle sockets. Several nodes may stand behind it. Any thread may
// use it, and so may a forked process.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/platform.h"
#include "tls/context.h"

namespace lockstep::client {

struct ClusterOptions {
  std::vector<HostPort> hosts;                   // At least one.
  std::string prefix = {};                       // Of every path: "" or "/db1".
  std::string credentials = {};                  // "user:password", or "".
  std::shared_ptr<const tls::Context> tls = {};  // Null means plain HTTP.
  // A node that is silent for this long is asked whether it is alive.
  Duration node_timeout = seconds(3);
  bool own_commit = false;  // No write shares its commit with another request.
  // The first listed node that knows a leader is used in place of the leader.
  bool prefers_first = false;
  // It is told about doubts concerning the cluster's identity, and must not use the client.
  std::function<void(const std::string&)> warn = {};
};

// How a call waits for the response to a statement.
struct Waiting {
  // The longest wait for data, where 0 has no limit. Without a value, the call waits for as long as
  // the node passes health checks.
  std::optional<Duration> silence = {};
  int stop = -1;  // The call is cancelled once this descriptor is readable.
};

// No whole response arrived.
struct NetworkError {
  Error cause;
  bool was_sent = false;  // The request may have been executed.
  bool is_silence = false;
};

// A request may have this header for options of its own. The endpoint adds those of all requests.
inline constexpr std::string_view kOptionsHeader = "X-Lockstep-Options";

// Returns the header's value, or "". `name` is in lower case.
std::string header_of(const Answer& answer, std::string_view name);

class Endpoint {
 public:
  using Exchanged = std::expected<Answer, NetworkError>;

  // The references outlive it.
  Endpoint(Platform& platform, const ClusterOptions& options, HostPort address);

  // Sends a request that a healthy node answers within node_timeout.
  Exchanged ask_briefly(Request request, const Receiver& receiver = {});
  // Sends statements. After `waiting.stop`, it waits a little longer for the response, and has the
  // node end the statement unless that `is_shielded`. `when_late` is called once if the response is
  // late, unless `waiting` has a limit of its own. If it returns true, the node counts as silent.
  Exchanged ask(Request request, const Waiting& waiting, bool is_shielded, const Receiver& receiver,
                std::function<bool()> when_late = {});
  // Closes the idle sockets to the node with this X-Lockstep-Node, or with "" all.
  void close_idle(const std::string& token);

  [[nodiscard]] std::string url() const;

 private:
  struct Channel {
    std::unique_ptr<Transport> connection;
    std::string token;                        // X-Lockstep-Node of its last response.
    std::optional<Duration> round_trip = {};  // The time of its fastest exchange.
  };
  using Opened = std::expected<Channel, NetworkError>;

  std::optional<Channel> take_idle();
  Opened connect();
  Opened connect_and_identify(const Waiting& waiting);
  Exchanged exchange(Channel& channel, Request request, Patience patience,
                     const Receiver& receiver);
  void keep(Channel channel);
  bool is_alive(const std::string& token, int& denials);

  Platform& platform_;
  const ClusterOptions& options_;
  const HostPort address_;
  std::vector<Channel> idle_;  // These two need the shared lock.
  std::int64_t owner_;
};

}  // namespace lockstep::client
