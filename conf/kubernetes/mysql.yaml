# A MySQL group of three with sidecar agents: a sample for docs/how-to/containers.md, which says what was tested.
# It needs Kubernetes 1.29, the ConfigMap mysql-server and the Secret mysql-credentials.
apiVersion: v1
kind: ConfigMap
metadata: {name: mysql-agent}
data:
  revoked-serials: ""
  ha-agent.yaml: |
    group: mysql
    member: ${env:HOSTNAME}
    site: default
    address: ${env:HOSTNAME}.mysql:3306
    agent-address: ${env:HOSTNAME}.mysql:7401
    masters: ["ha-master-0.ha-master:7201", "ha-master-1.ha-master:7201", "ha-master-2.ha-master:7201"]
    state-directory: /var/lib/ha-arbiter/agent
    metrics: 0.0.0.0:9101
    health: 0.0.0.0:9201
    tls:
      certificate: /run/credentials/${env:HOSTNAME}.crt
      key: /run/credentials/${env:HOSTNAME}.key
      ca: /run/credentials/ca.crt
      revoked-serials-file: /etc/ha-arbiter/revoked-serials
    engine: mysql
    server:
      socket: /var/lib/mysql/mysql.sock
      data-directory: /var/lib/mysql
      credentials-file: /run/credentials/agent.yaml
      replication-credentials-file: /run/credentials/replication.yaml
      replication-ca-file: /run/credentials/ca.crt
---
# The members' stable names.
apiVersion: v1
kind: Service
metadata: {name: mysql}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: mysql}
  ports: [{name: mysql, port: 3306}, {name: metrics, port: 9101}]
---
# For writers. Only the primary's pod is ready.
apiVersion: v1
kind: Service
metadata: {name: mysql-rw}
spec:
  selector: {app: mysql}
  ports: [{name: mysql, port: 3306}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: mysql}
spec:
  podSelector: {matchLabels: {app: mysql}}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app: mysql}}}]
      ports: [{port: 3306}, {port: 7401}]
    - from: [{podSelector: {matchLabels: {mysql-client: "true"}}}]
      ports: [{port: 3306}]
    - from: [{podSelector: {matchLabels: {ha-arbiter/client: "true"}}}]
      ports: [{port: 9101}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: mysql}
spec:
  serviceName: mysql
  replicas: 3
  # Replicas are never ready, so Kubernetes must not wait for them. Restart the pods yourself, the primary last.
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {app: mysql}}
  template:
    metadata: {labels: {app: mysql, ha-arbiter/agent: "true"}}
    spec:
      # The agent must see and kill the server, and neither may be PID 1.
      shareProcessNamespace: true
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A failover waits for a replica that is looking up the old primary's name.
      dnsConfig: {options: [{name: timeout, value: "1"}, {name: attempts, value: "1"}]}
      terminationGracePeriodSeconds: 120
      securityContext:
        {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: mysql}}}
      initContainers:
        # A Secret's files are readable by the group, which the agent rejects. The member also gets no other pod's key.
        - name: credentials
          image: ha-arbiter/agent:1.0.0-rc.2
          command:
            - bash
            - -ec
            - |
              install -m 0600 /run/secret/{agent.yaml,replication.yaml,ca.crt} /run/credentials
              for type in crt key; do install -m 0600 "/run/secret/agent-mysql-$HOSTNAME.$type" "/run/credentials/$HOSTNAME.$type"; done
          securityContext: &unprivileged {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: secret, mountPath: /run/secret}
            - {name: credentials, mountPath: /run/credentials}
        - name: initialize
          image: mysql:8.4
          command: [bash, /etc/ha-arbiter/start-server.sh, mysql, --initialize-only]
          env: &server-environment
            - {name: APP_PASSWORD, valueFrom: {secretKeyRef: {name: mysql-credentials, key: app-password}}}
          securityContext: *unprivileged
          volumeMounts: &server-mounts
            - {name: server, mountPath: /etc/ha-arbiter}
            - {name: credentials, mountPath: /run/credentials, readOnly: true}
            - {name: data, mountPath: /var/lib/mysql, subPath: mysql}
        # Sidecars stop after the server, so the agent can report its exit.
        - name: watchdog
          image: ha-arbiter/agent:1.0.0-rc.2
          restartPolicy: Always
          args: [watchdog, --config, /etc/ha-arbiter/ha-agent.yaml]
          securityContext: *unprivileged
          resources: &agent-resources {requests: {cpu: 100m, memory: 192Mi}, limits: {memory: 192Mi}}
          volumeMounts: &agent-mounts
            - {name: settings, mountPath: /etc/ha-arbiter}
            - {name: credentials, mountPath: /run/credentials, readOnly: true}
            - {name: data, mountPath: /var/lib/mysql, subPath: mysql}
            - {name: data, mountPath: /var/lib/ha-arbiter, subPath: ha-arbiter}
        - name: agent
          image: ha-arbiter/agent:1.0.0-rc.2
          restartPolicy: Always
          securityContext: *unprivileged
          resources: *agent-resources
          volumeMounts: *agent-mounts
      containers:
        - name: mysql
          image: mysql:8.4
          command: [bash, /etc/ha-arbiter/start-server.sh, mysql]
          env: *server-environment
          securityContext: *unprivileged
          resources: {requests: {cpu: 500m, memory: 1Gi}}
          readinessProbe: {httpGet: {path: /primary, port: 9201}, periodSeconds: 1, failureThreshold: 1}
          volumeMounts: *server-mounts
      volumes:
        - {name: settings, configMap: {name: mysql-agent}}
        - {name: server, configMap: {name: mysql-server}}
        - {name: secret, secret: {secretName: mysql-credentials}}
        - {name: credentials, emptyDir: {medium: Memory}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
