#include "api/db/staged_load.h"

#include <zlib.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "api/db/queued_writes.h"
#include "api/request/write_queue.h"
#include "base/bugs.h"
#include "base/check.h"
#include "base/duration.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "base/outcome.h"
#include "node/write/write.h"
#include "sql/executor.h"
#include "sql/load_errors.h"
#include "wire/command_header.h"
#include "wire/compression.h"
#include "wire/staged_file.h"

namespace lockstep::api {
namespace {

// Pieces under way: while one is written to the disks, another one travels and a third is applied.
constexpr Tunable<std::size_t> kPiecesMax{"upload_window_max", 16};
// The leader may refuse the upload, so the first piece is short and goes alone.
constexpr Tunable<std::size_t> kFirstPieceBytes{"upload_first_chunk_bytes", 4u << 10};
constexpr Tunable<Duration> kPause{"upload_retry_pause", milliseconds(100)};
constexpr Tunable<std::size_t> kTakenBeforeWider{"upload_window_growth_chunks", 32};

// An upload ends if its client sends nothing for this long, or if its chunks are refused for this
// long. A chunk that the leader has queued waits without a limit, like any other write.
Duration upload_timeout() {
  return 6 * sql::Executor::kUploadAgeInterval();
}

std::string upload_timeout_text() {
  const Duration timeout = upload_timeout();
  return timeout == seconds(60) ? "60 s" : to_string(timeout);
}

// The leader drops an upload that it does not hear of (sql::Uploads::kAgeMax), however slow its
// client is.
Duration longest_silence() {
  return 2 * sql::Executor::kUploadAgeInterval();
}

class StagedLoad : public std::enable_shared_from_this<StagedLoad> {
 public:
  StagedLoad(Context& context, Upload upload, node::AnswerFn done)
      : context_(context),
        name_(draw_name(context)),
        options_(std::move(upload.options)),
        client_(std::move(upload.client)),
        rest_(std::move(upload.rest)),
        gathered_(std::move(upload.begins)),
        done_(std::move(done)),
        asked_(context.clock.now()),
        moved_(asked_),
        sent_(asked_) {}

  void begin() {
    look();
    go_on();
  }

 private:
  struct Piece {
    std::uint64_t offset = 0;
    std::string command;
    enum class State : std::uint8_t { waits, sent, taken } state = State::waits;
    bool was_first = false;  // all before it were taken when it was sent
  };

  // Nobody else's, in this life of the process or another one.
  static std::string draw_name(Context& context) {
    const std::string text =
        (context.options.queue ? context.options.queue->options().name : context.self.value) + " " +
        std::to_string(context.started.time_since_epoch().count()) + " " +
        std::to_string(++context.loads);
    return hex_of(hash64(text)) + hex_of(hash64(text, 1));
  }

  template <class Task>
  auto guard(Task task) {
    return context_.life.guard(
        [self = shared_from_this(), task = std::move(task)](auto&&... arguments) mutable {
          if (self->done_) task(*self, std::forward<decltype(arguments)>(arguments)...);
        });
  }

  template <class Task>
  void later(Duration pause, Task task) {
    context_.options.turns->at(context_.clock.now() + pause, guard(std::move(task)));
  }

  void go_on() {
    read();
    pack(false);
    send();
    if (!rest_ && gathered_.empty() && !packing_ && pieces_.empty() && !finishing_) finish();
  }

  void read() {
    if (!rest_ || reading_ || gathered_.size() >= context_.options.staged_piece_bytes) return;
    reading_ = true;
    asked_ = context_.clock.now();
    rest_->next(guard([](StagedLoad& self, Result<std::string> got) {
      self.reading_ = false;
      if (!got) return self.give_up(std::move(got).error());
      if (got->empty()) self.rest_ = nullptr;
      self.gathered_ += *got;
      self.go_on();
    }));
  }

