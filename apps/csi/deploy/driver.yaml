apiVersion: v1
kind: Namespace
metadata:
  name: dfs
  labels: {pod-security.kubernetes.io/enforce: privileged}
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: csi.dfs}
spec:
  attachRequired: false
  fsGroupPolicy: File  # for kubelets that do not leave fsGroup to the driver
  requiresRepublish: true  # replaces the binds of a mount that has ended
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: dfs}
provisioner: csi.dfs
allowVolumeExpansion: true
