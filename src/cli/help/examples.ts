import type { Command } from "commander";

/** Example command lines for the help of each command. A unit test parses all of them with the real commands. */
export const examples: Readonly<Record<string, readonly string[]>> = {
  deploy: [
    "skep deploy",
    "skep deploy -p shop-pr-7 --expires 3d",
    "skep -c production deploy -f compose.yaml -f production.yaml",
    "skep deploy --dry-run",
  ],
  adopt: ["skep adopt shop", "skep adopt --secrets shop"],
  "swarm init": [
    "skep swarm init --advertise-addr 10.0.0.1",
    "skep swarm init --advertise-addr eth1 --default-addr-pool 10.20.0.0/16 --autolock",
  ],
  "swarm join": [
    "skep swarm join --token SWMTKN-1-3pu6hszjas19xyp7ghgosyx9k-8cxj2vsqpsnfb9xz1hu7ukzmy 10.0.0.1:2377",
  ],
  "swarm join-token": ["skep swarm join-token worker", "skep swarm join-token --rotate manager"],
  "swarm update": [
    "skep swarm update --autolock=true",
    "skep swarm update --task-history-limit 2 --dispatcher-heartbeat 10s",
  ],
  "swarm check": ["skep swarm check", "skep swarm check --format json host2"],
  "swarm ca": [
    "skep swarm ca",
    "skep swarm ca --rotate",
    "skep swarm ca --rotate --ca-cert root.pem --ca-key root.key",
  ],
  "swarm acme set": [
    "skep swarm acme set --agree-terms --email admin@example.com",
    "skep swarm acme set --dns-hook dns --dns-domain example.com",
    "skep swarm acme set --agree-terms --directory https://ca.internal/acme/directory --ca root.pem",
  ],
  "swarm acme show": ["skep swarm acme show"],
  "swarm acme retry": ["skep swarm acme retry"],
  "swarm acme unset": ["skep swarm acme unset"],
  "swarm address add": [
    "skep swarm address add 192.0.2.100",
    "skep swarm address add --hook move-address 203.0.113.7",
  ],
  "swarm address ls": ["skep swarm address ls"],
  "swarm address rm": ["skep swarm address rm 192.0.2.100"],
  "swarm site-ca": ["skep swarm site-ca > sites.pem", "skep swarm site-ca --rotate"],
  "swarm reconnect": [
    "skep swarm reconnect 10.0.0.21 10.0.0.22",
    "skep swarm reconnect --advertise-addr eth0",
  ],
  "swarm unlock": ["skep swarm unlock", "skep swarm unlock < unlock.key"],
  "swarm unlock-key": ["skep swarm unlock-key -q", "skep swarm unlock-key --rotate"],
  "swarm backup": ["skep swarm backup --key-file swarm.key swarm.backup"],
  "swarm restore": [
    "skep swarm restore --key-file swarm.key --advertise-addr 10.0.0.1 swarm.backup",
    "skep swarm restore --repository /mnt/backups --password-file password.txt --remove-old-nodes",
  ],
  "swarm repository set": [
    "skep swarm repository set /mnt/backups --password-secret restic",
    "skep swarm repository set sftp:me@nas:skep --password-secret restic --sftp-key-secret nas --sftp-host-key nas.pub",
    "skep swarm repository set --swarm-interval 6h --swarm-keep-days 90",
  ],
  "swarm repository show": ["skep swarm repository show"],
  "swarm repository check": ["skep swarm repository check"],
  "swarm repository repair": [
    "skep swarm repository repair",
    "skep swarm repository repair --forget",
  ],
  "swarm repository backup": ["skep swarm repository backup"],
  "swarm repository unset": ["skep swarm repository unset"],
  "swarm webhook set": [
    "skep swarm webhook set - < webhook-url.txt",
    "skep swarm webhook set --kind ntfy --name shop https://push.example.com/alerts",
    "skep swarm webhook set --after 5m",
  ],
  "swarm webhook show": ["skep swarm webhook show"],
  "swarm webhook test": ["skep swarm webhook test"],
  "swarm webhook unset": ["skep swarm webhook unset"],
  "swarm silence": ["skep swarm silence host2 --for 2h", "skep swarm silence --kind disk-use"],
  "swarm reset-clock": ["skep swarm reset-clock --dry-run", "skep swarm reset-clock"],
  "swarm unsilence": ["skep swarm unsilence host2"],
  status: ["skep status", "skep status --format json"],
  "service failures": ["skep service failures web"],
  "swarm leave": ["skep swarm leave", "skep swarm leave --force"],
  timeline: [
    "skep timeline --since 02:00 --until 04:00",
    "skep timeline web --since 3d",
    "skep timeline --node host2 --since yesterday",
  ],
  restart: ["skep restart web", "skep restart"],
  top: [
    "skep top",
    "skep top web",
    "skep top tasks --filter service=web --sort memory",
    "skep top nodes --format json",
    "skep top nodes --at 03:15",
  ],
  "node add": [
    "skep node add ssh://root@host1 ssh://admin@host2 ssh://host3",
    "skep node add --name staging --advertise-addr 10.0.0.0/24 ssh://root@host4",
  ],
  "node upgrade": ["skep node upgrade", "skep node upgrade ssh://admin@host1 ssh://admin@host2"],
  "node reboot": [
    "skep node reboot --if-needed",
    "skep node reboot --all",
    "skep node reboot --move-volumes host2",
  ],
  "node retire": ["skep node retire host1"],
  "node ls": [
    "skep node ls --filter role=manager",
    "skep node ls --format '{{.Hostname}} {{.Status}}'",
  ],
  "node inspect": [
    "skep node inspect --pretty self",
    "skep node inspect -f '{{.Status.Addr}}' host2",
  ],
  "node ps": ["skep node ps host2", "skep node ps --filter desired-state=running host1 host2"],
  "node update": [
    "skep node update --label-add zone=north host2",
    "skep node update --availability drain host2",
  ],
  "node drain": ["skep node drain --wait host2 && ssh host2 reboot"],
  "node promote": ["skep node promote host2 host3"],
  "node demote": ["skep node demote host3"],
  "node rm": ["skep node rm host4", "skep node rm --force host4"],
  "service create": [
    "skep service create --name web --replicas 3 -p 8080:80 nginx:1.27",
    "skep service create --name db --mount source=data,target=/var/lib/db --secret password db:2",
    "skep service create --name api --limit-cpu 1 --autoscale min=2,max=20,cpu=70 api:1",
    "skep service create --name agent --mode global --constraint node.role==worker agent:1",
    "skep service create --name nightly --mode replicated-job --schedule '30 3 * * *' backup:1",
  ],
  "service update": [
    "skep service update --image nginx:1.28 --update-parallelism 2 --update-order start-first web",
    "skep service update --env-add LOG=debug --publish-rm 80 --publish-add 8081:80 web",
    "skep service update --rollback web",
  ],
  "service rollback": ["skep service rollback web", "skep service rollback --to 3 web"],
  "service history": ["skep service history web", "skep service history --format json web"],
  "service scale": ["skep service scale web=5 api=2"],
  "service rm": ["skep service rm web api"],
  "service run": [
    "skep service run web sh",
    "skep service run web ./manage.py migrate",
    "skep service run db psql -h db -U postgres < dump.sql",
  ],
  "service debug": [
    "skep service debug web",
    "skep service debug web.2 netstat -tn",
    "skep service debug --image alpine:3 -u root web",
  ],
  "service exec": ["skep service exec -it web sh", "skep service exec web.2 cat /etc/hosts"],
  "service pause": ["skep service pause web"],
  "service resume": ["skep service resume web"],
  "route maintenance on": [
    "skep route maintenance on --page back-soon.html --allow 203.0.113.7 shop.example.com",
  ],
  "route maintenance off": ["skep route maintenance off shop.example.com"],
  "route top": ["skep route top shop.example.com", "skep route top --since 1h --format json web"],
  "route logs": ["skep route logs --follow --tail 10 web"],
  "service restart": ["skep service restart web"],
  "service forward": ["skep service forward db 5432", "skep service forward web.2 8080:80 :9090"],
  "service rebalance": ["skep service rebalance web"],
  "service ls": ["skep service ls --filter label=tier=front", "skep service ls --format json"],
  "service ps": [
    "skep service ps --no-trunc web",
    "skep service ps -f desired-state=running web api",
  ],
  "service inspect": [
    "skep service inspect --pretty web",
    "skep service inspect -f '{{json .Spec.Labels}}' web",
  ],
  "service logs": [
    "skep service logs -f --tail 20 web",
    "skep service logs --since 10m -t web",
    "skep service logs --grep timeout --tail 20 web",
  ],
  "stack deploy": [
    "skep stack deploy -c compose.yml shop",
    "skep stack deploy -c compose.yml -c production.yml --prune --detach=false shop",
    "skep stack deploy -c compose.yml --dry-run shop",
  ],
  "stack diff": ["skep stack diff -c compose.yml shop", "skep stack diff shop 3 5"],
  "stack history": ["skep stack history", "skep stack history shop 4"],
  "stack rollback": ["skep stack rollback", "skep stack rollback --to 3 shop"],
  "env set": [
    "skep env set SIGNUPS=off LOG=debug",
    "openssl rand -hex 24 | skep env set -p shop DB_PASSWORD",
  ],
  "env import": ["skep env import .env", "sops -d staging.env | skep env import -p staging -"],
  "env unset": ["skep env unset SIGNUPS", "skep env unset --all -p staging"],
  "env ls": ["skep env ls", "skep env ls -q -p staging"],
  "stack config": ["skep stack config -c compose.yml -c production.yml"],
  rollback: ["skep rollback", "skep rollback --to 3 -p staging"],
  "stack logs": [
    "skep stack logs -f",
    "skep stack logs --since 1h web db",
    "skep stack logs --since 02:00 --until 04:00 -i --grep timeout",
    "skep stack logs shop",
  ],
  "stack stop": ["skep stack stop", "skep stack stop worker", "skep stack stop -p staging"],
  "stack start": ["skep stack start", "skep stack start staging"],
  "stack rm": ["skep stack rm shop", "skep stack rm --volumes shop-pr-7"],
  "stack ls": ["skep stack ls", "skep stack ls -q --filter name=shop"],
  "stack services": ["skep stack services shop"],
  "stack ps": ["skep stack ps --filter desired-state=running shop"],
  "network create": [
    "skep network create back",
    "skep network create --subnet 10.30.0.0/24 --attachable --internal db-net",
  ],
  "network check": ["skep network check", "skep network check --format json back"],
  "network ls": ["skep network ls --filter driver=overlay"],
  "network inspect": ["skep network inspect --verbose back"],
  "network rm": ["skep network rm back"],
  "network update": ["skep network update --encrypted back"],
  "secret create": [
    "skep secret create password password.txt",
    "printf hush | skep secret create password -",
  ],
  "secret update": ["skep secret update password new-password.txt"],
  "route ls": ["skep route ls", "skep route ls --filter stack=shop"],
  "secret ls": ["skep secret ls --filter name=pass"],
  "secret inspect": ["skep secret inspect --pretty password"],
  "secret rm": ["skep secret rm password"],
  "config create": [
    "skep config create site site.conf",
    "skep config create --template-driver golang site site.conf",
  ],
  "config update": ["skep config update site site.conf"],
  "config ls": ["skep config ls -q"],
  "config inspect": ["skep config inspect --pretty site"],
  "config rm": ["skep config rm site"],
  "volume create": [
    "skep volume create data",
    "skep volume create --label tier=db -o type=tmpfs -o device=tmpfs scratch",
  ],
  "volume ls": [
    "skep volume ls --cluster",
    "skep volume ls --cluster --filter node=host2",
    "skep volume ls --filter dangling=true",
  ],
  "volume inspect": [
    "skep volume inspect -f '{{.Mountpoint}}' data",
    "skep volume inspect --cluster -f '{{.Hostname}}' shop_db",
  ],
  "volume rm": [
    "skep volume rm data",
    "skep volume rm --cluster shop_db",
    "skep volume rm --cluster --copy 3fa9c2d41b07 shop_db",
  ],
  "volume prune": [
    "skep volume prune --force",
    "skep volume prune --all --force",
    "skep volume prune --cluster",
  ],
  "volume backup": ["skep volume backup shop_db"],
  "volume backups": ["skep volume backups", "skep volume backups shop_db"],
  "volume restore": [
    "skep volume restore shop_db",
    "skep volume restore --at '2026-03-01 14:30' --node host3 shop_db",
    "skep volume restore --all",
    "skep volume restore --copy 3fa9c2d41b07 --into rescue_db shop_db",
  ],
  "volume cp": ["skep volume cp ./pictures/. uploads:/2024", "skep volume cp shop_db:/dump.sql ."],
  "volume fetch": ["skep volume fetch shop_data uploads/logo.png"],
  "volume forget": ["skep volume forget shop_data --yes"],
  "volume verify": ["skep volume verify shop_data"],
  "volume move": ["skep volume move shop_db host3"],
  "volume use": [
    "skep volume use shop_db host2",
    "skep volume use --copy 3fa9c2d41b07 shop_db host2",
    "skep volume use --empty shop_db host3",
  ],
  "image ls": ["skep image ls", "skep image ls --no-trunc nginx"],
  "image load": ["skep image load -i web.tar"],
  "image pull": ["skep image pull nginx:1.27"],
  "image rm": ["skep image rm nginx:1.26"],
  "image save": ["skep image save -o web.tar nginx:1.27"],
  "image tag": ["skep image tag nginx:1.27 10.0.0.1:5000/nginx:1.27"],
  "image inspect": ["skep image inspect -f '{{.Config.Cmd}}' nginx:1.27"],
  "image push": ["skep image push --all-tags registry.example.com/web"],
  "image import": ["skep image import rootfs.tar.xz base:1"],
  "image history": ["skep image history --no-trunc web:1"],
  push: ["skep push registry.example.com/web:1"],
  save: ["skep save -o images.tar web:1 db:2"],
  import: ["skep import --change 'ENV LANG=C.UTF-8' rootfs.tar.xz base:1"],
  commit: ["skep commit --message 'with debug tools' web web:debug"],
  tag: ["skep tag web:1 registry.example.com/web:1"],
  history: ["skep history web:1"],
  login: ["skep login --username ann registry.example.com"],
  logout: ["skep logout registry.example.com"],
  images: ["skep images nginx"],
  load: ["docker save web:1 | skep load"],
  pull: ["skep pull --platform linux/arm64 nginx:1.27"],
  build: ["skep build -t web:1 .", "skep build --target test --secret id=npmrc,src=.npmrc ."],
  "builder prune": ["skep builder prune"],
  rmi: ["skep rmi --force nginx:1.26"],
  ps: ["skep ps", "skep ps -a --filter label=com.docker.swarm.service.name=web"],
  exec: ["skep exec -it web sh", "skep exec -it web.1.4xmq1v2dgexlmpuj0e0hk1shr sh"],
  logs: [
    "skep logs -f web worker",
    "skep logs --since 02:00 -i --grep timeout",
    "skep logs --tail 20 web.1.4xmq1v2dgexlmpuj0e0hk1shr",
  ],
  inspect: ["skep inspect -f '{{.State.Pid}}' web.1.4xmq1v2dgexlmpuj0e0hk1shr"],
  version: ["skep version", "skep version --format '{{.Server.Version}}'"],
  info: ["skep info", "skep info --format '{{.Swarm.LocalNodeState}}'"],
  events: [
    "skep events --since 10m --filter type=service",
    "skep events --format '{{.Type}} {{.Action}}'",
  ],
  "image prune": ["skep image prune", "skep image prune --all --filter until=240h"],
  "system df": ["skep system df", "skep system df --verbose --local"],
  "system prune": ["skep system prune", "skep system prune --all --force"],
  "system doctor": ["skep system doctor", "skep system doctor --format json"],
  "system dial-stdio": ["skep system dial-stdio", "skep system dial-stdio --user alice"],
  "access server-cert": ["skep access server-cert west.example.com 10.0.0.1"],
  "access client-cert": [
    "skep access client-cert alice",
    "skep access client-cert --days 30 --out ci-certs ci",
  ],
  "user add": [
    "skep user add alice --key alice.pub admin",
    "skep user add ci --key ci.pub deploy=shop route=shop.example.com secret=db_password",
  ],
  "user ls": ["skep user ls"],
  "user update": [
    "skep user update ci --grant 'deploy=shop-pr-*'",
    "skep user update alice --key new.pub",
  ],
  "user rm": ["skep user rm alice"],
  "access whoami": ["skep access whoami"],
  "context create": [
    "skep context create test --host unix:///run/test/skep.sock",
    "skep context create east --host ssh://admin@east",
    "skep context create west --docker host=tcp://west:2376,ca=ca.pem,cert=cert.pem,key=key.pem",
  ],
  "context ls": ["skep context ls"],
  "context use": ["skep context use test"],
  "context show": ["skep context show"],
  "context inspect": ["skep context inspect test"],
  "context rm": ["skep context rm test"],
  dashboard: ["skep dashboard", "skep dashboard --port 8377 --no-open"],
  completion: [
    "source <(skep completion bash)",
    "source <(skep completion zsh)",
    "skep completion fish | source",
  ],
};

/** The examples of `skep --help`, which does not load the commands. */
const firstSteps: readonly string[] = [
  "skep swarm init --advertise-addr 10.0.0.1",
  "skep deploy",
  "skep service create --name web --replicas 3 -p 8080:80 nginx:1.27",
  "skep status",
];
const groupExamplesMax = 4;

/**
 * Adds an `Examples:` section to the help of this command and its subcommands. A group such as `service` shows one
 * example for each of its first subcommands.
 */
export function addExamples(command: Command, path: string): void {
  const subcommandPaths = command.commands.map((subcommand) =>
    `${path} ${subcommand.name()}`.trim(),
  );
  const lines =
    examples[path] ??
    (path === "" ? firstSteps : subcommandPaths.flatMap((subpath) => examples[subpath]?.[0] ?? []));
  if (lines.length > 0) {
    const shown = subcommandPaths.length > 0 ? lines.slice(0, groupExamplesMax) : lines;
    command.addHelpText("after", `\nExamples:\n${shown.map((line) => `  ${line}`).join("\n")}`);
  }
  for (const subcommand of command.commands)
    addExamples(subcommand, `${path} ${subcommand.name()}`.trim());
}
