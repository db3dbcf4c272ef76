#include "tls/context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509err.h>
#include <openssl/x509v3.h>

#include <array>
#include <ctime>
#include <string_view>
#include <utility>

#include "tls/pem_file.h"
#include "tls/secret.h"
#include "tls/system_roots.h"
#include "tls/trouble.h"

namespace lockstep::tls {

namespace {

constexpr std::array<unsigned char, 9> kHttp{8, 'h', 't', 't', 'p', '/', '1', '.', '1'};
constexpr std::string_view kSessions = "lockstep";

int choose_http(SSL*, const unsigned char** chosen, unsigned char* size,
                const unsigned char* offered, unsigned offered_size, void*) {
  unsigned char* found = nullptr;
  const int result =
      SSL_select_next_proto(&found, size, kHttp.data(), kHttp.size(), offered, offered_size);
  *chosen = found;
  // Whoever offers nothing that is spoken here may still speak it: old clients do.
  return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

// Of a ClientHello (RFC 8446, 4.1.2), whose usual length is one or two KiB. OpenSSL looks for every
// key share among all groups: where 64 KiB are full of both, that takes a tenth of a second.
constexpr std::size_t kHelloBytesMax = 16u << 10;
constexpr std::size_t kGroupsBytesMax = 256;

// Of what a client shows. Three or four certificates have room; to read one takes a quarter of a
// millisecond.
constexpr long kChainBytesMax = 16 << 10;

// Whether an extension of the ClientHello, a list of 16-bit values after a length of
// `length_bytes`, contains `value`.
bool hello_lists(SSL* ssl, unsigned extension, std::size_t length_bytes, int value) {
  const unsigned char* list = nullptr;
  std::size_t size = 0;
  if (SSL_client_hello_get0_ext(ssl, extension, &list, &size) != 1) return false;
  for (std::size_t at = length_bytes; at + 1 < size; at += 2)
    if ((list[at] << 8 | list[at + 1]) == value) return true;
  return false;
}

// In TLS 1.2 the server's groups also limit the curve of a client's certificate.
bool needs_larger_curves(SSL* ssl) {
  constexpr int kP256 = 23;
  constexpr int kX25519 = 29;
  if (!hello_lists(ssl, TLSEXT_TYPE_supported_groups, 2, kX25519) &&
      !hello_lists(ssl, TLSEXT_TYPE_supported_groups, 2, kP256))
    return true;
  return (SSL_get_verify_mode(ssl) & SSL_VERIFY_PEER) != 0 &&
         !hello_lists(ssl, TLSEXT_TYPE_supported_versions, 1, TLS1_3_VERSION);
}

int bound_hello(SSL* ssl, int* alert, void*) {
  const unsigned char* part = nullptr;
  int* types = nullptr;
  std::size_t count = 0;
  bool fits = SSL_client_hello_get1_extensions_present(ssl, &types, &count) == 1;
  std::size_t bytes = SSL_client_hello_get0_ciphers(ssl, &part);
  for (std::size_t i = 0; i < count; ++i) {
    std::size_t size = 0;
    (void)SSL_client_hello_get0_ext(ssl, static_cast<unsigned>(types[i]), &part, &size);
    bytes += size;
    fits = fits && (types[i] != TLSEXT_TYPE_supported_groups || size <= kGroupsBytesMax);
  }
  OPENSSL_free(types);
  if (!fits || bytes > kHelloBytesMax) {
    *alert = SSL_AD_ILLEGAL_PARAMETER;
    return SSL_CLIENT_HELLO_ERROR;
  }
  if (needs_larger_curves(ssl)) SSL_set1_groups_list(ssl, "X25519:P-256:P-384:P-521");
  return SSL_CLIENT_HELLO_SUCCESS;
}

std::string common_name_of(X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at < 0) return {};
  const ASN1_STRING* const name = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at));
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(name)),
          static_cast<std::size_t>(ASN1_STRING_length(name))};
}

// The codes are those that Channel puts into words.
int objection_to(X509* certificate, const Settings& settings) {
  // All bits are set if it says nothing of its use.
  if (settings.for_servers && (X509_get_extended_key_usage(certificate) & XKU_SSL_SERVER) == 0)
    return X509_V_ERR_CERT_REJECTED;
  if (!settings.common_name.empty() && common_name_of(certificate) != settings.common_name)
    return X509_V_ERR_APPLICATION_VERIFICATION;
  return X509_V_OK;
}

// Called for each certificate of the chain, the other side's own last.
int check_own_certificate(int is_right, X509_STORE_CTX* chain) {
  if (is_right == 0 || X509_STORE_CTX_get_error_depth(chain) != 0) return is_right;
  const auto* const ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const auto* const context =
      static_cast<const Context*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)));
  const int objection = objection_to(X509_STORE_CTX_get_current_cert(chain), context->settings());
  if (objection != X509_V_OK) X509_STORE_CTX_set_error(chain, objection);
  return objection == X509_V_OK ? 1 : 0;
}

std::unexpected<Error> unusable(const std::string& what, const std::string& file, PemKind kind) {
  return fail(Errc::invalid,
              what + " " + file + ": " + explain_pem_failure(file, kind, latest_trouble()));
}

}  // namespace

