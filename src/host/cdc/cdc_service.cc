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
#include "sql/changes/capture_check.h"

namespace lockstep::host {

CdcService::CdcService(Loop& loop, CdcConfig config) : loop_(loop), config_(std::move(config)) {}

Result<std::unique_ptr<CdcService>> CdcService::open(Loop& loop, const std::string& flag) {
  if (flag.empty()) return nullptr;
  TRY_ASSIGN(CdcConfig config, naming_flag("-cdc-config", read_cdc_config(flag)));
  std::unique_ptr<CdcService> cdc(new CdcService(loop, std::move(config)));
  api::ChangeService& service = *cdc->shared();
  TRY(naming_flag("-cdc-config", sql::check_capture(*service.capture)));
  if (!service.capture->has_webhook) return cdc;
  if (service.sink != "stdout") {
    TRY_ASSIGN(cdc->webhook_, naming_flag("-cdc-config", WebhookClient::open(cdc->config_)));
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
  if (webhook_) webhook_->cancel();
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
    loop_.post_from_any_thread(
        [sent = std::move(job.sent), reply = deliver(*job.body)]() mutable { sent(reply); });
  }
}

api::WebhookReply CdcService::deliver(const std::string& body) {
  if (webhook_) return webhook_->post(body);
  const Status printed = print(body);
  return {.error = printed ? "" : printed.error().text};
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
