// ObjectStore is a blocking interface to a directory, an S3 bucket or a Google Cloud Storage
// bucket. One worker thread uses a store at a time, never the event loop; only cancel() may be
// called from other threads. Remote stores retry transient failures a few times. Errors never
// contain a secret.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::host {

class JsonSettings;

// Returns the next piece of an object, which stays valid until the next call. An empty piece is
// the end.
using ObjectSource = std::function<Result<std::string_view>()>;
// Receives an object piece by piece, each byte once. Its error ends the download.
using ObjectSink = std::function<Status(std::string_view)>;

struct ObjectInfo {
  std::string key;
  std::uint64_t bytes = 0;
};

// A key is a relative path with "/" as its separator.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Creates or replaces an object atomically and durably, in bounded memory. A non-empty
  // `backup_id` is stored with it, in the place where rqlite keeps it.
  virtual Status put_stream(const std::string& key, const ObjectSource& source,
                            const std::string& backup_id) = 0;
  Status put(const std::string& key, std::string_view bytes);
  // Fails with Errc::not_found if there is no such object.
  virtual Status get(const std::string& key, const ObjectSink& sink) = 0;
  // Returns the ID that was stored with the object, or "" if there is no object or no ID.
  virtual Result<std::string> backup_id(const std::string& key) = 0;
  // Returns all objects whose keys begin with `prefix`, sorted by key.
  virtual Result<std::vector<ObjectInfo>> list(const std::string& prefix) = 0;
  // Succeeds if there is no such object.
  virtual Status remove(const std::string& key) = 0;

  // Makes the current call and all later ones fail with Errc::refused. Any thread.
  virtual void cancel() = 0;
  // Names the object for logs and /status, in rqlite's form.
  [[nodiscard]] virtual std::string describe(const std::string& key) const = 0;
};

enum class StoreAccess { read, write };

struct StoreLocation {
  std::unique_ptr<ObjectStore> store;
  std::string key;  // "sub.path" for S3, and "sub.name" for the others. Never empty.
};

// Builds a store from the keys "type" and "sub" of an rqlite configuration, without using the
// network. For StoreAccess::write, a directory is created and tested. Errors name the key.
Result<StoreLocation> open_object_store(const JsonSettings& config, StoreAccess access);

}  // namespace lockstep::host
