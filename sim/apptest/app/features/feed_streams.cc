#include "sim/apptest/app/features/feed_streams.h"

#include <algorithm>
#include <utility>

namespace lockstep::sim {
namespace {

constexpr std::size_t kFeedBytesWaitingMax = 1U << 20U;

}  // namespace

bool FeedStreams::open(std::uint64_t id, Machine& machine, api::Request request,
                       api::Responder::Sink answer) {
  if (!machine.listening()) return false;
  streams_.emplace(id, Stream{.machine = &machine,
                              .process = machine.gate(),
                              .demand = request.demand,
                              .answer = std::move(answer)});
  SimOutlet::Capture capture;
  machine.handle(std::move(request),
                 [this, id](api::Response response) { end(id, std::move(response)); });
  if (const auto stream = streams_.find(id); stream != streams_.end())
    stream->second.outlet = capture.outlet();
  return true;
}

void FeedStreams::end(std::uint64_t id, api::Response response) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  Stream& stream = found->second;
  if (stream.answer) return streams_.extract(found).mapped().answer(std::move(response));
  stream.waiting.bytes += response.body;
  stream.waiting.state = response.is_broken ? FeedPiece::State::broken : FeedPiece::State::ended;
  stream.has_new_end = true;
}

bool FeedStreams::poll() {
  bool has_news = false;
  for (auto& [id, stream] : streams_) {
    if (std::exchange(stream.has_new_end, false)) has_news = true;
    api::Response* const begun = stream.outlet->begun();
    if (stream.waiting.state != FeedPiece::State::open || begun == nullptr) continue;
    const bool is_alive = stream.process->alive();
    if (begun->body.empty() && is_alive) continue;
    has_news = true;
    if (stream.answer) std::exchange(stream.answer, nullptr)(std::exchange(*begun, {}));
    stream.waiting.bytes += std::exchange(begun->body, {});
    stream.outlet->set_full(stream.waiting.bytes.size() >= kFeedBytesWaitingMax);
    if (!is_alive) stream.waiting.state = FeedPiece::State::broken;
  }
  return has_news;
}

FeedPiece FeedStreams::take(std::uint64_t id) {
  Stream& stream = streams_.at(id);
  stream.outlet->set_full(false);
  FeedPiece piece = std::exchange(stream.waiting, {});
  if (piece.state != FeedPiece::State::open) streams_.erase(id);
  return piece;
}

void FeedStreams::close(std::uint64_t id) {
  const auto stream = streams_.extract(id);
  if (stream) stream.mapped().demand->end();
}

bool FeedStreams::contains(std::uint64_t id) const {
  const auto stream = streams_.find(id);
  return stream != streams_.end() && !stream->second.answer;
}

bool FeedStreams::lags_behind(LogIndex committed) const {
  return std::ranges::any_of(streams_, [committed](const auto& each) {
    const Stream& stream = each.second;
    return stream.process->alive() && stream.machine->running() &&
           stream.machine->node().applied() < committed;
  });
}

}  // namespace lockstep::sim
