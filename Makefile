# `make demo` shows pravo at work and `make test` tests it. Every target installs the Rust toolchain that it needs, even on a bare Debian machine.

SHELL := /bin/bash
export PATH := $(or $(CARGO_HOME),$(HOME)/.cargo)/bin:$(PATH)
TARGET_DIR := $(abspath $(or $(CARGO_TARGET_DIR),target))
# Goes in front of a command: installs the toolchain if necessary, and sets the variables that it needs.
ENVIRONMENT = environment="$$(.ci/setup $(RUST_COMPONENTS))" && eval "$$environment" &&
CHECKS = advisories bans licenses sources
FUZZ_TARGETS = values schemas gateway hcl yaml cue-parse cue-format cue-evaluate
FUZZ_SECONDS = 600
ARCH = $(shell uname -m)

.PHONY: help demo check test test-all fuzz build package check-macos lint lint-quick lint-compiled audit docs clean

help:
	@echo "make demo     run init, plan and apply in a temporary directory"
	@echo "make check    check formatting, and run the unit tests and a short simulation"
	@echo "make test     run the tests that need only Rust"
	@echo "make test-all install the services and the other toolchains, and run all tests"
	@echo "make fuzz     fuzz each parser for ten minutes; FUZZ_TARGETS=hcl FUZZ_SECONDS=60 runs one for a minute"
	@echo "make build    build the optimised binary, $(TARGET_DIR)/release/pravo"
	@echo "make package  pack a static binary in $(TARGET_DIR)/dist; ARCH=aarch64 cross-compiles, and BINARY=FILE packs an existing binary"
	@echo "make check-macos  check on Linux that pravo and its tests compile for macOS"
	@echo "make lint     check formatting, and run clippy, go vet, tsc, Biome, ruff, mypy, ShellCheck and actionlint"
	@echo "make audit    check the dependencies for advisories, duplicates, licences and sources; CHECKS=licenses runs one check"
	@echo "make docs     build the manual as a searchable site, $(TARGET_DIR)/book/index.html"
	@echo "make clean    remove $(TARGET_DIR)"

# Incremental compilation adds a quarter to the first build of pravo's own crates. `.ci/test` turns it off too, and so reuses this build.
demo: export CARGO_INCREMENTAL ?= 0
demo:
	@$(ENVIRONMENT) cargo build --locked --workspace --bin pravo && .ci/demo "$(TARGET_DIR)/debug/pravo"

check: RUST_COMPONENTS = rustfmt
check:
	@$(ENVIRONMENT) cargo fmt --all --check && PRAVO_SIMULATION_SEEDS=20 cargo test --locked --workspace --lib --test simulation -- --quiet

test:
	@.ci/test basic

test-all:
	@.ci/test all

fuzz:
	@$(ENVIRONMENT) tests/fuzz/run "$(TARGET_DIR)/fuzz" $(FUZZ_SECONDS) $(FUZZ_TARGETS)

build:
	@$(ENVIRONMENT) cargo build --locked --release --package pravo

package:
	@$(ENVIRONMENT) binary="$(or $(BINARY),$$(.ci/build-static $(ARCH)))" && .ci/package "$$binary" "$(TARGET_DIR)/dist"

check-macos:
	@$(ENVIRONMENT) rustup target add aarch64-apple-darwin && \
		.ci/without-providers .ci/zigbuild check --locked --workspace --all-targets --target aarch64-apple-darwin

lint: lint-quick lint-compiled

lint-quick: RUST_COMPONENTS = rustfmt
lint-quick:
	@$(ENVIRONMENT) cargo fmt --all --check
	@! gofmt -d sdk/go tests/binaries tests/guests/go tests/tfexec 2>&1 | grep .
	@.ci/lint-scripts
	@.ci/lint-typescript "$(TARGET_DIR)"

lint-compiled: RUST_COMPONENTS = clippy
lint-compiled:
	@$(ENVIRONMENT) .ci/without-providers cargo clippy --locked --workspace --all-targets -- -D warnings
	@$(ENVIRONMENT) tests/fuzz/check "$(TARGET_DIR)/fuzz-check"
	@cd sdk/go && go vet ./... && GOOS=wasip1 GOARCH=wasm go vet ./... && go -C template vet ./...
	@go -C tests/tfexec vet .

audit:
	@$(ENVIRONMENT) deny="$$(.ci/tool cargo-deny)" && "$$deny" --workspace --locked check $(CHECKS)

docs:
	@$(ENVIRONMENT) mdbook="$$(.ci/tool mdbook)" && "$$mdbook" build .ci/book --dest-dir "$(TARGET_DIR)/book"

clean:
	rm -rf "$(TARGET_DIR)"
