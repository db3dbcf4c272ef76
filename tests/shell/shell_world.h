// A shell that asks a small server and writes to a file, for tests.
#pragma once

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

#include "shell/commands/shell.h"
#include "tests/small_server.h"

namespace lockstep::shell {

class Folder {
 public:
  Folder() {
    std::string name = (std::filesystem::temp_directory_path() / "lockstep-shell.XXXXXX").string();
    EXPECT_NE(::mkdtemp(name.data()), nullptr);
    path_ = name;
  }
  ~Folder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;

  [[nodiscard]] std::string file(const std::string& name) const { return path_ + '/' + name; }
  std::string write(const std::string& name, const std::string& text) const {
    std::ofstream(file(name), std::ios::binary) << text;
    return file(name);
  }
  [[nodiscard]] static std::string read(const std::string& path) {
    std::stringstream text;
    text << std::ifstream(path, std::ios::binary).rdbuf();
    return text.str();
  }
  [[nodiscard]] bool has(const std::string& name) const {
    return std::filesystem::exists(file(name));
  }

 private:
  std::string path_;
};

// What a script does and says.
class ShellWorld {
 public:
  explicit ShellWorld(SmallServer::Answer answer, Settings settings = {})
      : server(std::move(answer)),
        session({.hosts = {server.address()}, .prefix = {}, .credentials = {}}, settings, false),
        shell(session) {
    session.streams = StreamSupport::none;  // The tests with real nodes cover the stream.
    EXPECT_TRUE(session.output.redirect(folder.file("out")));
  }

  // Lines as of a script. What was written to the output by them; errors are in `errors`.
  std::string run(const std::string& script) {
    testing::internal::CaptureStderr();
    Shell::Source source;
    std::istringstream lines(script);
    for (std::string line; std::getline(lines, line) && !shell.is_over();) shell.line(source, line);
    shell.end(source);
    shell.runner().finish();
    EXPECT_TRUE(session.output.flush());
    errors = testing::internal::GetCapturedStderr();
    const std::string all = Folder::read(folder.file("out"));
    const std::string text = all.substr(seen_);
    seen_ = all.size();
    return text;
  }

  Folder folder;
  SmallServer server;
  Session session;
  Shell shell;
  std::string errors;

 private:
  std::size_t seen_ = 0;
};

}  // namespace lockstep::shell