Result<std::shared_ptr<const Context>> Context::open(const Settings& settings) {
  ERR_clear_error();
  SSL_CTX* const native =
      SSL_CTX_new(settings.side == Side::server ? TLS_server_method() : TLS_client_method());
  if (native == nullptr) return fail(Errc::invalid, "TLS: " + latest_trouble());
  const std::shared_ptr<Context> context(new Context(settings, native));
  TRY(context->use_files());
  context->demand();
  return context;
}

Context::Context(Settings settings, ssl_ctx_st* context)
    : settings_(std::move(settings)), context_(context) {
  SSL_CTX_set_app_data(context_, this);
  SSL_CTX_set_min_proto_version(context_,
                                settings_.secrets.empty() ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_options(
      context_, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE);
  // Without what sends the key of a connection under that of the certificate: whoever got hold of
  // it later could read what was recorded.
  SSL_CTX_set_cipher_list(context_, "DEFAULT:!kRSA");
  // Records are read whole, where one call of the kernel does; idle connections keep no buffers;
  // what could not be written may lie elsewhere when it is tried again.
  SSL_CTX_set_read_ahead(context_, 1);
  SSL_CTX_set_mode(context_, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                 SSL_MODE_RELEASE_BUFFERS);
  // Who comes back with a ticket brings what there is to remember.
  SSL_CTX_set_session_cache_mode(context_, SSL_SESS_CACHE_OFF);
  if (settings_.side == Side::client) return;
  SSL_CTX_set_max_cert_list(context_, kChainBytesMax);
  SSL_CTX_set_client_hello_cb(context_, bound_hello, nullptr);
  // A client's own secrets are sessions without an id.
  SSL_CTX_set_session_id_context(context_, reinterpret_cast<const unsigned char*>(kSessions.data()),
                                 static_cast<unsigned>(kSessions.size()));
  // Listing P-384 and P-521 costs OpenSSL 3.0 two milliseconds in every handshake, three times the
  // rest of it, so bound_hello() adds them only for the clients that may need them.
  SSL_CTX_set1_groups_list(context_, "X25519:P-256");
}

Context::~Context() {
  SSL_CTX_free(context_);
}

Status Context::use_files() {
  const auto& [side, cert, key, ca, verify, common_name, for_servers, secrets, speaks_http] =
      settings_;
  // OpenSSL would ask at the terminal, and until somebody answers take every signal for itself.
  bool is_encrypted = false;
  SSL_CTX_set_default_passwd_cb_userdata(context_, &is_encrypted);
  SSL_CTX_set_default_passwd_cb(context_, [](char*, int, int, void* asked) {
    if (asked != nullptr) *static_cast<bool*>(asked) = true;
    return -1;
  });
  if (!cert.empty() && SSL_CTX_use_certificate_chain_file(context_, cert.c_str()) != 1)
    return unusable("certificate", cert, PemKind::certificate);
  const bool has_key =
      key.empty() || SSL_CTX_use_PrivateKey_file(context_, key.c_str(), SSL_FILETYPE_PEM) == 1;
  SSL_CTX_set_default_passwd_cb_userdata(context_, nullptr);
  if (is_encrypted)
    return fail(Errc::invalid,
                "key " + key + " is encrypted; remove its passphrase with `openssl pkey`");
  const bool mismatch = ERR_GET_REASON(ERR_peek_last_error()) == X509_R_KEY_VALUES_MISMATCH;
  if (!has_key && !mismatch) return unusable("key", key, PemKind::private_key);
  if (!has_key || (!cert.empty() && SSL_CTX_check_private_key(context_) != 1))
    return fail(Errc::invalid, "key " + key + " does not match certificate " + cert);
  if (!secrets.empty()) {
    use_secrets(context_);
  } else if (!ca.empty()) {
    if (SSL_CTX_load_verify_locations(context_, ca.c_str(), nullptr) != 1)
      return unusable("CA certificate", ca, PemKind::certificate);
    // Whoever stands in the file is believed, also if somebody else has signed him.
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context_), X509_V_FLAG_PARTIAL_CHAIN);
    // Clients with several certificates are told whose are wanted.
    if (side == Side::server)
      SSL_CTX_set_client_CA_list(context_, SSL_load_client_CA_file(ca.c_str()));
  } else if (verify && !trust_system_roots(context_)) {
    return fail(Errc::invalid, "cannot load the system CA certificates: " + latest_trouble());
  }
  return {};
}

void Context::demand() {
  // With secrets, no certificate is ever good: nobody is believed here who signs some. So a server
  // that has none of the secrets cannot talk a client into doing without.
  const bool verify = settings_.side == Side::client
                          ? settings_.verify || !settings_.secrets.empty()
                          : settings_.verify && settings_.secrets.empty();
  SSL_CTX_set_verify(context_,
                     verify ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT : SSL_VERIFY_NONE,
                     check_own_certificate);
  if (!settings_.speaks_http) return;
  if (settings_.side == Side::server)
    SSL_CTX_set_alpn_select_cb(context_, choose_http, nullptr);
  else
    SSL_CTX_set_alpn_protos(context_, kHttp.data(), kHttp.size());
}

std::optional<WallTime> Context::expires() const {
  const X509* const own = SSL_CTX_get0_certificate(context_);
  std::tm when{};
  if (own == nullptr || ASN1_TIME_to_tm(X509_get0_notAfter(own), &when) != 1) return std::nullopt;
  return WallTime{static_cast<std::int64_t>(::timegm(&when)) * 1000};
}

}  // namespace lockstep::tls
