#include "sim/machine/machine.h"

#include <algorithm>
#include <utility>

#include "api/changes/change_service.h"
#include "base/check.h"
#include "sim/machine/outlet.h"
#include "storage/log/log_format.h"

namespace lockstep::sim {
namespace {

constexpr Duration kSlowSync = milliseconds(20);

// Of a long batch the beginning is written last, and makes one of what stands behind it.
std::string with_rest_of_batch(const SimDisk& disk, std::string_view file, std::uint64_t offset,
                               std::string_view written) {
  const auto segment = storage::decode_segment_header(written);
  const std::size_t at = segment ? storage::segment_header_bytes(*segment) : 0;
  const auto batch = storage::decode_batch_header(written.substr(std::min(at, written.size())));
  std::string bytes(written);
  if (!batch || at + storage::batch_bytes(*batch) <= written.size()) return bytes;
  const std::string all = disk.contents(file).value_or("");
  const std::size_t end = std::min(all.size(), offset + written.size());
  return bytes + all.substr(end, at + storage::batch_bytes(*batch) - written.size());
}

bool is_whole_batch(std::string_view bytes) {
  const auto batch = storage::decode_batch_header(bytes);
  return batch && storage::batch_bytes(*batch) <= bytes.size() &&
         storage::body_is_intact(*batch, bytes);
}

// A node's own messages: part of the trace, as events only. The scrubber says nothing but what it
// finds.
class TraceLog final : public LogSink {
 public:
  TraceLog(Trace& trace, std::size_t node) : trace_(trace), node_(node) {}
  void write(LogLevel level, std::string_view module, std::string_view line) override {
    if (module == "scrub") trace_.count(Sign::scrubbed);
    if (!trace_.enabled()) return;
    const char* const severity = level == LogLevel::error     ? "error"
                                 : level == LogLevel::warning ? "warning"
                                                              : "";
    trace_.emit(EventKind::log, module, node_, {{"severity", severity}, {"text", line}});
  }

