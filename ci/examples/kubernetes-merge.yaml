# Merges the records of the Job in ci/sweep.yaml into merged.json beside them, also while that Job runs.
# The pod's log has the totals, the failing seeds and the missing seeds. See docs/testing/ci.md.
apiVersion: batch/v1
kind: Job
metadata:
  name: lockstep-merge
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      securityContext: {fsGroup: 1000}
      containers:
        - name: merge
          image: localhost/lockstep/sim:latest
          imagePullPolicy: IfNotPresent
          args: [merge, --output=/records/merged.json, /records]
          volumeMounts: [{name: records, mountPath: /records}]
      volumes:
        - name: records
          persistentVolumeClaim: {claimName: lockstep-sweep}
