#include "node/archive/base_copier.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

// Entries are applied between two reads, so a write waits for at most 256 KiB to be read.
constexpr Tunable<std::uint32_t> kPagesPerRead{"archive_pages_per_read", 64};
constexpr Tunable<Duration> kBaseProgressInterval{"archive_progress_log_interval", seconds(10)};

}  // namespace

BaseCopier::BaseCopier(ArchiveContext& context, const LogShipper& shipper,
                       std::optional<LogIndex> resumes_after, std::function<void(ObjectName)> done)
    : context_(context),
      shipper_(shipper),
      resumes_after_(resumes_after),
      done_(std::move(done)),
      reported_at_(context.now()),
      job_(context) {}

void BaseCopier::tick() {
  CHECK(done_);
  if (!job_.is_ready()) return;
  if (resumes_after_) return resume();
  if (!copy_) return begin();
  if (start_) return upload_state(*start_);
  const std::size_t part_bytes = std::size_t{context_.target.policy.part_pages} * wire::kPageSize;
  if (copy_->pages_read < copy_->state.pages && part_->size() < part_bytes) return read_more();
  if (!part_->empty()) return upload_part();
  // The `base` object comes after the parts and the log that it needs, so it can be restored as
  // soon as it exists.
  if (shipper_.archived() >= copy_->name.last) return upload_state(copy_->name);
  LOCKSTEP_DEFENCE(archive_base_waits_for_log);
}

Result<std::optional<BaseCopier::Copy>> BaseCopier::find_unfinished(ArchivePlace& place,
                                                                    const std::string& history,
                                                                    LogIndex after,
                                                                    std::uint32_t part_pages) {
  TRY_ASSIGN(const auto start, place.newest(history, ObjectKind::start));
  if (!start || start->first <= after) return std::nullopt;
  TRY_ASSIGN(const auto state, place.read_state(*start));
  if (!state) return std::nullopt;
  TRY_ASSIGN(const auto info, place.stat(*start));
  if (!info || !info->has_current_key) return std::nullopt;
  Copy copy{.name = *start, .state = *state};
  copy.name.kind = ObjectKind::base;
  copy.name.last = {UINT64_MAX};
  copy.name.part = (std::uint64_t{state->pages} + part_pages - 1) / part_pages;
  TRY_ASSIGN(const auto parts, place.parts_of(copy.name, {}));
  if (parts.empty()) return std::nullopt;
  // Another release may have used parts of another size.
  TRY_ASSIGN(const auto pages, place.read(parts.front()));
  if (!pages || pages->size() != std::size_t{std::min(part_pages, state->pages)} * wire::kPageSize)
    return std::nullopt;
  const ObjectName& latest = *std::ranges::max_element(
      parts, {}, [](const ObjectName& part) { return std::pair(part.last, part.part); });
  copy.name.last = latest.last;
  copy.name.time = latest.time;
  copy.name.part = parts.size();
  copy.pages_read =
      static_cast<std::uint32_t>(std::min<std::uint64_t>(parts.size() * part_pages, state->pages));
  return copy;
}

void BaseCopier::resume() {
  job_.run(
      [history = shipper_.history(), after = *resumes_after_,
       part_pages = context_.target.policy.part_pages](ArchivePlace& place) {
        return find_unfinished(place, history, after, part_pages);
      },
      [this](Result<std::optional<Copy>> found) {
        resumes_after_.reset();
        // A part that is ahead of this node comes from a later leader.
        if (*found && (*found)->name.last <= context_.database.status().settled) {
          copy_ = std::move(*found);
          context_.log(LogLevel::info,
                       fmt::format("resuming the base of index {} after {} of {} pages",
                                   copy_->name.first.value, copy_->pages_read, copy_->state.pages));
        }
        tick();
      });
}

void BaseCopier::begin() {
  job_.read_pages(1, 0, [this](const sql::PageRange& range, std::optional<ArchivedState> state) {
    if (!state) return;
    const ObjectName name{.history = shipper_.history(),
                          .kind = ObjectKind::base,
                          .first = range.index,
                          .last = range.index,
                          .part = 0,
                          .time = context_.env.clock.wall(),
                          .writer = context_.rng.next()};
    copy_ = Copy{.name = name, .state = *state};
    start_ = name;
    start_->kind = ObjectKind::start;
    start_->part = log_part(0, context_.foreign_keys_at(range.index));
    record_ = {.history = name.history,
               .first = name.first,
               .writer = name.writer,
               .bits = context_.settings_at(range.index).bits()};
    tick();
  });
}

void BaseCopier::read_more() {
  const auto buffered = static_cast<std::uint32_t>(part_->size() / wire::kPageSize);
  const std::uint32_t wanted = std::min(copy_->state.pages - copy_->pages_read,
                                        context_.target.policy.part_pages - buffered);
  part_->reserve(std::size_t{buffered + wanted} * wire::kPageSize);
  const std::uint32_t count = std::min(wanted, kPagesPerRead());
  job_.read_pages(copy_->pages_read + 1, count,
                  [this, count](const sql::PageRange& range, std::optional<ArchivedState>) {
                    CHECK(range.bytes.size() == std::size_t{count} * wire::kPageSize);
                    CHECK(range.index >= copy_->name.last);
                    *part_ += range.bytes;
                    copy_->pages_read += count;
                    if (!LOCKSTEP_BUG(archive_base_ends_early)) copy_->name.last = range.index;
                    copy_->name.time = context_.env.clock.wall();
                    tick();
                  });
}

void BaseCopier::upload_part() {
  ObjectName name = copy_->name;
  name.kind = ObjectKind::part;
  job_.run(
      [name, pages = part_](ArchivePlace& place) {
        return place.put(name, encode_object(to_string(name), *pages));
      },
      [this](const Status&) {
        ++copy_->name.part;
        part_ = std::make_shared<std::string>();
        if (context_.now() - reported_at_ >= kBaseProgressInterval()) {
          reported_at_ = context_.now();
          context_.log(LogLevel::info, fmt::format("archiving a base: {} of {} pages are uploaded",
                                                   copy_->pages_read, copy_->state.pages));
        }
        tick();
      });
}

void BaseCopier::upload_state(const ObjectName& name) {
  job_.run(
      [name, state = copy_->state, record = record_](ArchivePlace& place) -> Status {
        if (record && !LOCKSTEP_BUG(archive_base_lacks_settings)) TRY(place.put(*record));
        const std::string body = encode_archived_log({.state = state, .entries = {}});
        return place.put(name, encode_object(to_string(name), body));
      },
      [this](const Status&) {
        record_.reset();
        if (std::exchange(start_, std::nullopt)) return tick();
        CHECK(copy_->pages_read == copy_->state.pages && part_->empty());
        CHECK(shipper_.archived() >= copy_->name.last);
        ++context_.target.status.bases;
        context_.log(LogLevel::info, fmt::format("archived a base of {} pages at index {}",
                                                 copy_->state.pages, copy_->name.last.value));
        std::exchange(done_, nullptr)(copy_->name);
      });
}

}  // namespace lockstep::node
