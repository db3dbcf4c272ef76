// SimDisk: a disk in memory that forgets what a real one may forget. Every file is a durable image
// plus the ordered list of operations since its last sync; directory entries (create, remove,
// rename) are separate and need sync_dir(). A crash then keeps all pending operations (process
// kill), or loses a drawn part of them (power loss): all, a prefix, any subset of whole writes, or
// any subset of 512-byte or 4-KiB sectors, with size before data or data before size.
//
// One SimDisk belongs to one simulated machine and outlives the crashes of its process.
// Single-threaded. Every draw comes from its own generator; every operation is reported to the
// observer, for the trace hash.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "env/disk.h"

namespace lockstep::sim {

// What a power loss does to operations that were not synced.
enum class Loss { all, prefix, subset, torn_512, torn_4096 };

// What a disk refused, and how often: evidence that a fault struck.
enum class Refusal : std::uint8_t {
  read,  // a block that it cannot give
  full_overwrite,
  full_create,
  full_rename,
  full_sync,      // ENOSPC from a sync, as with delayed allocation or thin provisioning
  full_sync_dir,  // no room where none was needed so far
  rename,
  sync_dir,
  list,  // the folder fails
  count_
};
inline constexpr std::size_t kRefusals = static_cast<std::size_t>(Refusal::count_);
using Refusals = std::array<std::uint64_t, kRefusals>;

class RefusalSet {
 public:
  constexpr RefusalSet() = default;
  constexpr RefusalSet(std::initializer_list<Refusal> all) {
    for (const Refusal each : all) add(each);
  }
  constexpr void add(Refusal what) { bits_ |= 1u << static_cast<unsigned>(what); }
  [[nodiscard]] constexpr bool has(Refusal what) const {
    return (bits_ >> static_cast<unsigned>(what) & 1) != 0;
  }

 private:
  unsigned bits_ = 0;
};
// Where no block is ever overwritten (btrfs, ZFS).
inline constexpr RefusalSet kCopyOnWrite = {Refusal::full_overwrite, Refusal::full_create,
                                            Refusal::full_rename};

inline constexpr std::array<const char*, kRefusals> kRefusalNames = {
    "unreadable block",    "disk full on overwrite", "disk full on file creation",
    "disk full on rename", "disk full on sync",      "disk full on directory sync",
    "rename failed",       "directory sync failed",  "directory listing failed",
};

class SimDisk final : public env::Disk {
 public:
  // Called for every operation: its name ("write", "sync", ...), the file, offset (or size), and
  // the bytes written ("" if none).
  using Observer = std::function<void(std::string_view op, std::string_view file,
                                      std::uint64_t offset, std::string_view bytes)>;

  explicit SimDisk(Rng rng);
  ~SimDisk() override;

  Result<std::unique_ptr<env::File>> open(std::string_view name, env::OpenMode mode) override;
  Status remove(std::string_view name) override;
  Status rename(std::string_view from, std::string_view to) override;
  Status sync_dir() override;
  Result<std::vector<std::string>> list() override;
  std::optional<Space> space() override;

  void observe(Observer observer);
  // Called at the beginning of every operation, which may be long: others come meanwhile.
  void before_each(std::function<void()> task);

  // A crash inside a job: after `operations` more mutating operations (write, sync, truncate,
  // create, remove, rename, sync_dir) every later call fails with Errc::io and changes nothing,
  // until crash(). nullopt: no limit.
  void crash_after(std::optional<std::uint64_t> operations);
  // The budget of crash_after() is used up: the process on this disk is as good as dead.
  [[nodiscard]] bool dead() const;
  // Mutating operations so far.
  [[nodiscard]] std::uint64_t operations() const;

  // The process ends: all its handles are void (calls on them fail). Pending operations survive.
  void kill_process();
  // The machine loses power: as kill_process(), and pending operations are lost as `loss` says.
  // False: there were none.
  bool lose_power(Loss loss);
  // Whether a write that is torn may leave neither the old bytes nor the new ones; at first it may.
  void garble_overwrites(bool garbles);
  // Sectors that it has left so.
  [[nodiscard]] std::uint64_t garbled() const;

  // The next `count` syncs fail with Errc::io after losing (or, by draw, keeping) the pending
  // operations of that file; a later sync succeeds whatever was lost, as Linux may (faults.md 1.2).
  void fail_syncs(unsigned count);
  // The next `count` writes fail with Errc::io.
  void fail_writes(unsigned count);
  // All files together take at most so many bytes; kUnbounded, at first: more than anybody needs.
  // What would grow a file beyond that fails with Errc::no_space.
  static constexpr std::uint64_t kUnbounded = std::uint64_t{1} << 40;
  void set_capacity(std::uint64_t bytes);
  // While true, operations that grow a file fail with Errc::no_space, and `also` those; a
  // sync of the folder with Errc::io, as any sync that fails.
  void set_full(bool full, RefusalSet also = {});
  // `watcher` learns from each call of set_full() and set_capacity() whether space is now limited.
  void watch_space(std::function<void(bool is_limited)> watcher);
  // How often set_full() has filled the disk.
  [[nodiscard]] std::uint64_t times_filled() const;
  // The next such call (rename, sync_dir or list) fails with Errc::io and changes nothing; nullopt:
  // none does.
  void fail_folder(std::optional<Refusal> call);
  // The 4 KiB there cannot be read (Errc::corrupt) until something is written to them.
  void spoil(std::string_view name, std::uint64_t offset);
  [[nodiscard]] const Refusals& refusals() const;
  // Bit rot at rest: flips one bit of the current and the durable image. Precondition: the byte
  // exists.
  void flip_bit(std::string_view name, std::uint64_t offset, unsigned bit);

  // Writes that went wrong without a word. One that was meant for the block of `from` went to that
  // of `to`; one that was synced never came to the disk. False: that would make no difference. The
  // file exists.
  bool misplace(std::string_view name, std::uint64_t from, std::uint64_t to);
  bool lose_write(std::string_view name);

  // The disk is replaced by an empty one. Precondition: no process uses it.
  void wipe();

  // This disk, which is empty, gets the files of `other` whose names begin so, as durable or not as
  // they are there.
  void copy_from(const SimDisk& other, std::string_view prefix = {});
  // The names of files that a power loss may change, and then one for each change of the folder
  // that it may undo.
  [[nodiscard]] std::vector<std::string> unsynced() const;

  // All names, for oracles and tests: never fails.
  [[nodiscard]] std::vector<std::string> names() const;
  // Current contents as a process would read them; nullopt if absent. For oracles and tests.
  [[nodiscard]] std::optional<std::string> contents(std::string_view name) const;
  // The length of contents(), or 0 if the file is absent.
  [[nodiscard]] std::uint64_t size_of(std::string_view name) const;
  // Replaces the durable and current contents (creates the file). For tests.
  void put(std::string_view name, std::string bytes);
  // Somebody flipped, spoilt or put something since the disk was new: what a process finds need not
  // be what any wrote.
  [[nodiscard]] bool tampered_with() const;
  // Whether a file whose name starts with `prefix` still has such bytes, or may have them again
  // after a power loss.
  [[nodiscard]] bool has_damage(std::string_view prefix = {}) const;
  // Whether a process has read such bytes since the previous call.
  bool take_damage_was_read();
  // The files and offsets of the flipped bytes and unreadable blocks that a read would meet now.
  using Place = std::pair<std::string, std::uint64_t>;
  [[nodiscard]] std::vector<Place> wrong_bytes() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace lockstep::sim
