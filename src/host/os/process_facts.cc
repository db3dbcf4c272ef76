// What the kernel says of this process, for GET /metrics and GET /debug/vars.
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "host/os/process_facts.h"

namespace lockstep::host {
namespace {

Duration duration_of(const timeval& time) {
  return seconds(time.tv_sec) + microseconds(time.tv_usec);
}

std::string contents(const char* path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

std::uint64_t open_files() {
  // Since Linux 6.2. To go through thousands would be a long turn.
  if (struct stat info{}; ::stat("/proc/self/fd", &info) == 0 && info.st_size > 0)
    return static_cast<std::uint64_t>(info.st_size);
  std::error_code problem;
  std::uint64_t count = 0;
  for (std::filesystem::directory_iterator it("/proc/self/fd", problem), end; !problem && it != end;
       it.increment(problem))
    ++count;
  return count;
}

// The JSON of -disco-config and the URL of -cdc-config may hold a password or token.
void hide_inline_configuration(std::vector<std::string>& words) {
  for (std::size_t i = 1; i < words.size(); ++i) {
    const std::size_t json = words[i].find('{');
    const bool is_value = words[i - 1].ends_with("-disco-config") ||
                          words[i].substr(0, json).contains("-disco-config=");
    if (is_value && json != std::string::npos) words[i] = words[i].substr(0, json) + "***";
    const std::size_t scheme = words[i].find("://");
    const bool is_endpoint = words[i - 1].ends_with("-cdc-config") ||
                             words[i].substr(0, scheme).contains("-cdc-config=");
    if (is_endpoint && scheme != std::string::npos)
      words[i] = words[i].substr(0, scheme) + "://***";
  }
}

// The pages of mapped files are left out, because they are the kernel's cache.
std::uint64_t resident_bytes() {
  std::uint64_t total = 0;
  std::uint64_t resident = 0;
  std::uint64_t of_files = 0;
  std::ifstream("/proc/self/statm") >> total >> resident >> of_files;
  return (resident - of_files) * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

}  // namespace

api::ProcessFacts process_facts() {
  api::ProcessFacts facts;
  const std::string words = contents("/proc/self/cmdline");
  for (std::size_t at = 0; at < words.size(); at += facts.command_line.back().size() + 1)
    facts.command_line.emplace_back(words.c_str() + at);
  hide_inline_configuration(facts.command_line);
  rusage used{};
  if (::getrusage(RUSAGE_SELF, &used) == 0)
    facts.cpu = duration_of(used.ru_utime) + duration_of(used.ru_stime);
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) == 0) facts.open_files_max = files.rlim_cur;
  facts.resident_bytes = resident_bytes();
  facts.open_files = open_files();
  return facts;
}

}  // namespace lockstep::host
