# The simulator's seeds, spread over the machines of a Kubernetes cluster: each pod takes its part of them.
# Run `ci/images sim`, load the image into the cluster (or push it to your own registry and change `image`), and
# create a ReadWriteMany PersistentVolumeClaim named lockstep-sweep for the records. Then:
#   kubectl apply -f ci/sweep.yaml
# A pod runs all its seeds. It then fails if one of them has, and its log ends with a failure report. A pod that is lost
# is replaced, and resumes its record. ci/examples/kubernetes-merge.yaml merges the records. See docs/testing/ci.md.
apiVersion: batch/v1
kind: Job
metadata:
  name: lockstep-sweep
spec:
  completionMode: Indexed
  completions: 16
  parallelism: 16
  backoffLimitPerIndex: 3
  maxFailedIndexes: 16
  podFailurePolicy:
    rules:
      # An eviction or a lost node does not count against the limit.
      - action: Ignore
        onPodConditions: [{type: DisruptionTarget, status: "True"}]
      # A failing seed or a refused record would only fail again. The other pods go on.
      - action: FailIndex
        onExitCodes: {operator: In, values: [1, 2]}
  template:
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1  # The record survives SIGKILL.
      securityContext: {fsGroup: 1000}
      containers:
        - name: sim
          image: localhost/lockstep/sim:latest
          imagePullPolicy: IfNotPresent
          args:
            - --seeds=1..1000000
            - --shard=$(JOB_COMPLETION_INDEX)/16
            - --jobs=2
            - --record=/records/shard-$(JOB_COMPLETION_INDEX).json
            - --failures=/records/failures
          resources:
            requests: {cpu: "2", memory: 1Gi}
          volumeMounts: [{name: records, mountPath: /records}]
      volumes:
        - name: records
          persistentVolumeClaim: {claimName: lockstep-sweep}
