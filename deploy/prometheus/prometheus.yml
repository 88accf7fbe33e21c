# Scrapes the three nodes of docs/getting-started.md or deploy/compose.yaml:
#   prometheus --config.file=deploy/prometheus/prometheus.yml
# Use one job for each cluster, because some alerts aggregate by job.

global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: highwater
    static_configs:
      - targets: ["127.0.0.1:9194", "127.0.0.1:9294", "127.0.0.1:9394"]
