# cert-manager makes an authority for this cluster alone, and renews the certificate.
tls:
  source: cert-manager
