// lockstep-hostile-peer: what somebody can do to a node who reaches its Raft port, and may have
// read the cluster's id off the wire. tests/e2e/security/hostile_peer_test looks whether anybody
// notices.
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "host/peer/link.h"
#include "wire/frames.h"

namespace lockstep {
namespace {

constexpr const char* kUsage =
    "usage: lockstep-hostile-peer garbage PORT COUNT\n"
    "         Open COUNT connections that send random bytes.\n"
    "       lockstep-hostile-peer hold PORT COUNT BYTES\n"
    "         Send COUNT incomplete messages of BYTES bytes; hold them until standard input ends.\n"
    "       lockstep-hostile-peer frames PORT SELF CLUSTER TERM [ID ADDRESS]...\n"
    "         Send one message of each kind to node SELF, as each listed member and as a "
    "non-member.\n";
constexpr std::uint64_t kLast = std::numeric_limits<std::uint64_t>::max();

[[noreturn]] void usage() {
  std::fputs(kUsage, stderr);
  std::exit(2);
}

std::uint64_t number(const char* text, int base = 10) {
  return std::strtoull(text, nullptr, base);
}

// -1: refused.
int connect_to(std::uint64_t port) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) return fd;
  ::close(fd);
  return -1;
}

// False: the other side has had enough.
bool send_all(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0) return false;
    bytes.remove_prefix(static_cast<std::size_t>(sent));
  }
  return true;
}

template <class Array>
std::string text_of(const Array& bytes) {
  return {bytes.data(), bytes.size()};
}

int garbage(std::uint64_t port, std::uint64_t count) {
  Rng rng(1);
  for (std::uint64_t i = 0; i < count; ++i) {
    const int fd = connect_to(port);
    std::string bytes = i % 2 == 0 ? std::string() : text_of(host::link_preamble());
    for (int byte = 0; byte < 100; ++byte) bytes.push_back(static_cast<char>(rng.below(256)));
    if (fd >= 0) send_all(fd, bytes);
    ::close(fd);
  }
  return 0;
}

int hold(std::uint64_t port, std::uint64_t count, std::uint64_t bytes) {
  std::vector<int> links;
  const std::string begin =
      text_of(host::link_preamble()) + text_of(host::link_header(100u << 20, 0));
  const std::string piece(256u << 10, 'x');
  for (std::uint64_t i = 0; i < count; ++i) {
    const int fd = connect_to(port);
    if (fd < 0) continue;
    bool open = send_all(fd, begin);
    for (std::uint64_t sent = 0; open && sent < bytes; sent += piece.size())
      open = send_all(fd, piece);
    links.push_back(fd);
  }
  std::puts("holding");
  std::fflush(stdout);
  while (std::getchar() != EOF) {
  }
  for (const int fd : links) ::close(fd);
  return 0;
}

ClusterId cluster_of(const std::string& digits) {
  if (digits.size() != 32) usage();
  return {number(digits.substr(0, 16).c_str(), 16), number(digits.substr(16).c_str(), 16)};
}

raft::Message message(std::uint64_t term, decltype(raft::Message::body) body) {
  return {.from = {}, .to = {}, .term = Term{term}, .body = std::move(body)};
}

// What no honest node would say.
std::vector<wire::FrameBody> lies(std::uint64_t term) {
  std::vector<wire::FrameBody> all;
  for (const std::uint64_t far : {kLast, kLast - 1, std::uint64_t{1} << 62}) {
    all.emplace_back(message(far, raft::AppendReply{}));
    all.emplace_back(message(far, raft::VoteReply{}));
    all.emplace_back(message(far, raft::VoteAsk{.transfer = true, .last = {{kLast}, {far - 1}}}));
    all.emplace_back(message(far, raft::Append{}));
  }
  const raft::Entry evil{
      .term = Term{term}, .index = LogIndex{1}, .kind = raft::EntryKind::noop, .payload = Blob()};
  all.emplace_back(message(term, raft::Append{.count = 1, .entries = {evil}}));
  all.emplace_back(message(term, raft::Append{.commit = {kLast}, .round = kLast}));
  all.emplace_back(message(term, raft::ImageOffer{.at = {{kLast}, {term}}, .round = kLast}));
  all.emplace_back(message(term, raft::AppendReply{.success = true, .match = {kLast}}));
  for (const std::uint64_t session : {std::uint64_t{0}, std::uint64_t{1}}) {
    wire::ImageAsk ask;
    ask.session = session;
    ask.offset = std::uint64_t{1} << 63;
    ask.bytes = 4096;
    all.emplace_back(ask);
  }
  for (int i = 0; i < 100; ++i)
    all.emplace_back(wire::LogAsk{.id = 1, .first = {1}, .count = i % 2 == 0 ? kLast : 1});
  for (int i = 0; i < 200; ++i) {
    const std::string name = "ghost" + std::to_string(i);
    all.emplace_back(wire::JoinAsk{.id = kLast,
                                   .member = {{name}, name + ":1", i % 2 == 0},
                                   .fresh = true,
                                   .versions = wire::kReleaseVersions});
  }
  wire::HashAsk votes;
  votes.judged = {1};
  votes.votes = {{{"1"}, 7}, {{"2"}, 7}, {{"3"}, 7}};
  all.emplace_back(votes);
  return all;
}

int frames(std::uint64_t port, const std::vector<std::string>& words) {
  const NodeId self{words.at(0)};
  const std::uint64_t term = number(words.at(2).c_str());
  std::vector<std::pair<std::string, std::string>> names{{"stranger", "stranger:1"},
                                                         {std::string(5'000, 'x'), "x:1"}};
  for (std::size_t i = 3; i + 1 < words.size(); i += 2) names.emplace_back(words[i], words[i + 1]);
  for (const auto& [name, address] : names) {
    const int fd = connect_to(port);
    if (fd < 0 || !send_all(fd, text_of(host::link_preamble()))) return 1;
    for (wire::FrameBody& body : lies(term)) {
      if (auto* said = std::get_if<raft::Message>(&body)) {
        said->from = {name};
        said->to = self;
      }
      const std::string bytes = wire::encode_frame({.from = {name},
                                                    .to = self,
                                                    .body = std::move(body),
                                                    .reply_to = address,
                                                    .cluster = cluster_of(words.at(1))});
      send_all(fd, text_of(host::link_header(bytes)) + bytes);
    }
    ::close(fd);
  }
  return 0;
}

int run(const std::vector<std::string>& words) {
  if (words.size() < 3) usage();
  const std::uint64_t port = number(words[1].c_str());
  const std::uint64_t count = number(words[2].c_str());
  if (words[0] == "garbage") return garbage(port, count);
  if (words[0] == "hold" && words.size() == 4) return hold(port, count, number(words[3].c_str()));
  if (words[0] == "frames" && words.size() >= 5)
    return frames(port, {words.begin() + 2, words.end()});
  usage();
}

}  // namespace
}  // namespace lockstep

int main(int argc, char** argv) {
  return lockstep::run({argv + 1, argv + argc});
}
