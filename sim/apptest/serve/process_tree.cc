#include "sim/apptest/serve/process_tree.h"

#include <dirent.h>
#include <fmt/format.h>

#include <charconv>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {
namespace {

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
  blocked_.clear();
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
bool ProcessTree::is_blocked(Duration now) {
  if (!last_running_.empty() && can_run(last_running_)) return false;
  threads_ = scan();
  for (const auto& [thread, counters] : threads_) {
    if (!can_run(thread)) continue;
    last_running_ = thread;
    return false;
  }
  last_running_.clear();
  std::map<std::string, Blocked> blocked;
  for (const auto& [thread, counters] : threads_) {
    const auto known = blocked_.find(thread);
    const bool is_same =
        !counters.empty() && known != blocked_.end() && known->second.counters == counters;
    blocked[thread] = {counters, is_same ? known->second.timers : timers_of(thread, now)};
  }
  if (scan() != threads_) return false;
  blocked_ = std::move(blocked);
  return true;
}

Timers ProcessTree::timers() const {
  Timers all;
  for (const auto& [thread, each] : blocked_) all.merge(each.timers);
  return all;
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
