#include "client/nodes.h"

#include <poll.h>

#include <algorithm>
#include <utility>

#include "base/base64.h"
#include "base/check.h"
#include "client/answer_outcome.h"

namespace lockstep::client {
namespace {

constexpr int kRedirectionsMax = 21;  // as rqlite's shell

bool is_redirection(const Answer& answer) {
  return answer.status == 301 || answer.status == 302 || answer.status == 307 ||
         answer.status == 308;
}

bool is_stopped(const Patience& patience) {
  return patience.stop >= 0 && wait_for(patience.stop, POLLIN, {.silence = nanoseconds(1)});
}

bool may_go_elsewhere(const Request& request, Repeat repeat, const Answer& answer) {
  return answer.status == 503 && (repeat == Repeat::safely || request.method == "GET" ||
                                  outcome_of(answer).effect == Effect::none);
}

struct Location {
  HostPort address;
  bool https = false;
  std::string target;
};

// "http://host:port/path?query", or https. Errc::invalid: it is none.
Result<Location> parse_location(const std::string& url) {
  const bool https = url.starts_with("https://");
  if (!https && !url.starts_with("http://"))
    return fail(Errc::invalid, "the node redirects to " + url + ", which is not an HTTP URL");
  const std::size_t begin = url.find("//") + 2;
  const std::size_t slash = std::min(url.find('/', begin), url.size());
  std::string authority = url.substr(begin, slash - begin);
  if (authority.rfind(':') == std::string::npos || authority.ends_with(']'))
    authority += https ? ":443" : ":80";
  TRY_ASSIGN(HostPort address, parse_host_port(authority));
  return Location{.address = std::move(address),
                  .https = https,
                  .target = slash == url.size() ? "/" : url.substr(slash)};
}

// What a server of HTTPS says to who speaks plain HTTP.
bool wants_https(const Answer& answer) {
  return answer.status == 400 &&
         answer.body.find("HTTP request to an HTTPS server") != std::string::npos;
}

}  // namespace

Nodes::Nodes(NodesOptions options) : options_(std::move(options)) {
  CHECK(!options_.hosts.empty());
}

Result<Answer> Nodes::ask(const Request& original, const Patience& patience, Repeat repeat,
                          const Receiver& receiver) {
  Request request = original;
  request.target = options_.prefix + request.target;
  if (!options_.credentials.empty()) {
    std::string value = "Basic ";
    append_base64(value, options_.credentials);
    request.headers.emplace_back("Authorization", std::move(value));
  }
  bool taken = false;  // What the receiver has, it cannot give back.
  Receiver noting;
  if (receiver) {
    noting = [&](const Answer& head, std::string_view piece) {
      taken = true;
      return receiver(head, piece);
    };
  }
  for (std::size_t others = options_.hosts.size() - 1;; --others) {
    auto answer = ask_present(request, patience, noting);
    if (others == 0 || repeat == Repeat::here || is_stopped(patience)) return answer;
    if (answer) {
      // An upload cannot be begun anew.
      if (!may_go_elsewhere(request, repeat, *answer) || request.upload.next) return answer;
      move_on(answer->body);
      continue;
    }
    const Errc code = answer.error().code;
    const bool again = repeat == Repeat::safely && code == Errc::unknown && !taken;
    if (code != Errc::refused && !again) return answer;
    move_on(answer.error().text);
  }
}

Result<Answer> Nodes::ask_present(const Request& request, const Patience& patience,
                                  const Receiver& receiver) {
  if (!connection_ || !connection_->usable()) {
    connection_.reset();
    const Patience connecting{options_.connect_silence, patience.stop};
    TRY_ASSIGN(HttpConnection opened, connect(present(), options_.https, connecting));
    connection_ = std::move(opened);
  }
  auto answer = connection_->exchange(request, patience, receiver);
  if (!answer || !connection_->usable()) connection_.reset();
  if (answer && wants_https(*answer))
    return fail(Errc::refused, to_string(present()) +
                                   " speaks https, but the request used http; use https://" +
                                   to_string(present()));
  if (answer && is_redirection(*answer))
    return follow(request, *std::move(answer), patience, receiver);
  return answer;
}

Result<HttpConnection> Nodes::connect(const HostPort& address, bool https,
                                      const Patience& patience) {
  if (https && !context_) {
    TRY_ASSIGN(context_, tls::Context::open(options_.tls));
  }
  return HttpConnection::open(address, patience, https ? context_ : nullptr);
}

Result<Answer> Nodes::follow(const Request& original, Answer answer, const Patience& patience,
                             const Receiver& receiver) {
  Request request = original;
  for (int i = 0; i < kRedirectionsMax; ++i) {
    const std::string* location = answer.header("location");
    if (location == nullptr || !is_redirection(answer)) return answer;
    if (request.upload.next)
      return fail(Errc::refused,
                  "the node redirects the upload to " + *location + "; connect to that node");
    TRY_ASSIGN(Location where, parse_location(*location));
    // What was meant for one who proved who he is does not go out in the clear.
    if (options_.https && !where.https)
      return fail(Errc::refused, "the node redirects to " + *location + ", which is not encrypted");
    request.target = std::move(where.target);
    TRY_ASSIGN(HttpConnection there, connect(where.address, where.https, patience));
    TRY_ASSIGN(answer, there.exchange(request, patience, receiver));
  }
  return fail(Errc::refused, "gave up after " + std::to_string(kRedirectionsMax) + " redirects");
}

void Nodes::move_on(const std::string& why) {
  connection_.reset();
  if (options_.hosts.size() == 1) return;
  present_ = (present_ + 1) % options_.hosts.size();
  if (options_.moved) options_.moved(present(), why);
}

}  // namespace lockstep::client
