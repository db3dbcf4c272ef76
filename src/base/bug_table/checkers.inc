// The injected bugs in the history checkers.
// base/bugs.cc describes the columns.
{"judge_skips_nil_reads",
 "the linearizability checker ignores reads that found no value",
 "tests/check/mutants_test.cc"},
{"judge_forgets_acks",
 "the read level checker ignores which writes were acknowledged",
 "tests/check/mutants_test.cc"},
{"judge_skips_empty_lists",
 "the transaction checker ignores reads of an empty list",
 "tests/check/mutants_test.cc"},
