#include "restore/rows/commit_reversal.h"

#include <fmt/format.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/bugs.h"
#include "restore/rows/commit_changes.h"
#include "restore/rows/full_text.h"
#include "restore/rows/reversal_advice.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::restore {
namespace {

// A skipped row can force others to be skipped, and each such step costs a trial of the whole
// reversal.
constexpr unsigned kTrialsMax = 100;

// Any change of the schema, a load and a VACUUM change this number. The script's own idempotency
// key may make the leader create a system table first, which must not count.
constexpr char kSchemaStamp[] =
    "SELECT schema_version-(SELECT count(*) FROM main.sqlite_schema WHERE name GLOB "
    "'sqlite_lockstep_*') FROM pragma_schema_version";

class ReversalPlanner {
 public:
  ReversalPlanner(LocalFiles& files, const CommitReversal& request)
      : files_(files), request_(request) {}

  Result<ReversalPlan> run(const RestoreScript::Put& put) {
    TRY(files_.attach(request_.before, "before_commit"));
    TRY(files_.attach(request_.after, "after_commit"));
    TRY_ASSIGN(shapes_.before, read_schema_shape(files_, "before_commit"));
    TRY_ASSIGN(shapes_.after, read_schema_shape(files_, "after_commit"));
    TRY_ASSIGN(shapes_.present, read_schema_shape(files_, "main"));
    TRY_ASSIGN(auto selected, select_changes(files_, shapes_, request_, plan_));
    for (CommitTable& table : selected) tables_.emplace_back(std::move(table), tables_.size());
    for (const Rows& rows : tables_) {
      files_.begin_step("checking the rows of " + sql::name_in_quotes(rows.table().name));
      TRY(run_all(rows.create()));
      TRY(run_all(rows.collect()));
      TRY(files_.run(rows.judge()));
    }
    TRY(add_checks());
    TRY(skip_refilled_rows());
    TRY(settle());
    for (const Rows& rows : tables_) {
      TRY_ASSIGN(const bool is_reverted, rows.report(files_, request_, plan_));
      if (is_reverted) reverted_.push_back(&rows);
      TRY(count_conflicts(rows));
    }
    plan_.split_triggers = find_split_triggers(shapes_.present, plan_);
    if (!reverted_.empty()) TRY(check_unlinked_mirrors());
    plan_.has_script = !reverted_.empty() && (request_.may_skip_rows || plan_.skipped == 0);
    if (plan_.has_script && put) TRY(write_script(put));
    return std::move(plan_);
  }

 private:
  using Rows = ReversedRows;
  using Verdict = ReversedRows::Verdict;

  // Finds rows that must not be reverted as they were. The ranks are evaluated in order, because
  // the failures of one rank can cause spurious ones in the next.
  enum class Rank : std::uint8_t { update, move, insert, relation };
  struct Check {
    const Rows* rows;
    std::string query;
    Rank rank = Rank::relation;
    Verdict verdict = Verdict::constraint;  // Not for Rank::update, whose rows are moved instead.
  };
  struct Mirror {
    const Rows* table;
    const Rows* mirror;
    bool shares_rowids;
  };

  Status run_all(const Rows::Statements& statements) {
    for (const std::string& statement : statements) TRY(files_.run(statement));
    return {};
  }

  [[nodiscard]] const Rows* rows_of(const TableShape& table) const {
    const auto found =
        std::ranges::find_if(tables_, [&](const Rows& rows) { return &rows.table() == &table; });
    return found == tables_.end() ? nullptr : &*found;
  }

  Status add_checks() {
    for (const Rows& rows : tables_) {
      checks_.push_back({&rows, rows.failed(Rows::Step::update), Rank::update});
      checks_.push_back({&rows, rows.failed(Rows::Step::move), Rank::move});
      checks_.push_back({&rows, rows.failed(Rows::Step::insert), Rank::insert});
      for (const Rows& other : tables_)
        if (is_mirror_of(shapes_.present, other.table(), rows.table()))
          TRY(add_mirror(rows, other));
    }
    for (const auto& [name, child] : shapes_.present.tables)
      for (const ForeignKey& key : child.foreign_keys) add_foreign_key(child, key);
    return {};
  }

