#!/bin/bash
# usage: sandbox.sh DIRECTORY COMMAND...
# Runs a command as root in a system of its own, which has no route out and cannot change the kernel's settings. It
# sees /usr and the source tree read-only, and DIRECTORY as /var/lib. The links in DIRECTORY/tools are in its PATH.
set -eu
if [ $$ != 1 ]; then
    group=$(findmnt -nft cgroup2 -o TARGET)/dfs-sandbox-$$
    mkdir "$group"
    trap 'find "$group" -depth -type d -delete' EXIT
    (echo $BASHPID >"$group/cgroup.procs" && exec timeout -s KILL 1h unshare -mnpuiCf --kill-child "$0" "$@")
    exit
fi
top=$(cd "$(dirname "$0")/../.." && pwd)
scratch=$1
shift
mkdir "$scratch/root"
mount -t tmpfs -o mode=755 none "$scratch/root"
cd "$scratch/root"
mkdir -p usr etc proc sys dev/{shm,pts} run tmp srv var/{lib,log,cache,tmp} old tools ".$top"
for name in bin sbin lib lib64; do ln -s usr/$name $name; done
ln -s /run var/run
ln -s /proc/self/fd dev/fd
ln -s fd/1 dev/stdout
mount --bind -o ro /usr usr
mount --bind -o ro "$top" ".$top"
mount --bind "$scratch" var/lib
for tool in "$scratch"/tools/*; do
    touch "tools/${tool##*/}"
    mount --bind -o ro "$tool" "tools/${tool##*/}"
done
cp -L /etc/{passwd,group,ld.so.cache,os-release} etc
cp -a /dev/{null,zero,full,tty,random,urandom,fuse} dev
mount -t proc proc proc
mount -t sysfs -o ro sys sys
mount -t cgroup2 none sys/fs/cgroup
pivot_root . old
umount -l /old
cd /run

# A kubelet would change these three settings for the whole machine. It gets private files with the values it wants.
mount --bind -o ro /proc/sys /proc/sys
for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
    echo "${setting#*=}" >"${setting#*/}"
    mount --bind "${setting#*/}" "/proc/sys/${setting%=*}"
done
mount --make-rshared /
mkfifo /dev/kmsg
exec 9<>/dev/kmsg
hostname n1
ip link set lo up
ip link add bridge0 up type bridge
ip address add 192.0.2.100/25 dev bridge0
echo nameserver 127.0.0.1 >/etc/resolv.conf
printf '%s\n' '127.0.0.1 localhost' '192.0.2.100 n1' '192.0.2.1 host1' '192.0.2.2 host2' '192.0.2.3 host3' >/etc/hosts
env -i PATH=/tools:/usr/bin:/usr/sbin HOME=/run DFS_BIN=/tools DFS_SANDBOX=1 "$@"
exit # without this, the command would become the first process, which must reap orphans
