#include "tls/channel.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <limits>
#include <utility>

#include "base/check.h"
#include "tls/trouble.h"

namespace lockstep::tls {

namespace {

// To so many bytes that are read. A side changes its keys once in millions of records.
constexpr unsigned kIdleRecordsMax = 32;
constexpr std::size_t kBytesPerIdleRecords = 1u << 20;
// Of a handshake, which has three or four, and some more where certificates are long.
constexpr unsigned kHandshakeRecordsMax = 256;

int socket_of(BIO* bio) {
  return static_cast<int>(reinterpret_cast<std::intptr_t>(BIO_get_data(bio)));
}

int moved(BIO* bio, ssize_t size, int retry) {
  BIO_clear_retry_flags(bio);
  if (size == 0) errno = 0;  // An end, and no failure: whoever asks must not find an older one.
  if (size < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR))
    BIO_set_flags(bio, retry | BIO_FLAGS_SHOULD_RETRY);
  return static_cast<int>(size);
}

// OpenSSL's own way to a socket would end the process, by a signal, when the other side has gone.
BIO_METHOD* make_method() {
  BIO_METHOD* const method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "socket");
  CHECK(method != nullptr);
  BIO_meth_set_write(method, [](BIO* bio, const char* bytes, int size) {
    return moved(bio, ::send(socket_of(bio), bytes, static_cast<std::size_t>(size), MSG_NOSIGNAL),
                 BIO_FLAGS_WRITE);
  });
  BIO_meth_set_read(method, [](BIO* bio, char* room, int size) {
    return moved(bio, ::recv(socket_of(bio), room, static_cast<std::size_t>(size), 0),
                 BIO_FLAGS_READ);
  });
  BIO_meth_set_ctrl(
      method, [](BIO*, int what, long, void*) -> long { return what == BIO_CTRL_FLUSH ? 1 : 0; });
  return method;
}

BIO* make_bio(int socket) {
  static BIO_METHOD* const kMethod = make_method();
  BIO* const bio = BIO_new(kMethod);
  CHECK(bio != nullptr);
  BIO_set_data(bio, reinterpret_cast<void*>(static_cast<std::intptr_t>(socket)));
  BIO_set_init(bio, 1);
  return bio;
}

void expect_server(SSL* ssl, const std::string& server) {
  X509_VERIFY_PARAM* const demands = SSL_get0_param(ssl);
  if (X509_VERIFY_PARAM_set1_ip_asc(demands, server.c_str()) == 1) return;
  CHECK(X509_VERIFY_PARAM_set1_host(demands, server.c_str(), 0) == 1);
  SSL_set_tlsext_host_name(ssl, server.c_str());
}

// Within one call OpenSSL carries out all there is of what concerns TLS alone, such as changes of
// keys (RFC 8446, 4.6.3): a few megabytes of these would occupy the thread for minutes. Taken for
// an end of what the other side sends, it stops there.
void count_record(int is_own, int, int type, const void*, std::size_t, SSL* ssl, void* counter) {
  if (is_own != 0 || type != SSL3_RT_HEADER) return;
  const unsigned most = SSL_is_init_finished(ssl) != 0 ? kIdleRecordsMax : kHandshakeRecordsMax;
  if (++*static_cast<unsigned*>(counter) > most)
    SSL_set_shutdown(ssl, SSL_get_shutdown(ssl) | SSL_RECEIVED_SHUTDOWN);
}

int to_int(std::size_t size) {
  return static_cast<int>(std::min<std::size_t>(size, std::numeric_limits<int>::max()));
}

}  // namespace

Channel::Channel(std::shared_ptr<const Context> context, int socket, const std::string& server)
    : context_(std::move(context)), ssl_(SSL_new(context_->native())) {
  CHECK(ssl_ != nullptr);
  BIO* const bio = make_bio(socket);
  SSL_set_bio(ssl_, bio, bio);
  SSL_set_msg_callback(ssl_, count_record);
  SSL_set_msg_callback_arg(ssl_, &idle_records_);
  if (context_->settings().side == Side::server) {
    SSL_set_accept_state(ssl_);
  } else {
    SSL_set_connect_state(ssl_);
    if (!server.empty()) expect_server(ssl_, server);
  }
}

Channel::~Channel() {
  SSL_free(ssl_);
}

