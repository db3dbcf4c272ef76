// Any bytes as page entries: the applier accepts exactly those that a simple model accepts, ends
// with the model's pages, and changes nothing when it refuses one.
//
// The input is a sequence of records: a control byte, a u32 length and a payload of that length.
// Bit 0 of the control byte corrects the payload's two hashes, without which hardly any entry would
// fit. Bit 1 starts a new term first. The number of applied entries is printed at the end.
#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/codec.h"
#include "sim/machine/disk/disk.h"
#include "sql/checksum/page_hash.h"
#include "sql/database.h"
#include "wire/attempt.h"
#include "wire/page_entry.h"

namespace lockstep {
namespace {

using Pages = std::vector<wire::Page>;

constexpr int kRecordsMax = 16;
constexpr std::size_t kPayloadBytesMax = 8192;
constexpr std::size_t kHashesAt = 6;

std::uint64_t entries_applied = 0;

std::uint64_t hash_of(const Pages& pages) {
  std::uint64_t sum = 0;
  std::uint32_t number = 0;
  for (const wire::Page& page : pages) sum += sql::page_hash(++number, page);
  return sum;
}

std::optional<Pages> patched(Pages pages, const wire::PageEntry& entry) {
  if (pages.size() > entry.header.pages) pages.resize(entry.header.pages);
  for (const auto& [number, diff] : entry.changes) {
    if (number == pages.size() + 1) pages.emplace_back();
    if (number > pages.size() || !wire::apply_diff(diff, pages[number - 1])) return std::nullopt;
  }
  if (pages.size() != entry.header.pages) return std::nullopt;
  return pages;
}

class Follower {
 public:
  Follower() : database_(sql::Database::open(disk_, {.cache_pages = 2}).value()) {
    CHECK(database_->checkpoint(sql::Checkpoint::restart_wal));
    const std::string file = disk_.contents(sql::kMainName).value_or("");
    for (std::size_t at = 0; at < file.size(); at += wire::kPageSize)
      file.copy(committed_.emplace_back().data(), wire::kPageSize, at);
  }

  void start_term() {
    ++term_.value;
    run_.reset();
    CHECK(apply(raft::EntryKind::noop, ""));
  }

  void receive(std::string payload, bool corrects_hashes) {
    const std::string_view receipts = wire::receipts_in(payload);
    CHECK(receipts.starts_with(wire::encode_receipts(wire::decode_receipts(receipts))));
    const bool fits = apply_to_model(payload, corrects_hashes);
    const sql::DatabaseStatus before = database_->status();
    const auto applied = apply(raft::EntryKind::pages, std::move(payload));
    CHECK(applied.has_value() == fits);
    CHECK(fits || applied.error().code == Errc::diverged);
    const sql::DatabaseStatus after = database_->status();
    CHECK(after.applied == before.applied + (fits ? 1 : 0));
    CHECK((fits && !run_) || after.hash == before.hash);
    CHECK(after.pages == committed_.size());
    // The applier has verified the model's hash, and this verifies the pages on disk against it.
    CHECK(database_->counted_hash() == after.hash);
    entries_applied += fits ? 1 : 0;
  }

 private:
  Result<std::size_t> apply(raft::EntryKind kind, std::string payload) {
    const raft::Entry entry{.term = term_,
                            .index = database_->status().applied.next(),
                            .kind = kind,
                            .payload = Blob(std::move(payload))};
    return database_->apply({&entry, 1});
  }

  bool apply_to_model(std::string& payload, bool corrects_hashes) {
    const auto entry = wire::decode_page_entry(payload);
    if (!entry) return false;
    const wire::PageEntryHeader header = entry->header;
    if (header.begins) run_.reset();
    if (!header.begins && !run_) return false;
    const Pages before = header.from_scratch ? Pages() : run_.value_or(committed_);
    std::optional<Pages> after = patched(before, *entry);
    if (!after) return false;
    Encoder hashes;
    hashes.u64(hash_of(before));
    hashes.u64(hash_of(*after));
    if (corrects_hashes) payload.replace(kHashesAt, hashes.size(), hashes.view());
    if (payload.substr(kHashesAt, hashes.size()) != hashes.view()) return false;
    if (header.commits) committed_ = *std::exchange(after, std::nullopt);
    run_ = std::move(after);
    return true;
  }

  sim::SimDisk disk_{Rng(1)};
  const std::unique_ptr<sql::Database> database_;
  Term term_{1};
  Pages committed_;
  std::optional<Pages> run_;  // After the entries of an unfinished run.
};

}  // namespace
}  // namespace lockstep

extern "C" int LLVMFuzzerInitialize(int* /*argc*/, char*** /*argv*/) {
  return std::atexit(
      [] { std::fprintf(stderr, "stat::told_applied: %" PRIu64 "\n", lockstep::entries_applied); });
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace lockstep;
  Follower follower;
  Decoder in(std::string_view(reinterpret_cast<const char*>(data), size));
  for (int i = 0; i < kRecordsMax && in.ok() && !in.at_end(); ++i) {
    const unsigned control = in.u8();
    const std::size_t length = in.u32() % kPayloadBytesMax;
    if ((control & 2U) != 0) follower.start_term();
    follower.receive(std::string(in.bytes(std::min(length, in.remaining()))), (control & 1U) != 0);
  }
  return 0;
}
