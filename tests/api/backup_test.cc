// GET /db/backup: which copy is asked for, and how it goes out.
#include "handler_fixture.h"

namespace lockstep::api {
namespace THIS_FILE {

node::Answer pieces(const std::vector<std::string>& bytes) {
  sql::Rows rows{.columns = {{.name = "piece", .type = "blob"}}};
  for (const std::string& piece : bytes) rows.cells.emplace_back(sql::Bytes{piece});
  node::Answer answer;
  answer.result.statements.push_back({.outcome = std::move(rows), .time = {}});
  return answer;
}

node::Answer failure(std::string text) {
  node::Answer answer;
  answer.result.statements.push_back(sql::error_result(std::move(text), true));
  return answer;
}

class BackupPage : public HandlerTest {};

TEST_F(BackupPage, says_which_form_is_wanted) {
  start(Standing::follower);
  const std::pair<const char*, const char*> forms[] = {{"", "wal"},
                                                       {"?fmt=odd", "wal"},
                                                       {"?fmt=Delete", "delete"},
                                                       {"?fmt=sql", "sql"},
                                                       {"?vacuum", "vacuum"},
                                                       {"?plain", "plain"},
                                                       {"?plain&fmt=delete", "plain"},
                                                       {"?plain&fmt=sql", "sql"}};
  for (const auto& [query, form] : forms) {
    script_.answers.emplace_back(pieces({"ab", "c"}));
    const Response response = get(std::string("/db/backup") + query);
    EXPECT_EQ(response.status, 200u);
    EXPECT_EQ(response.body, "abc");
    EXPECT_EQ(script_.calls.back(), "read linearizable 30000");
    EXPECT_EQ(script_.commands.back().statements.at(0).sql, form);
    EXPECT_EQ(header_of(response, "Content-Type"),
              std::string(form) == "sql" ? "application/sql" : "application/octet-stream");
  }
  script_.answers.emplace_back(pieces({}));
  get("/db/backup?fmt=sql&noleader&tables=a,%20b,,");
  EXPECT_EQ(script_.calls.back(), "read none");
  const auto& tables = script_.commands.back().statements.at(0).parameters;
  ASSERT_EQ(tables.size(), 2u);
  EXPECT_EQ(std::get<std::string_view>(tables[1].value), "b");
}

TEST_F(BackupPage, compresses) {
  start(Standing::leader);
  script_.parts.push_back(pieces({"ab"}).result);
  script_.answers.emplace_back(pieces({"c"}));
  const Response response = get("/db/backup?fmt=sql&compress");
  EXPECT_EQ(response.body.substr(0, 2), "\x1f\x8b");
  EXPECT_EQ(response.body.substr(response.body.size() - 4), std::string("\3\0\0\0", 4));
  EXPECT_EQ(header_of(response, "Content-Type"), "application/octet-stream");
}

TEST_F(BackupPage, is_remembered_by_the_status_page_once_it_was_given) {
  start(Standing::leader);
  script_.answers.emplace_back(failure("no such table: t"));
  EXPECT_EQ(get("/db/backup?fmt=sql&tables=t").status, 400u);
  EXPECT_EQ(get("/status").body.find("last_backup_time"), std::string::npos);
  script_.answers.emplace_back(pieces({"ab"}));
  EXPECT_EQ(get("/db/backup").status, 200u);
  EXPECT_NE(get("/status").body.find(R"("last_backup_time":"2023-11-14T22:13:20Z")"),
            std::string::npos);
}

TEST_F(BackupPage, says_why_there_is_none) {
  start(Standing::leader);
  EXPECT_EQ(get("/db/backup?fmt=sql&vacuum").body, "invalid backup format\n");
  script_.answers.emplace_back(failure("no such table: t"));
  EXPECT_EQ(get("/db/backup?fmt=sql&tables=t").status, 400u);
  script_.answers.emplace_back(failure("read interrupted"));
  EXPECT_EQ(get("/db/backup").status, 500u);
  script_.answers.emplace_back(fail(Errc::busy, "too many reads are waiting"));
  EXPECT_EQ(get("/db/backup").status, 503u);
}

TEST_F(BackupPage, reports_an_error_that_arrives_with_a_piece) {
  start(Standing::leader);
  script_.parts.push_back(failure("no such table: t").result);
  script_.answers.emplace_back(node::Answer{});
  EXPECT_EQ(get("/db/backup?fmt=sql&tables=t").status, 400u);
}

TEST_F(BackupPage, redirects_if_asked_to) {
  start(Standing::follower);
  const Response response = get("/db/backup?redirect");
  EXPECT_EQ(response.status, 301u);
  EXPECT_EQ(header_of(response, "Location"), "http://h2:4001/db/backup?redirect");
  EXPECT_TRUE(script_.calls.empty());
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
