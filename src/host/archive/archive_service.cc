#include "host/archive/archive_service.h"

#include <algorithm>
#include <cstdint>
#include <new>
#include <utility>

#include "api/admin/metrics_text.h"
#include "api/json/json_object.h"
#include "api/text/go_time.h"
#include "base/duration.h"
#include "host/config/flag_error.h"
#include "host/runtime/loop.h"

namespace lockstep::host {
namespace {

// One for each job of the archiver, so that a base or a deletion never delays the log.
constexpr std::size_t kArchiveThreads = 3;
// Requests wait only behind those of an earlier term. Beyond this many, they fail.
constexpr std::size_t kArchiveQueueMax = 3;

}  // namespace

Result<std::unique_ptr<ArchiveService>> ArchiveService::open(Loop& loop, const std::string& path) {
  if (path.empty()) return nullptr;
  TRY_ASSIGN(
      ArchiveConfig config,
      naming_flag("-archive", read_archive_config(path, StoreAccess::write, kArchiveThreads)));
  return std::make_unique<ArchiveService>(loop, std::move(config));
}

ArchiveService::ArchiveService(Loop& loop, ArchiveConfig config)
    : loop_(loop), stores_(std::move(config.stores)), description_(stores_.front().describe()) {
  policy = config.policy;
  for (ArchiveStore& store : stores_) threads_.emplace_back([this, &store] { serve(store); });
}

ArchiveService::~ArchiveService() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  for (ArchiveStore& store : stores_) store.cancel();
  for (std::thread& thread : threads_) thread.join();
}

void ArchiveService::serve(ArchiveStore& store) {
  while (true) {
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    if (stopping_) return;
    Request request = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    loop_.post_from_any_thread(request(store));
  }
}

template <class Response, class Work>
void ArchiveService::submit(Work work, std::function<void(Response)> done) {
  const std::lock_guard lock(mutex_);
  if (waiting_.size() >= kArchiveQueueMax)
    return loop_.post([done = std::move(done)] {
      done(fail(Errc::busy, "earlier requests to the target have not ended"));
    });
  waiting_.emplace_back(
      [work = std::move(work), done = std::move(done)](ArchiveStore& store) mutable -> env::Task {
        Response response = fail(Errc::busy, "out of memory");
        try {
          response = work(store);
        } catch (const std::bad_alloc&) {
          // The archiver retries the request, and the node goes on.
        }
        return [done = std::move(done), response = std::move(response)]() mutable {
          done(std::move(response));
        };
      });
  wake_.notify_one();
}

void ArchiveService::put(std::string name, Content content, std::function<void(Status)> done) {
  submit([name = std::move(name),
          content = std::move(content)](ArchiveStore& store) { return store.put(name, content()); },
         std::move(done));
}

void ArchiveService::list(std::string prefix, std::function<void(Names)> done) {
  submit([prefix = std::move(prefix)](ArchiveStore& store) { return store.list(prefix); },
         std::move(done));
}

void ArchiveService::get(std::string name, std::function<void(Result<std::string>)> done) {
  submit([name = std::move(name)](ArchiveStore& store) { return store.get(name); },
         std::move(done));
}

void ArchiveService::remove(std::string name, std::function<void(Status)> done) {
  submit([name = std::move(name)](ArchiveStore& store) { return store.remove(name); },
         std::move(done));
}

void ArchiveService::extend(api::HandlerOptions& options) const {
  options.host_status = [this, others = std::move(options.host_status)] {
    auto sections = others();
    sections.emplace_back("archive", status_json());
    return sections;
  };
  options.host_metrics = [this, others = std::move(options.host_metrics)](api::MetricsText& out) {
    if (others) others(out);
    write_metrics(out);
  };
}

// Zero means that the archive has every applied entry.
Duration ArchiveService::lag() const {
  if (!status.pending_since) return {};
  return milliseconds(
      std::max<std::int64_t>(1, loop_.wall().unix_ms - status.pending_since->unix_ms));
}

std::string ArchiveService::status_json() const {
  api::JsonObject json;
  json.text("target", description_)
      .text("retention", to_string(policy.retention))
      .boolean("active", status.active)
      .number("failures", status.failures)
      .number("bases", status.bases)
      .number("gaps", status.gaps);
  if (status.active)
    json.text("history", status.history)
        .number("archived_index", status.archived.value)
        .text("lag", to_string(lag()));
  if (status.base_time)
    json.text("last_base", api::format_rfc3339(status.base_time->unix_ms / 1000, 0));
  if (!status.error.empty()) json.text("error", status.error);
  return json.print_sorted();
}

void ArchiveService::write_metrics(api::MetricsText& out) const {
  out.gauge("lockstep_archive_active", "1 if this node is the leader and runs the archiver.",
            std::uint64_t{status.active});
  out.gauge("lockstep_archive_lag_seconds",
            "Age of the oldest applied entry that the archive lacks; 0 on a follower.", lag());
  out.gauge("lockstep_archive_index", "Last log index in the archive; 0 on a follower.",
            status.archived.value);
  out.gauge("lockstep_archive_base_timestamp_seconds",
            "Unix time of the newest complete base; 0 if there is none, and on a follower.",
            static_cast<std::uint64_t>(status.base_time.value_or(WallTime{}).unix_ms / 1000));
  out.counter("lockstep_archive_failures_total", "Failed requests to the archive target.",
              status.failures);
  out.counter("lockstep_archive_bases_total", "Bases that this node has archived.", status.bases);
  out.counter("lockstep_archive_gaps_total",
              "New histories started because the previous one could not be continued.",
              status.gaps);
}

}  // namespace lockstep::host
