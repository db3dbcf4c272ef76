#include "node/archive/restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/bugs.h"
#include "base/hash.h"
#include "sql/checksum/page_hash.h"

namespace lockstep::node {
namespace {

std::uint64_t offset_of(std::uint32_t page) {
  return std::uint64_t{page - 1} * wire::kPageSize;
}

Result<std::string> read_body(const ReadObject& read, const ObjectName& object) {
  const std::string name = to_string(object);
  TRY_ASSIGN(const std::string bytes, read(name));
  return decode_object(name, bytes);
}

Result<ArchivedLog> read_log(const ReadObject& read, const ObjectName& object) {
  TRY_ASSIGN(std::string body, read_body(read, object));
  return decode_archived_log(object, std::move(body));
}

// Returns consecutive entries, and checks that objects agree where they overlap.
class LogCursor {
 public:
  LogCursor(const ArchiveHistory& history, const ReadObject& read, LogIndex after)
      : history_(history), read_(read), index_(after) {}

  Result<ArchivedEntry> next() {
    index_ = index_.next();
    for (; object_ < history_.logs.size() && history_.logs[object_].first <= index_; ++object_)
      if (history_.logs[object_].last >= index_) TRY(load(history_.logs[object_]));
    auto found = loaded_.extract(index_);
    if (!found)
      return fail(Errc::not_found, fmt::format("the archive has a gap: entry {} of history {} is "
                                               "missing",
                                               index_.value, history_.name));
    if (forked_ && *forked_ <= index_)
      return fail(Errc::corrupt,
                  fmt::format("history {} holds two different entries at index {}, so two copies "
                              "of one cluster wrote to it: restore an earlier index",
                              history_.name, index_.value));
    return std::move(found.mapped());
  }

 private:
  Status load(const ObjectName& object) {
    TRY_ASSIGN(const ArchivedLog log, read_log(read_, object));
    for (LogIndex index = index_; index <= object.last; index = index.next()) {
      const ArchivedEntry& entry = log.entries[index - object.first];
      ArchivedEntry& known = loaded_.try_emplace(index, entry).first->second;
      known.time = std::min(known.time, entry.time);
      if (known.term != entry.term || known.pages.view() != entry.pages.view())
        forked_ = std::min(forked_.value_or(index), index);
    }
    return {};
  }

  const ArchiveHistory& history_;
  const ReadObject& read_;
  LogIndex index_;
  std::size_t object_ = 0;
  std::map<LogIndex, ArchivedEntry> loaded_;
  std::optional<LogIndex> forked_;
};

class Restorer {
 public:
  Restorer(const ArchiveHistory& history, const ReadObject& read, env::File& out)
      : history_(history), read_(read), out_(out) {}

  Result<RestoredDatabase> run(const ObjectName& base, const RestorePoint& point) {
    TRY(copy_base(base));
    const LogIndex end = point.index.value_or(state_index(*history_.tail()));
    LogCursor log(history_, read_, base.first);
    while (at_.index < std::max(end, base.last)) {
      TRY_ASSIGN(const ArchivedEntry entry, log.next());
      if (point.time && entry.time > *point.time && at_.index >= base.last) break;
      at_.index = at_.index.next();
      at_.time = entry.time;
      TRY(replay(entry));
    }
    TRY(verify());
    return at_;
  }

 private:
  Status copy_base(const ObjectName& base) {
    TRY_ASSIGN(const auto parts, history_.parts_of(base));
    TRY_ASSIGN(const ArchivedLog start, read_log(read_, base));
    at_ = {.index = base.first, .time = base.time, .state = start.state};
    std::uint64_t offset = 0;
    for (const ObjectName& part : parts) {
      TRY_ASSIGN(const std::string pages, read_body(read_, part));
      TRY(out_.write(offset, pages));
      offset += pages.size();
    }
    file_pages_ = start.state.pages;
    if (offset == std::uint64_t{file_pages_} * wire::kPageSize) return {};
    return fail(Errc::corrupt, fmt::format("the parts of the base {} do not add up to {} pages",
                                           to_string(base), file_pages_));
  }

  // A run may be abandoned, or end after the restore point. It is therefore skipped, and read
  // again when its last entry commits it.
  Status replay(const ArchivedEntry& entry) {
    if (std::exchange(at_.state.term, entry.term) != entry.term) run_.reset();
    if (entry.pages.view().empty()) return {};
    TRY_ASSIGN(const wire::PageEntry decoded, wire::decode_page_entry(entry.pages.view()));
    if (decoded.header.begins) run_ = at_.index;
    if (!run_ || !at_.state.admits(decoded.header))
      return fail(Errc::corrupt,
                  fmt::format("entry {} of history {} does not follow from the entries before it",
                              at_.index.value, history_.name));
    if (!decoded.header.commits)
      return LOCKSTEP_BUG(archive_run_restored) ? patch(decoded) : Status{};
    LogCursor again(history_, read_, run_->prev());
    for (LogIndex index = *run_; index < at_.index; index = index.next()) {
      TRY_ASSIGN(const ArchivedEntry earlier, again.next());
      if (earlier.pages.view().empty()) continue;
      TRY_ASSIGN(const wire::PageEntry part, wire::decode_page_entry(earlier.pages.view()));
      TRY(patch(part));
    }
    run_.reset();
    at_.state.advance(decoded.header);
    return patch(decoded);
  }

  Status resize(std::uint32_t pages) {
    if (std::exchange(file_pages_, pages) == pages) return {};
    return out_.truncate(std::uint64_t{pages} * wire::kPageSize);
  }

  Status patch(const wire::PageEntry& entry) {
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

  [[nodiscard]] Status malformed() const {
    return fail(Errc::corrupt, fmt::format("the transaction at index {} of history {} is malformed",
                                           at_.index.value, history_.name));
  }

  Status verify() {
    ArchivedState counted = at_.state;
    counted.page_sum = 0;
    wire::Page page;
    for (std::uint32_t number = file_pages_; number > 0; --number) {
      if (number == sql::kLockPage) continue;
      TRY(env::read_exactly(out_, offset_of(number), page));
      counted.page_sum += sql::page_hash(number, page);
    }
    if (counted.page_sum == at_.state.page_sum) return {};
    return fail(Errc::corrupt,
                fmt::format("the database restored to index {} has the hash {}, but the cluster "
                            "had {}",
                            at_.index.value, hex_of(counted.hash()), hex_of(at_.state.hash())));
  }

  const ArchiveHistory& history_;
  const ReadObject& read_;
  env::File& out_;
  RestoredDatabase at_;
  std::uint32_t file_pages_ = 0;
  std::optional<LogIndex> run_;  // The first entry of the unfinished transaction.
};

}  // namespace

Result<RestoredDatabase> restore_archive(const ArchiveHistory& history, const RestorePoint& point,
                                         const ReadObject& read, env::File& out) {
  for (auto base = history.bases.rbegin(); base != history.bases.rend(); ++base) {
    if (point.index ? base->last > *point.index : base->time > *point.time) continue;
    if (history.parts_of(*base)) return Restorer(history, read, out).run(*base, point);
  }
  return fail(Errc::not_found,
              "history " + history.name + " has no complete base as early as that");
}

}  // namespace lockstep::node
