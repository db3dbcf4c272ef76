// Application: one client of the Hrana workload. It runs jobs through a driver, one at a time, and
// reacts to errors as careful and careless programs do. Sometimes it freezes or vanishes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "base/rng.h"
#include "sim/features/transactions/client_position.h"
#include "sim/features/transactions/cluster_watch.h"
#include "sim/features/transactions/driver.h"
#include "sim/features/transactions/oracles/transcript.h"
#include "sim/features/transactions/server_limits.h"
#include "sim/features/transactions/statements.h"
#include "sim/world/world.h"

namespace lockstep::sim::hrana {

// What all clients of a run share.
struct Shared {
  explicit Shared(World& of);
  // `position` is that of a client with session reads.
  [[nodiscard]] Moment now(std::optional<LogIndex> position = {}) const;
  Transcript& new_stream();
  // Gives the exchange to the transcript. Returns the reply if there is a well-formed one.
  std::optional<Reply> record(Transcript& stream, const Exchange& exchange,
                              std::optional<LogIndex> position = {}) const;

  World& world;
  const Transcript::Options options;
  const ServerLimits limits;
  ClusterWatch watch;
  SqlGenerator generator;
  std::deque<Transcript> streams;
  TimePoint until{};  // No request is sent from then on.
  bool has_schema = false;
  std::size_t balanced_requests = 0;  // How many the load balancer has distributed.
  std::size_t keys = 0;               // How many were used.
  std::string committed_key;          // The newest one that is known to be stored.
  // The newest request with a key that has committed a single write, whose tag is an argument.
  std::optional<Call> committed_write;
};

class Application {
 public:
  // `shared` outlives it.
  Application(Shared& shared, Rng rng);

  [[nodiscard]] bool is_idle() const { return is_idle_; }
  // Runs one job, or creates the tables if they may not exist yet. With `target`, the first attempt
  // of each request goes to that node. Precondition: is_idle().
  void start_job(std::optional<std::size_t> target);

 private:
  using Then = std::function<void(const std::optional<Reply>& reply)>;
  enum class Route : std::uint8_t {
    changing,  // It chooses a node for each job, and in some jobs for each request.
    one_node,
    round_robin,
  };

  bool often(unsigned percent) { return rng_.chance(percent, 100); }
  void advance();
  void send_statements();
  void add_key(Call& call, bool has_random_conditions);
  void on_results(const Driver::Request& request, const Reply& reply);
  void on_failure();
  void make_mistake();
  Call draw_call_with_taken_key();
  void finish_job();
  void close_stream();
  void drop_stream();
  // Sends the call, and repeats it as long as that is useful.
  void send(Call call, Then then);
  void attempt(const api::Request& request, unsigned number, Then then);
  void repeat_after(Duration pause, const api::Request& request, unsigned number, Then then);
  Duration draw_pause();
  std::size_t next_node(unsigned attempt);
  void continue_on_successor();
  [[nodiscard]] api::Request with_read_level(const api::Request& request) const;

  Shared& shared_;
  Rng rng_;
  const Options options_;
  const bool has_session_reads_;
  const Profile profile_;
  Driver driver_{profile_, shared_.generator, rng_};
  const Route route_;
  std::size_t node_;
  bool is_idle_ = true;
  ClientPosition position_;

  Job job_;
  bool roams_ = false;  // A load balancer sends each request to another node.
  std::optional<std::size_t> target_;
  Duration think_max_{};
  bool creates_schema_ = false;
  std::optional<Call> rerun_;  // The COMMIT of an earlier run of this transaction.

  Transcript* stream_ = nullptr;
  std::string baton_;
  std::string used_baton_;  // The previous one, if it was issued inside a transaction.
  StoredTexts stored_;
  bool has_session_objects_ = false;
  unsigned failures_ = 0;  // Of requests with baton_.
};

}  // namespace lockstep::sim::hrana
