/**
 * Each line is "KEY: BEFORE > AFTER", where "-" leaves the key out, and braces in a key list alternatives. After "|"
 * follow further keys of the item or service that has it. Keys belong to a service unless they begin with "/".
 */
export const composeRows = {
  "replaces the tasks": `
    {image,entrypoint,command,user,hostname,domainname,container_name}: a > b
    {environment,labels}: {A: a} > {A: b}
    working_dir: /a > /b
    {group_add,dns_opt,dns_search}: [a] > [b]
    dns: [10.0.0.1] > [10.0.0.2]
    extra_hosts: ["a:10.0.0.1"] > ["a:10.0.0.2"]
    {tty,stdin_open,init,read_only,privileged,use_api_socket}: false > true
    tmpfs: [/a] > [/b]
    {cap_add,cap_drop}: [KILL] > [CHOWN]
    sysctls: {net.a: 1} > {net.a: 2}
    ulimits: {nofile: 8} > {nofile: 9}
    {oom_score_adj,cpus,cpu_shares,pids_limit,mem_swappiness}: 2 > 3
    cpuset: "0" > "1"
    cpu_quota: 10000 > 20000
    {shm_size,mem_limit,mem_reservation}: 1g > 2g
    stop_signal: INT > HUP
    stop_grace_period: - > 0s
    {routes,x-routes}: ["a.test:80"] > ["a.test:81"]
    extends: - > other
    volumes_from: - > [other]
    label_file: a.env > b.env
    {pid,ipc,uts,cgroup,userns_mode,network_mode}: - > host
    security_opt: - > [no-new-privileges]
    devices: - > [/dev/fuse]
    device_cgroup_rules: - > ["c 1:3 r"]
    runtime: runc > nvidia
    platform: linux/amd64 > linux/arm64
    env_file[].path: a.env > b.env
    cpu_period: 10000 > 20000 | cpu_quota: 10000
    memswap_limit: 2g > 3g | mem_limit: 1g
    env_file[].format: - > raw | path: a.env
    blkio_config.{device_read_bps,device_write_bps,device_read_iops,device_write_iops}: - > [{path: /dev/sda, rate: 9}]
    {post_start,pre_stop}[].{command,user,working_dir}: /a > /b | command: a
    {post_start,pre_stop}[].environment: {A: a} > {A: b} | command: a
    healthcheck.test: a > b
    healthcheck.disable: false > true
    healthcheck.retries: 1 > 2
    healthcheck.{interval,timeout,start_period,start_interval}: 1s > 2s
    logging.driver: local > json-file
    logging.options: - > {max-file: "2"}
    {secrets,configs}[].{source,target}: a > b | source: a
    {secrets,configs}[].{uid,gid}: "1" > "2" | source: a
    {secrets,configs}[].mode: 256 > 288 | source: a
    secrets[].env: A > B | source: a
    networks.NAME.aliases: [x] > [y]
    networks.NAME.driver_opts: - > {a: b}
    ports[].name: a > b | target: 80, published: 80
    ports[].mode: ingress > host | target: 80, published: 80
    ports[].host_ip: - > 127.0.0.1 | target: 80, published: 80
    ports[].{target,published}: 81 > 82 | target: 80, published: 80
    ports[].protocol: tcp > udp | target: 80, published: 80
    volumes[].source: a > b | type: volume, source: a, target: /a
    volumes[].target: /a > /b | type: volume, source: a, target: /a
    volumes[].{read_only,volume.nocopy}: false > true | type: volume, source: a, target: /a
    volumes[].volume.subpath: a > b | type: volume, source: a, target: /a
    volumes[].type: volume > tmpfs | type: tmpfs, target: /a
    volumes[].{tmpfs.size,tmpfs.mode}: 256 > 448 | type: tmpfs, target: /a
    volumes[].bind.propagation: - > rslave | type: bind, source: /a, target: /a
    volumes[].bind.create_host_path: false > true | type: bind, source: /a, target: /a
    volumes[].bind.recursive: - > disabled | type: bind, source: /a, target: /a
    {gpus,deploy.resources.reservations.devices}[].count: 1 > 2 | capabilities: [gpu]
    {gpus,deploy.resources.reservations.devices}[].device_ids: ["0"] > ["1"] | capabilities: [gpu]
    deploy.endpoint_mode: vip > dnsrr
    deploy.resources.limits.pids: 8 > 9
    deploy.placement.constraints: - > [node.role==manager]
    deploy.resources.limits.cpus: 1 > 2
    deploy.resources.limits.memory: 1g > 2g
    deploy.resources.reservations.generic_resources[].discrete_resource_spec.kind: a > b | discrete_resource_spec: {kind: a, value: 1}
    deploy.resources.reservations.generic_resources[].discrete_resource_spec.value: 1 > 2 | discrete_resource_spec: {kind: a, value: 1}
    deploy.resources.reservations.generic_resources[].named_resource_spec.{kind,value}: a > b | named_resource_spec: {kind: a, value: a}
    /{networks,volumes,secrets,configs}.NAME.name: x > y
    /{networks,volumes}.NAME.external: false > true
    /volumes.NAME.driver: - > other
    /volumes.NAME.driver_opts: - > {type: tmpfs, device: tmpfs}
    /volumes.NAME.labels: - > {skep.volume: cache}
    /{secrets,configs}.NAME.file: a.env > b.env
    /{secrets,configs}.NAME.template_driver: - > golang
    /{secrets,configs}.NAME.environment: A > B
    /{secrets,configs}.NAME.external: - > true
    /x-skep-mounts: {./files: bind} > {./files: volume}
    /configs.NAME.content: a > b`,
  "keeps the tasks": `
    {routes,x-routes}: ["a.test:80"] > ["a.test:80,deny=10.0.0.0/8"]
    x-access-log: false > true
    {stop_delay,stop_drain_period}: 1s > 2s
    stop_grace_period: - > 10s
    {x-autoscale,deploy.x-autoscale}: - > {min: 1, max: 2, cpu: 70}
    {scale,deploy.replicas,deploy.placement.max_replicas_per_node}: 1 > 2
    profiles: - > [a] | restart: always
    {links,external_links}: - > [other]
    pull_policy: always > missing
    depends_on.NAME.condition: service_started > service_healthy
    depends_on.NAME.required: true > false | condition: service_started
    env_file[].required: true > false | path: a.env
    ports[].source: - > keep | target: 80, published: 80
    volumes[].volume.labels: - > {skep.backup: "@daily"} | type: volume, source: a, target: /a
    {gpus,deploy.resources.reservations.devices}[].driver: - > nvidia | capabilities: [gpu]
    {gpus,deploy.resources.reservations.devices}[].capabilities: [gpu] > [gpu, utility] | capabilities: [gpu]
    restart: always > on-failure
    deploy.restart_policy.condition: any > none
    deploy.restart_policy.delay: - > 0s
    deploy.restart_policy.max_attempts: 1 > 2
    deploy.restart_policy.window: 1s > 2s
    deploy.resources.reservations.cpus: 1 > 2
    deploy.resources.reservations.memory: 1g > 2g
    deploy.mode: - > replicated
    deploy.labels: - > {a: b}
    deploy.placement.constraints: - > [node.role==worker]
    deploy.placement.preferences[].spread: node.labels.a > node.labels.b
    deploy.update_config.x-canary: - > 10%
    deploy.update_config.x-probe: true > false
    deploy.{update_config,rollback_config}.{parallelism,max_failure_ratio}: 0 > 1
    deploy.{update_config,rollback_config}.{delay,monitor}: 1s > 2s
    deploy.{update_config,rollback_config}.failure_action: pause > continue
    deploy.{update_config,rollback_config}.order: stop-first > start-first
    /version: "3.8" > "3.9"
    /name: a > b
    /include: - > [more.yml]
    /x-skep-backup: {schedule: "@daily"} > {schedule: "@hourly", keep: "3"}
    /x-skep-on-undo: - > refuse
    /x-skep-accept: - > ["data:db"]
    /{networks,volumes,secrets,configs}.NAME.labels: - > {a: b}
    /networks.NAME.driver: - > overlay
    /networks.NAME.driver_opts: - > {encrypted: ""}
    /networks.NAME.{attachable,internal,enable_ipv6}: false > true
    /networks.NAME.ipam.driver: - > default
    /networks.NAME.ipam.config[].{subnet,ip_range}: 10.9.0.0/24 > 10.9.1.0/24 | subnet: 10.9.0.0/16
    /networks.NAME.ipam.config[].gateway: - > 10.9.0.9 | subnet: 10.9.0.0/16`,
  "keeps the tasks if the build gives the same image": `
    build.{context,dockerfile,dockerfile_inline,target}: a > b
    build.{args,labels,additional_contexts}: {a: a} > {a: b}
    build.tags: [a] > [b]
    build.{no_cache,pull}: false > true
    build.network: - > host
    build.extra_hosts: - > ["a:10.0.0.1"]
    build.shm_size: 1g > 2g
    build.platforms: - > [linux/amd64]
    build.ssh: - > [default]
    build.secrets[].{source,target}: a > b | source: a`,
};
