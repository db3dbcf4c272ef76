#include "restore/archive/restore_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace lockstep::restore {
namespace {

// Combines what two leaders have archived about the time of one entry. Their clocks may differ, so
// an exact time takes precedence over a bound.
void narrow_time(node::ArchivedEntry& known, const node::ArchivedEntry& other) {
  const bool is_exact = known.earliest == known.time;
  if (is_exact != (other.earliest == other.time)) {
    if (!is_exact) known = other;
    return;
  }
  known.time = std::min(known.time, other.time);
  known.earliest = std::min(known.time, std::max(known.earliest, other.earliest));
}

}  // namespace

std::unexpected<Error> ArchiveReader::damaged(const std::string& name, std::string why) {
  damage_[name] = why;
  return fail(Errc::corrupt, std::move(why));
}

Result<std::string> ArchiveReader::read_body(const node::ObjectName& object) {
  const std::string name = to_string(object);
  if (const auto known = damage_.find(name); known != damage_.end())
    return fail(Errc::corrupt, known->second);
  const auto bytes = read_(name);
  if (!bytes && bytes.error().code == Errc::not_found)
    return damaged(name, fmt::format("the archive object {} was listed, but is missing", name));
  if (!bytes && bytes.error().code == Errc::corrupt)
    return damaged(name,
                   fmt::format("the archive object {} is corrupt: {}", name, bytes.error().text));
  if (!bytes) return std::unexpected(bytes.error());
  auto body = node::decode_object(name, *bytes);
  // The checksum does not cover the format version, so an unknown version may be damage too.
  if (!body) return damaged(name, body.error().text);
  return body;
}

Result<node::ArchivedLog> ArchiveReader::read_log(const node::ObjectName& object) {
  TRY_ASSIGN(std::string body, read_body(object));
  auto log = node::decode_archived_log(object, std::move(body));
  if (!log) return damaged(to_string(object), log.error().text);
  return log;
}

void ArchiveReader::expect(const node::ObjectName& object) const {
  if (hooks_.expect) hooks_.expect(to_string(object));
}

Status ArchiveReader::report(const RestoreProgress& progress) const {
  return hooks_.progress ? hooks_.progress(progress) : Status{};
}

Result<node::ArchivedEntry> LogCursor::next() {
  index_ = index_.next();
  for (; object_ < history_.logs.size() && history_.logs[object_].first <= index_; ++object_) {
    if (history_.logs[object_].last < index_) continue;
    announce();
    TRY(load(history_.logs[object_]));
  }
  auto found = loaded_.extract(index_);
  if (!found && index_ <= damaged_until_) return fail(Errc::corrupt, damage_);
  if (!found)
    return fail(Errc::corrupt,
                fmt::format("the archive has a gap: entry {} of history {} is missing",
                            index_.value, history_.name));
  if (forked_ && *forked_ <= index_)
    return fail(Errc::corrupt,
                fmt::format("two copies of one cluster wrote to history {}, which holds two "
                            "different entries at index {} and is unusable from there on",
                            history_.name, index_.value));
  return std::move(found.mapped());
}

void LogCursor::announce() {
  const std::size_t end = std::min(history_.logs.size(), object_ + kReadAhead);
  announced_ = std::max(announced_, object_ + 1);
  for (; announced_ < end && history_.logs[announced_].first <= expected_end_; ++announced_)
    if (history_.logs[announced_].last >= index_) reader_.expect(history_.logs[announced_]);
}

Status LogCursor::load(const node::ObjectName& object) {
  CHECK(object.first <= index_ && index_ <= object.last);
  const auto log = reader_.read_log(object);
  if (!log && log.error().code != Errc::corrupt) return std::unexpected(log.error());
  if (!log) {
    if (object.last > damaged_until_) damage_ = log.error().text;
    damaged_until_ = std::max(damaged_until_, object.last);
    return {};
  }
  for (std::uint64_t at = index_ - object.first; at < log->entries.size(); ++at) {
    const LogIndex index = object.first + at;
    node::ArchivedEntry entry = log->entries[at];
    // Release 0.2.0 does not record how precise its times are. A leader knows the commit times only
    // of its own term's entries.
    if (object.part == 0 && entry.term != log->state.term) entry.earliest = {};
    node::ArchivedEntry& known = loaded_.try_emplace(index, entry).first->second;
    if (known.term != entry.term || known.pages != entry.pages)
      forked_ = std::min(forked_.value_or(index), index);
    else
      narrow_time(known, entry);
  }
  return {};
}

bool commits_transaction(const node::ArchivedEntry& entry) {
  if (entry.pages.size() == 0) return false;
  const auto decoded = wire::decode_page_entry(entry.pages.view());
  return !decoded || decoded->header.commits;
}

}  // namespace lockstep::restore
