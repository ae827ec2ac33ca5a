# Install with kubectl apply -k; see docs/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: dfs
resources: [driver.yaml, rbac.yaml, controller.yaml, node.yaml, mount.yaml]
images:
  - {name: dfs, newName: localhost/dfs, newTag: latest}  # where you have pushed the result of ci/image --production
  - {name: csi-provisioner, newName: registry.k8s.io/sig-storage/csi-provisioner, newTag: v6.3.0}
  - {name: csi-resizer, newName: registry.k8s.io/sig-storage/csi-resizer, newTag: v2.2.1}
  - {name: csi-snapshotter, newName: registry.k8s.io/sig-storage/csi-snapshotter, newTag: v8.6.0}
