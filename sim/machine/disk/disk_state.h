// What a simulated disk (sim/machine/disk/disk.h) knows: its files, the operations that are not
// durable yet, and what is to fail next. Only disk.cc uses it.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string_view>

#include "base/rng.h"
#include "sim/machine/disk/disk.h"
#include "sim/machine/disk/disk_folder.h"

namespace lockstep::sim {

struct SimDisk::State {
  explicit State(Rng r) : rng(r) {}

  void tell(std::string_view op, std::string_view file, std::uint64_t offset,
            std::string_view bytes = {}) const {
    if (observer) observer(op, file, offset, bytes);
  }
  void tell_space() const {
    if (space_watcher) space_watcher(full || capacity < kUnbounded);
  }
  void begin_slowly() const {
    if (before_each) before_each();
  }
  [[nodiscard]] bool dead() const { return budget && *budget == 0; }
  // Counts one mutating operation; false if the process is dead.
  bool begin() {
    if (dead()) return false;
    if (budget) --*budget;
    ++operations;
    return true;
  }
  void end_process() {
    ++process;
    budget.reset();
  }
  void refuse(Refusal what) { ++refusals[static_cast<std::size_t>(what)]; }
  // No room for a name, or for other bytes where some stand.
  bool is_full_for(Refusal what) {
    const bool refuses = full && full_for.has(what);
    if (refuses) refuse(what);
    return refuses;
  }
  bool folder_fails(Refusal call, std::string_view op) {
    if (failing_call != call) return false;
    failing_call.reset();
    refuse(call);
    tell(op, "", 0);
    return true;
  }
  Status write(FileImage& file, std::uint64_t offset, std::string_view bytes);
  Status sync(FileImage& file);
  Status truncate(FileImage& file, std::uint64_t size);
  void change_folder(FolderChange change, std::string_view name, FilePtr file);
  void lose_folder(Loss loss);
  FileImage& tamper(std::string_view op, std::string_view name, std::uint64_t where);
  [[nodiscard]] std::uint64_t used() const;
  [[nodiscard]] bool has_room(const FileImage& file, std::uint64_t size) const;

  Rng rng;
  Observer observer;
  std::function<void()> before_each;
  std::function<void(bool is_limited)> space_watcher;
  Folder folder;          // what the process sees
  Folder durable_folder;  // what a power loss leaves if it takes all of folder_pending
  std::deque<FolderOperation> folder_pending;
  std::optional<std::uint64_t> budget;
  std::uint64_t operations = 0;
  std::uint64_t process = 0;  // handles of an earlier process are void
  unsigned failing_syncs = 0;
  unsigned failing_writes = 0;
  bool full = false;
  std::uint64_t times_filled = 0;
  bool tampered_with = false;
  bool damage_was_read = false;
  RefusalSet full_for;
  Garbling garbling;
  std::optional<Refusal> failing_call;
  Refusals refusals{};
  std::uint64_t capacity = kUnbounded;
};

}  // namespace lockstep::sim
