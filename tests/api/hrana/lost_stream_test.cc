#include "api/hrana/lost_stream.h"

#include <gtest/gtest.h>

#include "api/hrana/commit_analysis.h"
#include "tests/api/hrana/requests.h"

namespace lockstep::api::hrana {
namespace THIS_FILE {

using namespace requests;

class HranaLostStream : public testing::Test {
 protected:
  // Returns the first letter of each error's code, such as "TO" for TRANSACTION_ABORTED followed by
  // OUTCOME_UNKNOWN.
  std::string errors_of(std::initializer_list<std::string> all, const LostStream& lost = {}) {
    RefusedPipeline refused = refuse_pipeline(pipeline(all), baton_, lost);
    next_ = refused.next;
    body_ = refused.body.take("");
    constexpr std::string_view kCode = R"("code":")";
    std::string letters;
    for (auto at = body_.find(kCode); at != std::string::npos; at = body_.find(kCode, at + 1))
      letters += body_[at + kCode.size()];
    return letters;
  }

  Baton baton_{.in_transaction = true,
               .owner = Baton::Owner{NodeId{"n2"}, 7, false},
               .state = {.pragmas = {{"defer_foreign_keys", "1"}, {"recursive_triggers", "1"}}}};
  std::optional<Baton> next_;
  std::string body_;
};

TEST_F(HranaLostStream, the_transaction_stays_lost_until_its_client_ends_it) {
  EXPECT_EQ(errors_of({execute("DELETE FROM t"), of_type("get_autocommit")}), "T");
  EXPECT_TRUE(body_.contains(R"("is_autocommit":false)"));
  EXPECT_TRUE(next_.value().in_transaction);
  EXPECT_EQ(next_.value().loss, Loss::aborted);
  EXPECT_FALSE(next_.value().owner);
  EXPECT_EQ(next_.value().state.pragmas.size(), 1U);
  EXPECT_EQ(errors_of({execute("BEGIN")}), "T");
  EXPECT_TRUE(next_.value().in_transaction);
  for (const std::string& rollback : {execute("ROLLBACK"), sequence("rollback;")}) {
    errors_of({rollback});
    EXPECT_TRUE(body_.contains(R"("type":"ok")")) << body_;
    EXPECT_FALSE(next_.value().in_transaction);
  }
}

TEST_F(HranaLostStream, a_commit_is_unknown_unless_the_owner_vouches_for_it) {
  EXPECT_EQ(errors_of({execute("COMMIT")}), "O");
  EXPECT_FALSE(next_.value().in_transaction);
  EXPECT_EQ(errors_of({execute("COMMIT")}, {.cause = "", .is_unused = true}), "T");
  EXPECT_EQ(errors_of({execute("RELEASE s")}), "O");
  EXPECT_EQ(next_.value().loss, Loss::unknown);
}

TEST_F(HranaLostStream, only_a_lookup_settles_a_keyed_request_whose_owner_is_silent) {
  const auto told = [](Response response) {
    return unknown_unless_settled(std::move(response), "node n2 does not respond");
  };
  for (const Code code : {kBusy, kUnavailable, kTransactionAborted, Code{"SQLITE_FULL", 400}})
    EXPECT_TRUE(told(error_response(failure(code, ""))).body.contains("OUTCOME_UNKNOWN"))
        << code.name;
  EXPECT_EQ(told({.status = 503, .headers = {}, .body = "leader not found"}).status, 500U);
  for (const Code code : {kStreamExpired, kAlreadyCommitted, kKeyReused})
    EXPECT_EQ(told(error_response(failure(code, ""))).status, code.status);
  EXPECT_EQ(told(json_response(200, "{}")).body, "{}");
}

TEST_F(HranaLostStream, nothing_runs_after_the_end_of_the_transaction) {
  EXPECT_EQ(errors_of({execute("ROLLBACK"), execute("DELETE FROM t"), of_type("close")}), "O");
  EXPECT_FALSE(next_);
}

TEST_F(HranaLostStream, conditions_decide_which_steps_are_refused) {
  const LostStream unused{.cause = "", .is_unused = true};
  EXPECT_EQ(errors_of({batch({step("DELETE FROM t"), step("COMMIT", ok(0)),
                              step("ROLLBACK", negation(ok(1)))})},
                      unused),
            "T");
  EXPECT_FALSE(next_.value().in_transaction);
  EXPECT_EQ(errors_of({batch({step("DELETE FROM t"), step("COMMIT", ok(0))})}, unused), "T");
  EXPECT_TRUE(next_.value().in_transaction);
}

TEST_F(HranaLostStream, a_conditional_commit_that_may_have_run_is_unknown) {
  EXPECT_EQ(errors_of({batch({step("DELETE FROM t"), step("COMMIT", ok(0)),
                              step("ROLLBACK", negation(ok(1)))})}),
            "OOO");
  EXPECT_FALSE(next_.value().in_transaction);
  // The client may take its transaction for open, so later statements must not commit.
  EXPECT_EQ(errors_of({batch({step("DELETE FROM t"), step("COMMIT", ok(0))})}), "OO");
  EXPECT_EQ(next_.value().loss, Loss::unknown);
}

// Seed 17989008889 of release 0.6.0 reported the second step as skipped.
TEST_F(HranaLostStream, no_step_that_may_have_committed_by_itself_is_skipped) {
  baton_ = {.owner = Baton::Owner{NodeId{"n2"}, 7, true}};
  const std::string steps = batch({step("DELETE FROM t"), step("DELETE FROM u", ok(0)),
                                   step("DELETE FROM v", negation(of_type("is_autocommit")))});
  EXPECT_EQ(errors_of({steps}), "OOO");
  Pipeline cursor = pipeline({steps});
  cursor.endpoint = Endpoint::cursor;
  const std::string entries = refuse_pipeline(cursor, baton_, {}).body.take("");
  EXPECT_TRUE(entries.contains(R"("type":"step_error","step":1)")) << entries;
}

TEST_F(HranaLostStream, a_client_that_has_ended_its_transaction_gets_one_more_error) {
  EXPECT_EQ(errors_of({execute("DELETE FROM t")}, {.cause = "", .is_ended = true}), "T");
  EXPECT_FALSE(next_.value().in_transaction);
}

TEST_F(HranaLostStream, lost_objects_are_named) {
  baton_ = {.owner = Baton::Owner{NodeId{"n2"}, 7, true}};
  EXPECT_EQ(errors_of({execute("SELECT * FROM scratch")}), "T");
  EXPECT_TRUE(body_.contains("TEMP objects and stored SQL"));
  EXPECT_EQ(errors_of({R"({"type":"execute","stmt":{"sql_id":1}})"}), "O");
  EXPECT_FALSE(next_.value().in_transaction);
}

TEST(HranaEndsTransaction, only_the_last_statement_or_a_close_counts) {
  EXPECT_TRUE(ends_transaction(pipeline({execute("END"), of_type("get_autocommit")})));
  EXPECT_TRUE(ends_transaction(pipeline({batch({step("A"), step("ROLLBACK")})})));
  EXPECT_TRUE(ends_transaction(pipeline({execute("A"), of_type("close")})));
  EXPECT_FALSE(ends_transaction(pipeline({execute("COMMIT"), execute("BEGIN")})));
  EXPECT_FALSE(ends_transaction(pipeline({execute("ROLLBACK TO s")})));
  EXPECT_FALSE(ends_transaction(pipeline({R"({"type":"describe","sql":"COMMIT"})"})));
}

}  // namespace THIS_FILE
}  // namespace lockstep::api::hrana
