#include "sim/report/file_history.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "sim/machine/trace.h"

namespace lockstep::sim {
namespace {

constexpr const char* kWalFile = "db.sqlite-wal";

// An error may go on with advice, which names other files.
bool concerns_file(const Violation& violation, const std::string& name) {
  std::string_view text = violation.text;
  // The moment of a simulated power loss is described by the files that were unsynced.
  if (const std::size_t list = text.find("(unsynced files:"); list != std::string_view::npos)
    text = text.substr(list).substr(text.substr(list).find(')') + 1);
  text = text.substr(0, text.find(". "));
  if (name == kWalFile) return text.contains("WAL");
  if (name == "manifest") return text.contains("manifest:");
  if (name == "vote") return text.contains("vote file");
  if (name.starts_with("log-") && text.contains("treated as durable")) return true;
  return text.contains(name);
}

}  // namespace

void FileHistory::add(const TraceEvent& event) {
  if (event.kind == EventKind::node && event.type == "start")
    for (auto& each : disks_[event.node].files) each.second.sync_failed.reset();
  if (event.kind != EventKind::disk && event.kind != EventKind::fault) return;
  Disk& disk = disks_[event.node];
  if (event.kind == EventKind::disk) return add_disk_event(event, disk.files);
  if (event.type == "corrupt") disk.files[event.text("file")].corrupted = event.time;
  if (event.type == "lose_disk" || event.type == "restore_disk") disk = {};
  if (event.type != "power_loss") return;
  disk.power_loss = event.time;
  disk.at_power_loss = disk.files;
  for (auto& [name, file] : disk.files) file = {.corrupted = file.corrupted};
}

void FileHistory::add_disk_event(const TraceEvent& event, Files& files) {
  const std::string name = event.text("file");
  if (event.type == "sync_dir") {
    for (auto& each : files) each.second.unsynced_name.reset();
  } else if (event.type == "remove") {
    files.erase(name);
  } else if (event.type == "create") {
    files[name] = {.unsynced_name = event.time};
  } else if (event.type == "rename") {
    File file = std::move(files[name]);
    files.erase(name);
    file.unsynced_name = event.time;
    file.former_name = name;
    files[event.text("to")] = std::move(file);
  } else if (event.type == "write") {
    File& file = files[name];
    if (!file.unsynced_since) file.unsynced_since = event.time;
    if (event.number("offset") == 0U) file.overwritten = event.time;
  } else if (event.type == "sync_failed") {
    files[name].sync_failed = event.time;
  } else if (event.type == "sync") {
    files[name].unsynced_since = files[name].manifest_synced = std::nullopt;
    for (auto& [other, file] : files) {
      if (name != "manifest") break;
      file.overwritten.reset();
      if (file.unsynced_since && !file.manifest_synced) file.manifest_synced = event.time;
    }
  }
}

std::string FileHistory::unsynced_text(const std::string& name, const File& file) {
  std::vector<std::string> facts;
  if (file.sync_failed)
    facts.push_back(fmt::format("a sync of {} had failed at {} s, and the node had kept running",
                                name, seconds_text(*file.sync_failed)));
  else if (file.unsynced_since)
    facts.push_back(fmt::format(
        "{}{} had not been synced since a write at {} s{}", name,
        file.former_name.starts_with("tmp.image") ? " (formerly " + file.former_name + ")" : "",
        seconds_text(*file.unsynced_since),
        file.manifest_synced && !name.starts_with("log-")
            ? fmt::format(", although the manifest was synced after that, at {} s",
                          seconds_text(*file.manifest_synced))
            : ""));
  if (file.unsynced_name)
    facts.push_back(fmt::format("the directory had not been synced since {} got its name at {} s",
                                name, seconds_text(*file.unsynced_name)));
  return fmt::format("{}", fmt::join(facts, ", and "));
}

std::vector<std::string> FileHistory::findings(const Violation& violation,
                                               const std::string& node) const {
  const auto found = disks_.find(node);
  if (found == disks_.end()) return {};
  const Disk& disk = found->second;
  // An oracle cuts the power of a copy of the disk, which leaves no event.
  const bool is_trial =
      violation.text.contains("that lost power") || violation.text.contains("after a power loss");
  const bool is_copy = violation.text.contains("a copy of");
  std::vector<std::string> lines;
  for (const auto& [name, file] : is_trial ? disk.files : disk.at_power_loss) {
    const std::string facts = concerns_file(violation, name) ? unsynced_text(name, file) : "";
    if (facts.empty() || (is_copy && !is_trial)) continue;
    lines.push_back(is_trial ? fmt::format("On {}, {}.", node, facts)
                             : fmt::format("When {} lost power at {} s, {}.", node,
                                           seconds_text(*disk.power_loss), facts));
  }
  for (const auto& [name, file] : disk.files) {
    if (!lines.empty() || !concerns_file(violation, name)) continue;
    if (name == kWalFile && file.overwritten)
      lines.push_back(fmt::format(
          "{} began to overwrite {} from offset 0 at {} s, and has not synced its manifest since.",
          node, name, seconds_text(*file.overwritten)));
    else if (violation.text.contains("has no file") && !file.corrupted)
      lines.push_back(fmt::format(
          "{} had made {} durable, and did not remove it before this start.", node, name));
  }
  return lines;
}

}  // namespace lockstep::sim
