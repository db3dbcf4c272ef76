#include "sim/machine/store/object_store.h"

#include <algorithm>
#include <list>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "sim/machine/fiber.h"

namespace lockstep::sim {
namespace {

// Real stores use larger pages and pieces. Small ones let small runs reach their ends.
constexpr std::size_t kKeysPerPage = 50;
constexpr std::size_t kDownloadPieceBytes = std::size_t{32} << 10U;
constexpr std::uint64_t kFullScratchBytesMax = 100'000;

class MemoryScratchFile final : public env::ScratchFile {
 public:
  explicit MemoryScratchFile(std::uint64_t capacity) : capacity_(capacity) {}

  Status append(std::string_view bytes) override {
    if (bytes_.size() + bytes.size() > capacity_)
      return fail(Errc::no_space, "the disk has no room for the temporary file");
    bytes_ += bytes;
    return {};
  }
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t bytes) const override {
    return bytes_.substr(offset, bytes);
  }
  void clear() override { bytes_.clear(); }
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }

 private:
  const std::uint64_t capacity_;
  std::string bytes_;
};

std::string describe_simulated_key(const std::string& key) {
  return "sim://" + key;
}

}  // namespace

// The store as one job sees it. Its calls pause the job's fiber.
class SimStore::Connection final : public env::ObjectStore {
 public:
  Connection(SimStore& store, std::size_t machine, std::shared_ptr<Gate> gate)
      : store_(store), machine_(machine), gate_(std::move(gate)) {}

  [[nodiscard]] Gate& gate() const { return *gate_; }
  [[nodiscard]] bool has_ended() const { return closed_ || !gate_->alive(); }
  void close() { closed_ = true; }

  Status put_stream(const std::string& key, const env::ObjectSource& source,
                    const env::PutOptions& options) override {
    Object object{.bytes = {}, .label = options.label, .created = {}};
    while (true) {
      TRY_ASSIGN(const std::string_view piece, source());
      if (piece.empty()) break;
      object.bytes += piece;
      store_.uploaded_bytes_ += piece.size();
      // The source can cancel the upload between two pieces, and after the last.
      TRY(wait(store_.transfer_time(piece.size())));
    }
    const std::string& throttled = store_.options_.throttled_key;
    if (!throttled.empty() && key.contains(throttled)) TRY(wait(seconds(1)));
    return request([&store = store_, machine = machine_, key, object = std::move(object),
                    only_if_absent = options.only_if_absent]() mutable -> Status {
      if (only_if_absent && store.objects_.contains(key))
        return fail(Errc::exists, describe_simulated_key(key) + " exists");
      object.created = store.queue_.now();
      store.change(machine, key, &object);
      return {};
    });
  }

  Status get(const std::string& key, const env::ObjectSink& sink) override {
    TRY_ASSIGN(const Object object, fetch(key));
    ++store_.objects_.at(key).downloads;
    for (std::string_view rest = object.bytes; !rest.empty();) {
      const std::string_view piece = rest.substr(0, kDownloadPieceBytes);
      rest.remove_prefix(piece.size());
      TRY(wait(store_.transfer_time(piece.size())));
      TRY(sink(piece));
    }
    return store_.draw_failure() ? timed_out() : Status{};
  }

  Result<env::ObjectInfo> stat(const std::string& key) override {
    TRY_ASSIGN(const Object object, fetch(key));
    return env::ObjectInfo{.bytes = object.bytes.size(), .label = object.label};
  }

  Status list(const std::string& prefix, const std::string& after,
              const env::KeyVisitor& visit) override {
    if (!store_.options_.may_list) return denied("s3:ListBucket");
    const bool is_incomplete =
        store_.faulty_ && store_.rng_.chance(store_.options_.incomplete_listings_per_100, 100);
    for (std::string last = after;;) {
      TRY(request([] { return Status{}; }));
      const std::vector<std::string> page = next_page(prefix, last, is_incomplete);
      if (!std::ranges::all_of(page, visit) || page.size() < kKeysPerPage) return {};
      last = page.back();
    }
  }

  Status remove(const std::string& key) override {
    return request([&store = store_, machine = machine_, key] {
      if (store.objects_.contains(key)) store.change(machine, key, nullptr);
      return Status{};
    });
  }