Channel::Progress Channel::handshake() {
  ERR_clear_error();
  const Progress progress = judge(SSL_do_handshake(ssl_), 0);
  if (idle_records_ > kHandshakeRecordsMax) {
    trouble_ =
        "the handshake has more than " + std::to_string(kHandshakeRecordsMax) + " TLS records";
    return {State::failed};
  }
  if (progress.state == State::done) idle_records_ = 0;
  // A secret counts as a session that goes on.
  if (progress.state == State::done && !context_->settings().secrets.empty() &&
      SSL_session_reused(ssl_) != 1) {
    trouble_ = "the peer did not prove that it has the cluster secret";
    return {State::failed};
  }
  return progress;
}

Channel::Progress Channel::read(std::span<char> room) {
  ERR_clear_error();
  const unsigned before = idle_records_;
  const int size = SSL_read(ssl_, room.data(), to_int(room.size()));
  if (size > 0) {
    if (idle_records_ > before) --idle_records_;  // The last one carried something.
    heard_bytes_ += static_cast<std::size_t>(size);
    if (heard_bytes_ >= kBytesPerIdleRecords) heard_bytes_ = idle_records_ = 0;
  }
  if (idle_records_ > kIdleRecordsMax) {
    trouble_ = "the peer sent too many TLS records without data, such as key updates";
    return {State::failed};
  }
  return judge(size, static_cast<std::size_t>(std::max(size, 0)));
}

Channel::Progress Channel::write(std::string_view bytes) {
  ERR_clear_error();
  const int size = SSL_write(ssl_, bytes.data(), to_int(bytes.size()));
  return judge(size, static_cast<std::size_t>(std::max(size, 0)));
}

void Channel::end() {
  if (!trouble_.empty() || SSL_in_init(ssl_) != 0) return;
  ERR_clear_error();
  (void)SSL_shutdown(ssl_);
  ERR_clear_error();
}

bool Channel::has_heard() const {
  return BIO_number_read(SSL_get_rbio(ssl_)) > 0;
}

std::string Channel::what_is_wrong(long verdict) const {
  if (verdict == X509_V_ERR_APPLICATION_VERIFICATION)
    return "its Common Name is not " + context_->settings().common_name;
  if (verdict == X509_V_ERR_CERT_REJECTED)
    return "its extended key usage does not allow server authentication";
  return X509_verify_cert_error_string(verdict);
}

Channel::Progress Channel::judge(int result, std::size_t bytes) {
  if (result > 0) return {State::done, bytes};
  const int system_error = errno;
  switch (SSL_get_error(ssl_, result)) {
    case SSL_ERROR_WANT_READ:
      return {State::wants_read};
    case SSL_ERROR_WANT_WRITE:
      return {State::wants_write};
    case SSL_ERROR_ZERO_RETURN:
      return {State::ended};
    case SSL_ERROR_SYSCALL:
      trouble_ = result == 0 || system_error == 0 ? "the peer closed the connection"
                                                  : std::strerror(system_error);
      break;
    default: {
      const unsigned long cause = ERR_peek_error();
      heard_http_ = context_->settings().speaks_http && ERR_GET_LIB(cause) == ERR_LIB_SSL &&
                    ERR_GET_REASON(cause) == SSL_R_HTTP_REQUEST;
      // What is wrong with a certificate says more than that something is.
      const long verdict = SSL_get_verify_result(ssl_);
      const std::string reason = latest_trouble();
      const bool of_certificate =
          ERR_GET_REASON(cause) == SSL_R_CERTIFICATE_VERIFY_FAILED && verdict != X509_V_OK;
      trouble_ =
          of_certificate ? "its certificate was rejected: " + what_is_wrong(verdict) : reason;
      if (ERR_GET_REASON(cause) == SSL_R_CALLBACK_FAILED)  // Context's, who bounds that message.
        trouble_ = "the ClientHello exceeds the size limit";
      if (ERR_GET_REASON(cause) == SSL_R_WRONG_VERSION_NUMBER)
        trouble_ = "the peer does not use TLS on this port (" + reason + ")";
      if (ERR_GET_REASON(cause) == SSL_R_HTTP_REQUEST)
        trouble_ = "the peer sent plain HTTP to a TLS port (" + reason + ")";
    }
  }
  return {State::failed};
}

}  // namespace lockstep::tls
