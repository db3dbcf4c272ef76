// Loader: a client that has files loaded in place of the database, in pieces, while everything else
// goes on. Each is a copy of the database of which the end is missing: so all of it travels and
// waits in the log, in images and on the disks, and is refused with the last entry. One that is
// taken is a violation.
#pragma once

#include <optional>
#include <string>

#include "base/rng.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// GET /db/backup, as one file.
api::Request copy_request();
api::Request load_request(std::string file);

class Loader {
 public:
  // `world` outlives it.
  explicit Loader(World& world);
  // Loads until `until`.
  void start(TimePoint until);

 private:
  void think();
  void copy();
  void load(std::string file);
  std::size_t draw_machine() { return rng_.below(world_.size()); }

  World& world_;
  Rng rng_;
  TimePoint until_{};
};

}  // namespace lockstep::sim
