#include "tls/system_roots.h"

#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <unistd.h>

#include <array>
#include <cstdlib>

namespace lockstep::tls {

bool trust_system_roots(SSL_CTX* context) {
  constexpr std::array kBundles{
      "/etc/ssl/certs/ca-certificates.crt",  // Debian, Arch, Alpine
      "/etc/pki/tls/certs/ca-bundle.crt",    // Fedora, RHEL
      "/etc/ssl/ca-bundle.pem",              // SUSE
      "/etc/ssl/cert.pem",
  };
  if (SSL_CTX_set_default_verify_paths(context) != 1) return false;
  if (std::getenv(X509_get_default_cert_file_env()) != nullptr ||
      std::getenv(X509_get_default_cert_dir_env()) != nullptr ||
      ::access(X509_get_default_cert_file(), R_OK) == 0)
    return true;
  for (const char* bundle : kBundles)
    if (::access(bundle, R_OK) == 0) return SSL_CTX_load_verify_file(context, bundle) == 1;
  return true;
}

}  // namespace lockstep::tls
