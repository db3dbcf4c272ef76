// Whatever frames come, a node lives on, and its next start finds a data folder in order. The input
// is a story: who the node is (a follower, a lone leader, one that wants to be let in), and then
// frames, with the time between them. The header of each is right, as is the id of an answer and
// the term of a message if the input leaves them open: so the bytes speak for members that have
// gone mad, and not only for strangers. How many frames were told is said at the end.
#include <fmt/format.h>

#include <cinttypes>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/codec.h"
#include "node/node.h"
#include "sim/clients/final/finale.h"
#include "tests/manual_env.h"

namespace lockstep {
namespace {

constexpr std::size_t kFramesMax = 64;
constexpr std::uint8_t kTypes = std::variant_size_v<wire::FrameBody>;
constexpr raft::Position kFarAhead{.index = {1'000'000}, .term = {99}};

// What a node of a real cluster has on its disk, and what its frames say.
struct Folder {
  std::map<std::string, std::string> files;
  ClusterId cluster;
};

Folder folder_of(std::size_t nodes, std::size_t machine) {
  sim::Swarm swarm = sim::calm_swarm();
  swarm.nodes = nodes;
  swarm.node.log.segment_bytes = 16u << 10;
  sim::World world(1, swarm);
  world.start();
  CHECK(sim::converge(world, seconds(30)));
  CHECK(sim::set_up(world, seconds(10)));
  CHECK(sim::converge(world, seconds(10)));
  Folder folder;
  folder.cluster = world.machine(machine).node().status().cluster;
  world.crash(machine, {}, std::nullopt);
  sim::SimDisk& disk = world.machine(machine).disk();
  for (const std::string& name : disk.names()) folder.files[name] = *disk.contents(name);
  return folder;
}

std::uint64_t frames_told = 0;

enum class Part : std::uint8_t { follower, lone_leader, newcomer };

// Remembers the newest id of each kind of question.
class Listening final : public env::Peers {
 public:
  void send(const std::string&, std::string bytes) override {
    const auto frame = wire::decode_frame(bytes);
    CHECK(frame.has_value());
    const std::size_t type = frame->body.index() + 1;
    if (const auto* piece = std::get_if<wire::Piece>(&frame->body)) asked[type] = piece->haul;
    if (type == 1 || std::holds_alternative<wire::Piece>(frame->body)) return;
    Decoder body(std::string_view(bytes).substr(header_bytes(*frame)));
    asked[type] = body.u64();
  }
  static std::size_t header_bytes(const wire::Frame& frame) {
    return 2 + 16 + 12 + frame.from.value.size() + frame.to.value.size() + frame.reply_to.size() +
           32;
  }
  std::map<std::size_t, std::uint64_t> asked;  // by type
};

class Story {
 public:
  Story(Part part, const Folder& folder) : part_(part), folder_(folder) {
    for (const auto& [name, bytes] : folder.files) world_.disk.put(name, bytes);
    node_ = open();
    node_->start(
        [](const wire::Forward&, const std::shared_ptr<sql::Demand>&, auto done) {
          wire::ForwardReply reply;
          reply.status = 200;
          done(std::move(reply));
        },
        [this](const node::End& end) { ended_ = end; });
    world_.turns.run_for(seconds(4));
    if (part == Part::follower) tell(0, 1, append_of_leader());
  }

  // `type` and what follows it in a frame.
  void tell(std::uint8_t who, std::uint8_t type, std::string body) {
    if (ended_) return;
    const bool knows_cluster = (who & 4) == 0;
    const std::string from = (who & 3) == 0 ? "n1" : (who & 3) == 1 ? "n3" : "n9";
    wire::Frame frame{.from = {part_ == Part::lone_leader && from == "n1" ? "n2" : from},
                      .to = {self()},
                      .body = wire::ProbeAsk{},
                      .reply_to = from + ((who & 8) != 0 ? "b:4002" : ":4002"),
                      .cluster = knows_cluster ? folder_.cluster : ClusterId{7, 7}};
    // It may also lie about where it is, and since when it, or the receiver, is a member.
    if ((who & 16) != 0) frame.since = kFarAhead;
    if ((who & 32) != 0) frame.to_since = kFarAhead;
    if ((who & 64) != 0) frame.version = wire::kAttemptsVersion;
    if ((who & 128) != 0) frame.version = wire::kLatencyVersion;
    std::string bytes = wire::encode_frame(frame);
    bytes.resize(Listening::header_bytes(frame));
    bytes[1] = static_cast<char>(type);
    if (type == 1)
      fill_in_term(body);
    else
      fill_in_id(type, body);
    node_->receive(bytes + body);
    ++frames_told;
  }
  void wait(Duration span) {
    if (!ended_) world_.turns.run_for(span);
  }
  // The node dies here, and starts again.
  void end() {
    CHECK(node_->status().term <= Term{std::uint64_t{1} << 62});
    node_.reset();
    world_.disk.kill_process();
    // Legal: it waits for an image, or for repair by others.
    if (ended_ && ended_->kind != node::End::Kind::failed) return;
    node_ = open();
  }

