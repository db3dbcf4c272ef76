// Explains why OpenSSL could not load a certificate or key file. OpenSSL itself reports "no start
// line" or "unsupported" for DER, PKCS#12, UTF-16, an empty file and swapped files alike.
#pragma once

#include <string>

namespace lockstep::tls {

enum class PemKind { certificate, private_key };

// Reads the beginning of the file and returns the cause with the remedy. `openssl_reason` is
// passed on where the content shows nothing wrong. Blocks while the disk does.
std::string explain_pem_failure(const std::string& path, PemKind wanted,
                                const std::string& openssl_reason);

}  // namespace lockstep::tls
