#include "tls/secret.h"

#include <openssl/core_names.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <memory>
#include <span>

#include "base/check.h"
#include "tls/context.h"

namespace lockstep::tls {

namespace {

constexpr std::size_t kSecretsMax = 2;
// TLS_AES_128_GCM_SHA256, and with it the one hash that a key here may be used with.
constexpr std::array<unsigned char, 2> kCipher{0x13, 0x01};
using DerivedKey = std::array<unsigned char, 32>;
using Name = std::array<unsigned char, 16>;

// HKDF (RFC 5869) with SHA-256: `purpose` keeps what comes of one secret apart.
void derive(std::string_view secret, std::string_view purpose, std::span<unsigned char> out) {
  EVP_KDF* const algorithm = EVP_KDF_fetch(nullptr, "HKDF", nullptr);
  CHECK(algorithm != nullptr);
  EVP_KDF_CTX* const work = EVP_KDF_CTX_new(algorithm);
  std::string digest = "SHA256";
  std::string key(secret);
  std::string info(purpose);
  const std::array<OSSL_PARAM, 4> parameters{
      OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest.data(), 0),
      OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_KEY, key.data(), key.size()),
      OSSL_PARAM_construct_octet_string(OSSL_KDF_PARAM_INFO, info.data(), info.size()),
      OSSL_PARAM_construct_end()};
  CHECK(EVP_KDF_derive(work, out.data(), out.size(), parameters.data()) == 1);
  EVP_KDF_CTX_free(work);
  EVP_KDF_free(algorithm);
}

Name name_of(std::string_view secret) {
  Name name{};
  derive(secret, "lockstep secret, name", name);
  return name;
}

SSL_SESSION* session_of(SSL* ssl, std::string_view secret) {
  DerivedKey key{};
  derive(secret, "lockstep secret, key", key);
  SSL_SESSION* const session = SSL_SESSION_new();
  CHECK(session != nullptr);
  const SSL_CIPHER* const cipher = SSL_CIPHER_find(ssl, kCipher.data());
  CHECK(cipher != nullptr);
  CHECK(SSL_SESSION_set1_master_key(session, key.data(), key.size()) == 1);
  CHECK(SSL_SESSION_set_cipher(session, cipher) == 1);
  CHECK(SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1);
  OPENSSL_cleanse(key.data(), key.size());
  return session;
}

// A secret, and what it is called. Names are made once: a stranger may ask for thousands in one
// message.
struct Known {
  std::string secret;
  Name name;
};
using AllKnown = std::vector<Known>;

int place_of_known() {
  static const int kPlace = SSL_CTX_get_ex_new_index(
      0, nullptr, nullptr, nullptr, [](void*, void* known, CRYPTO_EX_DATA*, int, long, void*) {
        delete static_cast<AllKnown*>(known);
      });
  return kPlace;
}

const AllKnown& known_to(SSL* ssl) {
  return *static_cast<const AllKnown*>(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), place_of_known()));
}

// Server: whose key has that name? Null: nobody's, and without a certificate the handshake fails.
int find_key(SSL* ssl, const unsigned char* name, std::size_t size, SSL_SESSION** session) {
  *session = nullptr;
  for (const Known& each : known_to(ssl)) {
    if (size != each.name.size() || std::memcmp(name, each.name.data(), size) != 0) continue;
    *session = session_of(ssl, each.secret);
    break;
  }
  return 1;
}

// Client: the name must live until the handshake is over, and does as long as the context.
int show_key(SSL* ssl, const EVP_MD* digest, const unsigned char** name, std::size_t* size,
             SSL_SESSION** session) {
  *session = nullptr;
  // The server has chosen a cipher that no key here is for.
  if (digest != nullptr && !EVP_MD_is_a(digest, "SHA256")) return 1;
  const Known& shown = known_to(ssl).front();
  *name = shown.name.data();
  *size = shown.name.size();
  *session = session_of(ssl, shown.secret);
  return 1;
}

}  // namespace

Result<std::vector<std::string>> parse_secrets(std::string_view text) {
  if ((text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) && text.contains('\0'))
    return fail(Errc::invalid, "the file is encoded as UTF-16; save it as ASCII or UTF-8");
  if (constexpr std::string_view kBom = "\xef\xbb\xbf"; text.starts_with(kBom))
    text.remove_prefix(kBom.size());
  std::vector<std::string> secrets;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    const auto is_blank = [](char c) { return c == ' ' || c == '\t' || c == '\r'; };
    while (!line.empty() && is_blank(line.front())) line.remove_prefix(1);
    while (!line.empty() && is_blank(line.back())) line.remove_suffix(1);
    if (line.empty() || line.starts_with('#')) continue;
    if (line.size() < kSecretCharsMin)
      return fail(Errc::invalid,
                  "line " + std::to_string(number) + ": a secret must have at least " +
                      std::to_string(kSecretCharsMin) +
                      " characters; generate one with `head -c 32 /dev/urandom | base64`");
    secrets.emplace_back(line);
  }
  if (secrets.empty()) return fail(Errc::invalid, "the file holds no secret");
  if (secrets.size() > kSecretsMax)
    return fail(Errc::invalid,
                "the file holds more than two secrets; comment lines must begin with #");
  return secrets;
}

void use_secrets(ssl_ctx_st* context) {
  auto known = std::make_unique<AllKnown>();
  for (const std::string& secret :
       static_cast<const Context*>(SSL_CTX_get_app_data(context))->settings().secrets)
    known->push_back({.secret = secret, .name = name_of(secret)});
  CHECK(SSL_CTX_set_ex_data(context, place_of_known(), known.release()) == 1);
  CHECK(SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1);
  // A ticket would let in who has one after the secret was taken from the file.
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_psk_find_session_callback(context, find_key);
  SSL_CTX_set_psk_use_session_callback(context, show_key);
}

}  // namespace lockstep::tls
