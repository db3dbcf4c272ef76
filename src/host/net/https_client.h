// HttpsClient: how this program begins HTTPS connections to others. Its files are read and its
// thread begins when the first one is wanted: most nodes never want any. Strand thread.
#pragma once

#include <memory>
#include <string>

#include "base/time.h"
#include "host/net/handshakes.h"
#include "tls/context.h"

namespace lockstep::host {

class Loop;

class HttpsClient {
 public:
  // `loop` outlives it. Of the settings, `side` and `speaks_http` are its own.
  HttpsClient(Loop& loop, tls::Settings settings);
  ~HttpsClient();  // stop()
  HttpsClient(const HttpsClient&) = delete;
  HttpsClient& operator=(const HttpsClient&) = delete;

  // As Handshakes::begin(). An outcome without a connection also says what is wrong with a file.
  void begin(int fd, const std::string& server, Handshakes::Done done);
  // Nobody is told of anything any more.
  void stop();

 private:
  Status read_files();

  Loop& loop_;
  tls::Settings settings_;
  std::shared_ptr<const tls::Context> context_;
  TimePoint read_at_{};  // the files of that
  std::unique_ptr<Handshakes> handshakes_;
  bool stopped_ = false;
};

}  // namespace lockstep::host
