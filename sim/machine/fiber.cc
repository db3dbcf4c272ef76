#include "sim/machine/fiber.h"

#include <setjmp.h>
#include <sys/mman.h>
#include <ucontext.h>

#include <utility>
#include <vector>

#include "base/check.h"
#include "sql/limits/meter.h"
#include "sql/statistics/samples.h"
#include "sql/util/nesting.h"
#include "sql/util/vfs_locks.h"

#if defined(__SANITIZE_ADDRESS__)
#define LOCKSTEP_FIBER_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define LOCKSTEP_FIBER_ASAN 1
#endif
#endif
#ifdef LOCKSTEP_FIBER_ASAN
#include <sanitizer/asan_interface.h>
#include <sanitizer/common_interface_defs.h>
#endif

namespace lockstep::sim {
namespace {

// As a thread has. Only what is used takes memory.
constexpr std::size_t kStackBytes = sql::kStackBytes;
constexpr std::size_t kGuardBytes = 4096;

// Stacks of fibers that are gone: a run makes some thousands.
std::vector<char*>& spare_stacks() {
  static std::vector<char*> spare;
  return spare;
}

char* take_stack() {
  std::vector<char*>& spare = spare_stacks();
  if (!spare.empty()) {
    char* const stack = spare.back();
    spare.pop_back();
#ifdef LOCKSTEP_FIBER_ASAN
    __asan_unpoison_memory_region(stack + kGuardBytes, kStackBytes - kGuardBytes);
#endif
    return stack;
  }
  void* const memory = ::mmap(nullptr, kStackBytes, PROT_READ | PROT_WRITE,
                              MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  CHECK(memory != MAP_FAILED);
  CHECK(::mprotect(memory, kGuardBytes, PROT_NONE) == 0);
  return static_cast<char*>(memory);
}

#ifdef LOCKSTEP_FIBER_ASAN
// Where one of both sides goes on. The address sanitizer has to be told which stack is in use.
class Place {
 public:
  void begin_with(void (*function)(), char* stack) {
    CHECK(::getcontext(&context_) == 0);
    context_.uc_stack = {.ss_sp = stack, .ss_flags = 0, .ss_size = kStackBytes};
    context_.uc_link = nullptr;
    ::makecontext(&context_, function, 0);
    stack_ = stack;
    bytes_ = kStackBytes;
  }
  void go_to(Place& other) {
    __sanitizer_start_switch_fiber(&fake_, other.stack_, other.bytes_);
    CHECK(::swapcontext(&context_, &other.context_) == 0);
    arrived_from(other);
  }
  // First of all on a stack that was just entered.
  void arrived_from(Place& other) {
    __sanitizer_finish_switch_fiber(fake_, &other.stack_, &other.bytes_);
  }
  // Frees the fake stack, where the sanitizer keeps a fiber's local variables. It frees one only
  // when the fiber leaves for the last time, so this reports a switch to the fiber and a last one
  // back, without making either.
  void release() {
    void* callers_fake = nullptr;
    const void* callers_stack = nullptr;
    std::size_t callers_bytes = 0;
    __sanitizer_start_switch_fiber(&callers_fake, stack_, bytes_);
    __sanitizer_finish_switch_fiber(fake_, &callers_stack, &callers_bytes);
    __sanitizer_start_switch_fiber(nullptr, callers_stack, callers_bytes);
    __sanitizer_finish_switch_fiber(callers_fake, nullptr, nullptr);
  }

 private:
  ucontext_t context_{};
  const void* stack_ = nullptr;
  std::size_t bytes_ = 0;
  void* fake_ = nullptr;
};
#else
// Where one of both sides goes on. swapcontext() would ask the kernel for the signal mask each
// time, which took a tenth of a run.
class Place {
 public:
  void begin_with(void (*function)(), char* stack) {
    CHECK(::getcontext(&first_) == 0);
    first_.uc_stack = {.ss_sp = stack, .ss_flags = 0, .ss_size = kStackBytes};
    first_.uc_link = nullptr;
    ::makecontext(&first_, function, 0);
    begins_ = true;
  }
  void go_to(Place& other) {
    if (_setjmp(here_) != 0) return;
    if (!std::exchange(other.begins_, false)) _longjmp(other.here_, 1);
    ::setcontext(&other.first_);
    CHECK(false);
  }
  void arrived_from(Place& /*other*/) {}
  void release() {}

 private:
  jmp_buf here_{};
  ucontext_t first_{};
  bool begins_ = false;
};
#endif

}  // namespace

struct Fiber::State {
  Place own;
  Place caller;
  char* stack = nullptr;
  env::Task* work = nullptr;
  Duration wait{};
  sql::Meter* meter = nullptr;  // in force in this fiber
  sql::SampleBuffer* samples = nullptr;
  State* outer = nullptr;  // the fiber that started this one, if any did

  static State* running;

  void enter() {
    outer = std::exchange(running, this);
    sql::Meter* const callers = sql::Meter::exchange_in_force(meter);
    std::swap(samples, sql::SampleBuffer::in_force());
    caller.go_to(own);
    std::swap(samples, sql::SampleBuffer::in_force());
    meter = sql::Meter::exchange_in_force(callers);
    running = outer;
  }
  [[noreturn]] static void loop() {
    State& self = *running;
    self.own.arrived_from(self.caller);
    while (true) {
      (*self.work)();
      self.work = nullptr;
      self.own.go_to(self.caller);
    }
  }
};

Fiber::State* Fiber::State::running = nullptr;

Fiber::Fiber() : state_(std::make_unique<State>()) {
  sql::pause_simulated_lane = &Fiber::pause;
  state_->stack = take_stack();
  state_->own.begin_with(&State::loop, state_->stack);
}

Fiber::~Fiber() {
  CHECK(idle());
  state_->own.release();
  spare_stacks().push_back(state_->stack);
}

void Fiber::start(env::Task& work) {
  CHECK(idle());
  state_->work = &work;
  state_->enter();
}

void Fiber::resume() {
  CHECK(!idle());
  state_->enter();
}

bool Fiber::idle() const {
  return state_->work == nullptr;
}

Duration Fiber::wait() const {
  return state_->wait;
}

bool Fiber::pause(Duration wait) {
  State* const self = State::running;
  if (self == nullptr) return false;
  self->wait = wait;
  self->own.go_to(self->caller);
  return true;
}

}  // namespace lockstep::sim
