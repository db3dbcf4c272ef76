#include "sql/vfs/read_ahead.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "sim/machine/disk/disk.h"

namespace lockstep::sql {
namespace THIS_FILE {

RC_GTEST_PROP(ReadAhead, gives_what_the_file_has, ()) {
  sim::SimDisk disk{Rng(1)};
  const auto file = disk.open("file", env::OpenMode::create).value();
  ReadAhead ahead;
  std::uint64_t at = 0;
  bool goes_back = false;
  for (int step = 0; step < 100; ++step) {
    if (step % 20 == 0) {
      ahead.forget();
      RC_ASSERT(file->write(at, *rc::gen::container<std::string>(200, rc::gen::arbitrary<char>()))
                    .has_value());
    }
    if (*rc::gen::inRange(0, 8) == 1) {
      at = *rc::gen::inRange(0u, 400u);
      goes_back = *rc::gen::arbitrary<bool>();
    }
    std::string got(*rc::gen::inRange(1u, 30u), '?');
    if (goes_back) at -= std::min<std::uint64_t>(at, got.size());
    std::string wanted = got;
    RC_ASSERT(ahead.read(*file, at, got).value() == file->read(at, wanted).value());
    RC_ASSERT(got == wanted);
    if (!goes_back) at += got.size();
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
