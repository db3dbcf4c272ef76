// BaseCopier uploads one base while writes go on, with one part in memory. It can finish a base
// that another leader began, because all replicas have the same pages. Event-loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/archive/log_shipper.h"
#include "node/archive/settings_record.h"

namespace lockstep::node {

class BaseCopier {
 public:
  // With `resumes_after`, it first looks for an unfinished base that began after that index.
  // `shipper` outlives this object. `done` gets the name of the `base` object, and may destroy this
  // object.
  BaseCopier(ArchiveContext& context, const LogShipper& shipper,
             std::optional<LogIndex> resumes_after, std::function<void(ObjectName)> done);

  // Starts or retries the copy.
  void tick();
  [[nodiscard]] const std::string& error() const { return job_.error(); }

 private:
  struct Copy {
    ObjectName name;  // Of the `base` object, as far as the copy has come.
    ArchivedState state;
    std::uint32_t pages_read = 0;
  };
  static Result<std::optional<Copy>> find_unfinished(ArchivePlace& place,
                                                     const std::string& history, LogIndex after,
                                                     std::uint32_t part_pages);
  void resume();
  void begin();
  void read_more();
  void upload_part();
  void upload_state(const ObjectName& name);

  ArchiveContext& context_;
  const LogShipper& shipper_;
  std::optional<LogIndex> resumes_after_;
  std::optional<Copy> copy_;
  std::optional<ObjectName> start_;                                      // Not uploaded yet.
  std::optional<SettingsRecord> record_;                                 // It precedes `start_`.
  std::shared_ptr<std::string> part_ = std::make_shared<std::string>();  // Not uploaded yet.
  std::function<void(ObjectName)> done_;
  TimePoint reported_at_;
  ArchiveJob job_;
};

}  // namespace lockstep::node
