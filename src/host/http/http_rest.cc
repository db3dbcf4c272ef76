#include "host/http/http_rest.h"

#include <utility>

namespace lockstep::host {
namespace {

std::unexpected<Error> gone() {
  return fail(Errc::io, "the client disconnected");
}

}  // namespace

void HttpRest::next(Got got) {
  if (parser_ == nullptr) return got(gone());
  wanted_ = std::move(got);
  came();
}

void HttpRest::came() {
  if (!wanted_) return;
  if (parser_->state() == HttpParser::State::body && !buffer_.empty())
    buffer_.consume(parser_->put(buffer_.view()));
  if (parser_->state() == HttpParser::State::refused)
    return tell(fail(Errc::invalid, parser_->refusal_text()));
  std::string part = std::exchange(parser_->request().body, {});
  is_complete_ = part.empty() && parser_->state() == HttpParser::State::done;
  if (part.empty() && !is_complete_) return read_();
  tell(std::move(part));
}

void HttpRest::end() {
  parser_ = nullptr;
  if (wanted_) tell(gone());
}

void RemoteRest::next(Got got) {
  there_->send([rest = rest_, back = back_, got = std::move(got)]() mutable {
    rest->next([back, got = std::move(got)](Result<std::string> part) mutable {
      back->send(
          [got = std::move(got), part = std::move(part)]() mutable { got(std::move(part)); });
    });
  });
}

void HttpRest::tell(Result<std::string> what) {
  auto wanted = std::exchange(wanted_, nullptr);
  wanted(std::move(what));
}

}  // namespace lockstep::host
