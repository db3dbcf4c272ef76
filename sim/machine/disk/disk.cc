#include "sim/machine/disk/disk.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/check.h"
#include "sim/machine/disk/disk_state.h"

namespace lockstep::sim {
namespace {

bool is_legal_name(std::string_view name) {
  constexpr std::string_view kLetters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-";
  return !name.empty() && name.find_first_not_of(kLetters) == std::string_view::npos;
}

std::unexpected<Error> full_disk() {
  return fail(Errc::no_space, "no space left on the simulated disk");
}

std::unexpected<Error> folder_error() {
  return fail(Errc::io, "simulated directory error");
}

std::unexpected<Error> dead_disk() {
  return fail(Errc::io, "the process is dead");
}

}  // namespace

std::uint64_t SimDisk::State::used() const {
  std::uint64_t bytes = 0;
  for (const auto& [name, file] : folder) bytes += file->size();
  return bytes;
}

bool SimDisk::State::has_room(const FileImage& file, std::uint64_t size) const {
  if (size <= file.size()) return true;
  if (full || capacity == kUnbounded) return !full;
  return used() + (size - file.size()) <= capacity;
}

Status SimDisk::State::write(FileImage& file, std::uint64_t offset, std::string_view bytes) {
  if (!begin()) return dead_disk();
  const bool no_room = !bytes.empty() && (!has_room(file, offset + bytes.size()) ||
                                          is_full_for(Refusal::full_overwrite));
  if (failing_writes > 0 || no_room) {
    // A part of it may have arrived, and a full disk may have had a little room left.
    const bool partly = rng.chance(1, 2);
    const auto part = bytes.substr(0, partly && !bytes.empty() ? rng.below(bytes.size()) : 0);
    tell(failing_writes > 0 ? "write failed" : "no room", file.name(), offset, part);
    file.write(offset, part);
    if (failing_writes == 0) return full_disk();
    --failing_writes;
    return fail(Errc::io, "simulated write error");
  }
  tell("write", file.name(), offset, bytes);
  file.write(offset, bytes);
  return {};
}

Status SimDisk::State::sync(FileImage& file) {
  if (!begin()) return dead_disk();
  // The host reports ENOSPC from a sync as Errc::io, because the data may be gone.
  const bool no_room = full && full_for.has(Refusal::full_sync) && rng.chance(1, 8) &&
                       is_full_for(Refusal::full_sync);
  if (failing_syncs > 0 || no_room) {
    if (!no_room) --failing_syncs;
    tell("sync failed", file.name(), 0);
    file.sync_badly(rng);
    return fail(Errc::io, "simulated sync error");
  }
  tell("sync", file.name(), 0);
  file.sync();
  return {};
}

Status SimDisk::State::truncate(FileImage& file, std::uint64_t size) {
  if (!begin()) return dead_disk();
  if (!has_room(file, size)) {
    tell("no room", file.name(), size);
    return full_disk();
  }
  tell("truncate", file.name(), size);
  file.truncate(size);
  return {};
}

// Past this many the oldest would have reached the disk long ago.
constexpr std::size_t kFolderPendingMax = 1024;

void SimDisk::State::change_folder(FolderChange change, std::string_view name, FilePtr file) {
  folder_pending.push_back({change, std::string(name), std::move(file)});
  if (folder_pending.size() <= kFolderPendingMax) return;
  carry_out(folder_pending.front(), durable_folder);
  folder_pending.pop_front();
}

void SimDisk::State::lose_folder(Loss loss) {
  const std::uint64_t prefix = loss == Loss::prefix ? rng.below(folder_pending.size() + 1) : 0;
  for (std::size_t i = 0; i < folder_pending.size(); ++i) {
    const bool kept = loss == Loss::all      ? false
                      : loss == Loss::prefix ? i < prefix
                                             : rng.chance(1, 2);
    if (kept) carry_out(folder_pending[i], durable_folder);
  }
  folder_pending.clear();
  folder = durable_folder;
  for (const auto& [name, file] : folder) file->set_name(name);
}

namespace {

// A handle of one process; void once that process ended.
template <class DiskState>
class Handle final : public env::File {
 public:
  Handle(std::shared_ptr<DiskState> disk, FilePtr file)
      : disk_(std::move(disk)), file_(std::move(file)), process_(disk_->process) {}

