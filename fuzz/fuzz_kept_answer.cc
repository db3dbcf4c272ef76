// sql::decode_answer is total, and what it accepts is canonical: writing it again gives the same
// bytes. The decoders of steps and of stored outcomes, which contain answers, are total too.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "node/stream/step_codec.h"
#include "sql/answer_codec.h"
#include "sql/idempotency/stored_outcomes.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const auto answer = lockstep::sql::decode_answer(bytes);
  if (answer) CHECK(lockstep::sql::encode_answer(*answer) == bytes);
  if (const auto stored = lockstep::sql::decode_outcomes(bytes))
    CHECK(lockstep::sql::are_outcomes(bytes) && !stored->outcomes.empty());
  using namespace lockstep::node;
  if (const auto step = decode_step(bytes)) CHECK(decode_step(encode_step(*step)));
  if (const auto reply = decode_step_reply(bytes))
    CHECK(decode_step_reply(encode_step_reply(*reply)));
  return 0;
}
