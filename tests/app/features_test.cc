// The feed and the webhook of a session, in virtual time alone.
#include "sim/apptest/app/features.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "sim/apptest/app/features/start_database.h"
#include "sim/apptest/app/session.h"

namespace lockstep::sim {
namespace THIS_FILE {

SessionOptions with_changes(bool has_webhook) {
  SessionOptions options{.addresses = {"a:1", "b:1", "c:1"}};
  auto changes = std::make_shared<api::ChangeService>();
  changes->capture->has_webhook = has_webhook;
  options.features.changes = changes;
  options.features.database = StartDatabase::from_dump("CREATE TABLE t (v);").value();
  if (has_webhook) options.features.webhook_url = "http://localhost/";
  return options;
}

// Returns the request's ID once it has a response, or has lost it.
std::uint64_t ask(Session& session, std::string target, std::string body = "") {
  const api::Request request{.method = body.empty() ? "GET" : "POST",
                             .target = std::move(target),
                             .headers = {},
                             .body = std::move(body)};
  const std::uint64_t id =
      session.submit(session.describe(0, request), request, [](const auto&, const auto&) {});
  while (session.has_open_requests()) session.step(seconds(1));
  return id;
}

void insert(Session& session, const std::string& value) {
  ask(session, "/db/execute", "[\"INSERT INTO t VALUES (" + value + ")\"]");
}

// Lets time pass as the server's loop does, until the webhook gets a batch. Empty: it gets none.
std::string next_batch(Session& session) {
  for (;; session.step(milliseconds(10))) {
    if (const auto body = session.features().webhook().begin()) return *body;
    if (!session.features().has_backlog()) return "";
  }
}

TEST(Features, a_feed_is_no_open_request_and_its_backlog_ends_with_the_change_delivered) {
  Session session(with_changes(false));
  const std::uint64_t feed = ask(session, "/db/changes");
  ASSERT_TRUE(session.features().feeds().contains(feed));
  insert(session, "'first'");
  const TimePoint written = session.world().now();
  while (session.features().has_backlog()) session.step(milliseconds(10));
  EXPECT_LT(session.world().now() - written, milliseconds(500));
  EXPECT_TRUE(session.features().feeds().take(feed).bytes.contains("first"));
  session.disconnect(feed);
  EXPECT_FALSE(session.features().is_watched());
}

TEST(Features, a_feed_that_is_not_read_pauses_and_loses_nothing) {
  Session session(with_changes(false));
  const std::uint64_t feed = ask(session, "/db/changes");
  for (int i = 0; i < 16; ++i) insert(session, "zeroblob(200000)");
  insert(session, "'last'");
  session.advance(seconds(1));
  std::string bytes = session.features().feeds().take(feed).bytes;
  EXPECT_LT(bytes.size(), 3U << 20U);
  for (int i = 0; i < 10; ++i) {
    session.advance(seconds(1));
    bytes += session.features().feeds().take(feed).bytes;
  }
  EXPECT_GT(bytes.size(), 16U * 200'000 * 4 / 3);
  EXPECT_TRUE(bytes.contains("last"));
}

TEST(Features, a_lost_response_makes_the_webhook_get_a_duplicate) {
  Session session(with_changes(true));
  session.arm(AppFault{.kind = AppFaultKind::lose_response});
  insert(session, "'once'");
  const std::string batch = next_batch(session);
  ASSERT_TRUE(batch.contains("once")) << batch;
  session.finish_webhook({.http_status = 200});
  EXPECT_FALSE(session.features().duplicate());
  EXPECT_EQ(next_batch(session), batch);
  session.finish_webhook({.http_status = 200});
  EXPECT_TRUE(session.features().duplicate());
  EXPECT_EQ(next_batch(session), "");
}

TEST(Features, an_unreachable_webhook_is_retried_in_real_time) {
  Session session(with_changes(true));
  insert(session, "1");
  ASSERT_NE(next_batch(session), "");
  session.finish_webhook({.error = "connection refused"});
  EXPECT_TRUE(session.paces_background());
  ASSERT_NE(next_batch(session), "");
  session.finish_webhook({.http_status = 200});
  EXPECT_FALSE(session.paces_background());
  EXPECT_FALSE(session.features().duplicate());
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