  Result<std::size_t> read(std::uint64_t offset, std::span<char> into) override {
    disk_->begin_slowly();
    if (is_void()) return dead_disk();
    disk_->tell("read", file_->name(), offset);
    if (file_->is_damaged_at(offset, into.size())) disk_->damage_was_read = true;
    if (!file_->is_readable(offset, into.size())) {
      disk_->refuse(Refusal::read);
      return fail(Errc::corrupt, "read " + file_->name() + ": simulated read error");
    }
    return file_->read(offset, into);
  }
  Result<std::size_t> read_afresh(std::uint64_t offset, std::span<char> into) override {
    if (!is_void()) file_->forget_strays(offset, into.size());
    return read(offset, into);
  }
  Status write(std::uint64_t offset, std::string_view bytes) override {
    disk_->begin_slowly();
    if (is_void()) return dead_disk();
    return disk_->write(*file_, offset, bytes);
  }
  Status sync() override {
    disk_->begin_slowly();
    if (is_void()) return dead_disk();
    return disk_->sync(*file_);
  }
  Status truncate(std::uint64_t size) override {
    disk_->begin_slowly();
    if (is_void()) return dead_disk();
    return disk_->truncate(*file_, size);
  }
  Result<std::uint64_t> size() override {
    if (is_void()) return dead_disk();
    return file_->size();
  }

