// MessagePick: finds one message among all that a node says, by type, term, index and count.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep::sim {

struct MessagePick {
  // vote, vote-reply, append, append-reply, timeout-now, image-offer; or, without term and index:
  // forward, read, join, image and settle, each also with -reply.
  std::string type;
  std::uint64_t term = 0;  // exactly; 0: any
  // At least, for entries travel in batches: the last one that it carries, acknowledges or names.
  std::uint64_t index = 0;
  std::uint64_t nth = 1;  // of those that fit, from now on; 0: it has been found

  // Errc::invalid: no message can ever be that one.
  [[nodiscard]] Status check() const;
  // Counts a frame (wire/frames.h). If it is the one: "append to n2, term 3, index 17".
  std::optional<std::string> take(std::string_view frame);
};

// The values of MessagePick::type.
std::vector<std::string_view> message_types();
// Of a frame, as MessagePick::type; "": none that can be picked.
std::string_view message_type(std::string_view frame);

}  // namespace lockstep::sim
