# For 'kubectl exec deploy/hactl -- hactl ...', which makes its user an admin. It needs the Secret hactl-credentials.
apiVersion: apps/v1
kind: Deployment
metadata: {name: hactl}
spec:
  selector: {matchLabels: {app: hactl}}
  template:
    metadata: {labels: {app: hactl, ha-arbiter/client: "true"}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 1
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: hactl
          image: ha-arbiter/cli:1.0.0-rc.2
          command: [bash, -ec, "install -m 0600 /run/secret/user-admin.key /tmp; exec sleep infinity"]
          env:
            - {name: HA_MASTERS, value: "ha-master-0.ha-master:7301,ha-master-1.ha-master:7301,ha-master-2.ha-master:7301"}
            - {name: HA_CA, value: /run/secret/ca.crt}
            - {name: HA_CERT, value: /run/secret/user-admin.crt}
            - {name: HA_KEY, value: /tmp/user-admin.key}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: secret, mountPath: /run/secret}]
      volumes: [{name: secret, secret: {secretName: hactl-credentials}}]
