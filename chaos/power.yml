# Over chaos/agents.yml: each node's data lies on a disk of its own in a loop device, whose power can be cut.
# The faults that damage files need the node's log, so it goes to /lockstepd.log in the container.
x-power: &power
  entrypoint: ["/bin/lockstep-chaos", "agent", "--uid=1000", "--messages=1", "--disk-mib=256",
               "--log=/lockstepd.log", "--", "/bin/lockstepd", "run"]
  cap_add: [SYS_ADMIN]  # added to that of agents.yml
  devices: ["/dev/loop-control"]
  device_cgroup_rules: ["b 7:* rmw"]
  security_opt: ["apparmor=unconfined", "seccomp=unconfined"]

services:
  n1: {<<: *power}
  n2: {<<: *power}
  n3: {<<: *power}
