// The jobs of ArchiveSession that copy a base and delete expired objects.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "base/bugs.h"
#include "node/archive/session.h"

namespace lockstep::node {
namespace {

// Entries are applied between two reads, so a write waits for at most 256 KiB to be read.
constexpr std::uint32_t kPagesPerRead = 64;
constexpr Duration kRetentionPeriodMax = std::chrono::hours(1);

std::int64_t whole_ms(Duration duration) {
  return std::chrono::duration_cast<milliseconds>(duration).count();
}

}  // namespace

bool ArchiveSession::is_base_due() const {
  if (!newest_base_) return true;
  const std::int64_t age = context_.env.clock.wall().unix_ms - newest_base_->time.unix_ms;
  return archived_ > newest_base_->first && std::abs(age) >= whole_ms(target_.policy.base_interval);
}

void ArchiveSession::copy_base() {
  if (!base_) {
    return read_pages(1, 0, step(kBase, [this](const Result<sql::PageRange>& range) {
                        const auto state = state_of(*range);
                        if (!state) return;
                        base_ = Base{.name = {.history = history_,
                                              .kind = ObjectKind::base,
                                              .first = range->index,
                                              .last = range->index,
                                              .part = 0,
                                              .time = context_.env.clock.wall(),
                                              .writer = context_.rng.next()},
                                     .state = *state};
                        copy_base();
                      }));
  }
  const auto buffered = static_cast<std::uint32_t>(base_->part->size() / wire::kPageSize);
  const std::uint32_t wanted =
      std::min(base_->state.pages - base_->pages_read, target_.policy.part_pages - buffered);
  if (wanted == 0) return buffered > 0 ? upload_part() : finish_base();
  base_->part->reserve(std::size_t{buffered + wanted} * wire::kPageSize);
  const std::uint32_t count = std::min(wanted, kPagesPerRead);
  read_pages(base_->pages_read + 1, count,
             step(kBase, [this, count](const Result<sql::PageRange>& range) {
               *base_->part += range->bytes;
               base_->pages_read += count;
               if (!LOCKSTEP_BUG(archive_base_ends_early)) base_->name.last = range->index;
               base_->name.time = context_.env.clock.wall();
               copy_base();
             }));
}

void ArchiveSession::upload_part() {
  ObjectName part = base_->name;
  part.kind = ObjectKind::part;
  const std::string name = to_string(part);
  target_.put(
      name, [name, pages = base_->part] { return encode_object(name, *pages); },
      step(kBase, [this](const Status&) {
        job_succeeded(kBase);
        ++base_->name.part;
        base_->part = std::make_shared<std::string>();
        copy_base();
      }));
}

// The `base` object comes after the parts and the log that it needs, so it can be restored as soon
// as it exists.
void ArchiveSession::finish_base() {
  if (archived_ < base_->name.last) return;
  const std::string name = to_string(base_->name);
  target_.put(
      name,
      [name, state = base_->state] {
        return encode_object(name, encode_archived_log({.state = state, .entries = {}}));
      },
      step(kBase, [this](const Status&) {
        job_succeeded(kBase);
        ++target_.status.bases;
        log(LogLevel::info, fmt::format("archived a base of {} pages at index {}",
                                        base_->state.pages, base_->name.last.value));
        newest_base_ = base_->name;
        base_.reset();
        retention_due_ = {};
      }));
}

void ArchiveSession::apply_retention() {
  if (!expired_.empty()) return delete_expired();
  if (!newest_base_ || context_.env.clock.now() < retention_due_) return;
  target_.list(
      listing_prefix(), step(kRetention, [this, archived = archived_, base = newest_base_->writer](
                                             const ArchiveTarget::Names& names) {
        const ArchivePolicy& policy = target_.policy;
        retention_due_ =
            context_.env.clock.now() + std::min(policy.retention / 4, kRetentionPeriodMax);
        const auto histories = read_catalog(*names);
        const auto own = std::ranges::find(histories, history_, &ArchiveHistory::name);
        if (own != histories.end() && own->newest_base_reaches(archived)) {
          const WallTime cutoff{context_.env.clock.wall().unix_ms - whole_ms(policy.retention)};
          expired_ = expired_objects(histories, *own, cutoff);
          std::ranges::reverse(expired_);
        } else if (newest_base_->writer == base && !is_over()) {
          return abandon_history(history_, "some of its objects are missing from the target");
        }
        delete_expired();
      }));
}

void ArchiveSession::delete_expired() {
  if (expired_.empty()) return job_succeeded(kRetention);
  target_.remove(expired_.back(), step(kRetention, [this](const Status&) {
                   job_succeeded(kRetention);
                   expired_.pop_back();
                   delete_expired();
                 }));
}

}  // namespace lockstep::node
