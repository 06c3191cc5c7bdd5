name: nightly
on:
  schedule:
    - cron: '0 2 * * *'
  workflow_dispatch:
jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        part: [seeds, guides, programs, histories, weeks, queries, chaos, upgrades, releases, crashes, mutants, recovery, platforms,
          orleans, site, analyzers, kubernetes, mapreduce, growth, disks, lists, deadlines, deployments]
    runs-on: ubuntu-latest
    timeout-minutes: 300
    # Network namespaces and mounts need root, and Debian has the libraries for arm64 in its ordinary sources.
    container:
      image: debian:bookworm
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install -y ca-certificates curl git libicu72 openssl perl procps
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # .ci/prepare installs MinIO with it, and the other programs with apt and npm.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - run: git config --global --add safe.directory "$PWD" && .ci/nightly ${{ matrix.part }}
