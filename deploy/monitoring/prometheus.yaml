# Scrapes a standalone server on this machine. For a cluster, list the management port of every process.
global:
  scrape_interval: 15s
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: elanus
    # With authorization, as in compose.yaml, only an administrator gets the series that name collections and users.
    # basic_auth: {username: root, password_file: root-password}
    static_configs:
      - targets: ["127.0.0.1:9091"]
