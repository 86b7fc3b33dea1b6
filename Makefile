# Each target first installs what it needs, so root on a bare Debian 12 with Node 20 is enough. `make build` prepares a
# host as a node: it installs only the programs that skepd needs.
.PHONY: node demo console-picture bench-console test bench bench-startup bench-swarm bench-orchestrate bench-scheduler bench-failover bench-raft bench-large-state bench-growth bench-agents bench-metrics bench-autoscale bench-builds bench-images bench-volumes bench-network-change bench-lost-requests bench-network compatibility deps host-deps build package
.NOTPARALLEL:

# `make demo KEEP=1` leaves the cluster up.
demo: deps build
	@node dist/demo/demo.js $(if $(KEEP),--keep)

# Takes the README's picture of the console, with the demo's cluster.
console-picture: deps build
	@node dist/demo/demo.js --picture=docs/console.png

test: deps build
	@node scripts/run-tests.mjs

# Runs the six main benchmarks in sequence, which takes about twenty minutes on two idle cores.
bench: bench-swarm bench-orchestrate bench-scheduler bench-raft bench-large-state bench-failover

# Compares joins, task starts, failover and memory use with Docker Swarm.
bench-swarm: deps build
	@node dist/bench/peer-swarm.js

# Compares a rolling update and scaling with Docker Swarm.
bench-orchestrate: deps build
	@node dist/bench/orchestrate.js

# Schedules a million tasks onto 10,000 nodes within one process.
bench-scheduler: deps build
	@node dist/bench/scheduler.js

# Compares committed writes per second with Debian's etcd.
bench-raft: deps build
	@node dist/bench/raft.js

# Compares the start-up time of `skep --help` with that of Node itself.
bench-startup: deps build
	@node dist/bench/startup.js

# Measures memory use, and the time that a manager needs to join or restart, with 100,000 tasks.
bench-large-state: deps build
	@node dist/bench/large-state.js

# Measures the live memory of a manager and a worker during ten minutes of constant changes.
bench-growth: deps build
	@node dist/bench/growth.js

# Measures one manager with 100 to 2,000 agents, which join, idle, run tasks, fail, and reconnect after its restart.
bench-agents: deps build
	@node dist/bench/agents.js

# Measures what metrics cost: the CPU time of the leader and of an agent, and the leader's memory.
bench-metrics: deps build
	@node --expose-gc dist/bench/metrics/main.js

# Compares overlay networks, load balancers and encryption with manually configured links, and DNS with Docker's.
bench-network: deps build
	@node dist/bench/network/main.js

# Sends 500 requests per second, and counts those lost during updates, drains, restarts and a network partition.
bench-lost-requests: deps build
	@node dist/bench/lost-requests.js

# Measures the cost per container when one task changes, in a network with 500 services of 20 tasks.
bench-network-change: deps build
	@node dist/bench/network-change.js

# Compares running one node's image on five nodes with five pulls from docker-registry.
bench-images: deps build
	@node dist/bench/images.js

# Backs up and moves a PostgreSQL of 1 GB under load, and then a million files.
bench-volumes: deps build
	@node dist/bench/volumes/database.js
	@node dist/bench/volumes/files.js

# Twenty Dockerfiles beside dockerd, Compose 2, the buildx plugin, and a context of 10 GB.
bench-builds: deps build
	@node dist/bench/builds/compare.js
	@node dist/bench/builds/compose-v2.js
	@node dist/bench/builds/buildx.js
	@node dist/bench/builds/large-context.js

# Raises the load of an autoscaled service for ten minutes, and lowers it again. It takes 17 minutes.
bench-autoscale: deps build
	@node dist/bench/autoscale.js

# Measures first paint, frame rate and memory of the console with 1,000 tasks on 50 nodes, for ten minutes.
bench-console: deps build
	@node dist/bench/console/main.js

# Kills the leader of three managers fifty times.
bench-failover: deps build
	@node dist/bench/failover.js

# Compares with a real dockerd, command by command, and writes docs/compatibility.md.
compatibility: deps build
	@node dist/bench/docker-differences.js

build: host-deps
	@npm run --silent build

# Writes skep_VERSION_ARCH.deb. `make package ARCH=arm64` chooses the architecture. It needs neither root nor the
# programs that skepd runs.
package: node
	@node scripts/missing-packages.mjs >/dev/null || npm install --no-save --loglevel=error
	@npm run --silent build
	@node scripts/make-package.mjs $(ARCH)

# Install scripts are disabled, because some test dependencies would compile optional native code.
deps host-deps package: export npm_config_ignore_scripts = true

deps: node
	@scripts/install-deps

host-deps: node
	@scripts/install-deps host

# Reports a missing or outdated Node before anything is installed.
node:
	@command -v node >/dev/null || { echo "Skep needs Node and npm to be built; this host has no node" >&2; exit 1; }
	@node bin/check-node.cjs
