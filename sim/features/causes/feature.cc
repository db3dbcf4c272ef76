// The causes of errors. This feature only watches: it draws nothing and schedules nothing.
#include <cstddef>
#include <string_view>
#include <variant>

#include "sim/features/causes/error_judge.h"
#include "sim/features/causes/lasting_causes.h"
#include "sim/features/causes/limit_watch.h"
#include "sim/features/causes/message_watch.h"
#include "sim/features/causes/request_watch.h"
#include "sim/features/causes/setting_causes.h"
#include "sim/features/features.h"
#include "sim/machine/cause_ledger.h"
#include "sim/world/instruments/error_counts.h"
#include "sim/world/world.h"
#include "wire/frames.h"

namespace lockstep::sim {
namespace {

// No run has as many entries as production keeps. So a node needs a snapshot only because the
// seed's settings, a full disk or an operator's `trailing_logs` have cut the log. The node abandons
// its requests to install one, a moment before it reopens its database.
void watch_short_log(World& world) {
  CauseLedger& ledger = world.trace().causes();
  world.on_sent.listen([&ledger](const Machine& machine, const wire::Frame& frame, Promise) {
    if (std::holds_alternative<wire::ImageAsk>(frame.body))
      ledger.note(CauseKind::short_log, {machine.number()});
  });
  world.on_reopen.listen(
      [&ledger](std::size_t node) { ledger.note(CauseKind::short_log, {node}); });
}

void watch_causes(World& world) {
  world.part<ErrorFindings>().causes = [&world](std::string_view invariant, TimePoint when) {
    return is_about_causes(invariant) ? world.part<ErrorJudge>().latest_causes(when) : "";
  };
  if (!world.swarm().keeps_history) return;
  set_delay_thresholds(world.swarm(), world.trace().causes());
  world.on_step.listen([&lasting = world.part<LastingCauses>(),
                        &limits = world.part<LimitWatch>()](const Machine& machine) {
    lasting.after_step(machine);
    limits.after_step(machine);
  });
  world.part<MessageWatch>();
  world.clients().watch_arrival = [&watch = world.part<RequestWatch>()](
                                      std::size_t node, const api::Request& request) {
    return watch.arrive(node, request);
  };
  watch_short_log(world);
}

}  // namespace

Feature causes_feature() {
  Feature feature{.name = "causes"};
  feature.attach = watch_causes;
  return feature;
}

}  // namespace lockstep::sim