  void add_foreign_key(const TableShape& child, const ForeignKey& key) {
    const TableShape& parent = *shapes_.present.table(key.parent);
    const Rows* const parents = rows_of(parent);
    if (const Rows* const children = rows_of(child))
      checks_.push_back(
          {children, children->orphans(key, parent, parents), Rank::relation, Verdict::no_parent});
    if (parents == nullptr || !parents->may_affect_references(key) ||
        LOCKSTEP_BUG(undo_orphans_rows))
      return;
    auto [prepare, query] = parents->references(child, key, checks_.size());
    preparations_.insert(preparations_.end(), prepare.begin(), prepare.end());
    checks_.push_back({parents, std::move(query), Rank::relation, Verdict::referenced});
  }

  // The queries for the references to the updated rows, with `only_later` those since the commit.
  [[nodiscard]] Rows::Statements references_to(const Rows& rows, bool only_later) const {
    Rows::Statements queries;
    for (const auto& [name, child] : shapes_.present.tables)
      for (const ForeignKey& key : child.foreign_keys)
        if (shapes_.present.table(key.parent) == &rows.table())
          queries.push_back(
              rows.referred_updates(child, key, only_later ? shapes_.after.table(name) : nullptr));
    return queries;
  }

  Status skip_refilled_rows() {
    if (request_.selection.kinds.contains(ChangeKind::updated) ||
        LOCKSTEP_BUG(undo_takes_refill_for_update))
      return {};
    for (const Rows& rows : tables_) {
      const TableShape& table = rows.table();
      if (!rows.changes().updates_most_rows) continue;
      const std::size_t columns = rows.changes().updated.size();
      const bool is_suspect = columns > 1 || columns + table.key.size() == table.columns.size();
      if (is_suspect) suspects_.push_back(&rows);
      bool is_referred_to = false;
      for (const std::string& query : references_to(rows, true)) {
        TRY_ASSIGN(const auto ids, ids_of(query));
        is_referred_to = is_referred_to || !ids.empty();
        if (is_suspect) TRY(rows.set_verdict(files_, ids, Verdict::refilled));
      }
      if (is_referred_to && !is_suspect)
        plan_.notes.push_back(
            fmt::format("later rows refer to reverted rows of {}. That is harmless after an "
                        "UPDATE, but not if the commit emptied and refilled the table",
                        sql::name_in_quotes(table.name)));
    }
    return {};
  }

  // The cluster cannot tell which references are later ones, so it compares their number.
  Status require_same_references(RestoreScript& script) {
    for (const Rows* const rows : suspects_) {
      for (const std::string& query : references_to(*rows, false)) {
        TRY_ASSIGN(const std::uint64_t count, files_.count("SELECT count(*) FROM (" + query + ')'));
        script.require(fmt::format("(SELECT count(*) FROM ({}))<={}", query, count));
      }
    }
    return {};
  }

  Status count_conflicts(const Rows& rows) {
    if (!plan_.incomplete_tables.contains(rows.table().name)) return {};
    for (CommitChange& change : plan_.changes) {
      if (change.table != rows.table().name || !change.is_selected || change.column.empty())
        continue;
      TRY_ASSIGN(change.conflicts,
                 files_.count("SELECT count(*) FROM (" + rows.conflicts_in(change.column) + ')'));
    }
    return {};
  }

  Result<std::vector<std::int64_t>> ids_of(const std::string& query) {
    std::vector<std::int64_t> ids;
    TRY(files_.each_row(query, [&ids](sqlite3_stmt* row) {
      ids.push_back(sqlite3_column_int64(row, 0));
      return Status();
    }));
    return ids;
  }

