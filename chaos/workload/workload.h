// Workload: clients of a real cluster. They ask what the simulator's clients ask
// (sim/clients/workload.h), of every node at every level, each from a thread of its own, and write
// down the same record, which the same checkers judge. A trigger notes the order in which writes
// took effect, so that afterwards the levels can be judged, and each write of which nobody knew is
// known.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/rng.h"
#include "chaos/cluster/cluster.h"
#include "chaos/workload/call.h"
#include "sim/clients/workload.h"

namespace lockstep::chaos {

class Workload {
 public:
  struct Options {
    std::uint64_t seed = 0;
    std::size_t clients = 6;
    std::size_t keys = 5;
    Duration think_max = milliseconds(6);
    std::uint64_t rate = 0;  // operations a second of all together, at most; 0: they only think
    Duration timeout = seconds(1);
    bool used_before = false;  // the cluster may have had the tables of another run
    bool disks_fill = false;   // "database or disk is full" is an answer that can be
    // -transaction-idle-timeout of the nodes. Without it, no interactive transactions are sent.
    std::optional<Duration> idle_limit = {};
    bool disconnects = true;  // Some interactive clients do not wait for their response.
    bool concurrent_transactions = false;  // set_up() turns this cluster setting on.
  };

  // `places` outlives it.
  Workload(const std::vector<Place>& places, Options options);
  ~Workload() { stop(); }

  // Makes the tables anew, through whichever node answers. False: none did within `patience`.
  bool set_up(Duration patience);
  void start();
  // Waits for the answers under way.
  void stop();

  // The process at this node ended, or another began: its reads may go back once.
  void new_life(std::size_t node) { ++lives_[node]; }
  // Half of the requests go there, until it is another one's turn. places.size(): none's.
  void prefer(std::size_t node) { preferred_ = node; }

  // Operations that succeeded, so far.
  [[nodiscard]] std::uint64_t answered() const { return answered_; }
  // An answer that can never be, at once; from any thread.
  [[nodiscard]] std::optional<std::string> impossible() const;

  // One more operation, by the calling thread: asks again until it is ok. False: not within
  // `patience`.
  bool insist(sim::Task task, Duration patience);

  // Precondition: stopped.
  [[nodiscard]] sim::Record& record() { return record_; }
  [[nodiscard]] const std::vector<Call>& calls() const { return calls_; }
  // Operation::client modulo this: the thread that called it; the last one is that of insist().
  [[nodiscard]] std::size_t lanes() const { return options_.clients + 1; }
  // The moment from which the record counts.
  [[nodiscard]] std::chrono::steady_clock::time_point began() const { return began_; }

 private:
  void live(std::size_t number);
  sim::Task draw(Rng& rng);
  struct Reply {
    sim::Exchange exchange;
    sim::Answer answer;
  };
  // One for each place; they cannot be moved.
  using Clients = std::deque<class HttpClient>;
  // What has a key goes to one node after another, until one knows what became of it.
  Reply send(Clients& clients, const sim::Task& task, bool unified) const;
  check::Outcome perform(Clients& clients, const sim::Task& task, std::uint64_t process);
  check::Outcome perform_interactive(Clients& clients, const sim::Task& task,
                                     std::uint64_t process);
  [[nodiscard]] std::int64_t now() const;
  [[nodiscard]] std::string answering_node(const sim::Exchange& exchange, std::size_t asked) const;

  const std::vector<Place>& places_;
  const Options options_;
  const std::chrono::steady_clock::time_point began_;
  std::vector<std::atomic<std::uint64_t>> lives_;
  std::atomic<std::size_t> preferred_;
  std::atomic<std::uint64_t> answered_ = 0;
  std::uint64_t set_up_at_ = 0;       // index of the log
  std::uint64_t last_insisting_ = 0;  // its process
  std::atomic<bool> ends_ = false;
  std::vector<std::thread> threads_;

  mutable std::mutex mutex_;  // guards what follows while clients run
  sim::Record record_;
  std::vector<Call> calls_;
  std::vector<std::int64_t> last_seen_;  // by key; what a cas may expect
  std::optional<std::string> impossible_;
};

// The order of writes that the trigger noted, as one node answered `dump_request(kLogQuery)`.
inline constexpr const char* kLogQuery = "SELECT n, k, v FROM kvlog ORDER BY n";

}  // namespace lockstep::chaos
