#include "host/server/housekeeper.h"

#include <malloc.h>

#include <utility>

#include "host/disk/folder_facts.h"
#include "host/runtime/loop.h"

namespace lockstep::host {
namespace {

constexpr Duration kReadyPollInterval = milliseconds(20);
constexpr Duration kMeasureInterval = seconds(1);
constexpr Duration kTrimInterval = seconds(3);

}  // namespace

Housekeeper::Housekeeper(Loop& loop, LogSink& log, node::Node& node, std::string folder,
                         std::shared_ptr<api::FolderFacts> facts)
    : loop_(loop), log_(log), node_(node), folder_(std::move(folder)), facts_(std::move(facts)) {
  measure_folder();
  trim_heap();
}

void Housekeeper::announce_when_ready(std::string line) {
  announcement_ = std::move(line);
  poll_readiness();
}

void Housekeeper::poll_readiness() {
  if (announcement_.empty()) return;
  if (node_.status().ready) return log_.write(LogLevel::info, "node", announcement_);
  loop_.at(loop_.now() + kReadyPollInterval, life_.guard([this] { poll_readiness(); }));
}

// This is not done on request, because /status has to respond while the disk hangs.
void Housekeeper::measure_folder() {
  const auto found = std::make_shared<api::FolderFacts>();
  node_.aside([found, path = folder_] { *found = look_at_folder(path); },
              life_.guard([this, found] {
                *facts_ = *found;
                loop_.at(loop_.now() + kMeasureInterval, life_.guard([this] { measure_folder(); }));
              }));
}

// The C library keeps the free pages between live blocks, which may be most of a burst's memory.
void Housekeeper::trim_heap() {
  node_.aside([] { (void)::malloc_trim(0); }, life_.guard([this] {
    loop_.at(loop_.now() + kTrimInterval, life_.guard([this] { trim_heap(); }));
  }));
}

}  // namespace lockstep::host
