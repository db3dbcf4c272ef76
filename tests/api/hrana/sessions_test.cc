#include "api/hrana/sessions.h"

#include <gtest/gtest.h>

#include "base/rng.h"

namespace lockstep::api::hrana {
namespace THIS_FILE {

class HranaSessions : public testing::Test {
 protected:
  Baton issue(node::StreamId stream) {
    const Baton baton{.owner = Baton::Owner{NodeId{"n1"}, stream, true}};
    return decode_baton(sessions_.issue(baton, "ann"), "ann").value();
  }
  Baton open(node::StreamId stream) {
    sessions_.add(stream, "ann");
    return issue(stream);
  }
  // Returns the code of the failure, or "".
  std::string_view resolve(node::StreamId stream, std::vector<Operation> operations) {
    last_ = {.operations = std::move(operations), .uses_stored_sql = true};
    const auto resolved = sessions_.resolve_stored_sql(stream, last_);
    return resolved ? "" : resolved.error().code.name;
  }
  static Operation store(std::int32_t id, std::string text) {
    return {.kind = Operation::Kind::store_sql,
            .sql = {id, std::make_shared<const std::string>(std::move(text))}};
  }
  static Operation use(std::int32_t id) { return {.kind = Operation::Kind::sequence, .sql = {id}}; }
  static Operation drop(std::int32_t id) {
    return {.kind = Operation::Kind::close_sql, .sql = {id}};
  }

  Sessions sessions_{[rng = Rng(1)]() mutable { return rng.next(); }};
  Pipeline last_;
};

TEST_F(HranaSessions, a_baton_is_valid_once_and_for_its_user) {
  const Baton first = open(7);
  EXPECT_EQ(sessions_.stream_of(first, "ann"), 7U);
  EXPECT_EQ(sessions_.find_spent(first, "ann"), nullptr);
  EXPECT_FALSE(sessions_.stream_of(first, "bob"));
  EXPECT_FALSE(sessions_.stream_of({.owner = first.owner}, "ann"));
  sessions_.use_baton(7, first, false);
  EXPECT_FALSE(sessions_.stream_of(first, "ann"));
  EXPECT_TRUE(sessions_.was_last_used(7, first));
  sessions_.use_baton(7, issue(7), true);
  EXPECT_FALSE(sessions_.was_last_used(7, first));
  ASSERT_NE(sessions_.find_spent(first, "ann"), nullptr);
  EXPECT_TRUE(sessions_.find_spent(first, "ann")->was_used);
  EXPECT_FALSE(sessions_.find_spent(first, "ann")->is_ended);
}

TEST_F(HranaSessions, a_portable_baton_is_reported_again_after_each_use) {
  const Baton baton{.nonce = sessions_.draw_nonce()};
  for (node::StreamId stream = 1; stream <= 2; ++stream) {
    sessions_.add(stream, "ann");
    sessions_.use_baton(stream, baton, false);
    sessions_.remove(stream, "done");
    ASSERT_NE(sessions_.find_spent(baton, "ann"), nullptr);
    EXPECT_FALSE(sessions_.find_spent(baton, "ann")->is_reported);
    sessions_.give_back(baton, "ann");
    EXPECT_TRUE(sessions_.find_spent(baton, "ann")->is_reported);
  }
}

TEST_F(HranaSessions, only_the_newest_empty_commits_are_kept) {
  const auto id = [](std::uint64_t n) { return EmptyCommits::Id({.nonce = {.low = n}}, {"k"}); };
  EmptyCommits& commits = sessions_.empty_commits();
  for (std::uint64_t n = 0; n <= EmptyCommits::kSuccessesMax; ++n) {
    commits.begin(id(n), {});
    commits.end(id(n), node::StoredResponse{std::to_string(n)});
  }
  EXPECT_FALSE(commits.success_of(id(0)));
  EXPECT_EQ(commits.success_of(id(1)).value().bytes, "1");
  EXPECT_FALSE(commits.running_since(id(1)));
}

TEST_F(HranaSessions, only_the_newest_spent_batons_are_kept_and_only_for_their_user) {
  const Baton baton = open(1);
  sessions_.remove(1, "idle", Reason::idle);
  EXPECT_FALSE(sessions_.stream_of(baton, "ann"));
  EXPECT_EQ(sessions_.find_spent(baton, "bob"), nullptr);
  sessions_.add(2, "ann");
  for (std::size_t i = 1; i < kSpentBatonsMax(); ++i)
    sessions_.use_baton(2, {.nonce = sessions_.draw_nonce()}, false);
  ASSERT_NE(sessions_.find_spent(baton, "ann"), nullptr);
  EXPECT_EQ(sessions_.find_spent(baton, "ann")->reason, Reason::idle);
  EXPECT_FALSE(sessions_.find_spent(baton, "ann")->was_used);
  sessions_.use_baton(2, {.nonce = sessions_.draw_nonce()}, false);
  EXPECT_EQ(sessions_.find_spent(baton, "ann"), nullptr);
}

TEST_F(HranaSessions, an_id_has_the_text_of_its_place_in_the_pipeline) {
  open(1);
  ASSERT_EQ(resolve(1, {store(5, "A"), use(5), drop(5), drop(6), store(5, "B"), use(5)}), "");
  EXPECT_EQ(*last_.operations[1].sql.text, "A");
  EXPECT_EQ(*last_.operations[5].sql.text, "B");
}

TEST_F(HranaSessions, a_refused_pipeline_stores_and_frees_nothing) {
  open(1);
  ASSERT_EQ(resolve(1, {store(5, "A")}), "");
  EXPECT_EQ(resolve(1, {store(6, "B"), store(5, "C")}), "INVALID_REQUEST");
  EXPECT_EQ(resolve(1, {drop(5), use(6)}), "INVALID_REQUEST");
  EXPECT_EQ(resolve(1, {use(5)}), "");
}

TEST_F(HranaSessions, stored_sql_is_bounded_for_each_stream_and_for_all) {
  std::vector<Operation> many;
  for (std::int32_t id = 0; std::cmp_less(id, kStoredTextsMax()); ++id)
    many.push_back(store(id, "A"));
  open(100);
  EXPECT_EQ(resolve(100, many), "");
  EXPECT_EQ(resolve(100, {store(-1, "A")}), "REQUEST_TOO_LARGE");
  sessions_.remove(100, "closed");

  const Operation large = store(1, std::string(kStoredBytesMax() - 1'000, ' '));
  const node::StreamId fitting = kAllStoredBytesMax() / kStoredBytesMax();
  for (node::StreamId stream = 0; stream <= fitting; ++stream) {
    open(stream);
    EXPECT_EQ(resolve(stream, {large}), stream < fitting ? "" : "UNAVAILABLE");
  }
  EXPECT_EQ(resolve(0, {store(2, std::string(1'000, ' '))}), "REQUEST_TOO_LARGE");
  sessions_.remove(0, "closed");
  EXPECT_EQ(resolve(fitting, {large}), "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::api::hrana