 private:
  [[nodiscard]] std::string self() const { return part_ == Part::lone_leader ? "n1" : "n2"; }

  std::unique_ptr<node::Node> open() {
    node::NodeOptions options = sim::calm_swarm().node;
    options.self = {self()};
    options.raft_addr = self() + ":4002";
    options.api_addr = "http://" + self() + ":4001";
    options.new_cluster = {1, ++starts_};
    options.seed = starts_;
    options.log.segment_bytes = 16u << 10;
    if (part_ == Part::newcomer) options.join = {"n1:4002", "n3:4002"};
    auto node = node::Node::open(
        {world_.clock, world_.turns, world_.lanes, world_.disk, peers_, world_.log},
        std::move(options));
    if (!node) fmt::print(stderr, "the next start: {}\n", node.error().text);
    CHECK(node.has_value());
    return std::move(*node);
  }

  // An empty one of a new term, which the node believes.
  static std::string append_of_leader() {
    Encoder body;
    body.u8(3);
    body.u64(9);
    for (int i = 0; i < 4; ++i) body.u64(0);  // prev, commit, round
    body.u32(0);
    return body.take();
  }

  // Small ones are near the node's own.
  void fill_in_term(std::string& body) const {
    if (body.size() < 9) return;
    std::uint64_t term = 0;
    std::memcpy(&term, body.data() + 1, sizeof term);
    if (term >= 16) return;
    term += node_->core().term().value - std::min<std::uint64_t>(8, node_->core().term().value);
    std::memcpy(body.data() + 1, &term, sizeof term);
  }
  // An answer to 0 is one to what was asked last; they come in pairs, question and answer.
  void fill_in_id(std::uint8_t type, std::string& body) const {
    std::uint64_t id = 0;
    if (body.size() < sizeof id) return;
    std::memcpy(&id, body.data(), sizeof id);
    const auto asked = peers_.asked.find(type - 1u);
    if (id != 0 || asked == peers_.asked.end()) return;
    std::memcpy(body.data(), &asked->second, sizeof id);
  }

  const Part part_;
  const Folder& folder_;
  ManualEnv world_;
  Listening peers_;
  std::uint64_t starts_ = 0;
  std::unique_ptr<node::Node> node_;
  std::optional<node::End> ended_;
};

}  // namespace
}  // namespace lockstep

extern "C" int LLVMFuzzerInitialize(int*, char***) {
  std::atexit(
      [] { std::fprintf(stderr, "stat::told_frames: %" PRIu64 "\n", lockstep::frames_told); });
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace lockstep;
  static const Folder kOfThree = folder_of(3, 1);
  static const Folder kAlone = folder_of(1, 0);
  static const Folder kNew{.files = {}, .cluster = kOfThree.cluster};
  Decoder in(std::string_view(reinterpret_cast<const char*>(data), size));
  const auto part = static_cast<Part>(in.u8() % 3);
  Story story(part, part == Part::follower ? kOfThree : part == Part::lone_leader ? kAlone : kNew);
  for (std::size_t i = 0; i < kFramesMax && in.ok() && !in.at_end(); ++i) {
    const std::uint8_t who = in.u8();
    const auto type = static_cast<std::uint8_t>(in.u8() % kTypes + 1);
    const std::uint8_t ticks = in.u8();
    const std::size_t length = in.u32() % 65'536;
    story.tell(who, type, std::string(in.bytes(std::min(length, in.remaining()))));
    story.wait(milliseconds(ticks % 64));
  }
  story.end();
  return 0;
}
