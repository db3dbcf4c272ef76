// What the text and the outcome of a statement mean for the owner of its stream. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "node/stream/step.h"
#include "sql/stream/transaction_control.h"

namespace lockstep::node {

// Errors with SQLite's codes, for statements that the owner refuses itself.
[[nodiscard]] StreamError misuse_error(std::string text);
[[nodiscard]] StreamError write_in_read_only();

[[nodiscard]] StatementReply reply_of(sql::StatementOutcome outcome);
// Moves the outcome of one statement out of the reply to a step.
[[nodiscard]] StatementReply take_reply(StepReply& reply, std::size_t statement);
// The stamp of that statement, if its client gets it.
[[nodiscard]] std::optional<wire::Stamp> shown_stamp(const StepReply& reply, std::size_t statement);

// Whether a statement that has run on a snapshot must have the same outcome at the first write.
[[nodiscard]] bool must_record_read(std::string_view sql, const sql::StatementOutcome& outcome);

// For a statement after which SQLite has no transaction any more: whether its client may believe
// that the transaction goes on. If so, `reply` is an error.
[[nodiscard]] bool is_unforeseen_rollback(sql::TransactionControl control,
                                          const StatementReply& reply);

// Appends to a step with one command those that may run with it, at most `statements_max`.
// `control` is that of the first command.
void add_look_ahead(Step& step, sql::TransactionControl control, LookAheadFn& look_ahead,
                    std::size_t statements_max);
// Whether the statement has succeeded without columns and without changing a row.
[[nodiscard]] bool is_blank_reply(const StatementReply& reply);
// Returns false only if it is certain that the step commits nothing.
[[nodiscard]] bool may_commit(const Step& step);

}  // namespace lockstep::node
