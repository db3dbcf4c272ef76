#include "shell/history.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "shell/util/new_file.h"

namespace lockstep::shell {
namespace {

std::string escaped(std::string_view entry) {
  std::string line;
  for (const char c : entry) {
    if (c == '\\') line += '\\';
    if (c == '\n') {
      line += "\\n";
    } else {
      line += c;
    }
  }
  return line + '\n';
}

std::string unescaped(std::string_view line) {
  std::string entry;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const bool escape = line[i] == '\\' && i + 1 < line.size();
    if (escape) ++i;
    entry += escape && line[i] == 'n' ? '\n' : line[i];
  }
  return entry;
}

}  // namespace

History::History(std::string path, std::size_t entries_max)
    : path_(std::move(path)), entries_max_(entries_max) {
  if (path_.empty() || entries_max_ == 0) return;
  std::ifstream file(path_);
  std::string line;
  while (std::getline(file, line)) entries_.push_back(unescaped(line));
  if (entries_.size() <= entries_max_) return;
  const bool much_too_long = entries_.size() > 2 * entries_max_;
  entries_.erase(entries_.begin(), entries_.end() - static_cast<std::ptrdiff_t>(entries_max_));
  if (!much_too_long) return;
  auto shorter = NewFile::create(path_, true);
  if (!shorter) return;
  for (const std::string& entry : entries_)
    if (!shorter->write(escaped(entry))) return;
  (void)shorter->complete();
}

bool History::add(const std::string& entry) {
  if (entries_max_ == 0 || entry.empty() || entry.front() == ' ') return false;
  if (!entries_.empty() && entries_.back() == entry) return false;
  entries_.push_back(entry);
  if (path_.empty()) return true;
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(path_).parent_path(), ignored);
  // Statements may hold secrets: the file is its owner's alone. One write keeps entries of several
  // shells apart.
  const int file = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (file < 0) return true;
  const std::string line = escaped(entry);
  [[maybe_unused]] const ssize_t written = ::write(file, line.data(), line.size());
  ::close(file);
  return true;
}

std::string history_path() {
  const char* state = std::getenv("XDG_STATE_HOME");
  if (state != nullptr && *state == '/') return std::string(state) + "/lockstep/history";
  const char* home = std::getenv("HOME");
  if (home == nullptr || *home == '\0') return {};
  return std::string(home) + "/.local/state/lockstep/history";
}

}  // namespace lockstep::shell
