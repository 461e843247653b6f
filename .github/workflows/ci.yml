name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        stage: [static, virtual, docs, quick, real, deployment, brokers, deferred]
    env:
      # Ubuntu's chromium package is a snap. The runner already has Chrome.
      CHROMIUM: /usr/bin/google-chrome
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade tests check out earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - uses: ./.github/actions/setup-test-tools
      - run: bash .ci/run ${{ matrix.stage }}

  platforms:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    defaults:
      run:
        # On Windows, this is Git Bash.
        shell: bash
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: npm ci && npm start
      - run: npm ci && npm test
      - run: node test/package/readme-app.entry.ts

  release:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        part:
          - tests-core
          - tests-combinations
          - figures
          - outages
          - unattended
          - seeds
          - tests-upgrades
          - tests-deployments
          - tests-package
          - earlier-releases
          - tests-clients
          - tests-local-1
          - tests-local-2
          - tests-brokers-1
          - tests-brokers-2
          - tests-runtime
          - faults
          - order
          - regions
          - chaos
          - simulation
          - bank
          - programs
          - workers
          - activemq-suite
          - drill
          - answers
          - pollers
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - uses: ./.github/actions/setup-test-tools
      - if: matrix.part == 'tests-runtime'
        uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - run: npm ci --no-audit --no-fund
      - run: npm run test:release -- --fresh-seeds ${{ matrix.part }}
