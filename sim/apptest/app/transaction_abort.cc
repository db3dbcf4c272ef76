#include "sim/apptest/app/transaction_abort.h"

#include <utility>
#include <vector>

#include "api/hrana/baton.h"
#include "api/request/access.h"
#include "node/common/settings.h"
#include "node/stream/streams.h"
#include "sim/apptest/app/clients/journal.h"

namespace lockstep::sim {
namespace {

node::StreamError error_of_abort(const TransactionAbort& abort) {
  const std::string text = "the transaction was rolled back by --test-retries; run it again";
  if (!abort.is_conflict) return {.kind = node::StreamError::Kind::aborted, .text = text};
  return {.kind = node::StreamError::Kind::conflict,
          .text = "database is locked: " + text,
          .sqlite_code = node::kSqliteBusySnapshot};
}

// A leader can abort only a transaction that has reached it. A SAVEPOINT takes it there, and waits
// for the writer as the application's first write would.
api::Request savepoint_before(const api::Request& request, const std::string& baton) {
  api::Request savepoint{
      .method = "POST",
      .target = "/v3/pipeline",
      .headers = request.headers,
      .body = R"({"baton":")" + baton +
              R"(","requests":[{"type":"execute","stmt":{"sql":"SAVEPOINT lockstep_sim"}}]})",
      .demand = request.demand};
  std::erase_if(savepoint.headers,
                [](const auto& header) { return header.first == "idempotency-key"; });
  return savepoint;
}

}  // namespace

std::optional<TransactionAbort> prepare_abort(World& world, const api::Request& request,
                                              const std::string& baton) {
  auto decoded = api::hrana::decode_baton(baton, "");
  if (const auto login = api::login_of(request.headers); login && !decoded)
    decoded = api::hrana::decode_baton(baton, login->user);
  if (!decoded || !decoded->in_transaction || !decoded->owner) return std::nullopt;
  const sql::StreamId stream = decoded->owner->stream;
  for (std::size_t i = 0; i < world.size(); ++i) {
    Machine& machine = world.machine(i);
    if (machine.name() != decoded->owner->node.value || !machine.running()) continue;
    // A session never pauses a process, so the step runs inside this call.
    bool is_abortable = false;
    machine.as_step([&](node::Node& owner) {
      is_abortable =
          owner.streams().is_open(stream) && !owner.streams().state(stream).has_connection;
    });
    if (!is_abortable) break;
    const auto settings = node::settings_of(machine.node().core().membership());
    return TransactionAbort{.baton = baton,
                            .owner = i,
                            .stream = stream,
                            .is_concurrent_mode = settings && settings->concurrent_transactions};
  }
  return std::nullopt;
}

bool send_after_abort(World& world, Machine& machine, TransactionAbort abort, api::Request request,
                      api::Responder::Sink answer) {
  api::Request savepoint = savepoint_before(request, abort.baton);
  auto proceed = [&world, &machine, abort = std::move(abort), request = std::move(request),
                  answer = std::move(answer)](api::Response response) mutable {
    // Whatever made the whole request fail would have hit the application's request too.
    if (response.status != 200) return answer(std::move(response));
    if (const std::string next = baton_in(response.body); !next.empty())
      request.body.replace(request.body.find(abort.baton), abort.baton.size(), next);
    world.machine(abort.owner).as_step([abort](node::Node& owner) {
      owner.streams().on_aborted(abort.stream, error_of_abort(abort));
    });
    machine.handle(std::move(request), std::move(answer));
  };
  // The response comes inside a step of its node, which must end first.
  return machine.handle(
      std::move(savepoint), [&world, proceed = std::move(proceed)](api::Response response) mutable {
        world.queue().after(
            {}, [proceed = std::move(proceed), response = std::move(response)]() mutable {
              proceed(std::move(response));
            });
      });
}

}  // namespace lockstep::sim
