#include "sql/pages/page_applier.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "wire/command.h"

namespace lockstep::sql {
namespace {

// No further transaction joins a commit frame once this many pages are held in memory.
constexpr Tunable<std::size_t> kSharedCommitPages{"wal_shared_commit_pages", 1024};

std::unexpected<Error> does_not_fit(LogIndex index, const std::string& why) {
  return fail(Errc::diverged, "entry " + to_string(index) + " cannot be applied: " + why);
}

// Returns nullopt for an entry that changes no page.
Result<std::optional<wire::PageEntry>> pages_in(const raft::Entry& entry) {
  if (entry.kind == raft::EntryKind::command &&
      !wire::is_of_kind(entry.payload.view(), wire::CommandKind::strong_read))
    return does_not_fit(entry.index, "it holds SQL statements of release 0.1.0 or earlier");
  if (entry.kind != raft::EntryKind::pages) return std::nullopt;
  auto decoded = wire::decode_page_entry(entry.payload.view());
  if (!decoded) return does_not_fit(entry.index, "it is malformed");
  return std::move(*decoded);
}

std::optional<PageDigest> digest_in(const PageState& state) {
  if (!state.hash) return std::nullopt;
  return PageDigest{.pages = state.pages, .hash = *state.hash};
}

void end_transaction(const wire::PageEntryHeader& header, PageState& state) {
  state.pages = header.pages;
  state.hash = header.hash_after;
  state.last_insert_id = header.last_insert_id;
  state.rows_affected = header.rows_affected;
  ++state.transactions;
}

std::uint32_t page_after(std::uint32_t number) {
  return number + 1 == kLockPage ? number + 2 : number + 1;
}

}  // namespace

Result<std::size_t> PageApplier::apply(std::span<const raft::Entry> entries) {
  const raft::Entry& first = entries.front();
  TRY_ASSIGN(const std::optional<wire::PageEntry> decoded, pages_in(first));
  const bool begins = decoded && decoded->header.begins;
  if (run_ && (begins || first.term != run_->term) && !LOCKSTEP_BUG(abandoned_run_reused)) {
    LOCKSTEP_DEFENCE(abandoned_transaction_discarded);
    wal_.discard();
    run_.reset();
  }
  if (!run_ && (!decoded || (begins && decoded->header.commits)))
    return apply_transactions(entries);
  if (!run_ && !begins) return does_not_fit(first.index, "its transaction has no beginning");
  if (decoded) TRY(apply_in_run(first, *decoded));
  return 1;
}

Result<std::size_t> PageApplier::apply_transactions(std::span<const raft::Entry> entries) {
  PageState state = applied_.state();
  PageMap changed;
  std::size_t count = 0;
  for (; count < entries.size() && changed.size() < kSharedCommitPages(); ++count) {
    const raft::Entry& entry = entries[count];
    const auto decoded = pages_in(entry);
    // What stops this loop is met again by the next call, as its first entry.
    if (!decoded) break;
    if (const std::optional<wire::PageEntry>& pages = *decoded) {
      if (!pages->header.begins || !pages->header.commits) break;
      auto patched = patch(entry.index, *pages, digest_in(state), changed);
      if (!patched && patched.error().code == Errc::diverged && count > 0) break;
      TRY(std::move(patched));
      end_transaction(pages->header, state);
    }
    state.term = entry.term;
  }
  TRY(commit(state, changed));
  return count;
}

Status PageApplier::apply_in_run(const raft::Entry& entry, const wire::PageEntry& decoded) {
  PageState state = applied_.state();
  PageMap changed;
  TRY_ASSIGN(const PageDigest digest,
             patch(entry.index, decoded, run_ ? run_->digest : digest_in(state), changed));
  if (decoded.header.commits) {
    const std::uint64_t frames = wal_.staged().size() + changed.size();
    end_transaction(decoded.header, state);
    state.term = entry.term;
    TRY(commit(state, changed));
    largest_run_ = std::max(largest_run_, frames);
    run_.reset();
    return {};
  }
  if (LOCKSTEP_BUG(run_visible_early)) {
    state.pages = digest.pages;
    TRY(commit(state, changed));
    changed.clear();
  }
  if (!changed.empty()) TRY(stage(changed, 0));
  if (!run_) run_ = Run{.term = entry.term, .digest = {}, .frames = {}};
  run_->digest = digest;
  auto frame = static_cast<std::uint32_t>(wal_.published() + wal_.staged().size() - changed.size());
  for (const auto& [number, page] : changed) run_->frames.set(number, ++frame);
  return {};
}

Status PageApplier::read(std::uint32_t number, const PageMap& changed, Page& page) {
  if (const auto found = changed.find(number); found != changed.end()) {
    page = found->second;
    return {};
  }
  const std::uint32_t frame = run_ ? run_->frames.frame_of(number) : 0;
  return frame != 0 ? applied_.read_frame(frame, page) : applied_.read(number, page);
}

Result<PageDigest> PageApplier::patch(LogIndex index, const wire::PageEntry& entry,
                                      std::optional<PageDigest> before, PageMap& changed) {
  const wire::PageEntryHeader& header = entry.header;
  if (header.from_scratch) before = PageDigest{};
  if (!before) return does_not_fit(index, "this database has not been converted from 0.1.0 yet");
  if (before->hash != header.hash_before)
    return does_not_fit(index, "it expects the database hash " + hex_of(header.hash_before) +
                                   ", but this replica has " + hex_of(before->hash));
  PageDigest digest = *before;
  for (Page page; digest.pages > header.pages; --digest.pages) {
    if (digest.pages == kLockPage) continue;
    TRY(read(digest.pages, changed, page));
    digest.hash -= page_hash(digest.pages, page);
  }
  const std::uint32_t kept = digest.pages;
  PageMap patched;
  for (const auto& [number, diff] : entry.changes) {
    Page& page = patched.try_emplace(patched.end(), number)->second;
    if (number == kLockPage || number > page_after(digest.pages))
      return does_not_fit(index, "it is malformed");
    if (number > digest.pages) {
      digest.pages = number;
    } else {
      TRY(read(number, changed, page));
      digest.hash -= page_hash(number, page);
    }
    if (!wire::apply_diff(diff, page)) return does_not_fit(index, "it is malformed");
    digest.hash += page_hash(number, page);
  }
  if (digest.pages != header.pages || digest.hash != header.hash_after)
    return does_not_fit(index, "it should give the database hash " + hex_of(header.hash_after) +
                                   ", but gives " + hex_of(digest.hash));
  changed.erase(changed.upper_bound(kept), changed.end());
  if (!LOCKSTEP_BUG(replica_applies_differently))
    for (const auto& [number, page] : patched) changed.erase(number);
  changed.merge(patched);
  return digest;
}

Status PageApplier::stage(const PageMap& changed, std::uint32_t commit_pages) {
  if (wal_.restart()) {
    applied_.forget_frames();
    largest_run_ = 0;
  }
  return wal_.stage(changed, commit_pages);
}

Status PageApplier::commit(const PageState& state, PageMap& changed) {
  if (changed.empty()) {
    if (wal_.staged().empty() && state.pages == applied_.state().pages) {
      applied_.advance(state, {}, changed);
      return {};
    }
    // Only a frame can carry the commit mark and the new size.
    Page first;
    TRY(read(1, changed, first));
    changed.emplace(1, first);
  }
  TRY(stage(changed, state.pages));
  applied_.advance(state, wal_.staged(), changed);
  wal_.publish(state.pages);
  return {};
}

}  // namespace lockstep::sql
