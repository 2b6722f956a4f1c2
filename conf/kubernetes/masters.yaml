# Three masters, without TLS: a sample for docs/how-to/containers.md, which says what was tested.
apiVersion: v1
kind: ConfigMap
metadata: {name: ha-master}
data:
  ha-master.yaml: |
    cluster-id: kubernetes
    name: ${env:HOSTNAME}
    masters:
      ha-master-0: {raft: "ha-master-0.ha-master:7101", agents: "ha-master-0.ha-master:7201", admin: "ha-master-0.ha-master:7301"}
      ha-master-1: {raft: "ha-master-1.ha-master:7101", agents: "ha-master-1.ha-master:7201", admin: "ha-master-1.ha-master:7301"}
      ha-master-2: {raft: "ha-master-2.ha-master:7101", agents: "ha-master-2.ha-master:7201", admin: "ha-master-2.ha-master:7301"}
    data-directory: /var/lib/ha-arbiter/raft
    audit-file: /var/lib/ha-arbiter/audit.jsonl
---
apiVersion: v1
kind: Service
metadata: {name: ha-master}
spec:
  clusterIP: None
  # The masters must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {app: ha-master}
  ports: [{name: admin, port: 7301}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: ha-master}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: ha-master}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ha-master}
spec:
  serviceName: ha-master
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector: {matchLabels: {app: ha-master}}
  template:
    metadata: {labels: {app: ha-master}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999, seccompProfile: {type: RuntimeDefault}}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: ha-master}}}
      containers:
        - name: master
          image: ha-arbiter/master:0.1.0
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          # No CPU limit: a throttled leader causes elections.
          resources: {requests: {cpu: 500m, memory: 1Gi}, limits: {memory: 1Gi}}
          startupProbe: {httpGet: {path: /health, port: 7301}, periodSeconds: 2, failureThreshold: 90}
          livenessProbe: {httpGet: {path: /health, port: 7301}, periodSeconds: 5, timeoutSeconds: 4}
          volumeMounts:
            - {name: settings, mountPath: /etc/ha-arbiter}
            - {name: state, mountPath: /var/lib/ha-arbiter}
      volumes:
        - {name: settings, configMap: {name: ha-master}}
  volumeClaimTemplates:
    - metadata: {name: state}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}
