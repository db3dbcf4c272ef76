#include "shell/util/kind.h"

#include <gtest/gtest.h>

#include <vector>

namespace lockstep::shell {
namespace THIS_FILE {

TEST(Kind, tells_transactions_and_reads_apart) {
  const std::vector<std::pair<const char*, Kind>> cases = {
      {"BEGIN", Kind::begin},
      {"begin /* x */ immediate -- y\n transaction", Kind::begin},
      {"BEGIN nonsense", Kind::other},
      {"COMMIT", Kind::commit},
      {"end transaction", Kind::commit},
      {"ROLLBACK", Kind::rollback},
      {"ROLLBACK TO a", Kind::rollback_to},
      {"ROLLBACK TRANSACTION TO SAVEPOINT a", Kind::rollback_to},
      {"SELECT 1", Kind::read},
      {"select", Kind::read},
      {"selector", Kind::other},
      {"EXPLAIN DELETE FROM x", Kind::read},
      {"WITH a AS (SELECT 1) DELETE FROM x", Kind::other},
      {"WITH RECURSIVE \"delete\"(i) AS (SELECT ')'), b AS (VALUES(1)) SELECT 1", Kind::read},
      {"with a as (select 1", Kind::other},
      {"PRAGMA foreign_keys=OFF", Kind::foreign_keys_off},
      {"pragma main . foreign_keys ( on )", Kind::foreign_keys_on},
      {"PRAGMA foreign_keys", Kind::other},
      {"PRAGMA foreign_keys=maybe", Kind::other},
      {"PRAGMA foreign_key_list=x", Kind::other},
      {"/*", Kind::other},
  };
  for (const auto& [sql, kind] : cases) EXPECT_EQ(kind_of(sql), kind) << sql;
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
