// ChildProcess runs the user's test command in a process group of its own. The whole group is
// killed when the object is destroyed, or when this process ends for any reason.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "sim/apptest/serve/descriptor.h"

namespace lockstep::sim {

class ChildProcess {
 public:
  ChildProcess() = default;
  ~ChildProcess();
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  // `variables` are added to the environment, each as "NAME=value". The command reads from
  // /dev/null. With `echoes`, its output is also copied to standard output.
  Status start(std::vector<std::string> command, std::vector<std::string> variables, bool echoes);
  [[nodiscard]] pid_t pid() const { return pid_; }
  // These become readable when poll() has news.
  [[nodiscard]] std::vector<int> descriptors() const;
  // Collects output. Once the command has ended, returns "" for exit status 0, and otherwise how it
  // ended, such as "exited with status 1".
  std::optional<std::string> poll();
  // The end of its standard output and standard error.
  [[nodiscard]] const std::string& output() const { return output_; }

 private:
  void read_output();

  pid_t pid_ = -1;
  pid_t guard_ = -1;  // A helper process that leads the group.
  Descriptor lifeline_;
  Descriptor pipe_;
  Descriptor exit_;  // A pidfd, if the kernel has them.
  bool echoes_ = false;
  std::string output_;
};

}  // namespace lockstep::sim