  // `early`: not a whole one.
  void pack(bool early) {
    const std::size_t usual = context_.options.staged_piece_bytes;
    const std::size_t whole = bytes_ == 0 ? std::min(kFirstPieceBytes(), usual) : usual;
    const bool is_due = gathered_.size() >= whole || ((early || !rest_) && !gathered_.empty());
    if (packing_ || !is_due || pieces_.size() >= kPiecesMax()) return;
    packing_ = true;
    struct Aside {
      std::string plain;
      std::uint64_t hash = 0;
      std::uint64_t crc = 0;
      std::string command;
    };
    const auto aside = std::make_shared<Aside>();
    aside->hash = hash_;
    aside->crc = crc_;
    // Blocks of one length, of which each fits into the hole that the one before has left.
    aside->plain = gathered_.substr(0, whole);
    gathered_.erase(0, whole);
    // What came first was long, and its memory is not needed any more.
    if (gathered_.size() < usual && gathered_.capacity() > 4 * usual) gathered_.shrink_to_fit();
    const std::uint64_t offset = bytes_;
    bytes_ += aside->plain.size();
    // To compress takes longer than a quick disk needs for the difference: it is done in the time
    // that this piece would wait for the network anyway.
    const bool would_wait = pieces_.size() >= kPiecesMax() * 3 / 4 &&
                            context_.node.core().membership().members.size() > 1;
    context_.node.aside(
        [aside, name = name_, offset, would_wait, has_key = !options_.key.empty()] {
          if (has_key)
            aside->crc = crc32_z(aside->crc, reinterpret_cast<const Bytef*>(aside->plain.data()),
                                 aside->plain.size());
          aside->hash = hash64(aside->plain, aside->hash);
          const auto packed = would_wait ? wire::compress_if_it_pays(aside->plain) : std::nullopt;
          aside->command = wire::encode_staged(
              wire::StagedPiece{.load = name,
                                .offset = offset,
                                .bytes = static_cast<std::uint32_t>(aside->plain.size()),
                                .packed = packed ? *packed : aside->plain});
        },
        guard([aside, offset](StagedLoad& self) {
          self.packing_ = false;
          self.hash_ = aside->hash;
          self.crc_ = aside->crc;
          self.pieces_.push_back({.offset = offset, .command = std::move(aside->command)});
          self.go_on();
        }));
  }

  // In order. An answer may come inside the call.
  void send() {
    while (!pausing_ && done_ && under_way_ < window_) {
      const auto next = std::ranges::find(pieces_, Piece::State::waits, &Piece::state);
      if (next == pieces_.end()) return;
      next->state = Piece::State::sent;
      next->was_first = next == pieces_.begin();
      ++under_way_;
      sent_ = context_.clock.now();
      std::string copy;
      copy.reserve(next->command.size() + wire::kSeedTrailerSize);  // See stamp_command().
      copy += next->command;
      carry_out(context_, std::move(copy),
                guard([offset = next->offset](StagedLoad& self, Result<node::Answer> answer) {
                  self.answered(offset, std::move(answer));
                }));
    }
  }

  void answered(std::uint64_t offset, Result<node::Answer> answer) {
    --under_way_;
    const auto piece = std::ranges::find(pieces_, offset, &Piece::offset);
    CHECK(piece != pieces_.end());
    const bool is_missing = answer && answer->result.code == sql::LoadErrc::chunk_missing;
    if (answer && !is_missing && !answer->result.error.empty()) return end(std::move(answer));
    if (is_missing && piece->was_first)
      return give_up({Errc::refused, std::string(sql::kUploadLost)});
    if (answer && !is_missing) {
      moved_ = context_.clock.now();
      refused_since_.reset();
      widen();
      piece->state = Piece::State::taken;
      while (!pieces_.empty() && pieces_.front().state == Piece::State::taken) pieces_.pop_front();
      if (!pausing_) return go_on();
    } else {
      if (!answer) why_ = std::move(answer).error();
      pausing_ = true;
    }
    // Those behind it may be missing it: once all are answered, what is left begins anew.
    if (under_way_ == 0) pause();
  }

  // Each refusal costs a pause, so beyond what has gone well it is tried seldom (as in RFC 5681).
  void widen() {
    if (window_ < safe_window_) {
      window_ = safe_window_;
    } else if (++taken_ % kTakenBeforeWider() == 0) {
      window_ = std::min(window_ + 1, kPiecesMax());
    }
  }

  void pause() {
    const TimePoint now = context_.clock.now();
    if (!refused_since_) refused_since_ = now;
    if (now >= *refused_since_ + upload_timeout()) return give_up_refused();
    later(kPause(), [](StagedLoad& self) {
      self.pausing_ = false;
      // Where there is room for few, later ones would take it from the first again and again.
      self.safe_window_ = std::exchange(self.window_, 1) / 2;
      self.taken_ = 0;
      for (Piece& piece : self.pieces_)
        if (piece.state == Piece::State::sent) piece.state = Piece::State::waits;
      self.go_on();
    });
  }

  // It has a key: however often it is sent, the file is loaded once, and the answer is the first.
  void finish() {
    finishing_ = true;
    const wire::StagedFile file{.load = name_,
                                .bytes = bytes_,
                                .hash = hash_,
                                .digest = crc_ ^ (bytes_ << 32U),
                                .options = options_};
    carry_out(context_, wire::encode_staged(file),
              guard([](StagedLoad& self, Result<node::Answer> answer) {
                if (answer) return self.finish_answered(*std::move(answer));
                self.finish_failed(std::move(answer).error());
              }),
              client_);
  }

