#include "sql/pages/wal_writer.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/instruments.h"
#include "sql/checksum/wal_format.h"

namespace lockstep::sql {
namespace {

constexpr std::uint32_t kWalVersion = 3'007'000;
constexpr Tunable<std::size_t> kWalWriteBytes{"wal_write_bytes", std::size_t{256} << 10U};
// A WAL that a large transaction has grown beyond this size is cut when it restarts.
constexpr Tunable<std::uint64_t> kWalKeptBytes{"wal_kept_bytes", std::uint64_t{256} << 20U};

// The layout of the wal-index, in 32-bit words. Region 0 starts with two copies of the header and
// the checkpoint information. Every region then has the page of each frame, and a hash table.
constexpr std::size_t kHeaderWords = 12;
constexpr std::size_t kBackfilledAt = 24;
constexpr std::size_t kReadMarksAt = 25;
constexpr std::size_t kBackfillAttemptedAt = 32;
constexpr std::uint32_t kPreambleWords = 34;
constexpr std::uint32_t kFramesPerRegion = 4096;
constexpr std::uint32_t kHashSlots = 8192;
constexpr std::uint32_t kHashFactor = 383;
constexpr std::uint32_t kReadMarkUnused = 0xffffffff;

// Lock slots. Readers in slots from kFirstWalReader on use the WAL.
constexpr int kWriteLock = 0;
constexpr int kFirstWalReader = 4;
constexpr int kWalReaders = LockTable::kSlots - kFirstWalReader;

// Readers access the wal-index without a lock, as they do beside SQLite's own writer.
template <class Word>
void store_shared(Word* at, Word value) {
  __atomic_store_n(at, value, __ATOMIC_RELAXED);
}

// SQLite reads the header with memcmp() and validates it afterwards. Its own writer is hidden from
// the thread sanitizer in the same way.
__attribute__((no_sanitize("thread"))) void store_header_word(volatile std::uint32_t* at,
                                                              std::uint32_t value) {
  *at = value;
}

template <class Word>
Word load_shared(const Word* at) {
  return __atomic_load_n(at, __ATOMIC_RELAXED);
}

void append_big32(std::uint32_t value, std::string& out) {
  const std::uint32_t swapped = std::byteswap(value);
  out.append(reinterpret_cast<const char*>(&swapped), sizeof swapped);
}

}  // namespace

WalWriter::WalWriter(DatabaseFiles& files, std::unique_ptr<env::File> wal, std::uint64_t seed)
    : files_(files), wal_(std::move(wal)), salts_(Rng(seed).derive("wal salts")) {
  static_assert(sizeof(IndexHeader) == kHeaderWords * sizeof(std::uint32_t));
  std::memcpy(&header_, region(0), sizeof header_);
  CHECK(header_.is_initialized == 1 && header_.version == kWalVersion);
  file_bytes_ = wal_bytes(header_.frames, kPageBytes);
  discard();
}

WalWriter::~WalWriter() {
  files_.locks().unmap(locks_);
}

std::uint32_t* WalWriter::region(std::size_t number) {
  return static_cast<std::uint32_t*>(files_.locks().map(locks_, number, true));
}

bool WalWriter::restart() {
  if (header_.frames == 0 || !staged_.empty()) return false;
  std::uint32_t* const words = region(0);
  if (load_shared(words + kBackfilledAt) != header_.frames || !files_.guard().admits_wal_restart())
    return false;
  if (!files_.locks().lock_slots(locks_, kFirstWalReader, kWalReaders, true)) return false;
  header_.frames = 0;
  write_header();
  store_shared(words + kBackfilledAt, 0U);
  store_shared(words + kBackfillAttemptedAt, 0U);
  for (int reader = 1; reader <= kWalReaders; ++reader)
    store_shared(words + kReadMarksAt + reader, reader == 1 ? 0U : kReadMarkUnused);
  files_.locks().unlock_slots(locks_, kFirstWalReader, kWalReaders);
  return true;
}

// New salts make every frame that is left in the file invalid.
Status WalWriter::begin_file(std::string& out, WalSum& sum) {
  if (file_bytes_ > kWalKeptBytes()) {
    TRY(wal_->truncate(kWalKeptBytes()));
    file_bytes_ = kWalKeptBytes();
  }
  header_.salts = std::bit_cast<std::array<char, 8>>(salts_.next());
  header_.is_big_endian = 0;
  for (const std::uint32_t word : {kWalMagic, kWalVersion, kPageBytes, 0U}) append_big32(word, out);
  out.append(header_.salts.data(), header_.salts.size());
  sum = WalSum(false);
  sum.add(out.data(), out.size());
  for (const std::uint32_t word : sum.words()) append_big32(word, out);
  return {};
}

Status WalWriter::stage(const PageMap& pages, std::uint32_t commit_pages) {
  CHECK(!pages.empty());
  const std::uint64_t frames = header_.frames + staged_.size();
  std::uint64_t offset = wal_bytes(frames, kPageBytes);
  WalSum sum = sum_;
  buffer_.clear();
  if (frames == 0) TRY(begin_file(buffer_, sum));
  std::size_t left = pages.size();
  for (const auto& [number, page] : pages) {
    const std::size_t begin = buffer_.size();
    append_big32(number, buffer_);
    append_big32(--left == 0 ? commit_pages : 0, buffer_);
    sum.add(buffer_.data() + begin, buffer_.size() - begin);
    sum.add(page.data(), page.size());
    buffer_.append(header_.salts.data(), header_.salts.size());
    for (const std::uint32_t word : sum.words()) append_big32(word, buffer_);
    buffer_ += bytes_of(page);
    if (left > 0 && buffer_.size() < kWalWriteBytes()) continue;
    TRY(wal_->write(offset, buffer_));
    offset += buffer_.size();
    file_bytes_ = std::max(file_bytes_, offset);
    buffer_.clear();
  }
  for (const auto& [number, page] : pages) staged_.push_back(number);
  sum_ = sum;
  return {};
}

void WalWriter::index(std::uint32_t frame, std::uint32_t page) {
  const std::uint32_t position = frame - 1 + kPreambleWords;
  const std::uint32_t number = position / kFramesPerRegion;
  const std::uint32_t preamble = number == 0 ? kPreambleWords : 0;
  const std::uint32_t slot = position % kFramesPerRegion - preamble;
  std::uint32_t* const words = region(number);
  // No reader looks at a region before its first frame is published.
  if (slot == 0) std::memset(words + preamble, 0, LockTable::kRegionBytes - preamble * sizeof page);
  auto* const table = reinterpret_cast<std::uint16_t*>(words + kFramesPerRegion);
  std::uint32_t key = page * kHashFactor % kHashSlots;
  while (table[key] != 0) key = (key + 1) % kHashSlots;
  store_shared(words + preamble + slot, page);
  store_shared(table + key, static_cast<std::uint16_t>(slot + 1));
}

void WalWriter::publish(std::uint32_t commit_pages) {
  CHECK(!staged_.empty());
  for (const std::uint32_t page : staged_) index(++header_.frames, page);
  header_.pages = commit_pages;
  header_.page_bytes = kPageBytes;
  header_.frame_sum = sum_.words();
  write_header();
  discard();
}

void WalWriter::discard() {
  constexpr std::size_t kKeptCapacity = 4096;
  staged_.clear();
  if (staged_.capacity() > kKeptCapacity) staged_.shrink_to_fit();
  sum_ = WalSum(header_.is_big_endian != 0, header_.frame_sum);
}

// A reader that finds the two copies unequal takes the write lock and looks again.
void WalWriter::write_header() {
  ++header_.change;
  WalSum sum(false);
  sum.add(reinterpret_cast<const char*>(&header_), offsetof(IndexHeader, own_sum));
  header_.own_sum = sum.words();
  const auto source = std::bit_cast<std::array<std::uint32_t, kHeaderWords>>(header_);
  std::uint32_t* const words = region(0);
  LockTable& locks = files_.locks();
  while (!locks.lock_slots(locks_, kWriteLock, 1, true)) pause_lane(microseconds(10));
  for (std::uint32_t* const copy : {words + kHeaderWords, words}) {
    locks.barrier();
    for (std::size_t i = 0; i < kHeaderWords; ++i) store_header_word(copy + i, source.at(i));
  }
  locks.unlock_slots(locks_, kWriteLock, 1);
}

}  // namespace lockstep::sql
