// Sends a write to rqlite's endpoints with an Idempotency-Key, and repeats it through lost replies
// and changes of leader until its outcome is known. A server that is not known to honour keys gets
// the write once. Calls block.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "base/outcome.h"
#include "base/result.h"
#include "client/http.h"

namespace lockstep::client {
class Cluster;
}

namespace lockstep::shell {

class Session;

// What a node has last said about keys.
struct KeySupport {
  bool has_keys = false;
  std::string index;  // A committed log index, with which a key is dated. It may be empty.
  std::chrono::steady_clock::time_point asked;
};

// What becomes of a write that a proxy refuses, or whose attempts it keeps cutting off.
enum class OnProxyLimit : std::uint8_t {
  keep_trying,
  give_up,  // It fails with kStoppedByProxy, unless an attempt has run. The caller can send less.
};
inline constexpr Errc kStoppedByProxy = Errc::timeout;
// The reason of Errc::exists if an attempt has run, and a proxy cuts off each request for its
// results. A node never gives this reason on rqlite's endpoints.
inline constexpr Reason kResultsCutOff = Reason::fault;

[[nodiscard]] inline bool are_results_cut_off(const Error& error) {
  return error.code == Errc::exists && error.reason == kResultsCutOff;
}

// Returns the complete response that holds for all attempts, which may be a failure. Errc::unknown:
// the write may or may not take effect. Errc::exists: it has run, and its results are missing.
// After any other error it never takes effect. With a `cluster`, the write goes through that
// (cluster_sender.h), and Ctrl-C and -t cancel it for certain.
Result<client::Answer> send_keyed(Session& session, const client::Request& request,
                                  client::Cluster* cluster, OnProxyLimit on_proxy_limit);

}  // namespace lockstep::shell
