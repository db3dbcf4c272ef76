#include "sim/features/backup/backup_process.h"

#include <utility>

#include "base/check.h"

namespace lockstep::sim {

BackupProcess::BackupProcess(Wiring wiring, Machine& machine, const BackupFlags& flags,
                             node::NodeOptions& options)
    : trace_(wiring.trace),
      traced_as_(wiring.traced_as),
      gate_(machine.gate()),
      turns_(wiring.queue, machine.clock(), gate_, Rng(options.seed).derive("backup turns"), {}),
      env_{.clock = machine.clock(), .turns = turns_, .log = *this},
      vacuum_(env_, api::PeriodicStatement::vacuum(flags.vacuum_interval)),
      optimize_(env_, api::PeriodicStatement::optimize(flags.optimize_interval)) {
  if (flags.backup) backup_.emplace(env_, wiring.store, *flags.backup, options.seed);
  if (flags.restore) {
    restore_.emplace(env_, wiring.store, *flags.restore, options.seed, std::move(wiring.fatal));
    restore_->record_lineage_in(wiring.archive);
    if (flags.backup) restore_->inherit_rivals_in(wiring.store, flags.backup->key);
    CHECK(restore_->prepare(machine.disk()));
    options.restore = restore_->gate();
  }
  machine.add_service([this, &machine](node::Node* node) {
    node != nullptr ? attach(*node, machine.disk()) : detach();
  });
}

void BackupProcess::attach(node::Node& node, env::Disk& disk) {
  if (restore_) restore_->attach(node);
  if (backup_) backup_->attach(node);
  vacuum_.attach(node, disk);
  optimize_.attach(node, disk);
}

void BackupProcess::detach() {
  if (restore_) restore_->detach();
  if (backup_) backup_->detach();
  vacuum_.detach();
  optimize_.detach();
}

void BackupProcess::write(LogLevel level, std::string_view module, std::string_view line) {
  if (!trace_.enabled()) return;
  const char* const severity = level == LogLevel::error     ? "error"
                               : level == LogLevel::warning ? "warning"
                                                            : "";
  trace_.emit(EventKind::log, module, traced_as_, {{"severity", severity}, {"text", line}});
}

}  // namespace lockstep::sim
