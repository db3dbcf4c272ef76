#include "sim/serve/process_tree.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/serve/descriptor.h"

namespace lockstep::sim {
namespace {

// Empty if the thread has ended, or the kernel has no such file.
std::string read_proc_file(const std::string& path) {
  const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::array<char, 4'096> buffer;
  const ssize_t count = file.get() < 0 ? 0 : ::read(file.get(), buffer.data(), buffer.size());
  return {buffer.data(), static_cast<std::size_t>(std::max<ssize_t>(count, 0))};
}

// A thread that waits for the disk continues by itself, like one that waits for a CPU.
bool can_run(const std::string& thread) {
  const std::string stat = read_proc_file(thread + "/stat");
  const std::size_t name_end = stat.rfind(") ");
  return name_end != std::string::npos && (stat[name_end + 2] == 'R' || stat[name_end + 2] == 'D');
}

std::vector<pid_t> children_of(const std::string& thread) {
  const std::string text = read_proc_file(thread + "/children");
  std::vector<pid_t> children;
  for (std::size_t from = 0, end = 0; (end = text.find(' ', from)) != std::string::npos;
       from = end + 1)
    std::from_chars(&text[from], &text[end], children.emplace_back());
  return children;
}

}  // namespace

void ProcessTree::watch(pid_t root) {
  processes_ = {root};
  threads_.clear();
  last_running_.clear();
}

ProcessTree::Threads ProcessTree::scan() {
  Threads threads;
  for (std::vector<pid_t> pending(processes_.begin(), processes_.end()); !pending.empty();) {
    const pid_t process = pending.back();
    pending.pop_back();
    const std::string tasks = fmt::format("/proc/{}/task/", process);
    const std::unique_ptr<DIR, decltype([](DIR* open) { ::closedir(open); })> directory(
        ::opendir(tasks.c_str()));
    if (!directory) processes_.erase(process);
    Threads own;
    while (const dirent* const entry = directory ? ::readdir(directory.get()) : nullptr) {
      if (entry->d_name[0] == '.') continue;
      const std::string thread = tasks + static_cast<const char*>(entry->d_name);
      own[thread] = read_proc_file(thread + "/schedstat");
    }
    for (const auto& [thread, counters] : own) {
      // A thread that has not run has no new child, unless it is the first and inherited one.
      const auto before = threads_.find(thread);
      if (!counters.empty() && before != threads_.end() && before->second == counters &&
          thread != tasks + std::to_string(process))
        continue;
      for (const pid_t child : children_of(thread))
        if (processes_.insert(child).second) pending.push_back(child);
    }
    threads.merge(own);
  }
  return threads;
}

// The states are read one after another, so a thread could wake one that was read before it and
// then fall asleep. The scans before and after show that no thread has run in between.
bool ProcessTree::is_blocked() {
  if (!last_running_.empty() && can_run(last_running_)) return false;
  threads_ = scan();
  for (const auto& [thread, counters] : threads_) {
    if (!can_run(thread)) continue;
    last_running_ = thread;
    return false;
  }
  last_running_.clear();
  return scan() == threads_;
}

bool ProcessTree::has_sleeper() const {
  return std::ranges::any_of(threads_, [](const auto& each) {
    return read_proc_file(each.first + "/wchan").contains("nanosleep");
  });
}

Duration ProcessTree::cpu_time() {
  threads_ = scan();
  Duration sum{};
  for (const auto& [thread, counters] : threads_) {
    std::int64_t nanoseconds = 0;
    std::from_chars(counters.data(), counters.data() + counters.size(), nanoseconds);
    sum += std::chrono::nanoseconds(nanoseconds);
  }
  return sum;
}

}  // namespace lockstep::sim
