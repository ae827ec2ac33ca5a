# Alert rules for Prometheus that reads /metrics of all daemons of dfs. `dfs status` says the same with the server's name and a remedy.
groups:
  - name: dfs
    rules:
      - alert: DfsFilesInDanger
        expr: dfs_meta_check{name=~"LOST_BLOCKS|ONE_COPY|OTHER_JOURNAL|METADATA_FILES_GONE"} > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "dfs: {{ $labels.name }}; dfs status says what to do"}
      - alert: DfsStoresNothing
        expr: dfs_meta_check{name=~"NO_SERVERS|FEW_SERVERS|CLUSTER_FULL|METADATA_DISK_FULL|ETCD_FULL"} > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "dfs: {{ $labels.name }}: files cannot be stored; dfs status says what to do"}
      - alert: DfsNeedsAttention
        expr: dfs_meta_check{name!~"LOST_BLOCKS|ONE_COPY|OTHER_JOURNAL|METADATA_FILES_GONE|NO_SERVERS|FEW_SERVERS|CLUSTER_FULL|METADATA_DISK_FULL|ETCD_FULL|STARTING"} > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "dfs: {{ $labels.name }}; dfs status says what to do"}
      - alert: DfsMetadataIsAway
        expr: absent(dfs_meta_ready == 1)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "dfs: no metadata server is ready; look at the log of dfs-meta"}
      - alert: DfsAuthIsAlone
        expr: dfs_auth_alone_seconds > 3600
        labels: {severity: warning}
        annotations: {summary: "dfs: {{ $labels.instance }} does not hear from the first auth server, and gives tokens for its follow_limit at most; its log says why"}
      - alert: DfsCertificateEnds
        expr: dfs_host_certificate_end_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations: {summary: "dfs: the certificate of {{ $labels.instance }} ends within a month, and was not renewed; dfs ca renew CONFIG says why"}
      - alert: DfsDiskErrors
        expr: increase(dfs_host_disk_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations: {summary: "dfs: the disk of {{ $labels.instance }} fails; look at its log and the kernel's"}
