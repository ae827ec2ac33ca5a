apiVersion: apps/v1
kind: Deployment
metadata: {name: dfs-csi-controller}
spec:
  strategy: {type: Recreate}  # so that all sidecars lead in the same pod
  selector: {matchLabels: {app: dfs-csi-controller}}
  template:
    metadata: {labels: {app: dfs-csi-controller}}
    spec:
      serviceAccountName: dfs-csi-controller
      priorityClassName: system-cluster-critical
      nodeSelector: {kubernetes.io/os: linux}
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
      containers:
        - name: driver
          image: dfs
          imagePullPolicy: IfNotPresent
          args: [dfs-csi, controller, --socket=/csi/csi.sock, --profile=/login/profile.json]
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts: [{name: socket, mountPath: /csi}, {name: login, mountPath: /login}]
        - name: provisioner
          image: csi-provisioner
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=60s]
          securityContext: *restricted
          volumeMounts: [{name: socket, mountPath: /csi}]
        - name: resizer
          image: csi-resizer
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=60s, --handle-volume-inuse-error=false]
          securityContext: *restricted
          volumeMounts: [{name: socket, mountPath: /csi}]
        - name: snapshotter
          image: csi-snapshotter
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=60s]
          securityContext: *restricted
          volumeMounts: [{name: socket, mountPath: /csi}]
      volumes:
        - {name: socket, emptyDir: {}}
        - {name: login, secret: {secretName: dfs-controller, defaultMode: 0440}}
