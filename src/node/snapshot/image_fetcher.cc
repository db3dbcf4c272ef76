#include "node/snapshot/image_fetcher.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "node/common/settings.h"
#include "node/snapshot/fetch_window.h"
#include "node/snapshot/image_pieces.h"
#include "node/snapshot/staging.h"
#include "wire/compression.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kFetchAgainAfter{"snapshot_request_timeout", seconds(1)};
// Silence is counted in checks, because a process that was paused finds the responses waiting.
constexpr Tunable<Duration> kSilenceMax{"snapshot_silence_timeout", seconds(10)};
constexpr Tunable<unsigned> kTriesMax{"snapshot_chunk_attempts", 5};  // of one piece
constexpr Tunable<std::size_t> kPausesMax{"snapshot_failed_senders", 64};
constexpr Tunable<Duration> kPause{"snapshot_failure_delay", milliseconds(200)};
// Of a sender whose image was refused: doubled with each one.
constexpr Tunable<Duration> kRefusedPauseMin{"snapshot_invalid_delay", seconds(1)};
constexpr Tunable<unsigned> kDoublingsMax{"snapshot_invalid_doublings", 6};
// After this time a failure says nothing any more: perhaps no image is needed.
constexpr Tunable<Duration> kTroubleLasts{"snapshot_failure_status_time", seconds(10)};

Duration watch_interval() {
  return kFetchAgainAfter() / 4;
}

Duration retry_delay_max() {
  return 8 * kFetchAgainAfter();
}

// One reminder may be lost before the sender releases its snapshot.
Duration reminder_interval() {
  return kSnapshotIdleMax() * 2 / 5;
}

}  // namespace

struct ImageFetcher::Piece {
  sql::ImagePart part = sql::ImagePart::main;
  std::uint64_t offset = 0;
  std::uint32_t bytes = 0;
  std::uint64_t have = 0;  // hash of what this node holds there; 0: nothing
  bool asked = false;      // and not yet answered
  unsigned tries = 0;      // answers that were of no use
  TimePoint asked_at{};
  FetchWindow::Mark mark{};     // of its first ask
  std::uint64_t first_ask = 0;  // see Attempt::asks
  std::uint64_t last_ask = 0;
};

// Pieces live in node state; the staging files belong to the image lane.
struct ImageFetcher::Attempt {
  NodeId from;
  LogIndex least;
  std::uint64_t head_id = 0;
  std::uint64_t session = 0;
  std::optional<Fetched> image;
  std::optional<FetchWindow> window;  // with the image
  std::shared_ptr<Staging> staging;
  sql::ImagePart part = sql::ImagePart::main;
  std::uint64_t offset = 0;  // of the next piece to start
  std::map<std::uint64_t, Piece> pieces;
  unsigned silent_looks = 0;   // since something was heard
  TimePoint asked_at;          // for anything
  std::uint64_t asks = 0;      // for pieces, so far: their numbers
  std::uint64_t answered = 0;  // the latest of them that was answered for certain
  TimePoint heard_at;
  Duration patience = kFetchAgainAfter();  // with silence, from then on
};

ImageFetcher::ImageFetcher(env::Env env, Options options, PostFn post, DoneFn done)
    : env_(env),
      options_(std::move(options)),
      post_(std::move(post)),
      done_(std::move(done)),
      last_id_(std::uint64_t{options.run} << 32),
      watcher_(env, watch_interval(), [this] { watch(); }),
      overdue_(env, "snapshot"),
      gate_(env, options_.space, post_) {
  CHECK(options_.piece_bytes > 0);
  CHECK(options_.piece_bytes <= kImagePieceBytes);
}

ImageFetcher::~ImageFetcher() = default;

template <class Task>
auto ImageFetcher::guard(Task task) {
  return life_.guard([this, attempt = std::weak_ptr(attempt_),
                      task = std::move(task)](auto&&... arguments) mutable {
    if (attempt_ && attempt.lock() == attempt_)
      task(std::forward<decltype(arguments)>(arguments)...);
  });
}

