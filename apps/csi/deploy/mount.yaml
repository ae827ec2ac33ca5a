# One mount for all volumes of a node. When it ends, their containers must restart, so drain the node first.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: dfs-mount}
spec:
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {app: dfs-mount}}
  template:
    metadata: {labels: {app: dfs-mount}}
    spec:
      priorityClassName: system-node-critical
      nodeSelector: {kubernetes.io/os: linux}
      tolerations: [{operator: Exists}]
      automountServiceAccountToken: false
      hostNetwork: true
      hostPID: true  # the mount reads its callers in /proc
      terminationGracePeriodSeconds: 150
      containers:
        - name: mount
          image: dfs
          imagePullPolicy: IfNotPresent
          workingDir: /var/lib/dfs-csi
          # mkdir fails on a dead mount, which mount.dfs replaces.
          command: [sh, -c, 'mkdir mount 2>/dev/null; chmod 700 . && exec mount.dfs mount "$@"', mount.dfs]
          args: [--foreground, --posix, --profile=/login/profile.json, --cache=/var/lib/dfs-csi/cache]
          securityContext: {privileged: true, runAsUser: 0, runAsGroup: 0}
          resources: {requests: {cpu: 100m, memory: 256Mi}}
          volumeMounts:
            - {name: login, mountPath: /login}
            - {name: state, mountPath: /var/lib/dfs-csi, mountPropagation: Bidirectional}
      volumes:
        - {name: login, secret: {secretName: dfs-node, defaultMode: 0400}}
        - {name: state, hostPath: {path: /var/lib/dfs-csi, type: DirectoryOrCreate}}
