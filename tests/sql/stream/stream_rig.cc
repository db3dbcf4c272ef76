#include "tests/sql/stream/stream_rig.h"

#include <gtest/gtest.h>

#include <utility>

#include "sql/changes/capture_options.h"
#include "sql/changes/change_query.h"

namespace lockstep::sql {
namespace {

DatabaseOptions with_capture(DatabaseOptions options, bool captures) {
  if (captures) options.capture = std::make_shared<CaptureOptions>();
  return options;
}

}  // namespace

StreamRig::StreamRig(const std::vector<Text>& schema, bool captures, DatabaseOptions options)
    : rig(with_capture(std::move(options), captures)),
      executor(rig.database->new_executor(Term{1})) {
  EXPECT_TRUE(executor->execute({}, rig.database->status().applied.next(), {}));
  apply();
  const std::string created = write(schema);
  EXPECT_FALSE(created.contains('!')) << created;
}

void StreamRig::apply() {
  for (bool commits = false; !commits;) {
    const LogIndex index = rig.database->status().applied.next();
    const SealedEntry sealed = executor->seal(index).value();
    const raft::Entry next = entry(index.value, sealed.payload);
    EXPECT_TRUE(apply_all(*rig.database, {&next, 1}));
    payloads.push_back(sealed.payload);
    commits = sealed.commits;
  }
}

std::string StreamRig::write(const std::vector<Text>& texts) {
  const std::string bytes =
      command(texts, {.kind = wire::CommandKind::request, .foreign_keys = foreign_keys});
  const WriteRequest request{.command = bytes};
  executor->reserve_keys(reserved);
  const ExecutedBatch batch =
      executor->execute({&request, 1}, rig.database->status().applied.next(), {}).value();
  apply();
  return show(batch.results.at(0));
}

std::string StreamRig::rows(const std::string& sql) {
  const std::string shown = rig.query({sql});
  const std::size_t types_end = shown.find(']');
  if (types_end == std::string::npos) return shown;
  return types_end + 1 == shown.size() ? "" : shown.substr(types_end + 2);
}

std::string StreamRig::changes() {
  ChangeCursor cursor;
  const auto page = [&] {
    return change_page(rig.reader->query(change_query(cursor, 1U << 20U)).value(), cursor, 0)
        .value();
  };
  cursor.since = 1;  // The first entry started the log.
  std::string outline;
  for (const ChangePart& part : page().parts) {
    EXPECT_TRUE(decode_changes(part.events, [&outline](const ChangeEvent& event) {
      if (event.op > ChangeOp::remove) return;
      outline += " IUD"[static_cast<int>(event.op)];
      const auto rowid = event.op == ChangeOp::remove ? event.old_row_id : event.new_row_id;
      outline.append(" ").append(event.table).append(" " + std::to_string(rowid) + "; ");
    }));
  }
  return outline;
}

StreamWork StreamRig::job(const TransactionRecord& record,
                          const std::vector<std::string>& statements) {
  const auto next_stamp = [this] {
    ++statements_;
    return wire::Stamp{WallTime{1'700'000'000'000 + static_cast<std::int64_t>(statements_) * 1000},
                       statements_, foreign_keys};
  };
  StreamWork work{.stream = 1,
                  .state = record.start,
                  .stamp = next_stamp(),
                  .reserved = reserved,
                  .repeat = record,
                  .reads_valid_at = reads_valid_at,
                  .is_concurrent = is_concurrent,
                  .expects_transaction = true};
  work.has_failure_digests = has_failure_digests;
  for (const std::string& sql : statements) {
    wire::CommandWriter writer(wire::CommandKind::request, false, false, {});
    writer.statement(sql);
    work.statements.push_back({Blob(writer.take()), next_stamp()});
  }
  return work;
}

StreamProgress StreamRig::run(const StreamWork& work) {
  StreamProgress progress =
      executor->execute_stream(work, nullptr, rig.database->status().applied.next(), {}).value();
  if (progress.writer == StreamProgress::Writer::sealing) apply();
  return progress;
}

StreamProgress StreamRig::extend(TransactionRecord& record,
                                 const std::vector<std::string>& statements) {
  StreamWork work = job(record, statements);
  work.suspension = {.cost_max = UINT64_MAX, .worst = Repeatable::after_fault};
  StreamProgress progress = run(work);
  EXPECT_EQ(progress.writer, StreamProgress::Writer::suspended) << show(progress);
  for (std::size_t i = 0; i < progress.executed.size(); ++i)
    record.statements.push_back({.command = work.statements[i].command,
                                 .stamp = work.statements[i].stamp,
                                 .digest = progress.executed[i].digest,
                                 .keys = progress.executed[i].keys});
  return progress;
}

std::string show(const StreamProgress& progress) {
  CommandResult result;
  for (const ExecutedStatement& executed : progress.executed)
    result.statements.push_back(executed.outcome.result);
  return show(result);
}

}  // namespace lockstep::sql
