// The implementation of sql/executor.h: decides which requests form a batch and which of them share
// a SQLite transaction, undoes a request that fails locally, and seals the batch's entries.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "sql/engine/shared.h"
#include "sql/engine/write_session.h"
#include "sql/executor.h"
#include "sql/pages/sealer.h"

namespace lockstep::sql {

class BatchExecutor final : public Executor {
 public:
  // All references outlive it. See Database::new_executor() for the preconditions.
  BatchExecutor(DatabaseFiles& files, Shared& shared, AppliedPages& applied,
                const DatabaseOptions& options, Term term);

  void reserve_keys(GeneratedKeys highest) override { reserved_keys_ = std::move(highest); }
  Result<ExecutedBatch> execute(std::span<const WriteRequest> requests, LogIndex at,
                                const wire::Room& room) override;
  Result<StreamProgress> execute_stream(const StreamWork& work, Demand* demand, LogIndex at,
                                        const wire::Room& room) override;
  void abandon_stream() override;
  void close_stream(StreamId stream) override;
  Result<SealedEntry> seal(LogIndex at) override;
  void release_applied() override { overlay_.drop_applied_layers(); }
  bool age_uploads() override { return uploads_.age(); }
  [[nodiscard]] bool captures_changes() const override { return options_.capture != nullptr; }
  [[nodiscard]] std::size_t position() const override { return position_; }
  void tell_time(TimePoint now) override { interruption_.tell_time(now); }
  void end_batch() override { must_end_ = true; }
  void postpone() override { interruption_.put_off(); }
  void retire() override { interruption_.ask_for_good(); }

 private:
  void begin_batch(LogIndex at, const wire::Room& room);
  Status open_session();
  Result<ExecutedBatch> execute_empty();
  Result<ExecutedBatch> refresh_indexes();
  Result<ExecutedBatch> execute_prefix(std::span<const WriteRequest> requests);
  Status run_requests(std::span<const WriteRequest> requests, bool is_first_try,
                      ExecutedBatch& out);
  [[nodiscard]] bool is_full(const ExecutedBatch& out, std::uint64_t keyed_bytes) const;
  Status finish_batch(std::size_t requests);
  Status store_changes();
  void undo_batch();
  void begin_sealing();
  // batch_executor_stream.cc
  enum class StreamEnd : std::uint8_t { commit, undo, undo_and_confirm, suspend };
  Status enter_stream(const StreamWork& work, const wire::Room& room);
  Result<StreamProgress> run_stream(const StreamWork& work, LogIndex at, const wire::Room& room);
  Result<bool> look_up_keys(const StreamWork& work, StreamProgress& progress);
  Result<bool> run_statements(const StreamWork& work, StreamProgress& progress);
  [[nodiscard]] bool has_changes() const;
  Status store_key(const std::string& command, std::uint64_t digest, const CommandResult& result);
  Result<StreamProgress> end_stream(StreamProgress progress, StreamEnd end);
  Result<SealedEntry> seal_next(LogIndex at);
  // Records a final failure, and explains a lack of space.
  void note_failure(Error& error);
  template <class Value>
  Result<Value> latched(Result<Value> result);

  DatabaseFiles& files_;
  Shared& shared_;
  const DatabaseOptions& options_;
  Interruption interruption_;
  SharedWord<std::size_t> position_ = 0;
  SharedWord<bool> must_end_ = false;
  Overlay overlay_;
  Uploads uploads_;
  std::optional<KeyIndex> key_index_;
  ChangeBuffer changes_;
  GeneratedKeys reserved_keys_;
  TableVersions versions_;
  std::unique_ptr<WriteSession> session_;  // Null: to be opened.
  std::optional<StreamId> holder_;         // The stream that is using `session_`.
  std::map<StreamId, std::unique_ptr<WriteSession>> set_aside_;  // Of streams with TEMP objects.
  // After the last sealed entry. The digest has no pages if the database has no hash yet.
  PageDigest digest_;
  CounterState counters_;
  std::uint64_t transactions_ = 0;  // PageState::transactions once the last batch is applied.
  // For this many more batches, the pages of each request are counted (request_size.h).
  unsigned counted_batches_ = 0;
  // Of the last batch.
  WriteSession::Batch batch_;
  bool replaces_keys_ = false;    // It has a load that replaces the table of keys.
  std::optional<Sealer> sealer_;  // Absent once its pages are sealed.
  bool has_sealed_ = false;
};

}  // namespace lockstep::sql
