# It has no state and no credentials, and can be replaced while pods run.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: dfs-csi-node}
spec:
  selector: {matchLabels: {app: dfs-csi-node}}
  template:
    metadata: {labels: {app: dfs-csi-node}}
    spec:
      priorityClassName: system-node-critical
      nodeSelector: {kubernetes.io/os: linux}
      tolerations: [{operator: Exists}]
      automountServiceAccountToken: false
      hostNetwork: true
      containers:
        - name: driver
          image: dfs
          imagePullPolicy: IfNotPresent
          args: [dfs-csi, node, --socket=/registry/csi.dfs.sock, --node=$(NODE), --mount=/var/lib/dfs-csi/mount]
          env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          securityContext: {privileged: true, runAsUser: 0, runAsGroup: 0}
          volumeMounts:
            - {name: registry, mountPath: /registry}
            - {name: pods, mountPath: /var/lib/kubelet/pods, mountPropagation: Bidirectional}
            - {name: state, mountPath: /var/lib/dfs-csi, mountPropagation: HostToContainer}
      volumes:
        - {name: registry, hostPath: {path: /var/lib/kubelet/plugins_registry, type: Directory}}
        - {name: pods, hostPath: {path: /var/lib/kubelet/pods, type: Directory}}
        - {name: state, hostPath: {path: /var/lib/dfs-csi, type: DirectoryOrCreate}}
