global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files:
  - rules.yml

scrape_configs:
  # This name has one address for each node. The leader's page has the series of the whole swarm.
  - job_name: skep
    dns_sd_configs:
      - names: [tasks.skepd]
        type: A
        port: 9323
        refresh_interval: 10s
