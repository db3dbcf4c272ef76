#include "client/process_id.h"

#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

namespace lockstep::client {
namespace THIS_FILE {

// _Fork() runs none of the handlers of pthread_atfork().
TEST(CurrentProcess, changes_in_a_child_however_that_was_forked) {
  for (const auto make_child : {::fork, ::_Fork}) {
    ASSERT_EQ(current_process(), ::getpid());
    const pid_t child = make_child();
    if (child == 0) ::_exit(current_process() == ::getpid() ? 0 : 1);
    int status = -1;
    ASSERT_EQ(::waitpid(child, &status, 0), child);
    EXPECT_EQ(status, 0);
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::client
