#include "host/curl/curl_library.h"

#include <dlfcn.h>
#include <fmt/format.h>

namespace lockstep::host {

Result<CurlLibrary> CurlLibrary::load(const char* file) {
  const auto unusable = [](std::string_view reason) {
    return fail(Errc::not_found,
                fmt::format("this configuration needs libcurl 7.68 or later, which cannot be "
                            "loaded ({}). Install it; the Debian package is libcurl4",
                            reason));
  };
  void* handle = ::dlopen(file, RTLD_NOW | RTLD_LOCAL);
  if (handle == nullptr) return unusable(::dlerror());
  CurlLibrary curl;
#define LOCKSTEP_CURL_FIND(name)                                                     \
  curl.name = reinterpret_cast<decltype(curl.name)>(::dlsym(handle, "curl_" #name)); \
  if (curl.name == nullptr) return unusable(fmt::format("{} lacks curl_" #name, file));
  LOCKSTEP_CURL_FUNCTIONS(LOCKSTEP_CURL_FIND)
#undef LOCKSTEP_CURL_FIND
  if (const CURLcode code = curl.global_init(CURL_GLOBAL_DEFAULT); code != CURLE_OK) {
    return unusable(curl.easy_strerror(code));
  }
  return curl;
}

const Result<CurlLibrary>& CurlLibrary::system() {
  static const auto* const library = new Result<CurlLibrary>(load("libcurl.so.4"));
  return *library;
}

}  // namespace lockstep::host
