apiVersion: v2
name: orleanskv
description: OrleansKv, a replicated key-value store with HTTP and Redis interfaces
version: 0.3.0
# Without "-0", versions such as 1.30.2-eks-1 would count as prereleases, and be refused.
kubeVersion: ">=1.30.0-0"
