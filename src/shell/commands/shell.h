// Shell: lines, typed or read, into statements for the Runner and dot-commands for itself.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/sql_splitter.h"
#include "shell/session/session.h"
#include "shell/sql/runner.h"
#include "shell/util/input_file.h"

namespace lockstep::shell {

class Shell {
 public:
  explicit Shell(Session& session) : session_(session), runner_(session) {}

  // Where lines come from. One for each file, so that half a statement of one is not the beginning
  // of another's.
  struct Source {
    std::string name;  // for errors: " of x.sql"; "": a person
    SqlSplitter splitter;
    bool has_committed = false;
    // A line "go" or "/" and the lines after it, until it is clear whether it ends the statement.
    std::string undecided = {};
  };

  // One line, without its end. Does at once what it completes.
  void line(Source& source, std::string_view text);
  // The source has no more lines: a statement without a semicolon is complete, too.
  void end(Source& source);
  // All lines of a file, called `name` in errors. Errc::io: it cannot be read. What is wrong with
  // its statements was reported.
  Status read_stream(InputFile& file, const std::string& name);
  Status read_file(const std::string& path);

  // Nothing more is to be read: .quit, or an error after which to stop.
  [[nodiscard]] bool is_over() const;
  void quit(std::optional<int> code);
  // What the process ends with.
  [[nodiscard]] int exit_code() const;

  [[nodiscard]] Session& session() { return session_; }
  [[nodiscard]] Runner& runner() { return runner_; }

 private:
  bool takes_terminator(Source& source, std::string_view text);
  void decide(Source& source, bool ends_statement);
  void add_sql(Source& source, std::string_view text);
  void run(Source& source, const SplitStatement& statement);
  void command(Source& source, std::string_view text);

  Session& session_;
  Runner runner_;
  bool quit_ = false;
  std::optional<int> code_;
  int depth_ = 0;  // of files that read files
};

}  // namespace lockstep::shell
