#include "host/net/https_client.h"

#include <unistd.h>

#include <utility>

#include "host/runtime/loop.h"

namespace lockstep::host {

namespace {

constexpr std::size_t kPendingMax = 64;
constexpr Duration kTimeout = seconds(10);
// Files that are older in memory are read again: there may be new ones.
constexpr Duration kFilesAge = seconds(60);

}  // namespace

HttpsClient::HttpsClient(Loop& loop, tls::Settings settings)
    : loop_(loop), settings_(std::move(settings)) {
  settings_.side = tls::Side::client;
  settings_.speaks_http = true;
}

HttpsClient::~HttpsClient() {
  stop();
}

void HttpsClient::begin(int fd, const std::string& server, Handshakes::Done done) {
  if (const auto read = read_files(); !read) {
    ::close(fd);
    return loop_.post(
        [done = std::move(done), trouble = read.error().text] { done({.trouble = trouble}); });
  }
  if (!handshakes_) handshakes_ = std::make_unique<Handshakes>(loop_, kPendingMax, kTimeout);
  handshakes_->begin(fd, context_, server, std::move(done));
}

Status HttpsClient::read_files() {
  if (stopped_) return fail(Errc::refused, "this node is stopping");
  if (context_ && loop_.now() < read_at_ + kFilesAge) return {};
  TRY_ASSIGN(context_, tls::Context::open(settings_));
  read_at_ = loop_.now();
  return {};
}

void HttpsClient::stop() {
  stopped_ = true;
  if (handshakes_) handshakes_->stop();
}

}  // namespace lockstep::host
