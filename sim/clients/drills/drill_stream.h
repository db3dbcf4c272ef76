// A Hrana stream of a drill that sends one request at a time, and waits for its response.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace lockstep::sim {

class World;

class DrillStream {
 public:
  DrillStream(World& world, std::size_t node) : world_(world), node_(node) {}

  // These two return "" if the request has succeeded, and otherwise the response. `sql` must need
  // no escaping, and `arguments` has JSON values of Hrana, separated by commas.
  std::string run(std::string_view sql, std::string_view arguments = "");
  std::string close() { return send(R"({"type":"close"})"); }

 private:
  std::string send(std::string_view request);

  World& world_;
  std::size_t node_;
  std::string baton_ = "null";  // As JSON.
};

}  // namespace lockstep::sim
