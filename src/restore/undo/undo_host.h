// What an undo needs from the outside: the cluster, files, a clock and its user. `lockstep restore`
// and the simulator implement these interfaces. All calls block.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "env/disk.h"
#include "restore/archive/restore.h"

namespace lockstep::restore {

struct ClusterFacts {
  std::string id;
  bool foreign_keys = false;
};

class UndoCluster {
 public:
  virtual ~UndoCluster() = default;

  virtual Result<ClusterFacts> facts() = 0;
  // Returns an index that no write acknowledged so far exceeds.
  virtual Result<LogIndex> barrier() = 0;
  virtual Status download_backup(env::File& out) = 0;
  // Posts a SQLite file or SQL text to /db/load, and returns the index of its commit.
  // Errc::unknown: it may have taken effect. After any other error it has not.
  virtual Result<LogIndex> load(env::File& content) = 0;
};

// Scratch files have plain names, and end with the undo. Output files outlast it.
class UndoFiles {
 public:
  virtual ~UndoFiles() = default;

  // Creates the scratch file if it is absent.
  virtual Result<std::unique_ptr<env::File>> open(const std::string& name) = 0;
  // The path by which SQLite opens a scratch file, until the next open() of that name.
  virtual std::string path_of(const std::string& name) = 0;
  // Turns a scratch file into a private output file whose name ends in `suffix`. Returns its path.
  virtual Result<std::string> keep(const std::string& name, const std::string& suffix) = 0;
  virtual std::string output_path(const std::string& name) = 0;
  // Creates the output file once `fill` has succeeded and the content is durable.
  virtual Status write_output(const std::string& path,
                              const std::function<Status(env::File&)>& fill) = 0;
  // The text of `error`, with advice if the scratch files lack space.
  virtual std::string explain(const Error& error) = 0;
};

class UndoTerminal {
 public:
  virtual ~UndoTerminal() = default;

  // The texts of these three hold users' names and values, and are not yet escaped.
  virtual void say(const std::string& line) = 0;
  virtual void warn(const std::string& text) = 0;
  virtual void show(const RestoreProgress& progress) = 0;
  // Makes `text` safe to print later.
  virtual std::string escape(std::string_view text) = 0;
  // Whether the user wants the change that was shown.
  virtual bool confirm() = 0;

  // Commands for the user to paste: another undo with these arguments, the load of a file, and the
  // restore of an archived state to a file.
  virtual std::string undo_command(const std::vector<std::string>& arguments) = 0;
  virtual std::string load_command(const std::string& file) = 0;
  virtual std::string extract_command(const std::string& history, LogIndex index,
                                      const std::string& file) = 0;
};

struct UndoHost {
  UndoCluster& cluster;
  UndoFiles& files;
  UndoTerminal& terminal;
  std::function<Duration()> elapsed;  // Since any fixed moment.
  std::function<void(Duration)> pause;
};

}  // namespace lockstep::restore
