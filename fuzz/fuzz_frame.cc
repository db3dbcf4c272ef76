// wire::decode_frame is total, and what it accepts is canonical: encoding it gives the same bytes.
// The decoders of the steps inside frames are total too, and accept what they have encoded.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "base/check.h"
#include "node/stream/step_codec.h"
#include "wire/frames.h"

namespace lockstep {
namespace {

void check_step_codec(std::string_view body, auto decode, auto encode) {
  const auto value = decode(body);
  if (!value) return;
  const std::string bytes = encode(*value);
  const auto again = decode(bytes);
  CHECK(again && encode(*again) == bytes);
}

void check_steps_in(const wire::Frame& frame) {
  if (const auto* request = std::get_if<wire::Forward>(&frame.body))
    check_step_codec(request->body, node::decode_step, node::encode_step);
  if (const auto* reply = std::get_if<wire::ForwardReply>(&frame.body))
    check_step_codec(reply->body, node::decode_step_reply, node::encode_step_reply);
}

}  // namespace
}  // namespace lockstep

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const auto frame = lockstep::wire::decode_frame(bytes);
  if (!frame) return 0;
  CHECK(lockstep::wire::encode_frame(*frame) == bytes);
  lockstep::check_steps_in(*frame);
  return 0;
}
