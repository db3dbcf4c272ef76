// SimStore is a simulated bucket, which the machines of a run share. While it is faulty, requests
// fail in outages and singly, a failed request may take effect at once or later, and listings lack
// recent objects or arbitrary ones. Some temporary files then run out of space too. Transfers take
// time in proportion to their size. A run deletes or corrupts objects through objects().
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/rng.h"
#include "env/object_store.h"
#include "sim/machine/event_queue.h"
#include "sim/machine/gate.h"
#include "sim/machine/trace.h"

namespace lockstep::sim {

class SimStore {
 public:
  struct Options {
    Duration latency_max = milliseconds(1);  // In each direction.
    std::uint64_t bytes_per_second = 100'000'000;
    unsigned failures_per_100 = 0;  // If it is not 0, there are outages too.
    Duration listing_delay = {};    // A listing lacks the objects that are younger than this.
    unsigned incomplete_listings_per_100 = 0;
    // The permissions of the credentials, as S3 applies them.
    bool may_list = true;
    bool may_read = true;
    // Each upload of a key that contains this text takes a second, as when a store throttles it.
    std::string throttled_key = {};
  };
  struct Object {
    std::string bytes;
    env::ObjectLabel label;
    TimePoint created;
    std::uint64_t downloads = 0;
  };
  using Objects = std::map<std::string, Object>;
  // Is called before a request of `machine` replaces, creates or deletes an object. `next` is null
  // for a deletion.
  using Observer =
      std::function<void(std::size_t machine, const std::string& key, const Object* next)>;

  // Draws latency, speed and faults. The permissions stay complete.
  static Options draw_options(Rng& rng);

  // `queue` and `trace` outlive the store, and no event runs after its destruction.
  SimStore(EventQueue& queue, Trace& trace, Rng rng, Options options);
  ~SimStore();
  SimStore(const SimStore&) = delete;
  SimStore& operator=(const SimStore&) = delete;

  // Returns `threads` workers for a machine, which live as long as the store. `process` returns the
  // gate of the machine's present process. When that process dies, its jobs make no further request
  // and their tasks do not run.
  env::StoreWorkers& connect(std::size_t machine, std::size_t threads,
                             std::function<std::shared_ptr<Gate>()> process);

  void observe(Observer observer) { observer_ = std::move(observer); }
  void set_faulty(bool faulty) { faulty_ = faulty; }
  // All requests fail until then, while the store is faulty.
  void fail_until(TimePoint end) { outage_until_ = end; }
  // The requests that `machine` makes from now on reach the store no earlier than `end`.
  void delay_until(std::size_t machine, TimePoint end) { delayed_until_[machine] = end; }
  [[nodiscard]] Options& options() { return options_; }
  [[nodiscard]] Objects& objects() { return objects_; }
  [[nodiscard]] const Objects& objects() const { return objects_; }
  // When a request last failed or a listing was last incomplete, because of a fault.
  [[nodiscard]] TimePoint last_fault() const { return last_fault_; }
  [[nodiscard]] std::uint64_t requests() const { return requests_; }
  [[nodiscard]] std::uint64_t uploaded_bytes() const { return uploaded_bytes_; }

 private:
  class Connection;
  class Workers;

  Duration draw_latency();
  [[nodiscard]] Duration transfer_time(std::size_t bytes) const;
  bool draw_failure();
  void change(std::size_t machine, const std::string& key, const Object* next);

  EventQueue& queue_;
  Trace& trace_;
  Rng rng_;
  Options options_;
  Objects objects_;
  Observer observer_;
  bool faulty_ = true;
  TimePoint outage_until_;
  std::map<std::size_t, TimePoint> delayed_until_;
  TimePoint last_fault_;
  std::uint64_t requests_ = 0;
  std::uint64_t uploaded_bytes_ = 0;
  std::vector<std::unique_ptr<Workers>> workers_;
};

}  // namespace lockstep::sim
