# Three masters: a sample for docs/how-to/containers.md, which says what was tested. It needs the Secret ha-master-credentials.
apiVersion: v1
kind: ConfigMap
metadata: {name: ha-master}
data:
  revoked-serials: ""
  ha-master.yaml: |
    cluster-id: kubernetes
    name: ${env:HOSTNAME}
    masters:
      ha-master-0: {raft: "ha-master-0.ha-master:7101", agents: "ha-master-0.ha-master:7201", admin: "ha-master-0.ha-master:7301"}
      ha-master-1: {raft: "ha-master-1.ha-master:7101", agents: "ha-master-1.ha-master:7201", admin: "ha-master-1.ha-master:7301"}
      ha-master-2: {raft: "ha-master-2.ha-master:7101", agents: "ha-master-2.ha-master:7201", admin: "ha-master-2.ha-master:7301"}
    data-directory: /var/lib/ha-arbiter/raft
    audit-file: /var/lib/ha-arbiter/audit.jsonl
    tls:
      certificate: /run/credentials/${env:HOSTNAME}.crt
      key: /run/credentials/${env:HOSTNAME}.key
      ca: /run/credentials/ca.crt
      revoked-serials-file: /etc/ha-arbiter/revoked-serials
    # For the first start. Afterwards, use hactl config set.
    initial-settings:
      access: {certificates: {admin: admin}}
      # The agent's image lacks the tools that export a diverged member's transactions.
      rebuild: {policy: manual}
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
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: ha-master}
spec:
  podSelector: {matchLabels: {app: ha-master}}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app: ha-master}}}]
      ports: [{port: 7101}, {port: 7301}]
    - from: [{podSelector: {matchLabels: {ha-arbiter/agent: "true"}}}]
      ports: [{port: 7201}]
    - from: [{podSelector: {matchLabels: {ha-arbiter/client: "true"}}}]
      ports: [{port: 7301}]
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
      initContainers:
        # A Secret's files are readable by the group, which the master rejects. The master also gets no other pod's key.
        - name: credentials
          image: ha-arbiter/master:1.0.0-rc.2
          command:
            - bash
            - -ec
            - |
              install -m 0600 /run/secret/{ca.crt,cluster-secret} /run/credentials
              for type in crt key; do install -m 0600 "/run/secret/master-$HOSTNAME.$type" "/run/credentials/$HOSTNAME.$type"; done
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: secret, mountPath: /run/secret}
            - {name: credentials, mountPath: /run/credentials}
      containers:
        - name: master
          image: ha-arbiter/master:1.0.0-rc.2
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          # No CPU limit: a throttled leader causes elections. The memory limit leaves room beside a heap of 1 GB.
          resources: {requests: {cpu: 500m, memory: 1Gi}, limits: {memory: 1536Mi}}
          startupProbe: {httpGet: {path: /health, port: 7301, scheme: HTTPS}, periodSeconds: 2, failureThreshold: 90}
          livenessProbe: {httpGet: {path: /health, port: 7301, scheme: HTTPS}, periodSeconds: 5, timeoutSeconds: 4}
          volumeMounts:
            - {name: settings, mountPath: /etc/ha-arbiter}
            - {name: credentials, mountPath: /run/credentials, readOnly: true}
            - {name: state, mountPath: /var/lib/ha-arbiter}
      volumes:
        - {name: settings, configMap: {name: ha-master}}
        - {name: secret, secret: {secretName: ha-master-credentials}}
        - {name: credentials, emptyDir: {medium: Memory}}
  volumeClaimTemplates:
    - metadata: {name: state}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}}
