// Credentials: the files behind one kind of TLS connection, and the newest context that could be
// made of them. Who begins a connection asks for now(); connections that exist keep what they began
// with. Files that cannot be used, perhaps because they are half written, change nothing but a line
// in the log, and are tried again when they change. Who looks for that is a CredentialsWatch.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "tls/context.h"

namespace lockstep::host {

class Credentials {
 public:
  struct Files {
    std::string name;  // for the log, as "TLS for clients"
    tls::Settings settings;
    std::string secret_file = {};  // in place of certificates; "": none
  };

  // Blocks. Errc::invalid with the file's name, if one cannot be used. `log` outlives it, and takes
  // lines from any thread.
  static Result<std::shared_ptr<Credentials>> open(LogSink& log, Files files);

  [[nodiscard]] const std::string& name() const { return files_.name; }

  // Any thread, as state().
  [[nodiscard]] std::shared_ptr<const tls::Context> now() const;
  struct State {
    std::optional<WallTime> expires = {};  // the certificate in use; nothing: there is none
    std::string trouble = {};              // why newer files are not in use; "": there are none
  };
  [[nodiscard]] State state() const;

  // One thread at a time; blocks. Reads the files if they have changed since and look as they did
  // at the call before: what is still being written would be taken for the whole. Or `in_any_case`.
  void refresh(bool in_any_case);

 private:
  Credentials(LogSink& log, Files files);
  [[nodiscard]] Result<std::shared_ptr<const tls::Context>> read() const;
  [[nodiscard]] Result<std::shared_ptr<const tls::Context>> read_again() const;
  [[nodiscard]] std::string look() const;

  LogSink& log_;
  const Files files_;
  std::string seen_;      // by look(), of what was read last
  std::string changing_;  // by the last look()
  mutable std::mutex mutex_;
  std::shared_ptr<const tls::Context> now_;  // mutex_
  std::string trouble_;                      // mutex_
};

}  // namespace lockstep::host
