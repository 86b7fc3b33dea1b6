# After an election, the swarm's series come from another instance. So the rules leave that label out, and apply rate()
# before they add up.
groups:
  - name: skep
    rules:
      - record: service:skep_cpu_seconds:rate5m
        expr: sum by (stack, service) (rate(skep_service_cpu_seconds_total[5m]))

      - record: route:skep_request_duration_seconds:p95
        expr: histogram_quantile(0.95, sum by (route, le) (rate(skep_route_request_duration_seconds_bucket[5m])))

      - alert: NoLeaderScraped
        expr: absent(swarm_manager_leader == 1)
        for: 2m
        annotations:
          summary: The swarm has no leader, or the leader runs no task of monitoring_skepd.

      - alert: SwarmHasProblem
        expr: max by (kind, object, name, stack) (skep_problem)
        for: 1m
        annotations:
          summary: '{{ $labels.name }} has the problem {{ $labels.kind }}; "skep status" explains it.'

      - alert: KilledForMemory
        expr: sum by (stack, service) (increase(skep_service_memory_kills_total[15m])) > 0
        annotations:
          summary: A process of {{ $labels.service }} was killed for memory.

      - alert: NearMemoryLimit
        expr: max by (stack, service) (skep_service_memory_limit_ratio) > 0.9
        for: 10m
        annotations:
          summary: A task of {{ $labels.service }} uses {{ $value | humanizePercentage }} of its memory limit.

      - alert: HostIsBusy
        expr: max by (node) (skep_host_cpu_ratio) > 0.9
        for: 15m
        annotations:
          summary: The processor of {{ $labels.node }} is {{ $value | humanizePercentage }} busy.

      - alert: DiskFillsWithinAWeek
        expr: predict_linear(min by (node) (skep_host_disk_free_bytes)[1d:5m], 7 * 86400) < 0
        for: 6h
        annotations:
          summary: The disk of {{ $labels.node }} will be full within a week.

      - alert: RouteIsSlow
        expr: route:skep_request_duration_seconds:p95 > 1
        for: 10m
        annotations:
          summary: One in twenty requests of {{ $labels.route }} takes {{ $value | humanizeDuration }} or more.

      - alert: RouteFails
        expr: sum by (route) (rate(skep_route_errors_total[5m])) / sum by (route) (rate(skep_route_requests_total[5m])) > 0.05
        for: 5m
        annotations:
          summary: "{{ $labels.route }} answers {{ $value | humanizePercentage }} of its requests with 5xx."
