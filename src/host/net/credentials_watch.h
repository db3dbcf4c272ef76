// CredentialsWatch: has a node's TLS files looked at about once a second, and read in any case on
// SIGHUP, on a thread of its own. It warns of certificates that are about to expire: once a day,
// from 30 days before.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/time.h"
#include "host/net/credentials.h"
#include "host/runtime/hangups.h"

namespace lockstep::host {

class CredentialsWatch {
 public:
  // Strand thread. `log` outlives it, and takes lines from any thread; so does `loop`. Nobody else
  // calls refresh() of those that are watched.
  CredentialsWatch(Loop& loop, LogSink& log, std::vector<std::shared_ptr<Credentials>> watched,
                   Duration interval = seconds(1));
  ~CredentialsWatch();
  CredentialsWatch(const CredentialsWatch&) = delete;
  CredentialsWatch& operator=(const CredentialsWatch&) = delete;

  // True from a SIGHUP until all files have been read again.
  [[nodiscard]] bool is_reloading() const;

 private:
  struct State;
  const std::unique_ptr<State> state_;
  Hangups hangups_;
};

// A line for the log, if the certificate's end is near or past.
std::optional<std::string> expiry_warning(const std::string& name, std::optional<WallTime> expires,
                                          WallTime now);

}  // namespace lockstep::host
