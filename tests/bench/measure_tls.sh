#!/bin/bash
# The row `tls` of ci/measure: three nodes without keys, and three with TLS on both ports, asked in turn. Source
# after measure_lib.sh and measure_writes.sh.

row_tls() {
  local round name keys=$work/keys
  local plain_one=() tls_one=() plain_many=() tls_many=() plain_cpu=() tls_cpu=()
  "$bin/lockstep" certs "$keys" >/dev/null || die "cannot create certificates"
  local flags=(-http-cert "$keys/node.pem" -http-key "$keys/node.key" -http-ca-cert "$keys/ca.pem"
    -cluster-secret-file "$keys/cluster.secret")
  serve_three
  for name in x y z; do secure[$name]=$keys/ca.pem; done
  serve x "${flags[@]}" && await_ready x
  for name in y z; do serve "$name" -join "127.0.0.1:${raft[x]}" "${flags[@]}" && await_ready "$name"; done
  for name in a x; do bench "$name" --connections 64 --seconds 2 >/dev/null; done
  for ((round = 0; round < rounds; round++)); do
    take plain_one p50_us load a 1
    take tls_one p50_us load x 1
    take plain_many per_second load a 64
    plain_cpu+=("$(field server_cpu_us)")
    take tls_many per_second load x 64
    tls_cpu+=("$(field server_cpu_us)")
  done
  local plain secured
  plain=$(median_of plain_one) secured=$(median_of tls_one)
  figure tls "one writer, three nodes: p50 $secured us with TLS, $plain us without: $(calc "$secured / $plain" 2)" \
    "1.25" "$(verdict "$secured <= 1.25 * $plain")"
  plain=$(median_of plain_many) secured=$(median_of tls_many)
  figure tls "64 writers, three nodes: $secured/s with TLS, $plain/s without: $(calc "$secured / $plain" 2)" \
    "0.8" "$(verdict "$secured >= 0.8 * $plain")"
  plain=$(median_of plain_cpu) secured=$(median_of tls_cpu)
  figure tls "64 writers: the leader takes $secured us of CPU a write with TLS, $plain us without: \
$(calc "$secured / $plain" 2)" "1.3" "$(verdict "$secured <= 1.3 * $plain")"
}
