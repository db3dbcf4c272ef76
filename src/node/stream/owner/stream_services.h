// What all streams of a node share. Event-loop thread only.
#pragma once

#include <functional>
#include <utility>

#include "node/stream/owner/snapshot_pool.h"
#include "node/stream/owner/step_sender.h"
#include "node/stream/owner/stream_listing.h"
#include "node/stream/owner/stream_reader.h"
#include "node/stream/owner/stream_record.h"
#include "node/stream/streams.h"

namespace lockstep::node {

struct StreamServices {
  // The calls from a stream or a service to the table of streams.
  struct Table {
    std::function<void()> start_ticks;  // See StreamListing.
    // Lets every stream hand its transaction over. It destroys no stream.
    std::function<void()> hand_over;
    // A stream calls this last when it has handled the outcome of a read or a step. It destroys the
    // stream if that is_finished().
    std::function<void(OwnedStream&)> end_event;
  };

  // `parts` outlives this object.
  StreamServices(env::Env environment, StreamOptions limits, RequestSeeds seeds,
                 const Streams::Parts& parts, Table calls)
      : env(environment),
        options(std::move(limits)),
        node(parts),
        table(std::move(calls)),
        snapshots(options.snapshots_max),
        reader(env, std::move(seeds), node),
        sender(env, node),
        listing(env, node, sender, table.start_ticks) {}

  [[nodiscard]] TimePoint now() const { return env.clock.now(); }

  env::Env env;
  const StreamOptions options;
  const Streams::Parts& node;
  const Table table;
  RecordMemory record_memory;
  SnapshotPool snapshots;
  StreamReader reader;
  StepSender sender;
  StreamListing listing;
  StreamsStatus::Ended ended;
  Term leader_term;  // The last term whose leader was known.
  Lifeline life;     // For the replies that streams post.
};

}  // namespace lockstep::node
