#!/usr/bin/env bash
# Makes a cluster of kind for the story in tests/Kubernetes.Tests: two workers in each of three zones, with the image orleanskv/silo:test.
# Usage: kind.sh KUBECONFIG. It changes this machine's routes and limits, so it is for a machine that is thrown away afterwards.
set -euo pipefail

# Seven kubelets need more than the default.
sudo sysctl fs.inotify.max_user_instances=1024 fs.inotify.max_user_watches=524288
{
  echo 'kind: Cluster'
  echo 'apiVersion: kind.x-k8s.io/v1alpha4'
  echo 'networking: { serviceSubnet: 10.96.0.0/16 }'
  echo 'nodes:'
  echo '  - role: control-plane'
  for zone in a a b b c c; do echo "  - { role: worker, labels: { topology.kubernetes.io/zone: zone-$zone } }"; done
} | kind create cluster --config - --wait 5m
kubectl wait nodes --all --for condition=Ready --timeout 5m
kind load docker-image orleanskv/silo:test

# The test's client calls pods and services by their addresses.
address='{.status.addresses[?(@.type=="InternalIP")].address}'
kubectl get nodes -o jsonpath="{range .items[*]}route add {.spec.podCIDR} via $address{'\n'}{end}" | sudo ip -batch -
sudo ip route add 10.96.0.0/16 via "$(kubectl get node kind-control-plane -o jsonpath="$address")"
kubectl config view --raw --minify -o json >"$1"
