#include "host/archive/read_ahead_store.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "restore/archive/restore.h"

namespace lockstep::host {
namespace {

// A larger object is read when it is needed.
constexpr std::size_t kPrefetchedBytesMax = 8U << 20U;

}  // namespace

ReadAheadStore::ReadAheadStore(std::vector<ArchiveStore> connections)
    : connections_(std::move(connections)) {
  for (const auto& connection : connections_ | std::views::drop(1))
    threads_.emplace_back(
        [this, &store = connection.objects()](const std::stop_token& stop) { serve(store, stop); });
}

ReadAheadStore::~ReadAheadStore() {
  for (ArchiveStore& connection : connections_) connection.cancel();
}

void ReadAheadStore::prefetch(const std::string& key) {
  const std::scoped_lock lock(mutex_);
  if (std::ranges::count(downloads_, key, &Download::key) > 0) return;
  if (downloads_.size() == restore::kReadAhead) downloads_.pop_front();
  downloads_.push_back(std::make_shared<Download>(Download{.key = key}));
  announced_.notify_one();
}

Status ReadAheadStore::get(const std::string& key, const env::ObjectSink& sink) {
  std::unique_lock lock(mutex_);
  std::shared_ptr<Download> download;
  if (const auto found = std::ranges::find(downloads_, key, &Download::key);
      found != downloads_.end()) {
    download = *found;
    downloads_.erase(found);
    finished_.wait(lock, [&download] { return !download->has_begun || download->bytes; });
  }
  lock.unlock();
  // A failed download is repeated, so that its error is the store's own.
  if (download && download->bytes && *download->bytes) return sink(**download->bytes);
  return own().get(key, sink);
}

void ReadAheadStore::serve(env::ObjectStore& connection, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  const auto waiting = [this] {
    return std::ranges::find(downloads_, false, &Download::has_begun);
  };
  while (announced_.wait(lock, stop, [&] { return waiting() != downloads_.end(); })) {
    const std::shared_ptr<Download> download = *waiting();
    download->has_begun = true;
    lock.unlock();
    auto bytes = connection.get_bytes(download->key, kPrefetchedBytesMax);
    lock.lock();
    download->bytes = std::move(bytes);
    finished_.notify_one();
  }
}

Status ReadAheadStore::put_stream(const std::string& key, const env::ObjectSource& /*source*/,
                                  const env::PutOptions& /*options*/) {
  return fail(Errc::refused, "a restore may not write " + describe(key));
}

Status ReadAheadStore::remove(const std::string& key) {
  return fail(Errc::refused, "a restore may not delete " + describe(key));
}

}  // namespace lockstep::host
