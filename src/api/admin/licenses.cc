#include "api/admin/licenses.h"

#include "api/request/replies.h"

namespace lockstep::api {

void serve_licenses(Context&, ExchangePtr exchange) {
  exchange->responder.answer(text_response(200, kLicenses));
}

}  // namespace lockstep::api
