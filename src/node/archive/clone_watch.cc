#include "node/archive/clone_watch.h"

#include <fmt/format.h>

#include <charconv>
#include <string_view>

#include "base/bugs.h"
#include "base/hash.h"
#include "node/common/lineage.h"
#include "node/consensus/consensus.h"

namespace lockstep::node {
namespace {

constexpr int kTokenReadPeriods = 5;

struct TokenReading {
  std::string token;
  bool is_cloned = false;
};

std::string with_token_checksum(std::string_view text) {
  return fmt::format("{} {:016x}\n", text, hash64(text));
}

// A node that leaves service and returns within its term must write the same token again, because
// its earlier upload may still arrive.
std::string make_leader_token(Term term, const Rng& rng) {
  return with_token_checksum(
      fmt::format("{} {:016x}", term.value, rng.derive("leader token", term.value).next()));
}

// Returns nullopt if the token is absent or damaged.
std::optional<Term> term_of_token(std::string_view token) {
  const bool is_intact = token == with_token_checksum(token.substr(0, token.rfind(' ')));
  if (!is_intact && !LOCKSTEP_BUG(damaged_mark_taken_for_clone)) return std::nullopt;
  Term term;
  std::from_chars(token.data(), token.data() + token.size(), term.value);
  return term;
}

}  // namespace

CloneWatch::CloneWatch(ArchiveContext& context)
    : context_(context),
      cluster_(to_string(context.cluster())),
      term_(context.consensus.core().term()),
      token_(make_leader_token(term_, context.rng)),
      job_(context) {}

void CloneWatch::tick() {
  if (!job_.is_ready() || context_.is_draining) return;
  if (is_suspicious_ && !proof_)
    if (const auto at = context_.consensus.propose(raft::EntryKind::noop)) proof_ = at->index;
  if (is_suspicious_ && (!proof_ || context_.consensus.core().commit() < *proof_)) return;
  // Followers compare their key files with the token, so it must have the current key.
  if (written_with_ != context_.keys.current()) return write();
  if (context_.now() >= read_due_) read();
}

// The record precedes the token, which makes the other leader look for it.
void CloneWatch::write() {
  job_.run(
      [cluster = cluster_, token = token_,
       records = is_suspicious_](ArchivePlace& place) -> Result<bool> {
        if (records) TRY(place.put_mark(cloned_mark(cluster), token));
        TRY(place.put_mark(leader_mark(cluster), token));
        return place.has_mark(cloned_mark(cluster));
      },
      [this, key = context_.keys.current()](const Result<bool>& is_cloned) {
        written_with_ = key;
        read_due_ = context_.now() + kTokenReadPeriods * context_.period();
        is_suspicious_ = false;
        proof_.reset();
        note_record(*is_cloned);
      });
}

void CloneWatch::read() {
  job_.run(
      [cluster = cluster_, was_cloned = is_cloned_](ArchivePlace& place) -> Result<TokenReading> {
        TRY_ASSIGN(std::string token, place.read_mark(leader_mark(cluster)));
        TRY_ASSIGN(const bool is_cloned, was_cloned ? place.has_mark(cloned_mark(cluster)) : false);
        return TokenReading{.token = std::move(token), .is_cloned = is_cloned};
      },
      [this](const Result<TokenReading>& found) {
        read_due_ = context_.now() + kTokenReadPeriods * context_.period();
        note_record(found->is_cloned);
        const std::string& token = found->token;
        if (token == token_ || LOCKSTEP_BUG(clone_of_archive_unnoticed)) return;
        written_with_.reset();
        const std::optional<Term> other = term_of_token(token);
        is_suspicious_ =
            other && !is_cloned_ && (*other >= term_ || LOCKSTEP_BUG(late_upload_taken_for_clone));
      });
}

void CloneWatch::note_record(bool exists) {
  if (std::exchange(is_cloned_, exists) == exists) return;
  needs_history_ = true;
  if (exists) context_.log(LogLevel::warning, warning());
}

std::string CloneWatch::warning() const {
  const ArchiveTarget& target = context_.target;
  return fmt::format(
      "two clusters with the ID {} have archived to {} at the same time, so one runs on a copy of "
      "the other's disks. A restore must name the history, and nothing expires. Stop the copy, "
      "note archive.history of the real leader, and keep the file of -archive. Then choose a new "
      "\"name\" or \"path\" for -archive and -auto-restore, and restart the real nodes, the leader "
      "last. See \"Copies of a cluster\" in the manual",
      cluster_, target.workers.describe(target.prefix));
}

}  // namespace lockstep::node
