# Each target first installs what it uses, so root on a bare Debian 12 with Node is enough: `deps-GROUP` installs a
# group of scripts/install-deps. `make help` prints the targets that have a comment with "##".
.PHONY: $(shell sed -n 's/^\([a-z0-9-]*\):.*/\1/p' Makefile)
.NOTPARALLEL:
# Tests pass their environment to compose files, which may have a variable of this name.
unexport PART
# Has a Node only if the host's is too old.
own_bin = $(CURDIR)/.node/bin
export PATH := $(own_bin):$(PATH)

## Lists the targets.
help:
	@awk '/^## / { text = substr($$0, 4); next } text { sub(/:.*/, ""); printf "%-21s %s\n", $$0, text; text = "" }' Makefile

## Shows a cluster of five hosts on this machine. `make demo KEEP=1` leaves it up.
demo: machine deps-demo compile
	@node dist/demo/demo.js $(if $(KEEP),--keep)

## Takes the README's picture of the console, with the demo's cluster.
console-picture: machine deps-cluster deps-browser compile
	@node dist/demo/demo.js --picture=docs/console.png

## Builds the manual as a site with search, in docs/site/dist/html. `make docs SERVE=1` then serves it on this machine.
docs: site-packages
	@node docs/site/build.mjs
	@$(if $(SERVE),node docs/site/serve.mjs)

run_tests = node dist/test/support/runner/main.js

## Runs the fast tests, a seed of each simulator, and real daemons for the main abilities. It checks no types.
test: machine deps-test
	@node scripts/quick-build.mjs
	@$(run_tests) test

## Runs all other tests. `make test-full PART=volumes` runs one part, such as a folder of test/integration.
test-full: machine deps-test-full site-packages compile
	@$(run_tests) $(or $(PART),test-full)

## Runs the compiler, `make test`, and a fixed list of files that covers every area and the previous release.
test-ci: machine deps-test-full compile
	@$(run_tests) test-ci

## Boots the arm64 package in an emulated machine, and runs a build, a container, a route and a volume's move.
test-arm64: machine deps-arm64 compile
	@$(run_tests) arm64

## Says how many of 100 random bugs the tests catch. test/mutation/README.md describes SEED and ARGS.
mutants: deps-test
	@node scripts/quick-build.mjs
	@test/mutation/sampled/confined node dist/test/mutation/sampled/main.js $(if $(SEED),--seed $(SEED)) $(ARGS)

## Runs the linter.
lint: deps-npm
	@npm run --silent generate
	@npm run --silent lint

## Runs the six main benchmarks in sequence, which takes about twenty minutes on two idle cores.
bench: bench-swarm bench-orchestrate bench-scheduler bench-raft bench-large-state bench-failover

## Times the everyday commands at two sizes beside Docker's, with the worst ratio first. ARGS chooses rows and sizes.
bench-commands: machine deps-cluster deps-docker deps-routes deps-volumes deps-time compile
	@node dist/bench/commands/main.js $(ARGS)

## Compares joins, task starts, failover and memory use with Docker Swarm.
bench-swarm: machine deps-cluster deps-docker compile
	@node dist/bench/peer-swarm.js

## Compares a manager's memory with Docker Swarm's, idle and after an hour of deploys. MINUTES shortens the hour.
bench-memory: machine deps-cluster deps-docker compile
	@node dist/bench/hour/main.js $(if $(MINUTES),--minutes $(MINUTES))

## Compares a rolling update and scaling with Docker Swarm.
bench-orchestrate: machine deps-cluster deps-docker compile
	@node dist/bench/orchestrate.js

## Compares `skep deploy` with docker build, push and stack deploy, and with Compose. Then deploys a large folder.
bench-deploy: machine deps-cluster deps-docker deps-registry compile
	@node dist/bench/deploy/main.js
	@node dist/bench/deploy/layers.js
	@node dist/bench/deploy/folders.js

## Counts and times the round trips of `status` and an unchanged deploy by ssh, at 100 ms.
bench-round-trips: machine deps-cluster deps-ssh compile
	@node dist/bench/round-trips.js

## Schedules a million tasks onto 10,000 nodes within one process.
bench-scheduler: deps-npm compile
	@node dist/bench/scheduler.js

## The work of `skep swarm check` for 50 nodes, with 200 and 2,000 tasks.
bench-forecast: deps-npm compile
	@node dist/bench/forecast.js

## Searches 1 GB of logs, beside grep.
bench-log-search: machine deps-cluster compile
	@node dist/bench/log-search.js

## Compares committed writes per second with Debian's etcd.
bench-raft: machine deps-cluster deps-certificates deps-etcd compile
	@node dist/bench/raft.js

## Compares the start-up time of `skep --help` with that of Node itself.
bench-startup: deps-npm compile
	@node dist/bench/startup.js

## Measures memory use, and the time that a manager needs to join or restart, with 100,000 tasks.
bench-large-state: machine deps-cluster deps-certificates compile
	@node dist/bench/large-state.js

## Measures a manager's memory while global services use 70 configs of 1,000 KiB.
bench-configs: machine deps-cluster deps-docker compile
	@node dist/bench/configs.js

## Measures the live memory of a manager and a worker during ten minutes of constant changes.
bench-growth: machine deps-cluster compile
	@node dist/bench/growth.js

## Builds and deploys the shop for 30 minutes, beside crash loops, on nodes with disks of 2 GB.
bench-soak: machine deps-cluster deps-debian-root deps-disks compile
	@node dist/bench/soak/main.js

## Measures one manager with 1,000 and 2,000 agents, which join, idle, run tasks, fail, and reconnect after its restart.
bench-agents: machine deps-cluster compile
	@node dist/bench/agents.js

