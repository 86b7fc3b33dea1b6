# main goes to production, and each pull request gets a preview. README.md says how to set it up.
name: Deploy

on:
  push:
    branches: [main]
  # Never pull_request_target, which would give the key to the code of forks.
  pull_request:
    types: [opened, reopened, synchronize, closed]

permissions:
  contents: read

concurrency: deploy-${{ github.event.number || 'production' }}

env:
  SKEP_HOST: ${{ vars.SKEP_HOST }}
  SKEP_KNOWN_HOSTS: ${{ vars.SKEP_KNOWN_HOSTS }}
  SKEP_ARCHIVE: ${{ vars.SKEP_ARCHIVE }}
  COPY: shop-pr-${{ github.event.number }}

jobs:
  production:
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    environment:
      name: production
      url: https://shop.example.com
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 50 # lets Skep refuse a late job's older commit
      - uses: actions/setup-node@v6
        with:
          node-version: ^26.15.0
      - run: sh ci-setup
        env:
          SKEP_SSH_KEY: ${{ secrets.SKEP_PRODUCTION_KEY }}
      - run: skep deploy -p shop

  # The pull requests of forks and of Dependabot get no secrets.
  preview:
    if: >-
      github.event.pull_request.head.repo.full_name == github.repository &&
      github.event.pull_request.user.login != 'dependabot[bot]' && github.event.action != 'closed'
    runs-on: ubuntu-24.04
    environment:
      name: preview
      url: https://shop-pr-${{ github.event.number }}.preview.example.com
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v6
        with:
          node-version: ^26.15.0
      - run: sh ci-setup
        env:
          SKEP_SSH_KEY: ${{ secrets.SKEP_PREVIEW_KEY }}
      - run: skep deploy -p "$COPY" --expires 3d -f compose.yaml -f compose.preview.yaml

  end-preview:
    if: >-
      github.event.pull_request.head.repo.full_name == github.repository &&
      github.event.pull_request.user.login != 'dependabot[bot]' && github.event.action == 'closed'
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
        with:
          ref: main
      - uses: actions/setup-node@v6
        with:
          node-version: ^26.15.0
      - run: sh ci-setup
        env:
          SKEP_SSH_KEY: ${{ secrets.SKEP_PREVIEW_KEY }}
      - run: skep stack rm --volumes "$COPY"