 private:
  Trace& trace_;
  std::size_t node_;
};

}  // namespace

Machine::Machine(EventQueue& queue, Trace& trace, SimNetwork& network, MachineHost& host, Rng rng,
                 Options options, NodeTemplate node_template)
    : queue_(queue),
      trace_(trace),
      network_(network),
      host_(host),
      options_(std::move(options)),
      node_template_(std::move(node_template)),
      rng_(rng.derive("machine")),
      disk_rng_(rng.derive("disk speed")),
      disk_(rng.derive("disk")),
      clock_(queue, options_.clock),
      scarcity_(queue, trace, rng.derive("scarcity"), options_.scarcity),
      disk_speed_(options_.disk_speed) {
  trace_.name_node(options_.number, options_.name);
  watch_disk();
}

Machine::~Machine() {
  destroy_process();
}

void Machine::watch_disk() {
  disk_.before_each([this] {
    if (process_ != nullptr && process_->lanes != nullptr) process_->lanes->may_pause();
  });
  disk_.observe([this](std::string_view op, std::string_view file, std::uint64_t offset,
                       std::string_view bytes) {
    if (trace_.enabled()) trace_disk(op, file, offset, bytes);
    if (op == "read") return trace_.add(file, offset, options_.number);
    trace_.add(op, offset, options_.number);
    trace_.add_bytes(file, options_.number, bytes);
    if (op == "sync" || op == "sync_dir") host_.before_sync(*this, file);
    if (op == "write" && file == "db.sqlite-wal") host_.wal_written(*this);
    if (op == "write" && offset > 0 && file.starts_with("sums-")) trace_.count(Sign::later_sums);
    if (op == "write" && file.find("log-") != std::string_view::npos)
      host_.log_written(*this, with_rest_of_batch(disk_, file, offset, bytes));
    if ((op == "write failed" || op == "no room") && file.starts_with("log-")) {
      // The part that came may be all but the zeros behind it.
      const std::string there = with_rest_of_batch(disk_, file, offset, bytes);
      if (is_whole_batch(there)) host_.log_written(*this, there);
    }
    if (op == "sync failed" || op == "sync_dir failed" || op == "rename failed" ||
        op == "list failed") {
      trace_.count(Sign::failed_sync);
      host_.sync_failed(*this);
    }
    if (op == "write failed") {
      trace_.count(Sign::failed_write);
      host_.write_failed(*this);
    }
    const auto draw = [this](Duration low, Duration high) {
      return Duration(disk_rng_.between(static_cast<std::uint64_t>(low.count()),
                                        static_cast<std::uint64_t>(high.count())));
    };
    if (op == "no room") trace_.count(Sign::no_room);
    const bool waits = op.starts_with("sync");
    const Duration took = waits ? draw(disk_speed_.sync_min, disk_speed_.sync_max)
                                : draw(Duration::zero(), disk_speed_.operation_max);
    if (took >= kSlowSync) trace_.count(Sign::slow_sync);
    disk_time_ += took;
  });
}

Duration Machine::take_disk_time() {
  return std::exchange(disk_time_, Duration::zero());
}

std::unique_ptr<Machine::Process> Machine::new_process() {
  auto process = std::make_unique<Process>();
  Rng rng = rng_.derive("process", starts_);
  process->gate = std::make_shared<Gate>(queue_, [this] {
    if (trace_.enabled()) trace_raft_state();
    if (running()) host_.after_step(*this);
  });
  process->turns = std::make_unique<SimTurns>(queue_, clock_, process->gate, rng.derive("turns"),
                                              options_.turns);
  SimLanes::Options lanes = options_.lanes;
  lanes.take_disk_time = [this] { return take_disk_time(); };
  lanes.died = [this] { return check_disk_death(); };
  process->lanes =
      std::make_unique<SimLanes>(queue_, trace_, process->gate, rng.derive("lanes"), lanes);
  process->peers = std::make_unique<SimPeers>(network_, options_.number);
  process->log = std::make_unique<TraceLog>(trace_, options_.number);
  return process;
}

Status Machine::start() {
  CHECK(process_ == nullptr);
  ++starts_;
  trace_.add("start", options_.number, starts_);
  trace_.emit(EventKind::node, "start", options_.number, {{"incarnation", starts_}});
  process_ = new_process();
  Status started;
  if (!repair_next_) started = start_node();
  const bool damaged = repair_next_ || (!started && started.error().code == Errc::corrupt);
  if (damaged && !disk_.dead()) {
    auto repairs =
        start_repair(started ? Error{Errc::corrupt, "the database is damaged"} : started.error());
    if (repairs) return {};
    // The disk did not let it look, or the binary is too old: another try may succeed.
    const Errc why = repairs.error().code;
    if (why == Errc::io || why == Errc::no_space || why == Errc::invalid)
      started = std::move(repairs);
  }
  if (!started || disk_.dead() || repair_next_) {
    const bool died = disk_.dead();
    if (started) started = fail(died ? Errc::io : Errc::corrupt, "no repair is possible");
    crash(died ? death_ : Crash{});
  }
  return started;
}

Status Machine::start_node() {
  Process& p = *process_;
  const env::Env env{clock_, *p.turns, *p.lanes, disk_, *p.peers, *p.log};
  auto options = node_template_(starts_);
  options.was_member = was_member_;
  options.database.yield_in_write = &SimLanes::pause_in_statement;
  auto changes = host_.change_service(clock_, *p.turns);
  if (changes) options.database.capture = changes->capture;
  scarcity_.govern(options);
  auto opened = node::Node::open(env, std::move(options));
  take_disk_time();
  if (!opened) return std::unexpected(std::move(opened).error());
  p.node = std::move(*opened);
  if (trace_.enabled()) trace_raft_state();
  if (write_queue_ == nullptr) {
    api::WriteQueue::Options queue = options_.write_queue;
    queue.name = options_.name + " " + std::to_string(starts_);
    write_queue_ = std::make_shared<api::WriteQueue>(std::move(queue));
  }
  api::HandlerOptions api{.version = "sim",
                          .http_adv_addr = options_.http_address,
                          .http_allow_origin = "",
                          .host_status = {},
                          .piece_bytes = options_.answer_piece_bytes,
                          .staged_from = options_.staged_piece_bytes,
                          .staged_piece_bytes = options_.staged_piece_bytes,
                          .queue = write_queue_,
                          .changes = std::move(changes),
                          .turns = p.turns.get(),
                          .sqlite = {"sim", 0, "", "", "", {}}};
  scarcity_.govern(api);
  host_.configure_handler(*this, api);
  p.handler = std::make_unique<api::Handler>(*p.node, clock_, std::move(api));
  p.gate->at(queue_.now(), Wake::turn, [this] {
    Process& started = *process_;
    started.node->start(
        [handler = started.handler.get()](auto forward, auto demand, auto done) {
          handler->serve_forwarded(std::move(forward), std::move(demand), std::move(done));
        },
        [this](node::End end) { end_later(std::move(end)); });
  });
  return {};
}

// Errc::corrupt: nothing that peers could mend.
Status Machine::start_repair(Error original) {
  Process& p = *process_;
  why_repairing_ = original.text;
  const env::Env env{clock_, *p.turns, *p.lanes, disk_, *p.peers, *p.log};
  auto planned =
      node::Repair::plan(env, node_template_(starts_), repair_next_, std::move(original));
  take_disk_time();
  if (!planned)
    trace_.emit(EventKind::node, "repair_failed", options_.number,
                {{"text", planned.error().text}});
  if (!planned) return std::unexpected(std::move(planned).error());
  p.repair = std::move(*planned);
  p.gate->at(queue_.now(), Wake::turn, [this] {
    const auto done = [this](const Status& status) {
      if (status) {
        repair_pace_.ended(clock_.now());
        repair_next_ = false;
        return end_later(node::End{node::End::Kind::reopen, {}});
      }
      end_later(node::End{node::End::Kind::failed, status.error()});
    };
    process_->repair->start(done, repair_pace_.pause_before(clock_.now()));
  });
  return {};
}

void Machine::end_later(std::optional<node::End> end) {
  if (!process_->gate->alive()) return;
  process_->gate->kill();
  if (end && end->kind == node::End::Kind::repair) repair_next_ = true;
  const bool lives_on =
      end && (end->kind == node::End::Kind::repair || end->kind == node::End::Kind::reopen);
  const bool was_member =
      lives_on && (was_member_ || (process_->node && process_->node->status().was_member));
  queue_.at(queue_.now(),
            [this, start = starts_, lives_on, was_member, end = std::move(end)]() mutable {
              if (process_ == nullptr || starts_ != start) return;  // A crash came first.
              auto write_queue = lives_on ? write_queue_ : nullptr;
              const auto repair_pace = lives_on ? repair_pace_ : node::RepairPace{};
              crash(end ? Crash{} : death_);
              repair_pace_ = repair_pace;
              write_queue_ = std::move(write_queue);
              was_member_ = was_member;
              host_.process_ended(*this, std::move(end));
            });
}

bool Machine::check_disk_death() {
  if (!disk_.dead()) return false;
  trace_.count(Sign::died_in_job);
  end_later(std::nullopt);
  return true;
}

void Machine::lose_power(Loss loss) {
  if (trace_.enabled()) trace_power_loss(loss);
  const std::uint64_t garbled = disk_.garbled();
  if (disk_.lose_power(loss)) trace_.count(Sign::lost_write);
  if (disk_.garbled() > garbled) trace_.count(Sign::garbled_sector);
}

void Machine::crash(Crash crash) {
  was_member_ = false;
  write_queue_ = nullptr;
  repair_pace_ = {};
  if (process_ == nullptr) {
    if (crash.power) lose_power(crash.loss);
    return;
  }
  if (alive()) trace_.count(Sign::killed);
  trace_.add("crash", options_.number,
             crash.power ? 1 + static_cast<std::uint64_t>(crash.loss) : 0);
  process_->gate->kill();
  // First the disk: what the node's destructors still try must not reach it.
  if (crash.power) {
    lose_power(crash.loss);
  } else {
    disk_.kill_process();
  }
  destroy_process();
  trace_.emit(EventKind::node, "exit", options_.number);
}

void Machine::destroy_process() {
  if (process_ == nullptr) return;
  process_->gate->kill();
  disk_.kill_process();
  disk_.crash_after(0);
  process_->lanes->end_jobs([this] {
    if (process_->node) process_->node->end_reads();
  });
  disk_.crash_after(std::nullopt);
  process_->turns.reset();
  process_->lanes.reset();
  process_->handler.reset();
  process_->node.reset();
  process_->repair.reset();
  process_.reset();
  scarcity_.process_ended();
}

void Machine::crash_in_job(std::uint64_t operations, Crash crash) {
  death_ = crash;
  trace_.emit(EventKind::fault, "crash_in_io", options_.number, {{"after_operations", operations}});
  disk_.crash_after(operations);
}

void Machine::pause() {
  if (!alive()) return;
  trace_.emit(EventKind::fault, "pause", options_.number);
  process_->gate->pause();
}

void Machine::resume() {
  if (paused()) trace_.emit(EventKind::heal, "pause", options_.number);
  if (alive() && process_->gate->resume(rng_)) trace_.count(Sign::held_step);
}

void Machine::receive(std::string frame, std::uint64_t id) {
  if (!alive() && trace_.enabled()) trace_drop(trace_, options_.number, {frame, id}, "node_down");
  if (!alive()) return;
  process_->gate->pass(Wake::message, [this, id, frame = std::move(frame)] {
    if (trace_.enabled()) trace_receive(trace_, options_.number, {frame, id});
    if (process_->node) process_->node->receive(frame);
    if (process_->repair) process_->repair->receive(frame);
  });
}

bool Machine::handle(api::Request request, api::Responder::Sink answer) {
  if (!running()) return false;
  const auto outlet =
      std::make_shared<SimOutlet>(request, process_->gate, scarcity_.request_arrives());
  auto sink = [gate = process_->gate, outlet,
               answer = std::move(answer)](api::Response response) mutable {
    if (gate->alive()) answer(outlet->complete(std::move(response)));
  };
  process_->gate->pass(Wake::message,
                       [this, request = std::move(request),
                        responder = api::Responder(std::move(sink), outlet)]() mutable {
                         process_->handler->handle(std::move(request), std::move(responder));
                       });
  return true;
}

void Machine::as_step(std::function<void(node::Node&)> task) {
  if (!running()) return;
  process_->gate->pass(Wake::message, [this, task = std::move(task)] { task(*process_->node); });
}

}  // namespace lockstep::sim
