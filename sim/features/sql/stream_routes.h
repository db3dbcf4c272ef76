// RoutedCall sends a Hrana call in one of the ways that mean the same: as a pipeline of version 2
// or 3, with stored SQL, as a cursor, through version 1, or to POST /. The reply has the shape of
// the call.
#pragma once

#include <cstddef>
#include <string>

#include "api/http/message.h"
#include "base/result.h"
#include "base/rng.h"
#include "sim/clients/hrana/call.h"

namespace lockstep::sim::generated {

class RoutedCall {
 public:
  RoutedCall(hrana::Call call, Rng& rng);

  [[nodiscard]] api::Request encode() const;
  // Fails if the response does not fit the request.
  [[nodiscard]] Result<hrana::Reply> decode(const api::Response& response) const;

 private:
  void store_sql();
  [[nodiscard]] Result<hrana::Reply> decode_version_1(const api::Response& response) const;

  hrana::Call call_;
  std::size_t stored_ = 0;      // The number of store_sql operations at the start of `call_`.
  std::string version_1_type_;  // "execute" or "batch" if the call uses version 1.
  bool uses_root_ = false;
};

}  // namespace lockstep::sim::generated
