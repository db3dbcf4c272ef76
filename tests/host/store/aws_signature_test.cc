// The expected signatures are those of the four examples in the Amazon S3 API Reference, "Signature
// Calculations for the Authorization Header: Transferring Payload in a Single Chunk".
#include "host/store/aws_signature.h"

#include <gtest/gtest.h>

#include "host/store/remote_requests.h"

namespace lockstep::host {
namespace THIS_FILE {

std::string signature_of(const std::string& method, const std::string& key,
                         const std::map<std::string, std::string>& query,
                         const CurlHeaders& headers = {}, std::string_view body = {}) {
  const AwsRequest request{
      method, "examplebucket.s3.amazonaws.com", "/" + percent_encode(key, "/"), query, headers,
      body};
  const AwsKeys keys{"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", ""};
  const std::string header =
      signed_headers(request, keys, "us-east-1", "20130524T000000Z").back().second;
  return header.substr(header.rfind('=') + 1);
}

TEST(AwsSignature, matches_the_published_examples) {
  EXPECT_EQ(signature_of("GET", "test.txt", {}, {{"range", "bytes=0-9"}}),
            "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  EXPECT_EQ(signature_of("PUT", "test$file.text", {},
                         {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                          {"x-amz-storage-class", "REDUCED_REDUNDANCY"}},
                         "Welcome to Amazon S3."),
            "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd");
  EXPECT_EQ(signature_of("GET", "", {{"lifecycle", ""}}),
            "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543");
  EXPECT_EQ(signature_of("GET", "", {{"max-keys", "2"}, {"prefix", "J"}}),
            "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
}

}  // namespace THIS_FILE
}  // namespace lockstep::host