  [[nodiscard]] std::string describe(const std::string& key) const override {
    return describe_simulated_key(key);
  }

 private:
  static Status timed_out() { return fail(Errc::timeout, "the request timed out"); }
  static std::unexpected<Error> denied(const std::string& permission) {
    return fail(Errc::refused, "access is denied; the credentials need " + permission);
  }

  Status wait(Duration time) const {
    if (!has_ended()) CHECK(Fiber::pause(time));
    if (has_ended()) return fail(Errc::cancelled, "the request was cancelled");
    return {};
  }

  // `execute` owns its input, because a failed request may take effect after its job has ended.
  Status request(std::function<Status()> execute) {
    if (!has_ended()) store_.trace_.reach(Moment::store_request, machine_);
    TRY(wait(
        std::max(store_.draw_latency(), store_.delayed_until_[machine_] - store_.queue_.now())));
    ++store_.requests_;
    const bool fails = store_.draw_failure();
    store_.trace_.add("store request", machine_, fails);
    Status result = fails ? timed_out() : execute();
    if (fails && store_.rng_.chance(1, 4)) {
      const int delay = store_.rng_.chance(1, 2) ? 0 : 50;
      store_.queue_.after(delay * store_.draw_latency(), [&store = store_, execute] {
        store.last_fault_ = store.queue_.now();
        std::ignore = execute();
      });
    }
    TRY(wait(store_.draw_latency()));
    return result;
  }

  Result<Object> fetch(const std::string& key) {
    TRY(request([] { return Status{}; }));
    const auto found = store_.objects_.find(key);
    if (!store_.options_.may_read) return denied("s3:GetObject");
    if (found != store_.objects_.end()) return found->second;
    if (!store_.options_.may_list) return denied("s3:GetObject, and s3:ListBucket");
    return fail(Errc::not_found, describe(key) + " does not exist");
  }

  std::vector<std::string> next_page(const std::string& prefix, const std::string& after,
                                     bool is_incomplete) {
    const TimePoint now = store_.queue_.now();
    std::vector<std::string> page;
    for (auto each = after < prefix ? store_.objects_.lower_bound(prefix)
                                    : store_.objects_.upper_bound(after);
         each != store_.objects_.end() && each->first.starts_with(prefix) &&
         page.size() < kKeysPerPage;
         ++each) {
      const bool is_late =
          store_.faulty_ && now < each->second.created + store_.options_.listing_delay;
      if (is_late || (is_incomplete && store_.rng_.chance(1, 4)))
        store_.last_fault_ = now;
      else
        page.push_back(each->first);
    }
    return page;
  }

  SimStore& store_;
  const std::size_t machine_;
  const std::shared_ptr<Gate> gate_;
  bool closed_ = false;
};

class SimStore::Workers final : public env::StoreWorkers {
 public:
  Workers(SimStore& store, std::size_t machine, std::size_t threads,
          std::function<std::shared_ptr<Gate>()> process)
      : store_(store), machine_(machine), threads_(threads), process_(std::move(process)) {}
  ~Workers() override {
    for (Running& running : jobs_) {
      running.connection.close();
      while (running.fiber && !running.fiber->idle()) running.fiber->resume();
    }
  }
  Workers(const Workers&) = delete;
  Workers& operator=(const Workers&) = delete;

  void run(Job job) override {
    std::shared_ptr<Gate> gate = process_();
    CHECK(gate != nullptr);
    jobs_.emplace_back(Connection(store_, machine_, std::move(gate)), std::move(job));
    start_waiting_jobs();
  }
  [[nodiscard]] std::size_t jobs() const override {
    return static_cast<std::size_t>(std::ranges::count_if(
        jobs_, [](const Running& each) { return !each.connection.has_ended(); }));
  }
  std::shared_ptr<env::ScratchFile> scratch() override {
    const bool is_full =
        store_.faulty_ && store_.rng_.chance(store_.options_.failures_per_100, 100);
    return std::make_shared<MemoryScratchFile>(is_full ? store_.rng_.below(kFullScratchBytesMax)
                                                       : UINT64_MAX);
  }
  [[nodiscard]] std::string describe(const std::string& key) const override {
    return describe_simulated_key(key);
  }

