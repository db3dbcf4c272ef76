#include "api/request/audit.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "api/request/access.h"
#include "api/request/routes.h"

namespace lockstep::api {
namespace {

struct RecordedAudit final : Audit {
  void note(AuditEvent event) override { events.push_back(std::move(event)); }
  std::vector<AuditEvent> events;
};

TEST(Audit, a_wrong_method_does_not_hide_a_refused_login) {
  const Request request{
      .method = "PUT",
      .target = "/db/backup",
      .headers = {{"authorization", authorization_of({.user = "ops", .password = "guess"})}},
      .body = {}};
  RecordedAudit audit;
  note_client(&audit, *find_route("/db/backup"), request, true);
  EXPECT_TRUE(audit.events.empty());  // The response is 405, and no backup was made.

  note_client(&audit, *find_route("/db/backup"), request, false);
  ASSERT_EQ(audit.events.size(), 1U);
  EXPECT_EQ(audit.events[0].kind, "login");
  EXPECT_EQ(audit.events[0].user, "ops");
  EXPECT_EQ(audit.events[0].what, "PUT /db/backup");
  EXPECT_FALSE(audit.events[0].allowed);
}

}  // namespace
}  // namespace lockstep::api
