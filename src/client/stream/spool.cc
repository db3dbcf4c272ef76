#include "client/stream/spool.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <limits>
#include <utility>

#include "client/confinement.h"

namespace lockstep::client {
namespace {

constexpr std::size_t kSpoolBlockBytes = 4U << 20U;
constexpr std::size_t kLargeValueBytes = 64U << 10U;

bool is_large(const Row& row) {
  return std::ranges::any_of(
      row, [](const Value& each) { return each.bytes.size() >= kLargeValueBytes; });
}

std::string temporary_folder() {
  const char* const folder = std::getenv("TMPDIR");
  return folder != nullptr && *folder != '\0' ? folder : "/tmp";
}

std::unexpected<Error> cannot_spool(int error) {
  return fail(Errc::no_space, "cannot keep a large result in " + temporary_folder() + ": " +
                                  std::strerror(error) + "; set TMPDIR to a folder with space");
}

// Returns a file without a name, or -1 with errno. If a chroot or a change of user has hidden the
// folder, the file is in memory.
int open_spool_file() {
  std::string name = temporary_folder() + "/lockstep-rows.XXXXXX";
  if (const int made = ::mkostemp(name.data(), O_CLOEXEC); made >= 0) {
    (void)::unlink(name.c_str());
    return made;
  }
  const int error = errno;
  if (first_surroundings().has_other_root() || first_surroundings().has_other_user())
    return ::memfd_create("lockstep-rows", MFD_CLOEXEC);
  errno = error;
  return -1;
}

}  // namespace

Spool::File::~File() {
  descriptor = {};
  if (pin != nullptr) ::munmap(pin, 1);
}

Status Spool::add(const Row& row) {
  if (is_large(row)) {
    Row copy = row;
    return take(copy);
  }
  TRY(admit(row));
  const std::size_t start = tail_.size();
  append(row);
  digest_.add(std::string_view(tail_).substr(start));
  return {};
}

// A result often has a single large row, which is then never copied.
Status Spool::take(Row& row) {
  if (!is_large(row)) return add(row);
  TRY(admit(row));
  for (const Value& value : row) {
    if (value.bytes.size() > std::numeric_limits<std::uint32_t>::max())
      return fail(Errc::invalid, "a value exceeds 4 GiB");
    digest_.add(static_cast<std::uint64_t>(value.type));
    digest_.add(value.bytes);
  }
  large_row_ = std::exchange(row, {});
  return {};
}

// Checks the width of a new row, and makes room for it.
Status Spool::admit(const Row& row) {
  if (row.empty() || (width_ != 0 && row.size() != width_))
    return fail(Errc::invalid, "the rows of a result differ in width");
  width_ = row.size();
  if (!large_row_.empty()) append(std::exchange(large_row_, {}));
  return tail_.size() >= kSpoolBlockBytes ? write_block() : Status{};
}

// A value is stored as its type, its length and its bytes.
void Spool::append(const Row& row) {
  for (const Value& value : row) {
    const auto length = static_cast<std::uint32_t>(value.bytes.size());
    std::array<char, 1 + sizeof length> head{static_cast<char>(value.type)};
    std::memcpy(&head[1], &length, sizeof length);
    tail_.append(head.data(), head.size()).append(value.bytes);
  }
}

Status Spool::write_block() {
  if (!file_) {
    file_ = std::make_unique<File>();
    const int made = open_spool_file();
    if (made < 0) return cannot_spool(errno);
    file_->descriptor = Descriptor(made);
    void* const pin = ::mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE, file_->descriptor.number(), 0);
    if (pin != MAP_FAILED) file_->pin = pin;
  }
  if (!file_->descriptor.is_current()) return cannot_spool(EBADF);
  for (std::string_view rest = tail_; !rest.empty();) {
    const ssize_t written = ::write(file_->descriptor.number(), rest.data(), rest.size());
    if (written < 0 && errno != EINTR) return cannot_spool(errno);
    if (written > 0) rest.remove_prefix(static_cast<std::size_t>(written));
  }
  file_->block_sizes.push_back(tail_.size());
  tail_.clear();
  return {};
}

Status Spool::read_block() {
  if (!file_ || file_->blocks_read == file_->block_sizes.size()) {
    block_ = std::exchange(tail_, {});
    return {};
  }
  if (!file_->descriptor.is_current())
    return fail(Errc::io,
                "the program has closed the descriptor of the file that holds a large result. Read "
                "all rows before closing descriptors");
  std::string block(file_->block_sizes[file_->blocks_read], '\0');
  for (std::size_t filled = 0; filled < block.size();) {
    const ssize_t got = ::pread(file_->descriptor.number(), &block[filled], block.size() - filled,
                                static_cast<off_t>(file_->bytes_read + filled));
    if (got == 0 || (got < 0 && errno != EINTR))
      return fail(Errc::io, "cannot read a large result back from " + temporary_folder() + ": " +
                                std::strerror(got == 0 ? EIO : errno));
    if (got > 0) filled += static_cast<std::size_t>(got);
  }
  ++file_->blocks_read;
  file_->bytes_read += block.size();
  block_ = std::move(block);
  return {};
}

Result<bool> Spool::next(Row& row) {
  if (position_ == block_.size()) {
    TRY(read_block());
    position_ = 0;
  }
  if (block_.empty()) {
    if (large_row_.empty()) return false;
    row = std::exchange(large_row_, {});
    return true;
  }
  row.resize(width_);
  for (Value& value : row) {
    std::uint32_t length = 0;
    value.type = static_cast<Value::Type>(block_[position_]);
    std::memcpy(&length, &block_[position_ + 1], sizeof length);
    value.bytes.assign(block_, position_ + 1 + sizeof length, length);
    position_ += 1 + sizeof length + length;
  }
  return true;
}

}  // namespace lockstep::client