  Status add_mirror(const Rows& table, const Rows& mirror) {
    TRY_ASSIGN(const bool has_own_rowids, finds_any(mirror.without_counterpart(table)));
    mirrors_.push_back({.table = &table, .mirror = &mirror, .shares_rowids = !has_own_rowids});
    if (has_own_rowids) return {};
    for (const auto& [one, other] : {std::pair(&table, &mirror), std::pair(&mirror, &table)})
      checks_.push_back(
          {one, one->with_skipped_counterpart(*other), Rank::relation, Verdict::mirror_skipped});
    return {};
  }

  Result<bool> finds_any(const std::string& query) {
    TRY_ASSIGN(const std::uint64_t found, files_.count("SELECT EXISTS(" + query + ')'));
    return found > 0;
  }

  // Tries the reversal until no check objects to a row.
  Status settle() {
    for (unsigned trial = 0; trial < kTrialsMax; ++trial) {
      files_.begin_step("trying the reversal");
      TRY(files_.run("BEGIN"));
      TRY(run_all(preparations_));
      for (const Rows& rows : tables_) TRY(run_all(rows.apply("IGNORE")));
      TRY_ASSIGN(const Objections objections, find_objections());
      TRY(files_.run("ROLLBACK"));
      if (objections.empty()) return {};
      for (const auto& [check, ids] : objections)
        TRY(check->rank == Rank::update ? check->rows->set_moved(files_, ids)
                                        : check->rows->set_verdict(files_, ids, check->verdict));
    }
    return fail(Errc::refused,
                fmt::format("a row that must be skipped blocks a chain of more than {} others. "
                            "Remove the first conflict, or select fewer changes",
                            kTrialsMax));
  }

  using Objections = std::vector<std::pair<const Check*, std::vector<std::int64_t>>>;
  Result<Objections> find_objections() {
    Objections objections;
    for (const Rank rank : {Rank::update, Rank::move, Rank::insert, Rank::relation}) {
      for (const Check& check : checks_) {
        if (check.rank != rank) continue;
        TRY_ASSIGN(auto ids, ids_of(check.query));
        if (!ids.empty()) objections.emplace_back(&check, std::move(ids));
      }
      if (!objections.empty()) break;
    }
    return objections;
  }

  // Without shared rowids, nothing tells which row of the mirror belongs to a skipped row.
  Status check_unlinked_mirrors() {
    for (const Mirror& each : mirrors_) {
      for (const Rows* const rows : {each.table, each.mirror}) {
        TRY_ASSIGN(const bool is_partial, finds_any(rows->rows_from(Verdict::already_back)));
        if (is_partial && !each.shares_rowids)
          return fail(Errc::refused,
                      fmt::format("the triggers of {0} write {1} under other rowids, and later "
                                  "writes have changed some of these rows, so {1} could become "
                                  "inconsistent. Bring both back with --to-index and --table",
                                  sql::name_in_quotes(each.table->table().name),
                                  sql::name_in_quotes(each.mirror->table().name)));
      }
    }
    return {};
  }

  // The script has only the rows that the trial reverted. It judges them again, and skips no other
  // row because of them: it fails instead.
  Status write_script(const RestoreScript::Put& put) {
    files_.begin_step("writing the changes");
    RestoreScript script(files_, put);
    const auto require_none = [&script](const std::string& query) {
      script.require("NOT EXISTS(" + query + ')');
    };
    TRY_ASSIGN(const std::uint64_t stamp, files_.count(kSchemaStamp));
    script.require(fmt::format("({})={}", kSchemaStamp, static_cast<std::int64_t>(stamp)));
    for (const Rows& rows : tables_) {
      for (const std::string& statement : rows.create()) script.add(statement);
      TRY(rows.write(files_, script));
      if (!LOCKSTEP_BUG(undo_trusts_preview)) script.add(rows.judge());
      if (!request_.may_skip_rows) require_none(rows.rows_from(Verdict::changed));
    }
    for (const Mirror& each : mirrors_)
      for (const Rows* const rows : {each.table, each.mirror})
        if (!each.shares_rowids) require_none(rows->rows_from(Verdict::already_back));
    TRY(require_same_references(script));
    for (const std::string& statement : preparations_) script.add(statement);
    for (const Rows* const rows : reverted_) {
      auto triggers = triggers_of(shapes_.present, rows->table());
      if (LOCKSTEP_BUG(undo_fires_triggers)) triggers.clear();
      script.drop_triggers(triggers);
      for (const std::string& statement : rows->apply("ABORT")) script.add(statement);
      script.create_triggers(triggers);
    }
    for (const Check& check : checks_)
      if (check.rank == Rank::relation) require_none(check.query);
    for (const auto& [name, index] : shapes_.present.tables) {
      if (!is_stale(index)) continue;
      script.rebuild_index(index);
      plan_.notes.push_back(
          fmt::format("the full-text index {} is rebuilt", sql::name_in_quotes(index.name)));
    }
    return script.finish();
  }

