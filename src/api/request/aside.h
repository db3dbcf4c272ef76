// Work that grows with what a client sends: in the turn if it is short, else where nobody waits
// for it.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "api/request/context.h"
#include "base/instruments.h"

namespace lockstep::api {

// The largest body of a route that does not offload its work.
inline constexpr std::size_t kLongBody = 64u << 10;
// A body of this length is not parsed or copied on the event loop.
inline constexpr Tunable<std::size_t> kOffloadBytes{"request_offload_bytes", kLongBody};

// Calls done(work()): inside the call, or, if it `is_long`, `work` on a lane, where what it owns is
// destroyed, and `done` in a later turn unless the handler has gone. Turns.
template <class Work, class Done>
void work_then(Context& context, bool is_long, Work work, Done done) {
  if (!is_long) return done(work());
  const auto made = std::make_shared<std::optional<decltype(work())>>();
  context.node.aside(
      [made, work = std::move(work)]() mutable { made->emplace(work()); },
      context.life.guard([made, done = std::move(done)]() mutable { done(std::move(**made)); }));
}

// Likewise next(exchange, work(body)). The exchange stays with the turns, as its client may go; a
// long body is lent.
template <class Work, class Next>
void with_body(Context& context, ExchangePtr exchange, Work work, Next next) {
  if (exchange->request.body.size() < kOffloadBytes()) {
    auto made = work(exchange->request.body);
    return next(std::move(exchange), std::move(made));
  }
  const auto body = std::make_shared<std::string>(std::move(exchange->request.body));
  work_then(
      context, true, [body, work = std::move(work)] { return work(*body); },
      [body, exchange = std::move(exchange), next = std::move(next)](auto made) mutable {
        exchange->request.body = std::move(*body);
        next(std::move(exchange), std::move(made));
      });
}

}  // namespace lockstep::api
