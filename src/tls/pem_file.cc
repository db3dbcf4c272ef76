#include "tls/pem_file.h"

#include <sys/stat.h>

#include <cstddef>
#include <fstream>
#include <optional>
#include <string_view>

namespace lockstep::tls {
namespace {

constexpr std::size_t kInspectedBytes = 64U << 10U;

// Empty if the file cannot be opened or is not a regular file; a pipe would block.
std::optional<std::string> beginning_of(const std::string& path) {
  struct stat info{};
  if (::stat(path.c_str(), &info) != 0 || !S_ISREG(info.st_mode)) return std::nullopt;
  std::ifstream file(path, std::ios::binary);
  if (!file) return std::nullopt;
  std::string text(kInspectedBytes, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(file.gcount()));
  return text;
}

// DER and PKCS#12 begin with an ASN.1 SEQUENCE and are binary.
bool is_asn1(std::string_view text) {
  return text.starts_with('\x30') && text.contains('\x02');
}

}  // namespace

std::string explain_pem_failure(const std::string& path, PemKind wanted,
                                const std::string& openssl_reason) {
  const auto text = beginning_of(path);
  if (!text) return "cannot read a PEM file at this path (" + openssl_reason + ")";
  const bool wants_key = wanted == PemKind::private_key;
  const std::string name = wants_key ? "private key" : "certificate";
  if (text->empty()) return "the file is empty; expected a " + name + " in PEM format";
  if (text->starts_with("\xff\xfe") || text->starts_with("\xfe\xff"))
    return "the file is encoded as UTF-16; save the PEM text as ASCII or UTF-8";
  const bool has_key = text->contains("PRIVATE KEY-----");
  const bool has_certificate = text->contains("CERTIFICATE-----");
  if (wants_key ? has_key : has_certificate)
    return "the PEM " + name + " cannot be used (" + openssl_reason +
           "); check that it is complete, not indented, and has its original line breaks";
  if (has_key || has_certificate)
    return std::string("the PEM file holds a ") + (has_key ? "private key" : "certificate") +
           ", not a " + name + "; check whether the certificate and key files are swapped";
  if (text->contains("CERTIFICATE REQUEST-----"))
    return "the PEM file holds a certificate signing request, not a " + name;
  if (is_asn1(*text))
    return std::string("the file is DER or PKCS#12, not PEM; convert it with `openssl ") +
           (wants_key ? "pkey" : "x509") + " -inform DER` or `openssl pkcs12 -noenc`";
  return "the file holds no " + name + " in PEM format (-----BEGIN " +
         (wants_key ? "PRIVATE KEY" : "CERTIFICATE") + "-----)";
}

}  // namespace lockstep::tls
