// Any bytes as a key file and as an encrypted object: nothing may crash. Any bytes as content:
// they come back whole, wherever the input is cut into pieces.
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

#include "api/encryption/encryption.h"
#include "base/check.h"

namespace lockstep::api {
namespace {

Result<std::string> run_cipher(ChunkCipher::Direction direction, std::string_view header,
                               std::string_view input) {
  ChunkCipher cipher(direction, EncryptionKey{}, header);
  std::string output;
  const std::size_t cut = input.empty() ? 0 : static_cast<unsigned char>(input[0]) % input.size();
  TRY(cipher.update(input.substr(0, cut), output));
  TRY(cipher.update(input.substr(cut), output));
  TRY(cipher.finish(output));
  return output;
}

}  // namespace
}  // namespace lockstep::api

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace lockstep::api;
  using Direction = ChunkCipher::Direction;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  std::ignore = parse_key_file(input);
  const std::string_view header = input.substr(0, kEncryptionHeaderBytes);
  std::ignore = key_id_in(header);
  CHECK(!run_cipher(Direction::decrypt, header, input.substr(header.size())));
  const auto encrypted = run_cipher(Direction::encrypt, header, input);
  CHECK(encrypted && run_cipher(Direction::decrypt, header, *encrypted) == input);
  return 0;
}
