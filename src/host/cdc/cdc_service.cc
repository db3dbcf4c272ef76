#include "host/cdc/cdc_service.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <string_view>
#include <system_error>
#include <utility>

#include "host/config/flag_error.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

CdcService::CdcService(Loop& loop, CdcConfig config) : loop_(loop), config_(std::move(config)) {}

Result<std::unique_ptr<CdcService>> CdcService::open(Loop& loop, const std::string& flag) {
  if (flag.empty()) return nullptr;
  TRY_ASSIGN(CdcConfig config, naming_flag("-cdc-config", read_cdc_config(flag)));
  std::unique_ptr<CdcService> cdc(new CdcService(loop, std::move(config)));
  api::ChangeService& service = *cdc->shared();
  if (!service.capture->has_webhook) return cdc;
  if (service.sink != "stdout") {
    TRY_ASSIGN(cdc->curl_, naming_flag("-cdc-config", CurlClient::open(cdc->config_.tls)));
  }
  service.transmit = [self = cdc.get()](auto body, auto sent) {
    self->submit({.body = std::move(body), .sent = std::move(sent)});
  };
  cdc->thread_ = std::thread([self = cdc.get()] { self->work(); });
  return cdc;
}

CdcService::~CdcService() {
  {
    const std::lock_guard lock(mutex_);
    is_closing_ = true;
  }
  changed_.notify_one();
  if (curl_) curl_->cancel();
  if (thread_.joinable()) thread_.join();
}

bool CdcService::is_closing() {
  const std::lock_guard lock(mutex_);
  return is_closing_;
}

void CdcService::submit(Job job) {
  {
    const std::lock_guard lock(mutex_);
    job_ = std::move(job);
  }
  changed_.notify_one();
}

void CdcService::work() {
  while (true) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return is_closing_ || job_; });
    if (is_closing_ || !job_) return;
    Job job = std::move(*job_);
    job_.reset();
    lock.unlock();
    Status status = curl_ ? post(*job.body) : print(*job.body);
    loop_.post_from_any_thread(
        [sent = std::move(job.sent), status = std::move(status)]() mutable { sent(status); });
  }
}

Status CdcService::post(const std::string& body) {
  CurlRequest request;
  request.method = "POST";
  request.url = config_.endpoint;
  request.headers = {{"Content-Type", "application/json"}};
  request.body = body;
  request.timeout = request.stall_timeout = config_.transmit_timeout;
  request.max_body_bytes = 1024;
  request.truncate_body = true;
  TRY_ASSIGN(const CurlResponse response, curl_->send(request));
  if (response.ok()) return {};
  return fail(Errc::io, "the response has HTTP status " + std::to_string(response.status));
}

// Short writes to a descriptor that has room keep a reader that stalls from blocking the shutdown.
Status CdcService::print(const std::string& body) {
  constexpr int kPollMilliseconds = 100;
  for (std::string_view rest : {std::string_view(body), std::string_view("\n")}) {
    while (!rest.empty()) {
      if (is_closing()) return fail(Errc::refused, "the node is shutting down");
      pollfd output{.fd = STDOUT_FILENO, .events = POLLOUT, .revents = 0};
      if (::poll(&output, 1, kPollMilliseconds) <= 0) continue;
      const std::string_view piece = rest.substr(0, PIPE_BUF);
      const ssize_t written = ::write(STDOUT_FILENO, piece.data(), piece.size());
      if (written < 0 && errno != EINTR && errno != EAGAIN)
        return fail(Errc::io,
                    "cannot write to standard output: " + std::generic_category().message(errno));
      if (written > 0) rest.remove_prefix(static_cast<std::size_t>(written));
    }
  }
  return {};
}

}  // namespace lockstep::host
