# Three nodes in a Kubernetes cluster, each with a disk of its own: kubectl apply -f ci/nodes.yaml
# Clients go to the service lockstep-http, port 4001; any node takes any request.
# Load the image into the cluster first, or push it to your own registry and change `image`.
# For TLS, passwords and scaling, use the Helm chart (docs/operations/kubernetes.md).
apiVersion: v1
kind: Service
metadata:
  name: lockstep
spec:
  # Names for each node, also while none is ready: they find each other by them.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: lockstep}
  ports:
    - {name: http, port: 4001}
    - {name: raft, port: 4002}
---
apiVersion: v1
kind: Service
metadata:
  name: lockstep-http
spec:
  selector: {app: lockstep}
  ports:
    - {name: http, port: 4001}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lockstep
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: lockstep}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockstep
spec:
  serviceName: lockstep
  replicas: 3
  # They wait for each other, so they have to start together.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: lockstep}
  template:
    metadata:
      labels: {app: lockstep}
    spec:
      terminationGracePeriodSeconds: 35
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      # A preference only, so that the manifest also runs on a single machine.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: lockstep}
      containers:
        - name: lockstep
          image: localhost/lockstep/lockstep:latest
          imagePullPolicy: IfNotPresent
          args:
            - -bootstrap-expect=3
            - -join=lockstep-0.lockstep:4002,lockstep-1.lockstep:4002,lockstep-2.lockstep:4002
          ports:
            - {name: http, containerPort: 4001}
            - {name: raft, containerPort: 4002}
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 2
          # Whether it lives, not whether there is a leader: to restart a node never makes one.
          livenessProbe:
            httpGet: {path: "/readyz?noleader", port: http}
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests: {cpu: 100m, memory: 512Mi}
          volumeMounts:
            - {name: file, mountPath: /lockstep/file}
  volumeClaimTemplates:
    - metadata: {name: file}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