void ImageFetcher::fetch(const NodeId& from, LogIndex least) {
  const std::optional<LogIndex> admitted = gate_.admit(least);
  if (attempt_ || !admitted) return;
  const auto pause = pauses_.find(from);
  if (pause != pauses_.end() && env_.clock.now() < pause->second.until) return;
  attempt_ = std::make_shared<Attempt>();
  attempt_->from = from;
  attempt_->least = *admitted;
  attempt_->heard_at = env_.clock.now();
  // Every ask for the head has this ID. Otherwise an answer that takes longer than the pause
  // between two asks would never be accepted.
  attempt_->head_id = ++last_id_;
  ask_for_head();
  watcher_.start();
}

void ImageFetcher::ask_for_head() {
  attempt_->asked_at = env_.clock.now();
  post_(attempt_->from, wire::ImageAsk{.id = attempt_->head_id, .least = attempt_->least});
}

void ImageFetcher::on_reply(const NodeId& from, wire::ImageReply reply) {
  gate_.on_reply(from, reply);
  if (!attempt_ || from != attempt_->from) return;
  const bool of_head = !attempt_->image && reply.id == attempt_->head_id;
  const auto piece = attempt_->pieces.find(reply.id);
  const bool of_piece = attempt_->image && piece != attempt_->pieces.end() && piece->second.asked;
  const bool of_session = attempt_->image && reply.session == attempt_->session;
  if (!of_head && !of_piece && !of_session) return;  // Legal: of an earlier attempt.
  attempt_->silent_looks = 0;
  // The time before a chunk was last requested says nothing about the link. If it counted, each
  // chunk of a lost burst would be requested twice as late as the one before.
  const TimePoint heard_at = std::exchange(attempt_->heard_at, env_.clock.now());
  const Duration gap =
      env_.clock.now() - (of_piece ? std::max(heard_at, piece->second.asked_at) : heard_at);
  attempt_->patience = std::clamp<Duration>(2 * gap, kFetchAgainAfter(), retry_delay_max());
  if (reply.kind == wire::ImageReply::Kind::none)
    return give_up({Errc::not_found, "node " + from.value + ": " + reply.text});
  if (of_head) return on_head(reply);
  if (of_piece) on_piece(reply.id, std::move(reply));
}

void ImageFetcher::on_head(const wire::ImageReply& reply) {
  if (reply.kind != wire::ImageReply::Kind::head) return;
  auto label = label_of(reply.head);
  if (!label) return give_up(std::move(label).error());
  if (auto possible = sql::check_label(*label); !possible)
    return give_up(std::move(possible).error());
  auto membership = raft::decode_membership(reply.head.membership);
  if (!membership) return give_up(std::move(membership).error());
  if (label->state.index < attempt_->least)
    return give_up(
        {Errc::refused, "the offered snapshot is older than the index that this node needs"});
  attempt_->session = reply.session;
  // A sender of an earlier release drops the asks of a large window.
  const bool may_grow = version_of(*membership) >= wire::kLatencyVersion;
  attempt_->window.emplace(options_.piece_bytes, may_grow ? options_.election_timeout : Duration{});
  attempt_->image = Fetched{*label, std::move(*membership)};
  attempt_->staging = std::make_shared<Staging>(env_.disk);
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0},
      [&disk = env_.disk, staging = attempt_->staging, label = *label,
       has_overflowed = has_overflowed_]() -> Result<SnapshotRoom> {
        TRY_ASSIGN(SnapshotRoom room, measure_room(disk, label, has_overflowed));
        TRY(release_room(disk, room));
        if (room.fit == SnapshotRoom::Fit::beside) TRY(staging->prepare(label));
        return room;
      },
      guard([this](Result<SnapshotRoom> room) {
        if (!room) return give_up(std::move(room).error());
        if (room->fit != SnapshotRoom::Fit::beside) return hold_back(*room);
        begin_transfer();
      }));
}

