#include "api/hrana/baton.h"

#include <gtest/gtest.h>

#include <limits>
#include <string>

#include "base/bugs.h"

namespace lockstep::api::hrana {
namespace THIS_FILE {

Baton owned() {
  return {.nonce = {0xfbff'fbff'fbff'fbff, 2},
          .in_transaction = true,
          .owner = Baton::Owner{NodeId{"n2"}, 77, true},
          .state = {.foreign_keys = false,
                    .pragmas = {{"query_only", "1"}, {"recursive_triggers", "ON"}},
                    .counters = {.last_insert_id = -5, .rows_affected = 3},
                    .total_changes = 9}};
}

bool is_accepted(const Baton& baton) {
  return decode_baton(encode_baton(baton, "ann"), "ann").has_value();
}

TEST(HranaBaton, carries_its_owner_and_the_state_of_its_stream) {
  const Baton baton = decode_baton(encode_baton(owned(), "ann"), "ann").value();
  EXPECT_EQ(baton.nonce, owned().nonce);
  EXPECT_TRUE(baton.in_transaction);
  EXPECT_EQ(baton.owner.value().node.value, "n2");
  EXPECT_EQ(baton.owner.value().stream, 77U);
  EXPECT_TRUE(baton.owner.value().has_objects);
  EXPECT_EQ(baton.state.foreign_keys, false);
  EXPECT_EQ(baton.state.pragmas, owned().state.pragmas);
  EXPECT_EQ(baton.state.counters.last_insert_id, -5);
  EXPECT_EQ(baton.state.counters.rows_affected, 3);
  EXPECT_EQ(baton.state.total_changes, 9);
}

// Clients keep batons across an upgrade.
TEST(HranaBaton, format_1_does_not_change) {
  EXPECT_EQ(encode_baton(owned(), "ann"),
            "tAf_7__v_-__7AgAAAAAAAAAAAQIAAABuMk0AAAAAAAAAAQH7_________wMAAAAAAAAACQAAAAAAAAA"
            "CCgAAAHF1ZXJ5X29ubHkBAAAAMRIAAAByZWN1cnNpdmVfdHJpZ2dlcnMCAAAAT048b4lzJY5ZvQ");
}

TEST(HranaBaton, is_safe_in_a_url_and_shows_whether_a_transaction_is_open) {
  const std::string text = encode_baton(owned(), "ann");
  EXPECT_EQ(text.find_first_of("+/="), std::string::npos);
  EXPECT_TRUE(was_issued_in_transaction(text));
  EXPECT_FALSE(was_issued_in_transaction(encode_baton({}, "ann")));
}

TEST(HranaBaton, belongs_to_its_user_also_outside_a_transaction) {
  const auto fits_another_user = [] {
    return decode_baton(encode_baton({}, "ann"), "bob").has_value();
  };
  EXPECT_FALSE(fits_another_user());
  switch_bug_on(bug_named("portable_baton_fits_any_user"));
  EXPECT_TRUE(fits_another_user());
  switch_bug_on(Bug::none);
}

TEST(HranaBaton, is_refused_for_another_user_and_after_any_change) {
  const std::string text = encode_baton(owned(), "ann");
  EXPECT_FALSE(decode_baton(text, "bob"));
  EXPECT_FALSE(decode_baton(text + "A", "ann"));
  EXPECT_FALSE(decode_baton("t0123456789abcdef0123456789abcdef", "ann"));
  for (std::size_t i = 0; i < text.size(); ++i) {
    EXPECT_FALSE(decode_baton(text.substr(0, i), "ann")) << i;
    std::string changed = text;
    changed[i] = changed[i] == 'a' ? 'b' : 'a';
    EXPECT_FALSE(decode_baton(changed, "ann")) << i;
  }
}

TEST(HranaBaton, holds_only_settings_that_a_stream_can_have) {
  const auto with = [](const std::string& name, const std::string& value) {
    return is_accepted({.state = {.pragmas = {{name, value}}}});
  };
  EXPECT_TRUE(with("analysis_limit", std::string(1'024, '1')));
  EXPECT_FALSE(with("analysis_limit", std::string(1'025, '1')));
  EXPECT_FALSE(with("query_only", std::string("1\0", 2)));
  for (const char* name :
       {"writable_schema", "user_version", "foreign_keys", "query_only=1;", "QUERY_ONLY", ""})
    EXPECT_FALSE(with(name, "1")) << name;
}

TEST(HranaBaton, cannot_claim_a_connection_or_an_impossible_transaction) {
  const std::string text = encode_baton({.state = {.has_connection = true}}, "");
  EXPECT_FALSE(decode_baton(text, "").value().state.has_connection);
  EXPECT_TRUE(is_accepted({.in_transaction = true, .loss = Loss::unknown}));
  EXPECT_FALSE(is_accepted({.in_transaction = true}));
  EXPECT_FALSE(is_accepted({.loss = Loss::aborted}));
  EXPECT_FALSE(is_accepted({.in_transaction = true, .loss = static_cast<Loss>(3)}));
}

TEST(HranaBaton, leaves_its_counters_room_to_grow) {
  constexpr std::int64_t kLargest = std::numeric_limits<std::int64_t>::max();
  const std::string text = encode_baton({.state = {.total_changes = kLargest}}, "");
  EXPECT_EQ(decode_baton(text, "").value().state.total_changes, kLargest / 2 + 1);
}

}  // namespace THIS_FILE
}  // namespace lockstep::api::hrana
