// Editor: lines typed at a terminal, with libedit: keys as in other shells, the user's ~/.editrc,
// history and completion.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "shell/completion.h"

namespace lockstep::shell {

class Editor {
 public:
  enum class Input { line, interrupted, over };  // `over`: Ctrl-D on an empty line

  // `stop` becomes readable when Ctrl-C comes; reading it is the caller's. `complete` is asked for
  // what may follow a line that ends at the cursor. `tick` is called several times a second while
  // the editor waits for a key.
  Editor(int stop, std::function<Completion(std::string_view)> complete,
         std::function<void()> tick);
  ~Editor();
  Editor(const Editor&) = delete;
  Editor& operator=(const Editor&) = delete;

  // Into `line`, without its end.
  Input read(const std::string& prompt, std::string& line);
  // May be called up again with the arrow keys.
  void remember(const std::string& entry);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace lockstep::shell