void ImageFetcher::begin_transfer() {
  gate_.clear();
  env_.log.write(LogLevel::info, "snapshot",
                 "receiving the snapshot at index " +
                     to_string(attempt_->image->label.state.index) + " from node " +
                     attempt_->from.value);
  attempt_->silent_looks = 0;
  pump();
}

void ImageFetcher::hold_back(const SnapshotRoom& room) {
  const AttemptPtr attempt = std::exchange(attempt_, nullptr);
  watcher_.stop();
  gate_.hold({.from = attempt->from,
              .request_id = attempt->head_id,
              .least = attempt->least,
              .label = attempt->image->label,
              .membership = attempt->image->membership},
             room);
  done_(fail(Errc::no_space, "the snapshot does not fit beside the database"));
}

void ImageFetcher::pump() {
  Attempt& a = *attempt_;
  const auto& label = a.image->label;
  while (a.pieces.size() < a.window->chunks()) {
    const std::uint64_t size = a.part == sql::ImagePart::main ? label.main_bytes : label.wal_bytes;
    if (a.offset >= size) {
      if (a.part == sql::ImagePart::wal) break;
      a.part = sql::ImagePart::wal;
      a.offset = 0;
      continue;
    }
    Piece piece;
    piece.part = a.part;
    piece.offset = a.offset;
    piece.bytes =
        static_cast<std::uint32_t>(std::min<std::uint64_t>(options_.piece_bytes, size - a.offset));
    a.offset += piece.bytes;
    start(piece);
  }
  if (a.pieces.empty()) complete();
}

// First what this node holds there already.
void ImageFetcher::start(Piece piece) {
  const std::uint64_t id = ++last_id_;
  attempt_->pieces.emplace(id, piece);
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0},
      [staging = attempt_->staging, piece] {
        return staging->hash_of(piece.part, piece.offset, piece.bytes);
      },
      guard([this, id](Result<std::uint64_t> have) {
        if (!have) return give_up(std::move(have).error());
        attempt_->pieces.at(id).have = *have;
        ask(id);
      }));
}

void ImageFetcher::ask(std::uint64_t id) {
  Piece& piece = attempt_->pieces.at(id);
  piece.last_ask = ++attempt_->asks;
  if (!std::exchange(piece.asked, true)) {
    piece.first_ask = piece.last_ask;
    piece.mark = attempt_->window->mark(env_.clock.now());
  }
  piece.asked_at = attempt_->asked_at = env_.clock.now();
  post_(attempt_->from, wire::ImageAsk{.id = id,
                                       .session = attempt_->session,
                                       .least = attempt_->least,
                                       .part = static_cast<std::uint8_t>(piece.part),
                                       .offset = piece.offset,
                                       .bytes = piece.bytes,
                                       .have = piece.have});
}

void ImageFetcher::on_piece(std::uint64_t id, wire::ImageReply reply) {
  Piece& piece = attempt_->pieces.at(id);
  piece.asked = false;
  attempt_->window->arrived(env_.clock.now(), piece.mark, reply.data.size());
  attempt_->answered = std::max(attempt_->answered, piece.first_ask);
  auto finished = guard([this, id](Result<bool> whole) {
    if (!whole) return stored(id, false, std::unexpected(std::move(whole).error()));
    stored(id, !*whole, {});
  });
  auto staging = attempt_->staging;
  if (reply.kind == wire::ImageReply::Kind::same) {
    env::run_on(
        env_.lanes, {env::LaneKind::image, 0},
        [staging, piece] {
          return staging->keep(piece.part, piece.offset, piece.bytes, piece.have);
        },
        std::move(finished));
    return;
  }
  if (reply.kind != wire::ImageReply::Kind::piece) return ask_again(id);
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0},
      [staging, piece, reply = std::move(reply)]() -> Result<bool> {
        auto plain = wire::decompress(reply.data, piece.bytes);
        // A piece that was spoiled on its way is asked for again.
        if (!plain || hash64(*plain) != reply.hash) return false;
        TRY(staging->write(piece.part, piece.offset, *plain));
        return true;
      },
      std::move(finished));
}

