#include "restore/archive/restore_replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "sql/checksum/page_hash.h"
#include "wire/attempt.h"

namespace lockstep::restore {
namespace {

constexpr Tunable<std::uint64_t> kBufferedRunBytesMax{"restore_buffered_transaction_bytes",
                                                      4U << 20U};

std::uint64_t offset_of(std::uint32_t page) {
  return std::uint64_t{page - 1} * wire::kPageSize;
}

}  // namespace

Status Replay::copy_base(const node::ObjectName& base) {
  CHECK(!is_usable_);
  const auto parts = history_.parts_of(base);
  if (!parts) return fail(Errc::corrupt, parts.error().text);
  TRY_ASSIGN(const node::ArchivedLog start, reader_.read_log(base));
  at_ = {.index = base.first, .time = base.time, .state = start.state, .history = base.history};
  TRY(out_.truncate(0));
  std::uint64_t offset = 0;
  std::size_t announced = 1;
  for (std::size_t i = 0; i < parts->size(); ++i) {
    TRY(reader_.report({.phase = "copying the base", .done = i, .total = parts->size()}));
    for (; announced < std::min(parts->size(), i + kReadAhead); ++announced)
      reader_.expect((*parts)[announced]);
    TRY_ASSIGN(const std::string pages, read_part(base, (*parts)[i]));
    TRY(out_.write(offset, pages));
    offset += pages.size();
  }
  file_pages_ = start.state.pages;
  is_usable_ = offset == std::uint64_t{file_pages_} * wire::kPageSize;
  if (is_usable_) return {};
  return fail(Errc::corrupt, fmt::format("the parts of the base {} do not add up to {} pages",
                                         to_string(base), file_pages_));
}

// A part exists twice if a new leader has resumed the base.
Result<std::string> Replay::read_part(const node::ObjectName& base, const node::ObjectName& part) {
  auto pages = reader_.read_body(part);
  for (const node::ObjectName& copy : history_.parts) {
    if (pages || pages.error().code != Errc::corrupt) break;
    if (copy.writer == base.writer && copy.first == base.first && copy.part == part.part &&
        copy.last <= base.last)
      pages = reader_.read_body(copy);
  }
  return pages;
}

Status Replay::apply(const node::ArchivedEntry& entry) {
  CHECK(is_usable_);
  Status applied = apply_entry(entry);
  is_usable_ = applied.has_value();
  return applied;
}

Status Replay::apply_entry(const node::ArchivedEntry& entry) {
  at_.index = at_.index.next();
  at_.time = entry.time;
  if (std::exchange(at_.state.term, entry.term) != entry.term) run_.reset();
  if (entry.pages.size() == 0) return {};
  TRY_ASSIGN(const wire::PageEntry decoded, wire::decode_page_entry(entry.pages.view()));
  if (decoded.header.begins)
    run_ = Run{.transaction = {.first = at_.index,
                               .last = {},
                               .time = {},
                               .from_scratch = decoded.header.from_scratch}};
  if (!run_ || !at_.state.admits(decoded.header))
    return fail(Errc::corrupt,
                fmt::format("entry {} of history {} does not follow from the entries before it",
                            at_.index.value, history_.name));
  if (observer_ != nullptr)
    for (const wire::PageChange& change : decoded.changes)
      run_->transaction.pages.push_back(change.page);
  if (observer_ != nullptr)
    run_->transaction.requests = wire::request_count_in(wire::receipts_in(entry.pages.view()));
  if (decoded.header.commits) return commit(decoded);
  run_->bytes += entry.pages.size();
  if (run_->bytes <= kBufferedRunBytesMax())
    run_->entries.push_back(entry.pages);
  else
    run_->entries.clear();
  return LOCKSTEP_BUG(archive_run_restored) ? patch(decoded) : Status{};
}

Status Replay::commit(const wire::PageEntry& last) {
  ReplayedTransaction& transaction = run_->transaction;
  transaction.last = at_.index;
  transaction.time = at_.time;
  if (observer_ != nullptr) TRY(observer_->before(transaction));
  TRY(patch_earlier_entries());
  TRY(patch(last));
  at_.state.advance(last.header);
  if (observer_ != nullptr) TRY(observer_->after(transaction));
  run_.reset();
  return {};
}

Status Replay::patch_earlier_entries() {
  // The entries come either from memory or from the archive, and none is applied twice.
  CHECK(run_->entries.empty() || run_->bytes <= kBufferedRunBytesMax());
  for (const Blob& entry : run_->entries) TRY(patch(entry));
  if (run_->bytes <= kBufferedRunBytesMax()) return {};
  const LogIndex first = run_->transaction.first;
  LogCursor again(history_, reader_, first.prev(), at_.index.prev());
  for (LogIndex index = first; index < at_.index; index = index.next()) {
    TRY(reader_.report({.phase = "applying a large transaction",
                        .done = index - first,
                        .total = at_.index - first}));
    TRY_ASSIGN(const node::ArchivedEntry earlier, again.next());
    if (earlier.pages.size() > 0) TRY(patch(earlier.pages));
  }
  return {};
}

Status Replay::resize(std::uint32_t pages) {
  if (std::exchange(file_pages_, pages) == pages) return {};
  return out_.truncate(std::uint64_t{pages} * wire::kPageSize);
}

Status Replay::patch(const Blob& entry) {
  TRY_ASSIGN(const wire::PageEntry decoded, wire::decode_page_entry(entry.view()));
  return patch(decoded);
}

Status Replay::patch(const wire::PageEntry& entry) {
  if (entry.header.from_scratch) TRY(resize(0));
  TRY(resize(entry.header.pages));
  wire::Page page;
  for (const auto& [number, diff] : entry.changes) {
    if (number == 0 || number > file_pages_) return malformed();
    TRY(env::read_exactly(out_, offset_of(number), page));
    if (!wire::apply_diff(diff, page)) return malformed();
    TRY(out_.write(offset_of(number), sql::bytes_of(page)));
  }
  return {};
}

Status Replay::malformed() const {
  return fail(Errc::corrupt, fmt::format("the transaction at index {} of history {} is malformed",
                                         at_.index.value, history_.name));
}

Status Replay::verify() {
  CHECK(is_usable_);
  node::ArchivedState counted = at_.state;
  counted.page_sum = 0;
  wire::Page page;
  for (std::uint32_t done = 0; done < file_pages_; ++done) {
    const std::uint32_t number = done + 1;
    if (number == sql::kLockPage) continue;
    TRY(reader_.report({.phase = "verifying pages", .done = done, .total = file_pages_}));
    TRY(env::read_exactly(out_, offset_of(number), page));
    counted.page_sum += sql::page_hash(number, page);
  }
  if (counted.page_sum == at_.state.page_sum) return {};
  return fail(Errc::corrupt,
              fmt::format("the database restored to index {} has the hash {}, but the cluster "
                          "had {}",
                          at_.index.value, hex_of(counted.hash()), hex_of(at_.state.hash())));
}

}  // namespace lockstep::restore