 private:
  [[nodiscard]] bool is_void() const { return process_ != disk_->process || disk_->dead(); }
  std::shared_ptr<DiskState> disk_;
  FilePtr file_;
  std::uint64_t process_;
};

}  // namespace

SimDisk::SimDisk(Rng rng) : state_(std::make_shared<State>(rng)) {}
SimDisk::~SimDisk() = default;

Result<std::unique_ptr<env::File>> SimDisk::open(std::string_view name, env::OpenMode mode) {
  CHECK(is_legal_name(name));
  state_->begin_slowly();
  if (state_->dead()) return dead_disk();
  auto found = state_->folder.find(name);
  if (found == state_->folder.end()) {
    if (mode == env::OpenMode::existing) return fail(Errc::not_found, std::string(name));
    if (!state_->begin()) return dead_disk();
    if (state_->is_full_for(Refusal::full_create)) return full_disk();
    state_->tell("create", name, 0);
    auto file = std::make_shared<FileImage>(std::string(name));
    state_->change_folder(FolderChange::create, name, file);
    found = state_->folder.emplace(name, std::move(file)).first;
  }
  return std::make_unique<Handle<State>>(state_, found->second);
}

Status SimDisk::remove(std::string_view name) {
  state_->begin_slowly();
  if (!state_->begin()) return dead_disk();
  const auto found = state_->folder.find(name);
  if (found == state_->folder.end()) return fail(Errc::not_found, std::string(name));
  state_->tell("remove", name, 0);
  state_->change_folder(FolderChange::remove, name, found->second);
  state_->folder.erase(found);
  return {};
}

Status SimDisk::rename(std::string_view from, std::string_view to) {
  CHECK(is_legal_name(to));
  state_->begin_slowly();
  if (!state_->begin()) return dead_disk();
  const auto found = state_->folder.find(from);
  if (found == state_->folder.end()) return fail(Errc::not_found, std::string(from));
  if (state_->folder_fails(Refusal::rename, "rename failed")) return folder_error();
  if (state_->is_full_for(Refusal::full_rename)) return full_disk();
  state_->tell("rename", from, 0, to);
  if (from == to) return {};
  FilePtr file = found->second;
  file->set_name(std::string(to));
  state_->change_folder(FolderChange::rename, to, file);
  state_->folder.erase(found);
  state_->folder.insert_or_assign(std::string(to), std::move(file));
  return {};
}

Status SimDisk::sync_dir() {
  state_->begin_slowly();
  if (!state_->begin()) return dead_disk();
  if (state_->folder_fails(Refusal::sync_dir, "sync_dir failed")) return folder_error();
  if (state_->is_full_for(Refusal::full_sync_dir)) {
    state_->tell("sync_dir failed", "", 0);
    return folder_error();
  }
  state_->tell("sync_dir", "", 0);
  for (const auto& operation : state_->folder_pending) carry_out(operation, state_->durable_folder);
  state_->folder_pending.clear();
  return {};
}

Result<std::vector<std::string>> SimDisk::list() {
  if (state_->dead()) return dead_disk();
  if (state_->folder_fails(Refusal::list, "list failed")) return folder_error();
  return names();
}

std::vector<std::string> SimDisk::names() const {
  std::vector<std::string> names;
  for (const auto& [name, file] : state_->folder) names.push_back(name);
  return names;
}

std::optional<env::Disk::Space> SimDisk::space() {
  const std::uint64_t used = state_->full ? state_->capacity : state_->used();
  return Space{.free_bytes = state_->capacity - std::min(state_->capacity, used),
               .total_bytes = state_->capacity};
}

void SimDisk::observe(Observer observer) {
  state_->observer = std::move(observer);
}
void SimDisk::before_each(std::function<void()> task) {
  state_->before_each = std::move(task);
}
void SimDisk::crash_after(std::optional<std::uint64_t> operations) {
  state_->budget = operations;
}
bool SimDisk::dead() const {
  return state_->dead();
}
std::uint64_t SimDisk::operations() const {
  return state_->operations;
}

void SimDisk::kill_process() {
  state_->tell("kill_process", "", 0);
  state_->end_process();
}

bool SimDisk::lose_power(Loss loss) {
  state_->tell("lose_power", "", static_cast<std::uint64_t>(loss));
  state_->end_process();
  bool any = !state_->folder_pending.empty();
  state_->lose_folder(loss);
  for (const auto& [name, file] : state_->folder)
    any = file->lose(loss, state_->rng, state_->garbling) || any;
  return any;
}

void SimDisk::fail_syncs(unsigned count) {
  state_->failing_syncs = count;
}
void SimDisk::fail_writes(unsigned count) {
  state_->failing_writes = count;
}
void SimDisk::set_capacity(std::uint64_t bytes) {
  state_->capacity = bytes;
  state_->tell_space();
}
void SimDisk::garble_overwrites(bool garbles) {
  state_->garbling.is_on = garbles;
}
std::uint64_t SimDisk::garbled() const {
  return state_->garbling.sectors;
}
std::uint64_t SimDisk::times_filled() const {
  return state_->times_filled;
}
void SimDisk::set_full(bool full, RefusalSet also) {
  if (full) ++state_->times_filled;
  state_->full = full;
  state_->full_for = also;
  state_->tell_space();
}
void SimDisk::watch_space(std::function<void(bool is_limited)> watcher) {
  state_->space_watcher = std::move(watcher);
}
void SimDisk::fail_folder(std::optional<Refusal> call) {
  state_->failing_call = call;
}
const Refusals& SimDisk::refusals() const {
  return state_->refusals;
}

// What stands there is nobody's doing from now on.
FileImage& SimDisk::State::tamper(std::string_view op, std::string_view name, std::uint64_t where) {
  const auto found = folder.find(name);
  CHECK(found != folder.end());
  tell(op, name, where);
  tampered_with = true;
  return *found->second;
}

void SimDisk::spoil(std::string_view name, std::uint64_t offset) {
  state_->tamper("spoil", name, offset).spoil(offset);
}
void SimDisk::flip_bit(std::string_view name, std::uint64_t offset, unsigned bit) {
  state_->tamper("flip_bit", name, offset * 8 + bit).flip_bit(offset, bit);
}
bool SimDisk::misplace(std::string_view name, std::uint64_t from, std::uint64_t to) {
  return state_->tamper("misplace", name, to).misplace(from, to);
}
bool SimDisk::lose_write(std::string_view name) {
  return state_->tamper("lose_write", name, 0).lose_write(state_->rng);
}

std::optional<std::string> SimDisk::contents(std::string_view name) const {
  const auto found = state_->folder.find(name);
  if (found == state_->folder.end()) return std::nullopt;
  std::string bytes(found->second->size(), '\0');
  CHECK(found->second->read(0, bytes) == bytes.size());
  return bytes;
}

std::uint64_t SimDisk::size_of(std::string_view name) const {
  const auto found = state_->folder.find(name);
  return found == state_->folder.end() ? 0 : found->second->size();
}

void SimDisk::copy_from(const SimDisk& other, std::string_view prefix) {
  // One file may stand in all three places, under different names.
  std::vector<std::pair<FilePtr, FilePtr>> copies;
  const auto copy_of = [&copies](const FilePtr& file) {
    for (const auto& [original, copy] : copies)
      if (original == file) return copy;
    return copies.emplace_back(file, std::make_shared<FileImage>(*file)).second;
  };
  for (const auto& [name, file] : other.state_->folder)
    if (name.starts_with(prefix)) state_->folder.emplace(name, copy_of(file));
  for (const auto& [name, file] : other.state_->durable_folder)
    if (name.starts_with(prefix)) state_->durable_folder.emplace(name, copy_of(file));
  for (const auto& [change, name, file] : other.state_->folder_pending)
    if (name.starts_with(prefix)) state_->folder_pending.push_back({change, name, copy_of(file)});
}

std::vector<std::string> SimDisk::unsynced() const {
  std::vector<std::string> names;
  for (const auto& [name, file] : state_->folder)
    if (!file->is_durable()) names.push_back(name);
  for (const FolderOperation& operation : state_->folder_pending) names.push_back(operation.name);
  return names;
}

bool SimDisk::tampered_with() const {
  return state_->tampered_with;
}

bool SimDisk::has_damage(std::string_view prefix) const {
  const auto is_damaged = [prefix](const auto& each) {
    return each.second->has_damage() && each.first.starts_with(prefix);
  };
  return std::ranges::any_of(state_->folder, is_damaged) ||
         std::ranges::any_of(state_->durable_folder, is_damaged) ||
         std::ranges::any_of(state_->folder_pending, [prefix](const FolderOperation& each) {
           return each.file->has_damage() && each.name.starts_with(prefix);
         });
}

bool SimDisk::take_damage_was_read() {
  return std::exchange(state_->damage_was_read, false);
}

std::vector<SimDisk::Place> SimDisk::wrong_bytes() const {
  std::vector<Place> places;
  for (const auto& [name, file] : state_->folder)
    for (const std::uint64_t offset : file->wrong_bytes()) places.emplace_back(name, offset);
  return places;
}

void SimDisk::wipe() {
  state_->tampered_with = false;
  state_->tell("wipe", "", 0, "");
  state_->folder_pending.clear();
  state_->folder.clear();
  state_->durable_folder.clear();
}

void SimDisk::put(std::string_view name, std::string bytes) {
  CHECK(is_legal_name(name));
  state_->tell("put", name, bytes.size(), bytes);
  state_->tampered_with = true;
  auto file = std::make_shared<FileImage>(std::string(name));
  file->write(0, bytes);
  file->sync();
  if (!bytes.empty()) file->note_damage({0, bytes.size(), false});
  std::erase_if(state_->folder_pending,
                [&](const FolderOperation& operation) { return operation.name == name; });
  state_->folder.insert_or_assign(std::string(name), file);
  state_->durable_folder.insert_or_assign(std::string(name), file);
}

}  // namespace lockstep::sim
