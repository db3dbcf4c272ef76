// The functions of libcurl that Lockstep calls. The library is loaded at run time, and only when a
// configuration needs it, so that the statically linked server starts on systems without it.
#pragma once

#include <curl/curl.h>

#include "base/result.h"

namespace lockstep::host {

// clang-format off
#define LOCKSTEP_CURL_FUNCTIONS(X)                                                           \
  X(global_init) X(free) X(slist_append) X(slist_free_all)                                   \
  X(easy_init) X(easy_cleanup) X(easy_reset) X(easy_setopt) X(easy_getinfo) X(easy_strerror) \
  X(multi_init) X(multi_cleanup) X(multi_add_handle) X(multi_remove_handle) X(multi_perform) \
  X(multi_poll) X(multi_wakeup) X(multi_info_read) X(multi_strerror)                         \
  X(url) X(url_cleanup) X(url_set) X(url_get)
// clang-format on

struct CurlLibrary {
#define LOCKSTEP_CURL_MEMBER(name) decltype(&::curl_##name) name = nullptr;
  LOCKSTEP_CURL_FUNCTIONS(LOCKSTEP_CURL_MEMBER)
#undef LOCKSTEP_CURL_MEMBER

  // Loads and initialises the shared library `file`, which then stays loaded.
  static Result<CurlLibrary> load(const char* file);
  // Returns the process's libcurl.so.4, which the first call loads. Any thread.
  static const Result<CurlLibrary>& system();
};

}  // namespace lockstep::host
