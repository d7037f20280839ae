# For tools that render the chart without access to the cluster, such as Argo CD.
# Make the secret <prefix>access yourself, and for Prometheus <prefix>monitor.
adminKey:
  source: existing
tls:
  source: cert-manager
  # Leave this out for an authority of the cluster's own. The issuer must write ca.crt into the secret.
  issuerRef:
    kind: ClusterIssuer
    name: internal
