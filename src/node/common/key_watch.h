// KeyWatch reads the key file of an encrypted store every second, so that a rotation takes effect
// at once. KeyReport tells the operator which keys the stored objects need. Event-loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "base/time.h"
#include "env/object_store.h"
#include "node/common/lifeline.h"

namespace lockstep::node {

struct KeyReport {
  env::KeyIds file = {};
  std::set<std::string> used = {};  // The IDs that stored objects were seen to have.
  bool is_complete = false;         // The store has been searched for others.

  // The used keys and the one that encrypts, without those that were declared lost.
  [[nodiscard]] std::vector<std::string> needed() const;
  // The needed keys that the file lacks.
  [[nodiscard]] std::vector<std::string> missing() const;
  // It is empty if no key is missing. `objects` is the subject of its sentence, in the plural.
  [[nodiscard]] std::string warning(std::string_view objects) const;
};

class KeyWatch {
 public:
  // The references outlive this object, and `module` is a literal. `key` is what the log names.
  KeyWatch(env::StoreWorkers& workers, LogSink& log, std::string_view module,
           const std::string& key)
      : workers_(workers), log_(log), module_(module), target_(workers.describe(key)) {}

  // Starts a read if one is due. A store without a key file is asked only once.
  void tick(TimePoint now);
  // A node that does not lead calls this after tick(). Every minute, and after a change of the
  // file,
  // it lets `find` examine an object that has the leader's key.
  void compare_with_leader(TimePoint now,
                           const std::function<Result<env::ObjectInfo>(env::ObjectStore&)>& find);
  [[nodiscard]] KeyReport follower_report() const {
    return {.file = file_.value_or(env::KeyIds{}), .used = leaders_key_};
  }
  // The last content that could be read.
  [[nodiscard]] const std::optional<env::KeyIds>& file() const { return file_; }
  [[nodiscard]] bool is_encrypted() const { return file_ && !file_->held.empty(); }
  // The ID of the key that encrypts, or "".
  [[nodiscard]] std::string current() const { return is_encrypted() ? file_->held.front() : ""; }
  // How often the content has changed after the first read.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  // Logs, once for each key, that objects now get another key than earlier ones did.
  void report_new_key();

 private:
  void note(env::KeyIds found);

  env::StoreWorkers& workers_;
  LogSink& log_;
  const std::string_view module_;
  const std::string target_;
  std::optional<env::KeyIds> file_;
  std::uint64_t changes_ = 0;
  std::string reported_;
  TimePoint due_;
  bool is_reading_ = false;
  std::set<std::string> leaders_key_;  // It is empty while that is unknown.
  TimePoint comparison_due_;
  bool is_comparing_ = false;
  Lifeline life_;
};

// Adds a sentence to the warning of a status.
void add_warning(std::string& warning, const std::string& sentence);

}  // namespace lockstep::node
