// Protection against cross-site request forgery. After a user has signed in to the web console, the
// browser adds the password to every request for this node, also to one that another site's page
// sends. Such a page can send a POST without a CORS preflight only with the media type of a form.
#pragma once

#include <string_view>

#include "api/http/message.h"

namespace lockstep::api {

// The HTTP server adds this header, with the value of Origin, if is_foreign_origin() holds.
inline constexpr std::string_view kForeignOriginHeader = "lockstep-foreign-origin";

// Whether a browser sent the request for a page of another origin. The arguments are the headers
// Origin, Sec-Fetch-Site and Host, each empty if absent. Browsers send Sec-Fetch-Site only to HTTPS
// and loopback addresses. It is preferred because a proxy may rewrite Host.
bool is_foreign_origin(std::string_view origin, std::string_view fetch_site, std::string_view host);

// Whether `request` is a POST with credentials that a foreign page could send without a preflight,
// and `allowed_origin` (-http-allow-origin) does not cover that page.
bool may_be_forged(const Request& request, std::string_view allowed_origin);

}  // namespace lockstep::api