 private:
  struct Running {
    Running(Connection connection_in, Job job_in)
        : connection(std::move(connection_in)), job(std::move(job_in)) {}
    Connection connection;
    Job job;
    env::Task work;
    env::Task then;
    std::unique_ptr<Fiber> fiber;  // It is null while the job waits.
  };
  using Position = std::list<Running>::iterator;

  void start_waiting_jobs() {
    std::erase_if(jobs_,
                  [](const Running& each) { return !each.fiber && each.connection.has_ended(); });
    std::size_t started = 0;
    for (auto each = jobs_.begin(); each != jobs_.end() && started < threads_; ++each) {
      if (each->connection.has_ended()) continue;
      ++started;
      if (each->fiber) continue;
      if (idle_fibers_.empty()) idle_fibers_.push_back(std::make_unique<Fiber>());
      each->fiber = std::move(idle_fibers_.back());
      idle_fibers_.pop_back();
      each->work = [each] { each->then = each->job(each->connection); };
      store_.queue_.after({}, [this, each] { go_on(each); });
    }
  }

  void go_on(Position running) {
    Fiber& fiber = *running->fiber;
    if (!fiber.idle())
      fiber.resume();
    else if (!running->connection.has_ended())
      fiber.start(running->work);
    if (!fiber.idle()) {
      store_.queue_.after(fiber.wait(), [this, running] { go_on(running); });
      return;
    }
    idle_fibers_.push_back(std::move(running->fiber));
    const std::shared_ptr<Gate> gate = running->connection.gate().shared_from_this();
    env::Task then = std::move(running->then);
    jobs_.erase(running);
    start_waiting_jobs();
    if (then) gate->pass(Wake::lane, std::move(then));
  }

  SimStore& store_;
  const std::size_t machine_;
  const std::size_t threads_;
  const std::function<std::shared_ptr<Gate>()> process_;
  std::list<Running> jobs_;
  std::vector<std::unique_ptr<Fiber>> idle_fibers_;
};

SimStore::Options SimStore::draw_options(Rng& rng) {
  Options options;
  options.latency_max = milliseconds(rng.between(1, 60));
  options.bytes_per_second = std::uint64_t{1} << rng.between(21, 28);
  options.failures_per_100 = static_cast<unsigned>(5 * rng.below(3));
  if (rng.chance(1, 4)) options.listing_delay = milliseconds(rng.between(10, 2'000));
  if (rng.chance(1, 4)) options.incomplete_listings_per_100 = 20;
  return options;
}

SimStore::SimStore(EventQueue& queue, Trace& trace, Rng rng, Options options)
    : queue_(queue), trace_(trace), rng_(rng), options_(options) {}

SimStore::~SimStore() = default;

env::StoreWorkers& SimStore::connect(std::size_t machine, std::size_t threads,
                                     std::function<std::shared_ptr<Gate>()> process) {
  workers_.push_back(std::make_unique<Workers>(*this, machine, threads, std::move(process)));
  return *workers_.back();
}

Duration SimStore::draw_latency() {
  return microseconds(
      rng_.between(100, static_cast<std::uint64_t>(options_.latency_max / microseconds(1))));
}

Duration SimStore::transfer_time(std::size_t bytes) const {
  return microseconds(bytes * 1'000'000 / options_.bytes_per_second);
}

bool SimStore::draw_failure() {
  if (!faulty_) return false;
  const TimePoint now = queue_.now();
  if (now >= outage_until_ && options_.failures_per_100 > 0 && rng_.chance(1, 100))
    outage_until_ = now + milliseconds(rng_.between(100, 8'000));
  const bool fails = now < outage_until_ || rng_.chance(options_.failures_per_100, 100);
  if (fails) last_fault_ = now;
  return fails;
}

void SimStore::change(std::size_t machine, const std::string& key, const Object* next) {
  if (observer_) observer_(machine, key, next);
  if (next != nullptr)
    objects_[key] = *next;
  else
    objects_.erase(key);
  trace_.reach(Moment::store_write, machine);
}

}  // namespace lockstep::sim
