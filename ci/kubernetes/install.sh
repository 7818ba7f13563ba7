#!/usr/bin/env bash
# Unpacks the programs of a Kubernetes node into DIRECTORY, and installs nothing. Needs Debian and micromamba.
set -euo pipefail
mkdir -p "${1:?usage: install.sh DIRECTORY}"
cd "$1"
[ ! -e complete ] || exit 0
micromamba create --yes --quiet --prefix "$PWD/conda" --channel conda-forge \
    kubernetes-server kubernetes-node kubernetes-client etcd coredns pyyaml >/dev/null
apt-get download -qq -o APT::Sandbox::User=root busybox-static containerd containernetworking-plugins runc
for package in ./*.deb; do dpkg -x "$package" debian; done
touch complete
