# Scrapes a standalone server on this machine. For a cluster, list the management port of every process.
global:
  scrape_interval: 15s
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: elanus
    static_configs:
      - targets: ["127.0.0.1:9091"]
