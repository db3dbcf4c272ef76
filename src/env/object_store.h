// The object store of backups and of the archive: a directory or a bucket in the server, and a
// simulated one with faults in the simulator. ObjectStore is its blocking interface, and
// StoreWorkers runs jobs with that interface outside the event loop.
//
// A reader sees an object whole or not at all. A request that fails may still take effect, also
// later. A listing may lack objects that exist. Remote stores retry transient failures a few times.
// Errors never contain a secret, and have one of these codes:
//   not_found  the object certainly does not exist
//   refused    the credentials lack a permission, which the text names. S3 responds in this way
//              for an absent object too, unless the credentials may list the bucket.
//   corrupt    the object cannot be decrypted, because it is damaged or its key was declared lost
//   invalid    the object needs an encryption key that is not configured, or its name is not valid
//   cancelled  the process is stopping
//   others     the store or the network failed
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "env/turns.h"

namespace lockstep::env {

// A temporary file without a name, so a crash leaves nothing behind. All calls block, and so does
// the destruction of a large one. One thread uses it at a time.
class ScratchFile {
 public:
  virtual ~ScratchFile() = default;
  // Fails with Errc::no_space rather than take the disk space that the node needs for writes.
  virtual Status append(std::string_view bytes) = 0;
  // Returns up to `bytes` bytes, and nothing at the end.
  [[nodiscard]] virtual Result<std::string> read(std::uint64_t offset, std::size_t bytes) const = 0;
  virtual void clear() = 0;
  [[nodiscard]] virtual std::uint64_t size() const = 0;
};

// Returns the next piece of an object, which stays valid until the next call. An empty piece is
// the end.
using ObjectSource = std::function<Result<std::string_view>()>;
// Receives an object piece by piece, each byte once. Its error ends the download.
using ObjectSink = std::function<Status(std::string_view)>;
// Receives the keys of a listing. Returning false ends the listing.
using KeyVisitor = std::function<bool(std::string_view key)>;

// Text that is stored atomically with an object. A field is empty if the writer did not set it.
struct ObjectLabel {
  std::string id;       // Identifies the content. It is kept where rqlite keeps its backup ID.
  std::string cluster;  // The ID of the cluster that wrote the object.
  friend bool operator==(const ObjectLabel&, const ObjectLabel&) = default;
};

struct ObjectInfo {
  std::uint64_t bytes = 0;  // As stored.
  ObjectLabel label = {};
  // It is false if the object was not encrypted with the key that new objects get. Writing it again
  // lets the operator retire the old key.
  bool has_current_key = true;
  std::string key_id = {};  // Of its encryption key. It is empty if the object is not encrypted.
  bool can_decrypt = true;  // The key file has that key, or the object needs none.
};

// What the key file of a store holds. An ID has 16 hexadecimal digits, and reveals no key.
struct KeyIds {
  std::vector<std::string> held = {};  // The first one encrypts. It is empty without encryption.
  std::vector<std::string> lost = {};  // The operator has given up the objects with these keys.
  friend bool operator==(const KeyIds&, const KeyIds&) = default;
};

struct PutOptions {
  ObjectLabel label = {};
  // The upload fails with Errc::exists if the key is taken. This needs no permission to read. A
  // server that does not know the condition ignores it.
  bool only_if_absent = false;
  // An estimate of the size that is at most 5 % too low. S3 needs it for an object above 70 GiB.
  std::uint64_t expected_bytes = 0;
};

// A key is a relative path with "/" as its separator. One job uses a store at a time.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Creates or replaces an object atomically and durably, in bounded memory.
  virtual Status put_stream(const std::string& key, const ObjectSource& source,
                            const PutOptions& options) = 0;
  Status put(const std::string& key, std::string_view bytes);
  virtual Status get(const std::string& key, const ObjectSink& sink) = 0;
  // Returns the whole object. Errc::corrupt: it is longer than `bytes_max`.
  Result<std::string> get_bytes(const std::string& key, std::size_t bytes_max);
  virtual Result<ObjectInfo> stat(const std::string& key) = 0;
  // Visits the keys that begin with `prefix` and are greater than `after`, in ascending order and
  // in bounded memory. A remote store makes one request for each 1,000 keys. The visitor must not
  // use the store.
  virtual Status list(const std::string& prefix, const std::string& after,
                      const KeyVisitor& visit) = 0;
  // Succeeds if there is no such object.
  virtual Status remove(const std::string& key) = 0;
  // Copies the stored bytes through `scratch`, without decrypting them. It needs only the
  // permissions to read and to write objects.
  virtual Status copy(const std::string& from, const std::string& to, const PutOptions& options,
                      ScratchFile& scratch);
  // Reads the key file, and contacts no server.
  virtual Result<KeyIds> key_ids() { return KeyIds{}; }

  // Names the object for logs and /status, in rqlite's form. Any thread.
  [[nodiscard]] virtual std::string describe(const std::string& key) const = 0;
};

// Workers with one connection each to the same store. They outlive the nodes of a process, so a
// job must own all that it touches. Event-loop thread only.
class StoreWorkers {
 public:
  // A job runs on a worker. The task that it returns then runs on the event loop, unless the
  // process ends first.
  using Job = std::move_only_function<Task(ObjectStore&)>;

  virtual ~StoreWorkers() = default;
  // Gives the job to the next free worker, in the order of the calls. The caller bounds the number
  // of jobs that wait.
  virtual void run(Job job) = 0;
  // The number of jobs that wait or run.
  [[nodiscard]] virtual std::size_t jobs() const = 0;
  // Returns an empty file on the node's disk, for jobs and lanes. This call does not block.
  virtual std::shared_ptr<ScratchFile> scratch() = 0;
  [[nodiscard]] virtual std::string describe(const std::string& key) const = 0;
};

// Runs `work`, which takes an ObjectStore and returns a Result, and gives its result to `done` on
// the event loop. `work` is destroyed on the worker. If it runs out of memory, the result is
// Errc::busy.
template <class Work, class Done>
void run_on(StoreWorkers& workers, Work work, Done done) {
  workers.run([work = std::move(work), done = std::move(done)](ObjectStore& store) mutable -> Task {
    decltype(work(store)) result = fail(Errc::busy, "out of memory");
    try {
      result = work(store);
    } catch (const std::bad_alloc&) {
      // The caller retries the job, and the node goes on.
    }
    return
        [done = std::move(done), result = std::move(result)]() mutable { done(std::move(result)); };
  });
}

}  // namespace lockstep::env
