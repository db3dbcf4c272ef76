#include "api/encryption/encryption.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <array>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"

namespace lockstep::api {
namespace {

constexpr std::size_t kCipherChunkBytes = 65'536;
constexpr std::size_t kCipherTagBytes = 16;
constexpr std::size_t kCheckedHeaderBytes = 48;

const unsigned char* unsigned_bytes(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

}  // namespace

std::string encryption_header(const EncryptionKey& key, const EncryptionSalt& salt) {
  Encoder out;
  out.bytes(kEncryptionMagic);
  out.u64(key.id());
  out.bytes({reinterpret_cast<const char*>(salt.data()), salt.size()});
  out.u64(hash64(out.view()));
  return out.take();
}

Result<std::uint64_t> key_id_in(std::string_view header) {
  if (header.size() != kEncryptionHeaderBytes ||
      Decoder(header.substr(kCheckedHeaderBytes)).u64() !=
          hash64(header.substr(0, kCheckedHeaderBytes)))
    return fail(Errc::corrupt, "its encryption header is damaged");
  return Decoder(header.substr(kEncryptionMagic.size())).u64();
}

ChunkCipher::ChunkCipher(Direction direction, const EncryptionKey& key, std::string_view header)
    : direction_(direction), context_(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free) {
  if (context_ &&
      EVP_CipherInit_ex(context_.get(), EVP_aes_256_gcm(), nullptr, key.derive(header).data(),
                        nullptr, direction == Direction::encrypt ? 1 : 0) != 1)
    context_.reset();
}

Status ChunkCipher::update(std::string_view input, std::string& out) {
  const std::size_t whole =
      kCipherChunkBytes + (direction_ == Direction::decrypt ? kCipherTagBytes : 0);
  while (pending_.size() + input.size() >= whole) {
    const std::string_view taken = input.substr(0, whole - pending_.size());
    input.remove_prefix(taken.size());
    TRY(process(pending_.empty() ? taken : std::string_view(pending_ += taken), false, out));
    pending_.clear();
  }
  pending_ += input;
  return {};
}

Status ChunkCipher::finish(std::string& out) {
  if (direction_ == Direction::decrypt && pending_.size() < kCipherTagBytes)
    return fail(Errc::corrupt, "it is truncated");
  return process(pending_, true, out);
}

Status ChunkCipher::process(std::string_view chunk, bool is_last, std::string& out) {
  if (!context_) return fail(Errc::io, "OpenSSL cannot provide AES-256-GCM");
  const bool decrypts = direction_ == Direction::decrypt;
  std::array<char, kCipherTagBytes> tag{};
  if (decrypts) chunk.remove_suffix(chunk.copy(tag.data(), tag.size(), chunk.size() - tag.size()));
  Encoder nonce;
  nonce.u64(chunks_++);
  nonce.u32(is_last ? 1 : 0);
  EVP_CIPHER_CTX* context = context_.get();
  const std::size_t start = out.size();
  out.resize(start + chunk.size());
  auto* into = reinterpret_cast<unsigned char*>(out.data() + start);
  int length = 0;
  CHECK(EVP_CipherInit_ex(context, nullptr, nullptr, nullptr, unsigned_bytes(nonce.view()), -1) ==
        1);
  if (!chunk.empty())
    CHECK(EVP_CipherUpdate(context, into, &length, unsigned_bytes(chunk),
                           static_cast<int>(chunk.size())) == 1);
  if (decrypts)
    CHECK(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, kCipherTagBytes, tag.data()) == 1);
  if (EVP_CipherFinal_ex(context, into + length, &length) != 1) {
    out.resize(start);
    return fail(Errc::corrupt, fmt::format("chunk {} fails authentication, so the object was "
                                           "changed or truncated",
                                           chunks_));
  }
  if (decrypts) return {};
  CHECK(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, kCipherTagBytes, tag.data()) == 1);
  out.append(tag.data(), tag.size());
  return {};
}

}  // namespace lockstep::api
