#!/usr/bin/env bash
# Writes the plain manifests from the chart and values.yaml. Usage: render.sh [OUTDIR]; by default into this folder. Needs helm.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
out=${1:-$here}
mkdir -p "$out"
for file in settings rbac node front-door network-policy; do
  text=$(helm template orleanskv "$here/../chart" --namespace orleanskv --kube-version 1.30.0 --values "$here/values.yaml" \
    --show-only "templates/$file.yaml")
  {
    echo "# Generated from infra/chart by render.sh. Change the chart, or patch this file in an overlay."
    # Helm 3 and 4 differ in blank lines.
    sed -e 1d -e '/^# Source: /d' -e '/^$/d' <<<"$text"
  } >"$out/$file.yaml"
done
