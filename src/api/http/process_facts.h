// What only the host knows of its process, as numbers for /status, /metrics and /debug/vars.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "env/clock.h"

namespace lockstep::api {

// Of the data folder, a moment ago.
struct FolderFacts {
  std::uint64_t bytes = 0;  // of all its files
  std::uint64_t log_bytes = 0;
  std::uint64_t main_bytes = 0;  // of db.sqlite
  WallTime modified;             // that, or its write-ahead file
  // Of its file system. Both are 0 if that reports no size.
  std::uint64_t disk_free_bytes = 0;
  std::uint64_t disk_size_bytes = 0;
};

struct ProcessFacts {
  std::vector<std::string> command_line;
  std::uint64_t resident_bytes = 0;
  std::uint64_t open_files = 0;
  std::uint64_t open_files_max = 0;
  Duration cpu{};                         // user and system, of all threads
  Duration longest_turn{};                // that kept all others waiting
  std::uint64_t http_connections = 0;     // now
  std::uint64_t http_held_bytes = 0;      // of requests and answers, now
  std::uint64_t http_held_bytes_max = 0;  // as many may be
  std::uint64_t http_spooled_bytes = 0;
  std::uint64_t failed_handshakes = 0;  // of clients, over TLS
  // When they expire, by what they are for.
  std::vector<std::pair<std::string, WallTime>> certificates;
  std::uint64_t peer_links = 0;       // from other nodes, now
  std::uint64_t frames_dropped = 0;   // to other nodes
  std::uint64_t peer_reconnects = 0;  // connections that replaced a broken one
  std::uint64_t images_taken = 0;     // a database that came whole from another node
  std::uint64_t repairs = 0;          // of corrupt storage, begun since the process started
};

}  // namespace lockstep::api
