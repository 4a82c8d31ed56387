# The gate and the general shards. The others take hours, so the maintainer runs them, and commits Tests/Runner/passed.txt.
name: test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: swift:6.3.1-bookworm
      # The tests boot systemd in containers, whose overlays cannot be on the overlay of this one.
      options: --privileged --init --volume /tmp
    steps:
      - run: apt-get -q update && apt-get -q -y --no-install-recommends install ca-certificates git make python3
      - uses: actions/checkout@v5
        with:
          # The tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - run: python3 -B cluster/release/versions.py pin
      - run: make test
      - run: make test-system
      - run: make test-long SHARD='features journey'