## Starts and updates swarms of 5, 20 and 50 real daemons, beside 0.5.0. `make bench-scale NODES=5` chooses the sizes.
bench-scale: machine deps-cluster deps-routes deps-encryption compile
	@node dist/bench/scale/main.js $(if $(NODES),--nodes $(NODES))

## Measures what metrics cost: the CPU time of the leader and of an agent, and the leader's memory.
bench-metrics: machine deps-cluster compile
	@node --expose-gc dist/bench/metrics/main.js

## Records six weeks of 200 services on 50 nodes, and measures the disk, the memory and the time of a query.
bench-history: deps-npm compile
	@node dist/bench/history/main.js

## Compares overlay networks, load balancers and encryption with manually configured links, and DNS with Docker's.
bench-network: machine deps-cluster deps-docker deps-encryption deps-traffic compile
	@node dist/bench/network/main.js $(ARGS)

## Sends 500 requests per second, and counts those lost during updates, drains, restarts and a network partition.
bench-lost-requests: machine deps-cluster deps-docker compile
	@node dist/bench/lost-requests.js

## Measures how long the shop with Patroni pauses when each of three hosts loses its power or its link.
bench-any-plug: machine deps-cluster deps-routes deps-volumes deps-debian-root compile
	@node dist/bench/any-plug.js

## Counts failed requests and stopped tasks under partial failures, beside Docker Swarm. ARGS chooses rows.
bench-partitions: machine deps-cluster deps-docker deps-routes deps-encryption compile
	@node dist/bench/partitions/main.js $(ARGS)

## Measures the traffic between idle nodes at an MTU of 9001, beside Docker Swarm.
bench-idle-traffic: machine deps-cluster deps-docker deps-routes deps-encryption compile
	@node dist/bench/partitions/idle-traffic.js $(ARGS)

## Compares routes with an HAProxy that is configured by hand, and with Traefik.
bench-routes: machine deps-cluster deps-routes deps-web-load compile
	@node dist/bench/routes/main.js

## Measures the cost per container when one task changes, in a network with 500 services of 20 tasks.
bench-network-change: machine deps-cluster compile
	@node dist/bench/network-change.js

## Imports, loads and pulls a Debian image beside dockerd, and sends an image from one node to four.
bench-images: machine deps-cluster deps-docker deps-registry deps-debian-root compile
	@node dist/bench/images/real-image.js
	@node dist/bench/images/between-nodes.js

## Backs up and moves a PostgreSQL of 1 GB under load, and then a million files.
bench-volumes: machine deps-cluster deps-volumes deps-debian-root compile
	@node dist/bench/volumes/database.js
	@node dist/bench/volumes/files.js
	@node dist/bench/volumes/fetch.js
	@node dist/bench/volumes/backups.js

## Cuts the power of a PostgreSQL of 1 GB, and times its automatic restore beside a plain restic restore.
bench-automatic-restore: machine deps-cluster deps-volumes deps-debian-root compile
	@node dist/bench/volumes/automatic-restore.js

## Compares the time and the images of builds with dockerd's, and builds with buildx and from a context of 10 GB.
bench-builds: machine deps-cluster deps-docker deps-compose deps-debian-root compile
	@node dist/bench/builds/speed.js
	@node dist/bench/builds/compare.js
	@node dist/bench/builds/random.js
	@node dist/bench/builds/compose-v2.js
	@node dist/bench/builds/buildx.js
	@node dist/bench/builds/large-context.js

## Compares the pause of an adoption with that of a restart by Docker.
bench-adopt: machine deps-cluster deps-docker deps-volumes deps-debian-root compile
	@node dist/bench/adopt/main.js

## Raises the load of an autoscaled service for ten minutes, and lowers it again. It takes 17 minutes.
bench-autoscale: machine deps-cluster compile
	@node dist/bench/autoscale.js

## Measures first paint, frame rate and memory of the console with 1,000 tasks on 50 nodes, for ten minutes.
bench-console: machine deps-cluster deps-browser compile
	@node dist/bench/console/main.js

## Kills the leader of three managers fifty times.
bench-failover: machine deps-cluster compile
	@node dist/bench/failover.js

## Compares with a real dockerd, command by command, and writes docs/reference/compatibility.md.
compatibility: machine deps-cluster deps-docker compile
	@node dist/bench/docker-differences.js

## Prepares this host as a node: installs only the programs that skepd needs, and builds.
build: deps-host compile

## Writes skep_VERSION_ARCH.deb, and needs no root. `make package ARCH=arm64` chooses the architecture.
package: compile
	@node scripts/make-package.mjs $(ARCH)

## Writes the npm archive, both Debian packages, the list of parts and their checksums to release/.
release: deps-release
	@node scripts/check-shipped-node.mjs
	@rm -rf release
	@node scripts/make-release.mjs

## Installs what all tests need.
deps: deps-test-full site-packages

host-deps: deps-host

compile: deps-npm
	@npm run --silent build

deps-%: node
	@scripts/install-deps $*

site-packages: node
	@scripts/install-packages docs/site

# Reports a machine that cannot run a cluster before anything is installed.
machine:
	@scripts/check-machine

# Reports a missing Node before anything is installed, and gives the checkout its own if the host's is too old.
node:
	@command -v node >/dev/null || { echo "Skep needs Node and npm to be built; this host has no node" >&2; exit 1; }
	@node bin/check-node.cjs 2>/dev/null || \
	  { rm -f "$(own_bin)/node" && env node scripts/install-node.mjs "$(own_bin)"; }
	@node --version >/dev/null 2>&1 || scripts/install-deps node
