#include "restore/archive/replay_stretch.h"

namespace lockstep::restore {

Status replay_stretch(const ArchiveSource& source, const node::ArchiveHistory& history,
                      LogIndex after, LogIndex last, env::File& scratch,
                      const StretchObserver& watch) {
  const node::ObjectName* base = nullptr;
  for (const node::ObjectName& each : history.bases)
    if (each.last <= after) base = &each;
  if (base == nullptr)
    return fail(Errc::corrupt, "history " + history.name + " begins after that point");
  ArchiveReader reader(source.reader(), source.hooks());
  Replay replay(history, reader, scratch);
  LogCursor log(history, reader, base->first, last);
  const auto replay_to = [&](LogIndex end) -> Status {
    while (replay.at().index < end && !(watch.is_done && watch.is_done())) {
      TRY(reader.report({.phase = watch.phase,
                         .done = replay.at().index - base->first,
                         .total = last - base->first}));
      TRY_ASSIGN(const node::ArchivedEntry entry, log.next());
      TRY(replay.apply(entry));
    }
    return {};
  };
  TRY(replay.copy_base(*base));
  replay.observe(watch.observer);
  TRY(replay_to(after));
  TRY(watch.start());
  return replay_to(last);
}

}  // namespace lockstep::restore
