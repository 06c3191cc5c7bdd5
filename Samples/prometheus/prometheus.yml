# Scrapes the nodes of Samples/cluster with TLS:  prometheus --config.file Samples/prometheus/prometheus.yml
rule_files: [rules.yml]
scrape_configs:
  - job_name: quorleans
    scheme: https
    tls_config:
      ca_file: ../cluster/certs/ca.crt
      cert_file: ../cluster/certs/client.crt
      key_file: ../cluster/certs/client.key
      # make-certs.sh gives every node this name, so the targets may have any address.
      server_name: quorleans
    # With "users": true
    # basic_auth: { username: prometheus, password_file: password.txt }
    static_configs:
      - targets: ["127.0.0.1:8081", "127.0.0.1:8082", "127.0.0.1:8083"]
