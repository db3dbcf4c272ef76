// POST /db/load and /boot: what is taken for a file, and what comes back.
#include "api/text/gzip.h"
#include "base/hash.h"
#include "base/rng.h"
#include "handler_fixture.h"
#include "sql/load_errors.h"
#include "sql/space_errors.h"
#include "wire/staged_file.h"

namespace lockstep::api {
namespace THIS_FILE {

const std::string kFile = std::string("SQLite format 3\0", 16) + std::string(100, 'x');

class Load : public HandlerTest {};

TEST_F(Load, a_file_is_one_command) {
  start(Standing::leader);
  script_.answers.emplace_back(node::Answer{});
  EXPECT_EQ(post("/db/load", kFile).body, R"({"results":[]})");
  const wire::Command& command = script_.commands.back();
  EXPECT_EQ(command.kind, wire::CommandKind::load);
  EXPECT_EQ(wire::load_form(command), wire::LoadForm::file);
  EXPECT_EQ(std::get<wire::BlobBytes>(command.statements.at(0).parameters.at(0).value).bytes,
            kFile);
}

TEST_F(Load, text_is_one_statement_whatever_its_type) {
  start(Standing::leader);
  EXPECT_EQ(post("/db/load", "BEGIN; COMMIT;").body, kOneRow);
  EXPECT_EQ(wire::load_form(script_.commands.back()), wire::LoadForm::script);
  EXPECT_EQ(wire::content_of_load(script_.commands.back()), "BEGIN; COMMIT;");
  EXPECT_TRUE(script_.commands.back().no_parse) << "RETURNING would answer rows";
}

TEST_F(Load, says_why_it_failed) {
  start(Standing::leader);
  node::Answer refused;
  refused.result.error = "cannot load the file: it is odd";
  script_.answers.emplace_back(refused);
  const Response response = post("/db/load", kFile);
  EXPECT_EQ(response.status, 500u);
  EXPECT_EQ(response.body, "cannot load the file: it is odd\n");
}

// A longer file than the handler takes as one entry, in bytes that do not shrink.
std::string long_file() {
  std::string file = kFile;
  file[16] = 16;  // pages of 4096 bytes
  file[17] = file[20] = 0;
  file.replace(56, 4, std::string("\0\0\0\1", 4));
  Rng rng(1);
  while (file.size() < 3'500) file.push_back(static_cast<char>(rng.below(256)));
  return file;
}

std::string piece_of(const wire::Command& command) {
  const auto piece = std::get<wire::StagedPiece>(wire::staged_step(command).value());
  std::string room;
  return std::string(wire::unpack(piece, room).value());
}

TEST_F(Load, a_long_file_is_many_commands) {
  start(Standing::leader);
  for (int i = 0; i < 5; ++i) script_.answers.emplace_back(node::Answer{});
  EXPECT_EQ(post("/db/load", long_file()).body, R"({"results":[]})");
  ASSERT_EQ(script_.commands.size(), 5u);
  std::string sent;
  std::uint64_t hash = 0;
  for (std::size_t i = 0; i < 4; ++i) {
    sent += piece_of(script_.commands[i]);
    hash = hash64(piece_of(script_.commands[i]), hash);
  }
  EXPECT_EQ(sent, long_file());
  const auto last = std::get<wire::StagedFile>(wire::staged_step(script_.commands[4]).value());
  EXPECT_EQ(last.bytes, sent.size());
  EXPECT_EQ(last.hash, hash);
}

std::string gzipped(std::string_view bytes) {
  std::string out;
  GzipWriter writer;
  writer.append(out, bytes);
  writer.finish(out);
  return out;
}

TEST_F(Load, a_gzipped_file_is_sent_decompressed) {
  const std::string file = long_file();
  for (const char* path : {"/db/load", "/boot"}) {
    start(Standing::leader);
    script_.commands.clear();
    for (int i = 0; i < 5; ++i) script_.answers.emplace_back(node::Answer{});
    EXPECT_EQ(post(path, gzipped(file.substr(0, 50)) + gzipped(file.substr(50))).status, 200u);
    ASSERT_EQ(script_.commands.size(), 5u);
    std::string sent;
    for (std::size_t i = 0; i < 4; ++i) sent += piece_of(script_.commands[i]);
    EXPECT_EQ(sent, file);
    EXPECT_EQ(wire::load_form(script_.commands[4]), wire::LoadForm::file);
  }
}

TEST_F(Load, truncated_gzip_data_is_refused) {
  start(Standing::leader);
  for (const std::string& content : {long_file(), std::string("CREATE TABLE t(v);")}) {
    for (int i = 0; i < 5; ++i) script_.answers.emplace_back(node::Answer{});
    const std::string whole = gzipped(content);
    const Response response = post("/db/load", whole.substr(0, whole.size() - 4));
    EXPECT_EQ(response.status, 400u);
    EXPECT_TRUE(response.body.contains("gzip data is truncated")) << response.body;
  }
  for (const wire::Command& command : script_.commands)
    EXPECT_FALSE(std::holds_alternative<wire::StagedFile>(wire::staged_step(command).value()));
}

TEST_F(Load, gzipped_text_is_executed) {
  start(Standing::leader);
  script_.answers.emplace_back(node::Answer{});
  EXPECT_EQ(post("/db/load", gzipped("DROP TABLE t;")).body, kOneRow);
  EXPECT_EQ(piece_of(script_.commands.front()), "DROP TABLE t;");
  EXPECT_EQ(wire::load_form(script_.commands.back()), wire::LoadForm::script);
}

TEST_F(Load, text_that_the_leader_refuses_is_a_bad_request) {
  start(Standing::leader);
  node::Answer refused;
  refused.result = sql::load_error(std::string(sql::kTextRefused) + "no such table: u");
  script_.answers.emplace_back(refused);
  const Response failed = post("/db/load?replace", "INSERT INTO u VALUES(1);");
  EXPECT_EQ(failed.status, 400u);
  EXPECT_EQ(failed.body, "no such table: u\n");
  EXPECT_EQ(wire::load_form(script_.commands.back()), wire::LoadForm::replacing_script);
}

TEST_F(Load, a_cancelled_load_is_not_tried_again) {
  start(Standing::leader);
  for (int i = 0; i < 4; ++i) script_.answers.emplace_back(node::Answer{});
  script_.answers.emplace_back(fail(Errc::invalid, "cancelled"));
  EXPECT_EQ(post("/db/load", long_file()).body, "cancelled\n");
  EXPECT_TRUE(
      std::holds_alternative<wire::StagedDrop>(wire::staged_step(script_.commands.at(5)).value()));
}

// A piece may be lost, or be there without anybody saying so, and so may the last word.
TEST_F(Load, what_gets_lost_of_a_long_file_is_sent_again) {
  start(Standing::leader);
  script_.answers = {node::Answer{}, fail(Errc::unknown, "lost")};
  for (int i = 0; i < 3; ++i) script_.answers.emplace_back(node::Answer{});
  script_.answers.emplace_back(fail(Errc::timeout, "slow"));
  script_.answers.emplace_back(node::Answer{});
  EXPECT_EQ(post("/db/load", long_file()).body, R"({"results":[]})");
  EXPECT_EQ(piece_of(script_.commands[1]), piece_of(script_.commands[2]));
  EXPECT_EQ(script_.commands.back().key, script_.commands[script_.commands.size() - 2].key);
}

// That refusal stores no key and leaves the upload, so a delayed first attempt could still load it.
TEST_F(Load, a_lack_of_room_for_the_key_does_not_settle_an_earlier_attempt) {
  start(Standing::leader);
  for (int i = 0; i < 4; ++i) script_.answers.emplace_back(node::Answer{});
  script_.answers.emplace_back(fail(Errc::unknown, "lost"));
  node::Answer refused;
  refused.result = sql::load_error(sql::outcome_cannot_be_stored());
  script_.answers.emplace_back(refused);
  script_.answers.emplace_back(node::Answer{});
  const Response response = post("/db/load", long_file());
  EXPECT_EQ(header_of(response, "X-Lockstep-Outcome"), "unknown") << response.body;
  EXPECT_TRUE(response.body.contains("the disks were too full")) << response.body;
  EXPECT_TRUE(response.body.contains("may or may not take effect")) << response.body;
}

TEST_F(Load, a_long_file_that_is_refused_is_dropped) {
  start(Standing::leader);
  node::Answer refused;
  refused.result = sql::load_error(sql::kTooManyUploads);
  script_.answers = {refused, node::Answer{}};
  const Response response = post("/db/load", long_file());
  EXPECT_EQ(response.status, 503u);
  EXPECT_EQ(response.body, refused.result.error + "\n");
  EXPECT_TRUE(
      std::holds_alternative<wire::StagedDrop>(wire::staged_step(script_.commands.back()).value()));
}

// Which may happen to many at once: none of them is to fill the log.
TEST_F(Load, a_long_file_costs_a_page_where_another_is_coming) {
  staged_piece_bytes_ = 1u << 20;
  start(Standing::leader);
  node::Answer refused;
  refused.result = sql::load_error(sql::kTooManyUploads);
  script_.answers = {refused, node::Answer{}};
  std::string file = long_file();
  file.resize(3u << 20);
  EXPECT_EQ(post("/db/load", file).status, 503u);
  ASSERT_EQ(script_.commands.size(), 2u);
  EXPECT_EQ(piece_of(script_.commands[0]).size(), 4096u);
}

TEST_F(Load, a_follower_passes_pieces_on) {
  start(Standing::follower);
  wire::ForwardReply refused;
  refused.status = 400;
  for (int i = 0; i < 1'000; ++i) reply_once(refused);
  EXPECT_EQ(post("/db/load", long_file()).status, 503u);
  EXPECT_EQ(script_.calls.front(), "forward POST /db/queue");
}

TEST_F(Load, a_follower_passes_it_on) {
  start(Standing::follower);
  reply_once(done_elsewhere());
  EXPECT_EQ(post("/db/load", kFile).body, "{}");
  EXPECT_EQ(script_.calls, Strings{"forward POST /db/load"});
}

TEST_F(Load, boot_takes_files_only_and_is_passed_on_by_nobody) {
  start(Standing::leader);
  EXPECT_EQ(post("/boot", "short").status, 503u);
  EXPECT_EQ(post("/boot", std::string(200, 'x')).body, "invalid SQLite data\n");
  script_.answers.emplace_back(node::Answer{});
  const Response booted = post("/boot", kFile);
  EXPECT_EQ(booted.status, 200u);
  EXPECT_EQ(booted.body, "");
  start(Standing::follower);
  EXPECT_EQ(post("/boot", kFile).body, "not leader\n");
}

}  // namespace THIS_FILE
}  // namespace lockstep::api
