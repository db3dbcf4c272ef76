// ServerProcess: the node as a child of its agent. It is started, signalled and waited for here and
// nowhere else, so that what is said of it was seen by waitpid() or stands in /proc.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/time.h"

namespace lockstep::chaos {

struct ServerCommand {
  std::vector<std::string> arguments;
  std::optional<unsigned> uid;     // and gid; none: as the agent
  std::string log;                 // where its outputs are appended; "": they are the agent's
  int keeps = -1;                  // a descriptor of ours that it has as well; -1: none
  std::string other_program = {};  // runs instead of arguments[0] after swap_program(); "": none
};

class ServerProcess {
 public:
  explicit ServerProcess(ServerCommand command) : command_(std::move(command)) {}
  // From its next start on.
  void set_arguments(std::vector<std::string> arguments) {
    command_.arguments = std::move(arguments);
  }
  // Changes between the two programs from the next start on, and returns the path of the new one.
  // Errc::not_found: there is no other program.
  Result<std::string> swap_program();
  ~ServerProcess();  // kill -9
  ServerProcess(const ServerProcess&) = delete;
  ServerProcess& operator=(const ServerProcess&) = delete;

  [[nodiscard]] bool running() const { return pid_ != 0; }
  // "pid 12". Errc::exists: it runs already.
  Result<std::string> start();
  // Sends the signal and waits for the end: "ended by signal 9", "exit code 0". Errc::timeout: it
  // did not end within `patience`, and runs on.
  Result<std::string> end(int signal, Duration patience);
  // "state T": stopped, all its threads, as /proc tells.
  Result<std::string> stop();
  Result<std::string> go_on();
  [[nodiscard]] bool stopped() const { return running() && state() == 'T'; }
  // Looks whether it ended by itself, and remembers how.
  void reap();
  // How it last ended though nobody asked it to; "" if it never did. Told once, however often it
  // was started since.
  std::string take_fall() { return std::exchange(fell_, ""); }
  // Its next end is no surprise: waits for it, up to `patience`.
  Result<std::string> expect_end(Duration patience);

 private:
  [[nodiscard]] char state() const;
  Result<std::string> await_state(bool stopped);

  ServerCommand command_;
  bool swapped_ = false;
  pid_t pid_ = 0;
  std::string fell_;
};

}  // namespace lockstep::chaos
