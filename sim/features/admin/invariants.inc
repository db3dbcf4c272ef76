// The invariants of this folder's subject. See Invariant in sim/oracles/invariants.h.
{"permission check is wrong", Topic::requests,
 "A request is served only if the node that receives it and the leader grant its permissions."},
{"audit log is wrong", Topic::requests,
 "Each refused login and each administrative request gives one audit event at its node."},
{"status page is wrong", Topic::membership,
 "/status, /nodes, /readyz and the other diagnostic pages show the node's actual state."},
{"response breaks the HTTP API", Topic::requests,
 "Status codes, headers and the forms of values are those of the API reference."},
