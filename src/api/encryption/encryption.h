// Authenticated encryption of a stream, with OpenSSL's AES-256-GCM in the STREAM construction
// (Hoang et al., CRYPTO 2015). Changed, reordered, missing and added bytes are detected.
//
// Format (version 1), little-endian:
//   offset size  meaning
//   0      8     "LSCRYPT1"
//   8      8     ID of the key (EncryptionKey::id())
//   16     32    random salt
//   48     8     XXH3 of the bytes before it, which tells damage from an unknown key
//   56     ..    chunks: 65,536 encrypted bytes and a tag of 16. The last one is shorter, and may
//                have only its tag.
// The stream's own key is HMAC-SHA256 of the header under the key. The nonce of a chunk is its
// number as u64, and a u32 that is 1 for the last chunk and otherwise 0.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "api/encryption/encryption_keys.h"
#include "base/result.h"
#include "base/text/encrypted_file.h"

struct evp_cipher_ctx_st;

namespace lockstep::api {

inline constexpr std::size_t kEncryptionHeaderBytes = 56;

using EncryptionSalt = std::array<unsigned char, 32>;

// Precondition: `salt` is random, and was drawn for this stream.
std::string encryption_header(const EncryptionKey& key, const EncryptionSalt& salt);
// Errc::corrupt: the header is damaged or incomplete.
Result<std::uint64_t> key_id_in(std::string_view header);

// Encrypts or decrypts the chunks that follow one header.
class ChunkCipher {
 public:
  enum class Direction : std::uint8_t { encrypt, decrypt };

  ChunkCipher(Direction direction, const EncryptionKey& key, std::string_view header);

  // Both append the output of whole chunks to `out`. Errc::corrupt: a chunk is not authentic, and
  // none of its bytes were appended.
  Status update(std::string_view input, std::string& out);
  Status finish(std::string& out);

 private:
  Status process(std::string_view chunk, bool is_last, std::string& out);

  const Direction direction_;
  std::unique_ptr<evp_cipher_ctx_st, void (*)(evp_cipher_ctx_st*)> context_;
  std::string pending_;  // It is shorter than a chunk.
  std::uint64_t chunks_ = 0;
};

}  // namespace lockstep::api
