# Runs the README's two commands every week with the latest stable Rust, which is what a bare machine gets. The other workflows use the oldest supported one.
# `make lint` checks this file with actionlint. It has not run on a real forge yet.
name: stable

on:
  schedule:
    - cron: "43 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    env:
      CARGO_INCREMENTAL: "0"
      RUSTUP_TOOLCHAIN: stable
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup toolchain install stable --profile minimal
      - run: make demo
      - run: make test
