#!/bin/sh
":" //; export SKEP_EXTRA_CA_CERTS="$NODE_EXTRA_CA_CERTS"; unset NODE_EXTRA_CA_CERTS; exec node -- "$0" "$@"
// This file is both a shell script and JavaScript. The shell unsets NODE_EXTRA_CA_CERTS, because Node would spend about
// 60 ms reading those certificates, and the CLI has --tlscacert. Without "--", Node would treat --env-file as its own
// option, wherever it appears.
//
// `npm run build` bundles the CLI into one file with a V8 code cache. After a build by tsc alone (.tsbuildinfo), the
// bundle may be outdated, so the separate modules run instead.
require("./check-node.cjs");

// Children such as npm need those certificates behind a company's proxy.
if (process.env.SKEP_EXTRA_CA_CERTS) process.env.NODE_EXTRA_CA_CERTS = process.env.SKEP_EXTRA_CA_CERTS;
delete process.env.SKEP_EXTRA_CA_CERTS;

const { existsSync } = require("node:fs");
const { join } = require("node:path");

const dist = join(__dirname, "../dist");
const bundle = join(dist, "skep/skep.cjs");

if (existsSync(bundle) && !existsSync(join(dist, ".tsbuildinfo"))) require("./run-bundle.cjs")(bundle);
else import("../dist/src/cli/main.js");
