# `make demo` shows pravo at work and `make test` tests it. Every target installs the Rust toolchain that it needs, even on a bare Debian machine.

SHELL := /bin/bash
export PATH := $(or $(CARGO_HOME),$(HOME)/.cargo)/bin:$(PATH)
TARGET_DIR := $(abspath $(or $(CARGO_TARGET_DIR),target))
# Goes in front of a command: installs the toolchain if necessary, and sets the variables that it needs.
ENVIRONMENT = environment="$$(.ci/setup $(RUST_COMPONENTS))" && eval "$$environment" &&
CHECKS = advisories bans licenses sources

.PHONY: help demo check test test-all build package lint api audit docs clean

help:
	@echo "make demo     run init, plan and apply in a temporary directory"
	@echo "make check    check formatting, and run the unit tests and a short simulation"
	@echo "make test     run all tests, except those whose service is not installed"
	@echo "make test-all install the services, and run all tests"
	@echo "make build    build the optimised binary, $(TARGET_DIR)/release/pravo"
	@echo "make package  build an archive and a Debian package in $(TARGET_DIR)/dist; BINARY=FILE packs an existing binary"
	@echo "make lint     check formatting, and run clippy, go vet, tsc, Biome and actionlint"
	@echo "make api      check that the released Rust API is intact and that nothing internal has become public"
	@echo "make audit    check the dependencies for advisories, duplicates, licences and sources; CHECKS=licenses runs one check"
	@echo "make docs     build the manual as a searchable site, $(TARGET_DIR)/book/index.html"
	@echo "make clean    remove $(TARGET_DIR)"

demo:
	@$(ENVIRONMENT) cargo build --locked --workspace --bin pravo && .ci/demo "$(TARGET_DIR)/debug/pravo"

check: RUST_COMPONENTS = rustfmt
check:
	@$(ENVIRONMENT) cargo fmt --all --check && PRAVO_SIMULATION_SEEDS=20 cargo test --locked --workspace --lib --test simulation -- --quiet

test:
	@$(ENVIRONMENT) .ci/test

test-all:
	@parts="$$(.ci/parts)" && eval "$$parts" && PRAVO_TEST_REAL_PARTS=1 $(MAKE) --no-print-directory test

build:
	@$(ENVIRONMENT) cargo build --locked --release --package pravo

package: $(if $(BINARY),,build)
	@$(ENVIRONMENT) .ci/package "$(or $(BINARY),$(TARGET_DIR)/release/pravo)" "$(TARGET_DIR)/dist"

lint: RUST_COMPONENTS = rustfmt clippy
lint:
	@$(ENVIRONMENT) cargo fmt --all --check && cargo clippy --locked --workspace --all-targets -- -D warnings
	@.ci/lint-typescript "$(TARGET_DIR)"
	@! gofmt -d sdk/go tests/binaries tests/tfexec 2>&1 | grep .
	@cd sdk/go && go vet ./... && GOOS=wasip1 GOARCH=wasm go vet ./... && go -C template vet ./...
	@go -C tests/tfexec vet .
	@actionlint="$$(.ci/tool actionlint)" && "$$actionlint" .github/workflows/*.yml docs/examples/*.yml

api:
	@$(ENVIRONMENT) .ci/api

audit:
	@$(ENVIRONMENT) deny="$$(.ci/tool cargo-deny)" && "$$deny" --workspace --locked check $(CHECKS)

docs:
	@$(ENVIRONMENT) mdbook="$$(.ci/tool mdbook)" && "$$mdbook" build .ci/book --dest-dir "$(TARGET_DIR)/book"

clean:
	rm -rf "$(TARGET_DIR)"
