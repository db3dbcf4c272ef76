#include "tls/issue.h"

#include <arpa/inet.h>
#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>

#include "base/check.h"
#include "tls/trouble.h"

namespace lockstep::tls {

namespace {

constexpr std::size_t kNameCharsMax = 253;       // RFC 1035, 2.3.4
constexpr std::size_t kCommonNameCharsMax = 64;  // RFC 5280, A.1
constexpr int kSerialBits = 159;                 // RFC 5280, 4.1.2.2: 20 bytes, and positive

template <auto kFree>
struct Free {
  template <class T>
  void operator()(T* object) const {
    kFree(object);
  }
};
using Certificate = std::unique_ptr<X509, Free<X509_free>>;
using Key = std::unique_ptr<EVP_PKEY, Free<EVP_PKEY_free>>;
using Memory = std::unique_ptr<BIO, Free<BIO_free>>;
using SubjectName = std::unique_ptr<X509_NAME, Free<X509_NAME_free>>;
using Number = std::unique_ptr<BIGNUM, Free<BN_free>>;
using Extension = std::unique_ptr<X509_EXTENSION, Free<X509_EXTENSION_free>>;

bool is_address(const std::string& name) {
  std::array<unsigned char, 16> ignored{};
  return ::inet_pton(AF_INET, name.c_str(), ignored.data()) == 1 ||
         ::inet_pton(AF_INET6, name.c_str(), ignored.data()) == 1;
}

bool is_host_name(const std::string& name) {
  const auto may_stand = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '.' || c == '_' || c == '*';
  };
  return !name.empty() && name.size() <= kNameCharsMax && std::ranges::all_of(name, may_stand);
}

// As OpenSSL's configuration writes them.
Result<std::string> alternative_names(const std::vector<std::string>& names) {
  std::string list;
  for (const std::string& name : names) {
    const bool address = is_address(name);
    if (!address && !is_host_name(name))
      return fail(Errc::invalid, "\"" + name + "\" is neither a host name nor an IP address");
    list += (list.empty() ? "" : ",") + std::string(address ? "IP:" : "DNS:") + name;
  }
  return list;
}

void add(X509* certificate, X509* signer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  X509V3_set_ctx(&context, signer, certificate, nullptr, nullptr, 0);
  const Extension extension(X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
  CHECK(extension != nullptr);
  CHECK(X509_add_ext(certificate, extension.get(), -1) == 1);
}

void set_time(ASN1_TIME* into, WallTime time) {
  CHECK(ASN1_TIME_set(into, time.unix_ms / 1000) != nullptr);
}

void draw_serial(X509* certificate) {
  const Number number(BN_new());
  CHECK(BN_rand(number.get(), kSerialBits, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY) == 1);
  CHECK(BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(certificate)) != nullptr);
}

std::string text_of(BIO* memory) {
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(memory, &bytes);
  return {bytes, static_cast<std::size_t>(size)};
}

Memory reader_of(const std::string& text) {
  return Memory(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

std::string pem_of(X509* certificate) {
  const Memory out(BIO_new(BIO_s_mem()));
  CHECK(PEM_write_bio_X509(out.get(), certificate) == 1);
  return text_of(out.get());
}

std::string pem_of(EVP_PKEY* key) {
  const Memory out(BIO_new(BIO_s_mem()));
  CHECK(PEM_write_bio_PKCS8PrivateKey(out.get(), key, nullptr, nullptr, 0, nullptr, nullptr) == 1);
  return text_of(out.get());
}

}  // namespace

Result<Identity> issue(const Wish& wish, const Identity* signer) {
  TRY_ASSIGN(const std::string names, alternative_names(wish.names));
  if (wish.common_name.empty() || wish.common_name.size() > kCommonNameCharsMax)
    return fail(Errc::invalid, "a Common Name must have 1 to 64 characters");
  const Key key(EVP_EC_gen("P-256"));
  const Certificate own(X509_new());
  CHECK(key != nullptr && own != nullptr);

  Certificate signing;
  Key signing_key;
  if (signer != nullptr) {
    signing.reset(
        PEM_read_bio_X509(reader_of(signer->certificate).get(), nullptr, nullptr, nullptr));
    signing_key.reset(
        PEM_read_bio_PrivateKey(reader_of(signer->key).get(), nullptr, nullptr, nullptr));
    if (!signing || !signing_key)
      return fail(Errc::invalid, "cannot read the CA certificate or key: " + latest_trouble());
  }
  X509* const issuer = signing ? signing.get() : own.get();

  CHECK(X509_set_version(own.get(), X509_VERSION_3) == 1);
  draw_serial(own.get());
  set_time(X509_getm_notBefore(own.get()), wish.begin);
  set_time(X509_getm_notAfter(own.get()), wish.end);
  CHECK(X509_set_pubkey(own.get(), key.get()) == 1);
  const SubjectName subject(X509_NAME_new());
  CHECK(subject != nullptr);
  if (X509_NAME_add_entry_by_txt(subject.get(), "CN", MBSTRING_UTF8,
                                 reinterpret_cast<const unsigned char*>(wish.common_name.c_str()),
                                 -1, -1, 0) != 1)
    return fail(Errc::invalid, "invalid Common Name: " + latest_trouble());
  CHECK(X509_set_subject_name(own.get(), subject.get()) == 1);
  CHECK(X509_set_issuer_name(own.get(), X509_get_subject_name(issuer)) == 1);
  add(own.get(), issuer, NID_basic_constraints,
      wish.signs_others ? "critical,CA:TRUE" : "critical,CA:FALSE");
  add(own.get(), issuer, NID_key_usage,
      wish.signs_others ? "critical,keyCertSign,cRLSign" : "critical,digitalSignature");
  if (!wish.signs_others)
    add(own.get(), issuer, NID_ext_key_usage, wish.serves ? "serverAuth,clientAuth" : "clientAuth");
  add(own.get(), issuer, NID_subject_key_identifier, "hash");
  add(own.get(), issuer, NID_authority_key_identifier, "keyid");
  if (!names.empty()) add(own.get(), issuer, NID_subject_alt_name, names);
  CHECK(X509_sign(own.get(), signing_key ? signing_key.get() : key.get(), EVP_sha256()) > 0);
  return Identity{.certificate = pem_of(own.get()), .key = pem_of(key.get())};
}

std::string draw_secret() {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::array<unsigned char, 32> bytes{};
  CHECK(RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1);
  std::string text;
  for (const unsigned char byte : bytes) {
    text += kDigits[byte >> 4];
    text += kDigits[byte & 15];
  }
  return text;
}

}  // namespace lockstep::tls
