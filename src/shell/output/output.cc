#include "shell/output/output.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "shell/util/side_files.h"

namespace lockstep::shell {

std::string in_colour(Colour colour, std::string_view text) {
  constexpr const char* kCodes[] = {"", "\x1b[31m", "\x1b[1m", "\x1b[2m"};
  if (colour == Colour::none) return std::string(text);
  return kCodes[static_cast<int>(colour)] + std::string(text) + "\x1b[0m";
}

Output::Output(bool colours) : target_(standard_output()), colours_(colours) {}

Output::Target Output::standard_output() {
  Target target;
  target.is_terminal = ::isatty(STDOUT_FILENO) == 1;
  return target;
}

Result<Output::Target> Output::open(const std::string& path) {
  Target target;
  target.path = path;
  const auto create = [&]() -> Status {
    target.file.reset(std::fopen(path.c_str(), "we"));
    if (!target.file) return fail(Errc::io, "cannot write " + path + ": " + std::strerror(errno));
    return {};
  };
  TRY(is_database_file(path) ? replace_database(path, create) : create());
  target.is_terminal = ::isatty(::fileno(target.file.get())) == 1;
  return target;
}

// The old file is closed before the new one is opened, because they may be the same.
Status Output::switch_to(Target next) {
  Status written = flush();
  if (target_.file && std::fclose(target_.file.release()) != 0 && written)
    written = fail(Errc::io, "cannot write " + target_.path + ": " + std::strerror(errno));
  target_ = standard_output();
  if (next.file) {
    target_ = std::move(next);
  } else if (!next.path.empty()) {
    TRY_ASSIGN(target_, open(next.path));
  }
  return written;
}

Status Output::redirect(const std::string& path) {
  ++redirections_;
  if (!is_queueing_) {
    Target next;
    next.path = path;
    return switch_to(std::move(next));
  }
  Result<Target> opened = path.empty() ? standard_output() : open(path);
  Target& next = queued_targets_.emplace_back(opened ? std::move(*opened) : standard_output());
  next.place = queued_++;
  if (!opened) return std::unexpected(opened.error());
  if (std::error_code ignored; std::filesystem::is_regular_file(path, ignored)) next.file.reset();
  return {};
}

std::size_t Output::reserve() {
  is_queueing_ = true;
  return queued_;
}

void Output::enqueue(std::string_view text) {
  const Status added = queued_texts_.add({{client::Value::Type::blob, std::string(text)}});
  if (added) ++queued_;
  keep_failure(added);
}

void Output::keep_failure(const Status& status) {
  if (queue_status_) queue_status_ = status;
}

void Output::go_to(std::size_t place) {
  is_queueing_ = false;
  for (client::Row text; carried_out_ < std::min(place, queued_); ++carried_out_) {
    if (!queued_targets_.empty() && queued_targets_.front().place == carried_out_) {
      keep_failure(switch_to(std::move(queued_targets_.front())));
      queued_targets_.pop_front();
      continue;
    }
    const Result<bool> has_text = queued_texts_.next(text);
    if (!has_text) keep_failure(std::unexpected(has_text.error()));
    if (has_text.value_or(false)) write(text.front().bytes);
  }
}

Status Output::release() {
  go_to(queued_);
  queued_texts_ = {};
  queued_ = carried_out_ = 0;
  return std::exchange(queue_status_, {});
}

bool Output::is_unfinished(const std::string& path) const {
  const auto is_same = [&path](const Target& target) {
    std::error_code ignored;
    return std::filesystem::equivalent(path, target.path, ignored);
  };
  return is_queueing_ && (is_same(target_) || std::ranges::any_of(queued_targets_, is_same));
}

void Output::write_status(std::string_view text) {
  if (!quiet) write(text);
}

void Output::write(std::string_view text) {
  if (is_queueing_) return enqueue(text);
  constexpr std::size_t kWatchedEvery = 4096;
  unwatched_ += text.size();
  if (stop_ >= 0 && unwatched_ >= kWatchedEvery) {
    unwatched_ = 0;
    pollfd entry{stop_, POLLIN, 0};
    muted_ = muted_ || ::poll(&entry, 1, 0) == 1;
  }
  if (muted_) return;
  if (std::fwrite(text.data(), 1, text.size(), file()) != text.size() && error_ == 0)
    error_ = errno;
}

void Output::write(Colour colour, std::string_view text) {
  write(is_coloured() ? in_colour(colour, text) : text);
}

void Output::push() {
  if (std::fflush(file()) != 0 && error_ == 0) error_ = errno;
}

Status Output::flush() {
  push();
  if (error_ == 0 && std::ferror(file()) == 0) return {};
  const std::string why = std::strerror(error_ != 0 ? std::exchange(error_, 0) : EIO);
  std::clearerr(file());
  return fail(Errc::io,
              "cannot write " + (target_.path.empty() ? "the output" : target_.path) + ": " + why);
}

}  // namespace lockstep::shell
