name: build
on: [push, pull_request]
jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        part: [hosting, process, others, packages]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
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
      - run: .ci/run --part ${{ matrix.part }}

  # .ci/run pauses processes, cuts networks and fills disks by Linux' means. Other systems run the parts that need none of that.
  portable:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    env:
      QUORLEANS_THOROUGH: 1
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: dotnet build
      - name: Tests of storage, consensus, store and hosting
        run: |
          dotnet test --no-build --project Tests/Raft.Tests
          dotnet test --no-build --project Tests/KeyValue.Tests
          dotnet test --no-build --project Tests/Hosting.Tests --filter-class '*SingleProcessTests' --filter-class '*ConsoleTests'
      - name: Packages, and the application of README's first screen
        run: |
          dotnet pack -c Release -o "$RUNNER_TEMP/packages"
          Tests/Packages/restore.sh "$RUNNER_TEMP/packages"
          Tests/Packages/readme.sh "$RUNNER_TEMP/packages"
          Tests/Packages/guides.sh "$RUNNER_TEMP/packages"
