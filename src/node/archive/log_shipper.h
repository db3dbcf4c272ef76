// LogShipper appends applied entries to a history, on a leader or on any other node. Objects are
// uploaded strictly in order, so a crash leaves no hole. The next object is read and encoded while
// one is being uploaded, so it holds at most two. Event-loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/archive/context.h"
#include "node/archive/settings_record.h"

namespace lockstep::node {

class LogShipper {
 public:
  enum class Break : std::uint8_t {
    none,
    compacted,       // The log no longer has the next entry.
    other_database,  // The history ends with another database than this cluster had.
  };

  // The history ends at `archived` with `state`. `tail_time` is the time of its last object, if
  // any.
  LogShipper(ArchiveContext& context, std::string history, LogIndex archived, ArchivedState state,
             std::optional<WallTime> tail_time);

  // Uploads the entries up to `index`, and retries after a failure.
  void ship_through(LogIndex index);

  [[nodiscard]] const std::string& history() const { return history_; }
  [[nodiscard]] LogIndex archived() const { return archived_; }
  [[nodiscard]] LogIndex goal() const { return goal_; }
  // Why the history cannot be continued, once all that could be uploaded is.
  [[nodiscard]] Break broken() const { return encoded_.empty() ? break_ : Break::none; }
  [[nodiscard]] const std::string& error() const {
    return upload_.error().empty() ? encoding_.error() : upload_.error();
  }
  void check_invariants() const;

 private:
  struct Encoded {
    ObjectName name;
    std::shared_ptr<const std::string> bytes;  // It is null if the entries do not fit the state.
    ArchivedState state;
    SettingsRecord record = {};
  };
  static Result<Encoded> encode(ObjectName name, ArchivedState state,
                                const std::vector<raft::Entry>& entries,
                                const std::vector<WallTime>& times);
  void advance();
  void encode_next();
  void follow_settings(LogIndex first);
  void start_encoding(const ObjectName& name, std::vector<raft::Entry> entries,
                      const std::vector<WallTime>& times);
  void upload_next();

  ArchiveContext& context_;
  const std::string history_;
  std::uint64_t writer_;                  // It changes with the settings.
  std::optional<SettingsRecord> record_;  // That of `writer_`, from its first object on.
  std::optional<SettingsRecord> stored_record_;
  // Where the history ended at first, until a page entry has shown that this log continues it.
  std::optional<LogIndex> unchecked_end_;
  LogIndex goal_;
  LogIndex archived_;
  LogIndex encoded_through_;
  ArchivedState state_;           // At `encoded_through_`.
  std::optional<WallTime> time_;  // At `encoded_through_`.
  std::deque<Encoded> encoded_;   // The first is being uploaded.
  Break break_ = Break::none;
  ArchiveJob encoding_;
  ArchiveJob upload_;
};

}  // namespace lockstep::node