  // Whether `index` has external content, and the reversal may change what it should hold.
  [[nodiscard]] bool is_stale(const TableShape& index) const {
    const SchemaObject* const content = external_content(shapes_.present, index);
    if (content == nullptr) return false;
    const std::string& definition = shapes_.present.object(index.name, false)->sql;
    const auto is_indexed = [&definition](const std::string& quoted) {
      return mentions(definition, quoted.substr(1, quoted.size() - 2)) ||
             sql::to_lower(definition).contains(quoted);
    };
    return std::ranges::any_of(reverted_, [&](const Rows* rows) {
      const CommitTable& changes = rows->changes();
      const bool has_generated = rows->table().defaults.size() > rows->table().columns.size();
      // FTS4 indexes all columns if it lists none.
      const bool lists_columns = content->type == "table" && index.module.module() == "fts5";
      return reads_table(shapes_.present, *content, rows->table()) &&
             (changes.has_inserts || changes.has_deletes || has_generated || !lists_columns ||
              std::ranges::any_of(changes.updated, is_indexed));
    });
  }

  LocalFiles& files_;
  const CommitReversal& request_;
  CommitShapes shapes_;
  std::vector<Rows> tables_;           // The other members point into it once it is complete.
  std::vector<const Rows*> reverted_;  // The tables that have a row to revert.
  std::vector<const Rows*> suspects_;  // The tables that the commit may have refilled.
  std::vector<Check> checks_;
  Rows::Statements preparations_;  // Of the checks.
  std::vector<Mirror> mirrors_;
  ReversalPlan plan_;
};

// Without `put` it writes no script.
Result<ReversalPlan> plan_reversal(const CommitReversal& request, const RestoreScript::Put& put) {
  TRY_ASSIGN(const auto files, LocalFiles::open(request.present, request.progress));
  return ReversalPlanner(*files, request).run(put);
}

}  // namespace

const char* to_string(ChangeKind kind) {
  constexpr std::array kNames = {"inserted", "updated", "deleted"};
  return kNames.at(static_cast<std::size_t>(kind));
}

Result<ReversalPlan> plan_commit_reversal(const CommitReversal& request,
                                          const std::function<Status(std::string_view)>& put) {
  TRY_ASSIGN(ReversalPlan plan, plan_reversal(request, put));
  const std::optional<ChangeSelection> selection = without_conflicts(request.selection, plan);
  if (LOCKSTEP_BUG(undo_advice_unchecked) && !plan.has_script && plan.skipped > 0)
    plan.alternative = {.selection = selection.value_or(request.selection), .changes = {}};
  if (request.may_skip_rows || !selection) return plan;
  CommitReversal narrower = request;
  narrower.selection = *selection;
  narrower.on_skipped = nullptr;
  const Result<ReversalPlan> trial = plan_reversal(narrower, nullptr);
  if (trial && trial->has_script)
    plan.alternative = {.selection = *selection, .changes = trial->changes};
  return plan;
}

}  // namespace lockstep::restore
