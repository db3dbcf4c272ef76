#include "sim/oracles/entry_lineage.h"

#include <fmt/format.h>

#include <charconv>

namespace lockstep::sim {
namespace {

std::optional<wire::PageEntryHeader> page_header_at(const EntryAt& log, LogIndex index) {
  const raft::Entry* const entry = log(index);
  if (entry == nullptr || entry->kind != raft::EntryKind::pages) return std::nullopt;
  const auto decoded = wire::decode_page_entry(entry->payload.view());
  return decoded ? std::optional(decoded->header) : std::nullopt;
}

// The newest entry before `index` and after `floor` that begins a transaction; 0 if there is none.
LogIndex last_beginning(const EntryAt& log, LogIndex floor, LogIndex index) {
  for (LogIndex at = index.prev(); at > floor; at = at.prev())
    if (const auto header = page_header_at(log, at); header && header->begins) return at;
  return {};
}

std::string lineage_of(const EntryAt& log, LogIndex index) {
  const auto header = page_header_at(log, index);
  if (!header) return "";
  const auto commit = last_page_commit(log, index.prev());
  const LogIndex begun = last_beginning(log, commit ? commit->index : LogIndex{}, index);
  const std::string subject =
      fmt::format(" Entry {} (term {})", index.value, log(index)->term.value);
  if (!header->begins)
    return fmt::format("{} continues the large transaction that entry {} began.", subject,
                       begun.value);
  if (!commit) return "";
  if (header->hash_before != commit->header.hash_after)
    return fmt::format(
        "{} should build on the state after entry {} (term {}), but its leader executed it on {}.",
        subject, commit->index.value, log(commit->index)->term.value,
        state_with_hash(log, index.prev(), header->hash_before));
  std::string text =
      fmt::format("{} correctly builds on the state after entry {}.", subject, commit->index.value);
  if (begun != LogIndex{})
    text += fmt::format(
        " In between, entry {} (term {}) began a large transaction that never committed, and whose "
        "pages a replica must discard.",
        begun.value, log(begun)->term.value);
  return text;
}

}  // namespace

std::optional<PageCommit> last_page_commit(const EntryAt& log, LogIndex last) {
  for (LogIndex at = last; at > LogIndex{}; at = at.prev())
    if (const auto header = page_header_at(log, at); header && header->commits)
      return PageCommit{at, *header};
  return std::nullopt;
}

std::string state_with_hash(const EntryAt& log, LogIndex last, std::uint64_t page_hash) {
  for (LogIndex at = last; at > LogIndex{}; at = at.prev()) {
    const auto header = page_header_at(log, at);
    if (header && header->hash_after == page_hash)
      return fmt::format("the state after entry {}{}", at.value,
                         header->commits ? "" : ", in the middle of a large transaction");
    if (header && header->begins && header->hash_before == page_hash &&
        !last_page_commit(log, at.prev()))
      return "the initial, empty database";
  }
  return "a state that no committed entry produces";
}

std::string with_lineage(const EntryAt& log, const std::string& error) {
  const std::size_t end = error.find(" cannot be applied");
  if (end == std::string::npos) return error;
  LogIndex index;
  std::from_chars(&error[error.rfind(' ', end - 1) + 1], &error[end], index.value);
  const std::string lineage = lineage_of(log, index);
  return lineage.empty() ? error : error + "." + lineage;
}

}  // namespace lockstep::sim
