#include "sim/features/changes/changes.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "sim/features/causes/error_judge.h"
#include "sim/machine/util/turn_watch.h"
#include "sim/oracles/differential.h"
#include "sim/world/proposals.h"
#include "sim/world/world.h"
#include "wire/command.h"

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kWebhookDelayMaxMs = 60;

// The leader stamps its quota on each command. A small one needs a disk that was full lately.
bool lacks_disk_space(World& world, const ProposedWrite& write) {
  const auto has_small_quota = [](std::string_view command) {
    return !is_plenty(wire::decode_command(command).value().room);
  };
  return std::ranges::any_of(write.commands, has_small_quota) &&
         world.part<ErrorJudge>().judge({.kind = ErrorKind::small_quota,
                                         .text = "an entry has a small quota",
                                         .since = world.now()});
}

WebhookSetup draw_webhook_setup(Rng rng) {
  WebhookSetup setup;
  setup.schema_events = rng.chance(1, 2);
  if (rng.chance(1, 3)) setup.body_bytes_max = rng.between(600, 6'000);
  if (rng.chance(1, 4)) setup.max_attempts = rng.between(1, 3);
  if (rng.chance(1, 3)) setup.retention_ms = static_cast<std::int64_t>(rng.between(100, 2'000));
  return setup;
}

}  // namespace

SimChanges::SimChanges(World& world)
    : world_(world),
      rng_(world.rng().derive("webhook")),
      setup_(draw_webhook_setup(world.rng().derive("webhook setup"))),
      oracle_(world.violations(), world.swarm().changes.retention_bytes, setup_) {
  watch_proposals(world, [this](const ProposedWrite& write) {
    oracle_.gap_causes().proposed(write.at.index.value, lacks_disk_space(world_, write));
  });
}

api::WebhookReply SimChanges::receive(const std::string& body) {
  const unsigned failures = is_healed_ ? 0 : world_.swarm().changes.failures_per_100;
  const auto failure = [&](const char* error, unsigned status) {
    TurnWatch::unwatched([&] { oracle_.failed(body); });
    return api::WebhookReply{.error = error, .http_status = status};
  };
  if (rng_.chance(failures, 100)) return failure("the response has HTTP status 503", 503);
  if (body.size() > setup_.body_bytes_max) return failure("the response has HTTP status 413", 413);
  TurnWatch::unwatched([&] { oracle_.received(world_.now(), body); });
  if (rng_.chance(failures, 200)) return failure("the response was lost", 0);
  return {};
}

std::shared_ptr<api::ChangeService> SimChanges::new_service(const env::Clock& clock,
                                                            env::Turns& turns) {
  const Swarm::Changes& drawn = world_.swarm().changes;
  auto service = std::make_shared<api::ChangeService>();
  service->sink = "the webhook";
  service->capture->has_webhook = true;
  service->capture->retention_bytes = drawn.retention_bytes;
  if (setup_.retention_ms != 0) service->capture->retention_ms = setup_.retention_ms;
  service->capture->part_bytes = drawn.part_bytes;
  // Every process of a run gets the same options.
  Rng rng = world_.rng().derive("webhook options");
  service->webhook = {.service_id = "sim",
                      .schema_events = setup_.schema_events,
                      .max_batch_size = rng.between(1, 20),
                      .max_batch_delay = milliseconds(rng.between(1, 400)),
                      .high_watermark_interval = milliseconds(rng.between(150, 1'000)),
                      .max_attempts = setup_.max_attempts,
                      .is_exponential = rng.chance(1, 3),
                      .min_backoff = milliseconds(rng.between(50, 300)),
                      .max_backoff = seconds(1)};
  service->transmit = [this, &clock, &turns](const std::shared_ptr<const std::string>& body,
                                             api::ChangeService::SentFn sent) {
    const Duration delay = milliseconds(rng_.below(kWebhookDelayMaxMs) / 2);
    turns.at(
        clock.now() + delay, [this, &clock, &turns, body, delay, sent = std::move(sent)]() mutable {
          turns.at(clock.now() + delay,
                   [reply = receive(*body), sent = std::move(sent)]() mutable { sent(reply); });
        });
  };
  return service;
}

SimChanges* changes_of(World& world) {
  return world.swarm().changes.enabled ? &world.part<SimChanges>() : nullptr;
}

}  // namespace lockstep::sim
