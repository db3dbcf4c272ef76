// AuditLog: the file of -audit-log. One line of JSON says when, who, from where, did or was refused
// what. A thread of its own writes it, so that a full or slow disk holds up no client; what waits
// is bounded, and what had to be left out is counted, and said in the file and in the log. On
// SIGHUP the file is opened anew by its name: it may have been moved away.
//   {"time":"2026-01-02T03:04:05.678Z","kind":"backup","user":"ops","from":"10.0.0.7:50312",
//    "what":"GET /db/backup","allowed":true}
#pragma once

#include <memory>
#include <string>

#include "api/request/audit.h"
#include "base/log.h"
#include "base/result.h"
#include "host/runtime/hangups.h"

namespace lockstep::host {

class Loop;

class AuditLog final : public api::Audit {
 public:
  struct Options {
    std::string path;
    std::size_t waiting_max = 4096;  // lines
    // Of refused logins, which anybody can cause; beyond: left out.
    std::size_t refusals_per_minute = 600;
  };
  // Opens the file, or makes it, and appends. Errc::io with its name, if it cannot. Blocks. `loop`,
  // and `log`, which takes lines from any thread, outlive what is returned.
  static Result<std::unique_ptr<AuditLog>> open(Loop& loop, LogSink& log, Options options);
  // Writes what waits.
  ~AuditLog() override;

  void note(api::AuditEvent event) override;
  // Strand thread. Soon.
  void reopen();
  // True from reopen() until the file has been opened again, or that has failed.
  [[nodiscard]] bool is_reloading() const;

 private:
  struct State;
  AuditLog(Loop& loop, std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
  Hangups hangups_;
};

}  // namespace lockstep::host
