// Destination: what the target of a request means, its route and its parameters. Clients send the
// same few targets again and again, so the newest are remembered.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "api/http/params.h"

namespace lockstep::api {

struct Route;

struct Destination {
  const Route* route = nullptr;  // null: there is none
  Result<Params> params;         // Errc::invalid with the text of a 400 answer
};

// Of "path?query", as on a request line. Never null. Any lane.
std::shared_ptr<const Destination> destination_of(std::string_view target);

// Turns only.
class Destinations {
 public:
  // As destination_of().
  std::shared_ptr<const Destination> of(std::string_view target);

 private:
  struct Known {
    std::string target;
    std::shared_ptr<const Destination> destination;  // null: the place is empty
  };
  std::array<Known, 8> known_;
  std::size_t next_ = 0;  // to be replaced
};

}  // namespace lockstep::api
