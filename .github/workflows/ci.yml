# Tests each change, audits the packages that are shipped, and attaches the files of `make release` to each tag vVERSION.
# actionlint accepts this workflow, but it has not run on GitHub yet.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The tests need Debian's packages, namespaces, cgroups, and a /tmp that is no overlay.
    container:
      image: node:26-bookworm
      options: --init --privileged --cgroupns=host --volume /tmp --volume /lib/modules:/lib/modules:ro
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Tests of upgrades build the released versions.
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - run: .ci/run

  test-full:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        part:
          - access
          - backups
          - builds
          - clients
          - consensus
          - console
          - containers
          - deploys
          - hosts
          - images
          - membership
          - monitoring
          - networks
          - routes
          - services
          - upgrades
          - volumes
          - unit
          - contract
          - simulation
          - seeds
          - mutation
          - app
          - host
    container:
      image: node:26-bookworm
      options: --init --privileged --cgroupns=host --volume /tmp --volume /dev:/dev --volume /lib/modules:/lib/modules:ro
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Tests of upgrades build the released versions.
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - run: make test-full PART=${{ matrix.part }}

  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm ci --ignore-scripts
      - run: npm audit --omit=dev

  build:
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - name: Compare the tag with the version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: make release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: release/

  publish:
    needs: [test, test-full, audit, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      # A published release may be immutable, so the files go into a draft.
      - run: gh release view "$GITHUB_REF_NAME" || gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md."
      - run: gh release upload --clobber "$GITHUB_REF_NAME" ./*
      - run: gh release edit "$GITHUB_REF_NAME" --draft=false
