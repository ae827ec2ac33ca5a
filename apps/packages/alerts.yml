# Alert rules for a Prometheus server that scrapes /metrics of all dfs daemons.
# `dfs status` reports the same checks, with a remedy. The label subject names the affected server, disk or host.
# /targets sets the label dfs_cluster, which keeps clusters apart. Targets without it count as one cluster.
groups:
  - name: dfs
    rules:
      - alert: DfsFilesInDanger
        # This and the next one begin with the failed servers, which are the likely cause.
        expr: >-
          dfs_meta_check{name=~"LOST_BLOCKS|UNREADABLE_BLOCKS|LOST_SECRET|ONE_COPY|OTHER_JOURNAL|METADATA_FILES_GONE"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            dfs: {{ range printf "dfs_meta_problem{instance='%s',subject!=''}" $labels.instance | query }}
            {{- .Labels.subject }}: {{ .Labels.name }}; {{ end }}{{ $labels.name }}; run dfs status for the remedy
      - alert: DfsStoresNothing
        expr: dfs_meta_check{name=~"NO_SERVERS|FEW_SERVERS|CLUSTER_FULL|METADATA_DISK_FULL|ETCD_FULL"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            dfs: {{ range printf "dfs_meta_problem{instance='%s',subject!=''}" $labels.instance | query }}
            {{- .Labels.subject }}: {{ .Labels.name }}; {{ end }}{{ $labels.name }}: files cannot be stored; run dfs status for the remedy
      - alert: DfsLoginsFail
        expr: dfs_meta_check{name="AUTH_AWAY"} > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "dfs: no auth server works, so logins fail; run dfs status on a control host for the remedy"}
      - alert: DfsServiceFailed
        expr: dfs_meta_problem{name="SERVICE_FAILED"} > 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "dfs: {{ $labels.subject }} has failed or is overdue; run dfs status"}
      - alert: DfsS3IsDown
        expr: >-
          sum by (dfs_cluster) (dfs_meta_services{kind="gateway",state=~"failed|overdue"}) > 0
          and sum by (dfs_cluster) (dfs_meta_services{kind="gateway",state="ok"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "dfs: no S3 gateway works; run dfs status, and check the log of dfs-s3"}
      - alert: DfsS3IsNotReady
        expr: dfs_s3_ready == 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "dfs: the S3 gateway {{ $labels.instance }} runs but cannot serve; check its log"}
      - alert: DfsS3RequestsFail
        # Status 501 only means that a client has tried an unsupported operation.
        expr: sum by (dfs_cluster, instance) (rate(dfs_s3_errors_total{status=~"500|503|507"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "dfs: the S3 gateway {{ $labels.instance }} keeps failing requests; run dfs status"}
      - alert: DfsS3SettingsFail
        expr: dfs_s3_failed_settings > 0
        labels: {severity: warning}
        annotations: {summary: "dfs: the S3 gateway {{ $labels.instance }} cannot apply a bucket's policy or rules; check its log"}
      - alert: DfsHostIsDown
        # The other warnings leave out what only follows from this.
        expr: dfs_meta_problem{name="HOST_DOWN"} > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "dfs: the host {{ $labels.subject }} is down or cut off; run dfs status for the remedy"}
      - alert: DfsNeedsAttention
        expr: >-
          dfs_meta_problem{name!~"LOST_BLOCKS|UNREADABLE_BLOCKS|LOST_SECRET|ONE_COPY|OTHER_JOURNAL|METADATA_FILES_GONE",
          name!~"NO_SERVERS|FEW_SERVERS|CLUSTER_FULL|METADATA_DISK_FULL|ETCD_FULL|AUTH_AWAY|SERVICE_FAILED|STARTING",
          name!="HOST_DOWN"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "dfs: {{ with $labels.subject }}{{ . }}: {{ end }}{{ $labels.name }}; run dfs status for the remedy"
      - alert: DfsMetadataIsAway
        # A Prometheus that starts during the outage finds no targets, and knows the cluster only from stored samples.
        expr: >-
          group by (dfs_cluster) (dfs_meta_ready or up{role="meta",job="dfs"} or up{role="meta",dfs_cluster!=""}
          or last_over_time(dfs_meta_ready{dfs_cluster!=""}[1d])) unless on (dfs_cluster) dfs_meta_ready == 1
          or on () absent(dfs_meta_ready == 1)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "dfs: no metadata server is ready; check the log of dfs-meta"}
      - alert: DfsTargetIsDown
        # The first part also covers a daemon that never answered. The second finds daemons in jobs with other names.
        expr: >-
          (up{job="dfs"} == 0 or (up == 0 and on (job, instance) last_over_time(dfs_build_info[1d])))
          unless on (job, instance) (label_replace(up, "ip", "$1", "instance", "(.*):.*")
          unless on (ip) label_replace(up == 1, "ip", "$1", "instance", "(.*):.*")
          and on (dfs_cluster) dfs_meta_hosts_down > 0)
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "dfs: {{ $labels.instance }} does not answer Prometheus; run dfs status, and check its log"}
      - alert: DfsKeepsRestarting
        # Each outage is too short for the other alerts.
        expr: resets(dfs_host_steps_total[1h]) > 3
        labels: {severity: warning}
        annotations: {summary: "dfs: {{ $labels.instance }} restarted {{ $value }} times in an hour; check its log"}
      - alert: DfsAuthIsAlone
        expr: dfs_auth_alone_seconds > 3600
        labels: {severity: warning}
        annotations: {summary: "dfs: {{ $labels.instance }} cannot reach the primary auth server, and stops issuing tokens after follow_limit; check its log"}
      - alert: DfsCertificateEnds
        expr: dfs_host_certificate_end_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations: {summary: "dfs: the certificate of {{ $labels.instance }} expires within a month and was not renewed; run dfs ca renew CONFIG to see why"}
      - alert: DfsS3CertificateEnds
        # Certificates from an ACME service are renewed a month ahead.
        expr: dfs_s3_certificate_end_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations: {summary: "dfs: the HTTPS certificate of the S3 gateway {{ $labels.instance }} expires within two weeks; replace it, and run systemctl reload dfs-s3"}
      - alert: DfsDiskErrors
        expr: increase(dfs_host_disk_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations: {summary: "dfs: disk errors on {{ $labels.instance }}; check its log and the kernel log"}