void ImageFetcher::stored(std::uint64_t id, bool again, Status status) {
  if (!status) return give_up(std::move(status).error());
  if (again) return ask_again(id);
  attempt_->pieces.erase(id);
  pump();
}

// What came was spoiled on its way, or is the sender's fault and will be no better.
void ImageFetcher::ask_again(std::uint64_t id) {
  Piece& piece = attempt_->pieces.at(id);
  if (++piece.tries == kTriesMax())
    return give_up({Errc::corrupt, "the snapshot chunk at offset " + std::to_string(piece.offset) +
                                       " failed verification " + std::to_string(kTriesMax()) +
                                       " times"});
  piece.have = 0;
  ask(id);
}

void ImageFetcher::watch() {
  const TimePoint now = env_.clock.now();
  Attempt& a = *attempt_;
  const bool waits =
      !a.image || std::ranges::any_of(a.pieces, [](const auto& each) { return each.second.asked; });
  if (waits && ++a.silent_looks * watch_interval() >= kSilenceMax())
    return give_up({Errc::timeout, "node " + a.from.value + " does not respond"});
  if (!a.image && now - a.asked_at >= kFetchAgainAfter()) ask_for_head();
  ask_for_the_lost();
  if (!a.image || !waits || now - a.asked_at < reminder_interval()) return;
  a.asked_at = now;
  post_(a.from, wire::ImageAsk{.id = ++last_id_, .session = a.session, .least = a.least});
}

// On a slow link a piece is late because others are before it, and to ask again would put one more
// there. So it is taken for lost if a later one has overtaken it; and when nothing comes at all,
// only the oldest is, ever more seldom (as in RFC 8985).
void ImageFetcher::ask_for_the_lost() {
  const TimePoint now = env_.clock.now();
  Attempt& a = *attempt_;
  bool is_oldest = true;
  for (const auto& [id, piece] : a.pieces) {
    if (!piece.asked) continue;
    const bool is_overtaken =
        piece.last_ask < a.answered && now - piece.asked_at >= kFetchAgainAfter();
    const bool probes =
        std::exchange(is_oldest, false) && now - std::max(a.heard_at, piece.asked_at) >= a.patience;
    if (probes) a.patience = std::min(2 * a.patience, retry_delay_max());
    if (is_overtaken || probes) ask(id);
  }
}

void ImageFetcher::give_up(Error error) {
  if (error.code == Errc::no_space) has_overflowed_ = true;
  if (pauses_.size() >= kPausesMax()) pauses_.clear();
  Pause& pause = pauses_[attempt_->from];
  const bool refused = error.code == Errc::corrupt;
  pause.until = env_.clock.now() + kPause();
  if (refused)
    pause.until += kRefusedPauseMin() * (1 << std::min(pause.refused++, kDoublingsMax()));
  const std::string line =
      "the snapshot transfer from node " + attempt_->from.value + " failed: " + error.text;
  // Not anew for each of the many asks that meet the same answer.
  if (refused || std::exchange(pause.why, error.text) != error.text)
    env_.log.write(LogLevel::warning, "snapshot", line);
  else
    overdue_.waits("still waiting for a snapshot: " + line);
  trouble_ = line;
  failed_at_ = env_.clock.now();
  attempt_.reset();
  watcher_.stop();
  done_(std::unexpected(std::move(error)));
}

std::string ImageFetcher::trouble() const {
  return env_.clock.now() - failed_at_ < kTroubleLasts() ? trouble_ : "";
}

void ImageFetcher::complete() {
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0},
      [disk = &env_.disk, label = attempt_->image->label] {
        return sql::check_staged(*disk, label);
      },
      guard([this](Status status) {
        if (!status) return give_up(std::move(status).error());
        auto fetched = std::move(*attempt_->image);
        pauses_.erase(attempt_->from);
        trouble_.clear();
        overdue_.over();
        attempt_.reset();
        watcher_.stop();
        done_(std::move(fetched));
      }));
}

}  // namespace lockstep::node
