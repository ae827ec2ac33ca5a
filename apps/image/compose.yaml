# One host of a cluster; see docs/containers.md.
x-server: &server
  image: ${DFS_IMAGE:-localhost/dfs}
  network_mode: host  # servers tell each other their addresses
  restart: unless-stopped
  stop_grace_period: 2m
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

services:
  dfs:
    <<: *server
    volumes:
      - ${DFS_DIR:-/srv/dfs}/config:/etc/dfs
      - ${DFS_DIR:-/srv/dfs}/state:/var/lib/dfs
      - ${DFS_DIR:-/srv/dfs}/backups:/var/backups/dfs:rslave
      - ${DFS_DIR:-/srv/dfs}/disks:/disks:rslave  # or a disk that is mounted later would stay invisible
  # It has its own container, so that it cannot read the cluster's keys.
  s3:
    <<: *server
    volumes:
      - ${DFS_DIR:-/srv/dfs}/s3:/etc/dfs
