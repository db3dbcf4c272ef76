// The CA certificates of the machine. A statically linked OpenSSL looks for them where the
// distribution that built it keeps them, which other distributions and container images do not.
#pragma once

#include <openssl/types.h>

namespace lockstep::tls {

// Makes `context` trust the certificates in OpenSSL's default places, which SSL_CERT_FILE and
// SSL_CERT_DIR override. If neither is set and the default file does not exist, it also trusts the
// first bundle that exists at a well-known path. On failure, see latest_trouble().
[[nodiscard]] bool trust_system_roots(SSL_CTX* context);

}  // namespace lockstep::tls
