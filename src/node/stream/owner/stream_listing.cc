#include "node/stream/owner/stream_listing.h"

#include <utility>

#include "base/instruments.h"
#include "node/common/settings.h"
#include "node/stream/step_link.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kListInterval{"stream_list_interval", milliseconds(150)};
constexpr Tunable<unsigned> kListCopies{"stream_list_copies", 3};

}  // namespace

StreamListing::StreamListing(env::Env env, const Streams::Parts& node, const StepSender& sender,
                             std::function<void()> start_ticks)
    : env_(env), node_(node), sender_(sender), start_ticks_(std::move(start_ticks)) {}

bool StreamListing::set(StreamId stream, bool is_listed) {
  return is_listed ? listed_.insert(stream).second : listed_.erase(stream) > 0;
}

void StreamListing::report() {
  start_ticks_();
  if (!node_.link.report(node_.self, {.term = node_.consensus.core().term(),
                                      .owner = node_.run,
                                      .last_step = sender_.last_number(),
                                      .streams = streams()}))
    return;
  next_report_ = env_.clock.now() + kListInterval();
  if (reports_due_ > 0) --reports_due_;
}

void StreamListing::repeat_reports() {
  reports_due_ = kListCopies();
}

void StreamListing::tick() {
  if (version_of(node_.consensus.core().membership()) < wire::kAttemptsVersion) reports_due_ = 0;
  if ((reports_due_ > 0 || !listed_.empty()) && env_.clock.now() >= next_report_) report();
}

}  // namespace lockstep::node
