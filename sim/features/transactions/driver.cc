#include "sim/features/transactions/driver.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <iterator>
#include <optional>
#include <set>
#include <utility>
#include <variant>

namespace lockstep::sim::hrana {
namespace {

using Kind = Operation::Kind;

// So few that ids are closed and used again.
constexpr int kStoredIds = 3;

void append(Drafts& to, Drafts more) {
  std::ranges::move(more, std::back_inserter(to));
}

bool begins_transaction(Role role) {
  return role == Role::begin || role == Role::begin_read_only || role == Role::begin_immediate;
}

// A description is not validated at a transaction's first write, so it must not depend on the
// state.
bool can_describe(const Draft& draft) {
  return (draft.role == Role::commit || !draft.values.empty()) && !draft.sql.contains("hr_extra") &&
         !draft.sql.contains("hr_own");
}

Condition negation_of(Condition condition) {
  return {.kind = Condition::Kind::negation, .operands = {std::move(condition)}};
}

std::string inline_literal(const sql::Cell& value) {
  const double* const real = std::get_if<double>(&value);
  return real != nullptr && std::isinf(*real) ? "-1e999" : literal_of(value);
}

}  // namespace

Profile draw_profile(Rng& rng) {
  const Draft plain{.role = Role::begin, .sql = "BEGIN"};
  const Draft deferred{.role = Role::begin, .sql = "BEGIN DEFERRED"};
  const Draft immediate{.role = Role::begin_immediate, .sql = "BEGIN IMMEDIATE"};
  const Draft exclusive{.role = Role::begin_immediate, .sql = "BEGIN EXCLUSIVE"};
  const Draft read_only{.role = Role::begin_read_only, .sql = "BEGIN TRANSACTION READONLY"};
  const std::uint64_t choice = rng.below(10);
  // libsql-client-go sends each statement by itself, and closes the stream when database/sql takes
  // the connection from its pool. GORM adds savepoints for nested transactions.
  if (choice < 2)
    return {.endpoint = Call::Endpoint::v2,
            .begins = {plain},
            .joins = choice == 0 ? 10U : 0U,
            .keeps_stream = 20,
            .nests = choice == 0 ? 0U : 30U,
            .skips_rows = true};
  // @libsql/client sends BEGIN with the first statement, and stores the SQL of its batches.
  if (choice < 4)
    return {.endpoint = choice == 2 ? Call::Endpoint::v2 : Call::Endpoint::v3,
            .begins = {immediate, deferred, read_only},
            .joins = 50,
            .batches = 80,
            .cursors = choice == 2 ? 0U : 40U,
            .stores_sql = 80,
            .closes_at_once = 100,
            .whole_batches = 30,
            .sequences = 10};
  // libSQL's Rust client, which go-libsql and Python's libsql wrap, keeps one stream.
  if (choice < 6)
    return {.begins = {deferred, immediate, exclusive, read_only},
            .batches = 100,
            .cursors = 40,
            .describes = 30,
            .asks_autocommit = 100,
            .keeps_stream = 90,
            .sequences = 5,
            .keeps_baton = true};
  return {.begins = {plain,
                     immediate,
                     exclusive,
                     read_only,
                     {.role = Role::begin, .sql = "begin /* now */ deferred transaction;"},
                     {.role = Role::begin_read_only, .sql = "BEGIN READONLY"},
                     {.role = Role::savepoint, .sql = "SAVEPOINT outermost"}},
          .joins = 45,
          .batches = 30,
          .cursors = 20,
          .describes = 10,
          .stores_sql = 30,
          .asks_autocommit = 50,
          .closes_at_once = 50,
          .keeps_stream = 70,
          .whole_batches = 10,
          .sequences = 8,
          .nests = 20,
          .skips_rows = true,
          .is_custom = true};
}

void Driver::add_actions(Job& job, bool only_reads, bool has_session_objects) {
  if (!only_reads && often(3)) return append(job.drafts, generator_.schema_change());
  if (often(has_session_objects ? 40 : 2)) return append(job.drafts, generator_.session_action());
  append(job.drafts, generator_.action(only_reads));
}

void Driver::add_transaction(Job& job, bool has_session_objects) {
  const Draft& begin = profile_.begins[often(40) ? 0 : rng_.below(profile_.begins.size())];
  const bool is_interactive = job.form == Job::Form::interactive;
  const bool only_reads = begin.role == Role::begin_read_only || often(15);
  job.only_reads = only_reads;
  job.drafts.push_back(begin);
  if (is_interactive && often(8))
    job.drafts.push_back(
        {.role = Role::setting,
         .sql = often(70) ? "PRAGMA defer_foreign_keys = ON" : "PRAGMA foreign_keys = ON"});
  for (std::uint64_t left = rng_.between(1, 3) + (only_reads ? 1 : 0); left > 0; --left) {
    const bool nests =
        often(begin.role == Role::begin_read_only ? 2 * profile_.nests : profile_.nests);
    if (nests) job.drafts.push_back({.role = Role::savepoint, .sql = "SAVEPOINT sp"});
    add_actions(job, only_reads, has_session_objects);
    if (nests && often(50))
      job.drafts.push_back({.role = Role::rollback_to, .sql = "ROLLBACK TO SAVEPOINT sp"});
    if (nests && profile_.is_custom && often(70))
      job.drafts.push_back({.role = Role::release, .sql = "RELEASE sp"});
    if (profile_.is_custom && often(3)) job.drafts.push_back(profile_.begins[rng_.below(2)]);
  }
  constexpr std::array kCommits = {"COMMIT", "END", "commit transaction;", "END TRANSACTION"};
  const std::uint64_t end = rng_.below(100);
  if (end < 6 && is_interactive) return;  // The client closes the stream.
  if (end < 18 && is_interactive)
    job.drafts.push_back(
        {.role = Role::rollback,
         .sql = profile_.is_custom && end % 2 == 0 ? "ROLLBACK TRANSACTION" : "ROLLBACK"});
  else if (begin.role == Role::savepoint && end < 80)
    job.drafts.push_back({.role = Role::release, .sql = "RELEASE SAVEPOINT outermost"});
  else
    job.drafts.push_back(
        {.role = Role::commit, .sql = kCommits.at(profile_.is_custom ? end % kCommits.size() : 0)});
}

// Those of several clients meet in a batch, where each must keep its own settings and outcome.
void Driver::add_autocommit_writes(Job& job) {
  if (often(40))
    job.drafts.push_back({.role = Role::setting,
                          .sql = often(70) ? "PRAGMA foreign_keys=on" : "PRAGMA foreign_keys=off"});
  for (std::uint64_t left = rng_.between(2, 4); left > 0; --left)
    job.drafts.push_back(often(15) ? generator_.conflicting_write() : generator_.independent(true));
}

// One request reads, writes, ends the transaction if there is one, and goes on writing. A fault or
// a retry can then meet it between any two of these.
void Driver::add_long_request(Job& job) {
  const bool is_transaction = often(75);
  if (is_transaction) job.drafts.push_back(profile_.begins[often(75) ? 0 : 1]);
  if (!is_transaction || often(40)) job.drafts.push_back(generator_.independent(often(50)));
  const auto join = [&job](Draft draft) {
    draft.joins_next = true;
    job.drafts.push_back(std::move(draft));
  };
  for (std::uint64_t left = rng_.below(3); left > 0; --left) join(generator_.independent(false));
  if (often(40)) join(generator_.independent(true));
  if (is_transaction) {
    const std::uint64_t end = rng_.below(4);
    join(end == 0   ? Draft{.role = Role::commit, .sql = "COMMIT"}
         : end == 1 ? generator_.conflicting_write()
                    : Draft{.role = Role::rollback, .sql = "ROLLBACK"});
  }
  for (std::uint64_t left = rng_.between(1, 6); left > 0; --left)
    join(generator_.independent(true));
}

// The whole transaction goes into the request of its BEGIN.
void Driver::add_joined_transaction(Job& job, const Draft& begin) {
  Drafts drafts{begin};
  for (std::uint64_t left = rng_.between(1, 3); left > 0; --left)
    drafts.push_back(generator_.independent(often(80)));
  drafts.push_back(often(50) ? Draft{.role = Role::commit, .sql = "COMMIT"}
                             : Draft{.role = Role::rollback, .sql = "ROLLBACK"});
  for (Draft& draft : drafts) draft.joins_next = true;
  append(job.drafts, std::move(drafts));
}

// One request has up to three transactions, explicit or not. The end of one must not affect the
// others, although with a key they all share one entry.
void Driver::add_joined_transactions(Job& job) {
  // The canceller recognizes this BEGIN by its comment.
  const Draft immediate{.role = Role::begin_immediate, .sql = "BEGIN /* hr_job */ IMMEDIATE"};
  for (std::uint64_t left = rng_.between(1, 3); left > 0; --left) {
    if (left > 1 && often(40))
      job.drafts.emplace_back(generator_.independent(true)).joins_next = true;
    else
      add_joined_transaction(job, often(70) ? immediate : profile_.begins.front());
  }
}

// The server must recognize every form of a commit, because it may not send one twice.
void Driver::make_deferred_transaction(Drafts& drafts) {
  const std::uint64_t form = profile_.is_custom ? rng_.below(4) : 0;
  if (form == 3) {
    drafts.push_front({.role = Role::savepoint, .sql = "SAVEPOINT outermost"});
    drafts.push_back({.role = Role::release, .sql = "RELEASE outermost"});
    return;
  }
  drafts.push_front(*std::ranges::find(profile_.begins, Role::begin, &Draft::role));
  drafts.push_back({.role = Role::commit, .sql = form == 2 ? "/* done */ end" : "COMMIT"});
}

Job Driver::draw_job(bool is_new_stream, bool has_session_objects) {
  Job job{.closes = !often(profile_.keeps_stream)};
  has_described_ = false;
  if (generator_.is_autocommit_focus()) {
    add_autocommit_writes(job);
    return job;
  }
  // These stall until they are suspended. They are short, so that many survive their repeat.
  if (often(8)) {
    job.drafts = generator_.action(false);
    make_deferred_transaction(job.drafts);
    job.stalls = true;
    return job;
  }
  // Short deferred transactions on the same rows are the most likely to conflict.
  if (generator_.is_race()) {
    job.drafts = generator_.action(false);
    // Writes that commit by themselves overtake the transactions of the other clients.
    if (job.drafts.front().role == Role::write && often(35)) {
      append(job.drafts, generator_.action(false));
      append(job.drafts, generator_.action(false));
      return job;
    }
    make_deferred_transaction(job.drafts);
    return job;
  }
  if (profile_.is_custom && often(25)) {
    add_joined_transactions(job);
    return job;
  }
  if (profile_.is_custom && often(50)) {
    add_long_request(job);
    return job;
  }
  if (often(profile_.whole_batches)) {
    job.form = Job::Form::batch;
    // migrate() of @libsql/client turns foreign keys off around its transaction.
    const bool migrates = often(15);
    if (migrates) job.drafts.push_back({.role = Role::setting, .sql = "PRAGMA foreign_keys=off"});
    add_transaction(job, has_session_objects);
    if (migrates) job.drafts.push_back({.role = Role::setting, .sql = "PRAGMA foreign_keys=on"});
    return job;
  }
  if (often(profile_.sequences)) job.form = Job::Form::sequence;
  if (job.form == Job::Form::interactive && often(is_new_stream ? 30 : 10)) {
    job.drafts = generator_.session_setup();
    has_session_objects = has_session_objects || job.drafts.front().role == Role::write;
  }
  const bool is_transaction = often(75);
  if (!is_transaction || (profile_.is_custom && often(15)))
    for (std::uint64_t left = rng_.between(1, 2); left > 0; --left)
      add_actions(job, false, has_session_objects);
  if (is_transaction) add_transaction(job, has_session_objects);
  if (profile_.is_custom && often(20)) add_actions(job, true, has_session_objects);
  if (profile_.is_custom && often(4)) job.drafts.push_back({.role = Role::commit, .sql = "COMMIT"});
  return job;
}

// A setting has a request of its own, so that a request without a response leaves no doubt about
// it.
Drafts Driver::take_drafts(Job& job) {
  if (job.form != Job::Form::interactive) return std::exchange(job.drafts, {});
  Drafts taken;
  do {
    taken.push_back(std::move(job.drafts.front()));
    job.drafts.pop_front();
  } while (!job.drafts.empty() && !taken.back().then && taken.back().role != Role::setting &&
           job.drafts.front().role != Role::setting &&
           (taken.back().joins_next || often(profile_.joins)));
  return taken;
}

Step Driver::step_of(const Draft& draft, bool is_inline) {
  Step step{.statement = {.role = draft.role}};
  const bool has_result = draft.role == Role::read || draft.sql.contains("RETURNING");
  if (profile_.skips_rows && !draft.then) step.wants_rows = has_result && !often(10);
  // 0 to 3: positional; 4: numbered; 5 to 7: named; 8: in the text.
  const std::uint64_t style = is_inline ? 8 : draft.has_wrong_arguments ? 0 : rng_.below(9);
  const bool names_have_prefix = often(50);
  std::string& sql = step.statement.sql;
  std::vector<Argument>& arguments = step.statement.arguments;
  std::size_t used = 0;
  for (const char c : draft.sql) {
    if (c != '?' || style < 4) {
      sql += c;
    } else if (const sql::Cell& value = draft.values.at(used++); style == 8) {
      sql += inline_literal(value);
    } else if (style == 4) {
      sql += fmt::format("?{}", used);
    } else {
      const std::string name = fmt::format("{}p{}", ":@$"[style - 5], used);
      sql += name;
      arguments.insert(arguments.begin(), {name.substr(names_have_prefix ? 0 : 1), value});
    }
  }
  if (style <= 4)
    for (const sql::Cell& value : draft.values) arguments.push_back({"", value});
  return step;
}

Operation Driver::sequence_of(const Drafts& drafts) {
  Operation operation{.kind = Kind::sequence};
  for (const Draft& draft : drafts) {
    if (draft.has_wrong_arguments) continue;
    operation.sql += operation.steps.emplace_back(step_of(draft, true)).statement.sql + ";\n";
  }
  return operation;
}

Condition Driver::draw_condition(std::size_t step, unsigned depth) {
  using enum Condition::Kind;
  const auto kind = static_cast<Condition::Kind>(rng_.below(depth < 2 ? 6 : 2));
  if (kind == ok || kind == error)
    return step == 0 ? Condition{.kind = is_autocommit}
                     : Condition{.kind = kind, .step = rng_.below(step)};
  Condition condition{.kind = kind};
  for (std::uint64_t left = kind == is_autocommit ? 0
                            : kind == negation    ? 1
                                                  : rng_.below(4);
       left > 0; --left)
    condition.operands.push_back(draw_condition(step, depth + 1));
  return condition;
}

// The drivers run each step only if the one before has succeeded, and roll back if COMMIT has not.
Operation Driver::batch_of(const Drafts& drafts, bool in_transaction, bool has_random_conditions) {
  Operation operation{.kind = Kind::batch};
  std::vector<Step>& steps = operation.steps;
  for (const Draft& draft : drafts) {
    Step step = step_of(draft, false);
    if (has_random_conditions) {
      if (often(60)) step.condition = draw_condition(steps.size(), 0);
    } else if (!steps.empty() && draft.role != Role::setting) {
      step.condition = Condition{.step = steps.size() - 1};
      if (in_transaction && profile_.endpoint == Call::Endpoint::v3)
        step.condition = Condition{
            .kind = Condition::Kind::all,
            .operands = {*step.condition, negation_of({.kind = Condition::Kind::is_autocommit})}};
    }
    steps.push_back(std::move(step));
    in_transaction = begins_transaction(draft.role) ||
                     (in_transaction && draft.role != Role::commit && draft.role != Role::rollback);
    if (draft.role == Role::commit && steps.size() > 1 && !draft.then)
      steps.push_back({.statement = {.role = Role::rollback, .sql = "ROLLBACK"},
                       .condition = negation_of({.step = steps.size() - 1})});
  }
  return operation;
}

// Puts `close_sql` and `store_sql` in front of each operation whose texts are not stored yet.
void Driver::store_texts(Request& request) {
  std::vector<Operation> operations;
  for (Operation& operation : request.call.operations) {
    std::set<int> in_use;
    const auto id_of = [&](const std::string& sql) -> std::optional<int> {
      const auto known = std::ranges::find(request.stored, sql, &StoredTexts::value_type::second);
      const int id =
          known != request.stored.end() ? known->first : static_cast<int>(rng_.below(kStoredIds));
      const bool is_free = in_use.insert(id).second;
      if (known != request.stored.end()) return id;
      if (!is_free) return std::nullopt;
      if (request.stored.contains(id) || often(10))
        operations.push_back({.kind = Kind::close_sql, .sql_id = id});
      operations.push_back({.kind = Kind::store_sql, .sql_id = id, .sql = sql});
      request.stored[id] = sql;
      return id;
    };
    if (operation.kind == Kind::sequence) {
      operation.sql_id = id_of(operation.sql);
    } else {
      for (Step& step : operation.steps) step.sql_id = id_of(step.statement.sql);
    }
    operations.push_back(std::move(operation));
  }
  request.call.operations = std::move(operations);
}

Call Driver::single(const Draft& draft) {
  return {.endpoint = profile_.endpoint,
          .operations = {{.kind = Kind::execute, .steps = {step_of(draft, false)}}}};
}

Driver::Request Driver::next_request(Job& job, StoredTexts stored, bool in_transaction) {
  Request request{.call = {.endpoint = profile_.endpoint}, .stored = std::move(stored)};
  std::vector<Operation>& operations = request.call.operations;
  // A client describes hr_extra before and after it changes that table. A description is not
  // repeated when its transaction begins to write, so this happens only outside a transaction.
  const bool changes_extra = std::ranges::any_of(job.drafts, [](const Draft& draft) {
    return draft.role == Role::write && draft.sql.contains("hr_extra");
  });
  const bool describes_extra = !in_transaction && (changes_extra || has_changed_extra_);
  const bool describes =
      job.form == Job::Form::interactive && !has_described_ &&
      (describes_extra || (can_describe(job.drafts.front()) && often(profile_.describes)));
  has_described_ = describes;
  if (describes) {
    if (describes_extra) has_changed_extra_ = changes_extra;
    Step step = step_of(job.drafts.front(), false);
    // No client runs this text, so a reader's cached statement changes only if the reader drops it.
    if (describes_extra) step.statement = {.sql = "SELECT * FROM hr_extra"};
    operations.push_back({.kind = Kind::describe, .steps = {std::move(step)}});
  } else if (const Drafts drafts = take_drafts(job); job.form == Job::Form::sequence) {
    operations.push_back(sequence_of(drafts));
  } else {
    request.last = drafts.back();
    const bool is_free_form = profile_.is_custom && job.form == Job::Form::interactive;
    if (job.form == Job::Form::batch || often(drafts.size() == 1         ? profile_.batches
                                              : drafts.back().joins_next ? 30
                                              : is_free_form             ? 60
                                                                         : 100)) {
      request.has_random_conditions = is_free_form && often(35);
      operations.push_back(batch_of(drafts, in_transaction, request.has_random_conditions));
    } else {
      for (const Draft& draft : drafts) operations.push_back(single(draft).operations.front());
    }
  }
  const bool is_cursor = operations.front().kind == Kind::batch && often(profile_.cursors);
  if (is_cursor) request.call.endpoint = Call::Endpoint::cursor;
  if (!is_cursor && often(profile_.stores_sql)) store_texts(request);
  request.last_operation = operations.size() - 1;
  request.last_step =
      operations.back().kind == Kind::batch ? operations.back().steps.size() - 1 : 0;
  if (is_cursor) return request;
  if (often(profile_.asks_autocommit)) operations.push_back({.kind = Kind::get_autocommit});
  const bool is_last =
      job.drafts.empty() && (job.form != Job::Form::interactive || !request.last.then);
  if (is_last && job.closes && often(profile_.closes_at_once))
    operations.push_back({.kind = Kind::close});
  return request;
}

}  // namespace lockstep::sim::hrana