  // A refusal for lack of room stores no key and leaves the upload, so it stops no earlier attempt.
  void finish_answered(node::Answer answer) {
    if (may_be_loaded_ && answer.result.code == sql::LoadErrc::no_room_for_key)
      return give_up({.code = Errc::unknown,
                      .text = "the disks were too full to repeat the load, so free some space and "
                              "check the data. The first attempt got no response",
                      .reason = Reason::limit});
    end(std::move(answer));
  }

  void finish_failed(Error error) {
    const TimePoint now = context_.clock.now();
    const bool has_run = error.code == Errc::invalid || error.failed_in_execution;
    if (!has_run && outcome_of_write(error).effect == Effect::unknown) may_be_loaded_ = true;
    if (!retries_end_) retries_end_ = now + upload_timeout();
    if (!has_run && now < *retries_end_)
      return later(kPause(), [](StagedLoad& self) { self.finish(); });
    if (may_be_loaded_)
      error.code = Errc::unknown;
    else if (error.code == Errc::unknown)
      error.code = Errc::busy;
    give_up(std::move(error));
  }

  void look() {
    later(sql::Executor::kUploadAgeInterval() / 10, [](StagedLoad& self) {
      self.judge();
      if (self.done_) self.look();
    });
  }

  void judge() {
    const TimePoint now = context_.clock.now();
    if (finishing_) return;
    if (reading_ && pieces_.empty() && now >= asked_ + upload_timeout())
      return give_up({Errc::timeout, "the client sent no data for " + upload_timeout_text() +
                                         "; nothing was loaded"});
    if (!pieces_.empty() && now >= std::max(moved_, asked_) + upload_timeout()) {
      if (LOCKSTEP_BUG(load_waits_as_write)) return give_up_refused();
      if (client_ != nullptr && client_->has_ended()) return give_up(node::client_disconnected());
    }
    if (now >= sent_ + longest_silence()) pack(true);
  }

  void give_up_refused() {
    give_up({Errc::busy, why_.text.empty() ? "the leader accepted no chunk of the file for " +
                                                 upload_timeout_text() +
                                                 "; nothing was loaded. Check that it has a leader"
                                           : why_.text});
  }

  void give_up(Error error) { end(std::unexpected(std::move(error))); }

  void end(Result<node::Answer> answer) {
    const bool is_loaded = answer && answer->result.error.empty();
    const bool may_be = !answer && answer.error().code == Errc::unknown;
    if (!is_loaded && !may_be && bytes_ > 0 && !LOCKSTEP_BUG(abandoned_upload_kept)) {
      // If this is lost, the leader drops the upload after a while.
      carry_out(context_, wire::encode_staged(wire::StagedDrop{name_}),
                [](const Result<node::Answer>&) {});
    }
    auto done = std::exchange(done_, nullptr);
    done(std::move(answer));
  }

  Context& context_;
  const std::string name_;
  const wire::LoadOptions options_;
  const std::shared_ptr<sql::Demand> client_;
  std::shared_ptr<BodyRest> rest_;  // null: all has come
  std::string gathered_;            // has come and is in no piece yet
  node::AnswerFn done_;             // null: it is over
  std::deque<Piece> pieces_;        // from the first that is not known to be taken
  std::uint64_t bytes_ = 0;         // of all pieces so far
  std::uint64_t hash_ = 0;
  std::uint64_t crc_ = 0;  // Unlike the hash, it does not depend on where the pieces end.
  std::size_t under_way_ = 0;
  std::size_t window_ = 1;                  // so many may be under way
  std::size_t safe_window_ = kPiecesMax();  // half of that at the last refusal
  std::size_t taken_ = 0;                   // pieces, since then
  bool reading_ = false;
  bool packing_ = false;
  bool pausing_ = false;  // something went wrong: nothing is sent until all are answered
  bool finishing_ = false;
  bool may_be_loaded_ = false;
  std::optional<TimePoint> retries_end_;    // Of the last step.
  Error why_{Errc::busy, ""};               // what went wrong last
  std::optional<TimePoint> refused_since_;  // No chunk has been accepted since this refusal.
  TimePoint asked_;                         // The client was last asked for data.
  TimePoint moved_;                         // a piece was taken
  TimePoint sent_;                          // a piece was sent
};

}  // namespace

void load_in_pieces(Context& context, Upload upload, node::AnswerFn done) {
  std::make_shared<StagedLoad>(context, std::move(upload), std::move(done))->begin();
}

}  // namespace lockstep::api
