# "CI on GitHub" in docs/development/testing.md explains this workflow, and how to check a change to it.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# A new commit ends the run for the earlier commit of the same pull request.
concurrency:
  group: ci-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # .ci/run needs root and Debian 12's packages. This image is Debian 12 with git, and with a newer Node than Debian's.
    container:
      image: node:26-bookworm
      # Tests kill processes, which an init process must reap. Browsers need shared memory, and some tests listen on ::1.
      options: --init --shm-size 2g --sysctl net.ipv6.conf.all.disable_ipv6=0
    env:
      LANG: C.UTF-8
    steps:
      - uses: actions/checkout@v6
        with:
          # The tests export earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Give the checkout to root, because git refuses another user's repository
        run: chown -R root:root .
      - name: Lint, audit and test
        run: .ci/run
        env:
          # The tests nearest to a pull request's changes run too. After a push, this is empty.
          BASE: ${{ github.event.pull_request.base.sha }}

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Build the image
        run: docker build --file deploy/Containerfile --tag quartet .
      - name: Run the command in the image
        run: docker run --rm quartet --version
