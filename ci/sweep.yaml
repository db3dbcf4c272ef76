# The simulator's seeds, spread over the machines of a Kubernetes cluster: each pod takes its part of them.
# Run `ci/images sim`, load the image into the cluster (or push it to your own registry and change `image`), then:
#   kubectl apply -f ci/sweep.yaml
# A pod fails if one of its seeds does, and its log ends with the failure report. See docs/testing/ci.md.
# Anywhere else: lockstep-sim --seeds 1..1000000 --shard I/16 on machine I = 0 to 15.
apiVersion: batch/v1
kind: Job
metadata:
  name: lockstep-sweep
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  # The others go on when one has found something; to run the same seeds again would show the same.
  backoffLimitPerIndex: 0
  maxFailedIndexes: 16
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: sim
          image: localhost/lockstep/sim:latest
          imagePullPolicy: IfNotPresent
          args: ["--seeds=1..1000000", "--shard=$(JOB_COMPLETION_INDEX)/16", "--jobs=2", "--fail-fast"]
          resources:
            requests: {cpu: "2", memory: 1Gi}
