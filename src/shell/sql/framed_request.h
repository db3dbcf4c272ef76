// A request to rqlite's endpoints in which the shell puts statements of its own around the user's.
// It passes only the results of the user's statements on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/stream/pipeline.h"
#include "shell/output/results.h"
#include "shell/session/session.h"

namespace lockstep::shell {

class FramedRequest final : private Results {
 public:
  enum class Role : std::uint8_t {
    shown,     // Its result is passed on.
    required,  // Only its error matters, which ends the reading of the response.
    ignored,
    counters,  // It is kCountersQuery.
  };
  static constexpr char kCountersQuery[] = "SELECT last_insert_rowid(), changes(), total_changes()";

  explicit FramedRequest(Session::Batch empty) : batch_(std::move(empty)) {}

  void add(Role role, const std::string& sql);
  // Fails as Session::send() does, or with the error of a required statement. Call it only once.
  Status send(Session& session, Results& results);

  [[nodiscard]] bool has_required_failed() const { return has_required_failed_; }
  [[nodiscard]] bool has_shown_failed() const { return has_shown_failed_; }
  [[nodiscard]] std::size_t shown_succeeded() const { return shown_succeeded_; }
  // The last last_insert_rowid() that the result of a shown write has reported.
  [[nodiscard]] std::optional<std::int64_t> rowid() const { return rowid_; }
  // It has a value if kCountersQuery has run.
  [[nodiscard]] const std::optional<client::Counters>& counters() const { return counters_; }

 private:
  [[nodiscard]] Role role() const { return next_ < roles_.size() ? roles_[next_] : Role::shown; }
  void begin_rows(const Json& columns) override;
  void row(const Json& cells) override;
  Status statement(const Json& result) override;
  [[nodiscard]] bool wants_blob_arrays(bool usual) const override;

  Session::Batch batch_;
  std::vector<Role> roles_;
  Results* results_ = nullptr;
  std::size_t next_ = 0;
  std::size_t shown_succeeded_ = 0;
  bool has_required_failed_ = false;
  bool has_shown_failed_ = false;
  std::optional<std::int64_t> rowid_;
  std::optional<client::Counters> counters_;
};

}  // namespace lockstep::shell
