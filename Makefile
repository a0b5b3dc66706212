# `make` lists the targets. docs/testing.md explains those that test.

GO      ?= go
PREFIX  ?= /usr/local
LDFLAGS := -s -w -X main.stamp=$(shell packaging/stamp) $(if $(VERSION),-X main.release=$(VERSION))
# One set of flags for all, so that what one target has compiled the next one uses. Tables for
# debuggers would take a fifth of the compiler's time; stack traces and profiles do not need them.
FLAGS   := -trimpath -buildvcs=false -gcflags=all=-dwarf=false
export GOFLAGS := $(strip $(filter-out $(FLAGS) -buildvcs=%,$(shell $(GO) env GOFLAGS)) $(FLAGS))
export CGO_ENABLED := 0
# The compiler and the linters may use more memory, and then collect garbage less often.
MORE_MEMORY := GOGC=400 GOMEMLIMIT=3GiB
TOOL := $(MORE_MEMORY) $(GO)

.PHONY: help help-all run check-go build check test test-all test-release lint vuln install package reference doc clean
.NOTPARALLEL:

describe = awk -F ':.*\#\# ' '/^[a-z0-9-]+:.*\#\# / {printf "  %-21s%s\n", $$1, $$2}'

help:
	@$(describe) Makefile

run: build ## build it and run a throw-away appliance with sample mail
	bin/trivet demo --firm

check-go:
	@packaging/check-go $(GO)

build: check-go ## build bin/trivet
	@$(MORE_MEMORY) packaging/build $(GO) -ldflags '$(LDFLAGS)' -o bin/trivet ./cmd/trivet

check: vet ## gofmt, go vet and the short tests that a change affects
	@$(REPORT) $(GO) test -json -vet=off -short -p $(JOBS) $(PACKAGES)

test: build ## test the main jobs of the binary, and the packages on their paths; needs only Go
	$(info Testing. The first run compiles the tests too, for a few minutes.)
	@$(SHORT_TEST) ./test $(CORE)
	@echo 'Left out: the packages of the command line, the node, the webmail, backups, other features and helpers.'; \
	echo '"make test-rest" tests those, and also needs only Go. "make test-all" adds the skipped tests and the system tests.'

test-all: test test-rest lint test-slow test-system test-race ## also the other packages, linters, outside clients, browsers, upgrades, faults and races

test-release: ## on a throw-away Debian: what a release must pass besides .ci/run; STAGES chooses some
	@.ci/release $(or $(STAGES),$(RELEASE_STAGES))

lint: vet ## gofmt, go vet, staticcheck, and the checks of JavaScript and workflows
	@$(STRICT) $(TEST) -json ./test/lint
	$(TOOL) tool staticcheck ./...
	staticcheck=$$($(GO) tool -n staticcheck) && cd packaging && $$staticcheck

vuln: check-go ## look for known vulnerabilities in Go and the dependencies; needs the network
	$(TOOL) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...

install: ## after build: install the binary below PREFIX, with a systemd service and its user
	install -Dm755 bin/trivet $(DESTDIR)$(PREFIX)/bin/trivet
	install -d $(DESTDIR)$(PREFIX)/lib/systemd/system
	sed 's,@BINARY@,$(PREFIX)/bin/trivet,' cmd/trivet/dist/trivet.service >$(DESTDIR)$(PREFIX)/lib/systemd/system/trivet.service
	install -Dm644 cmd/trivet/dist/sysusers.conf $(DESTDIR)$(PREFIX)/lib/sysusers.d/trivet.conf
	install -Dm644 cmd/trivet/dist/tmpfiles.conf $(DESTDIR)$(PREFIX)/lib/tmpfiles.d/trivet.conf
	@echo 'Next: docs/howto/installation.md. The service writes only into /var/lib/trivet and /var/backups/trivet; "Let it write elsewhere" there is for other folders.'

package: check-go ## make archives, .deb, .rpm and an OCI image for amd64 and arm64 in bin/package
	rm -rf bin/package
	$(TOOL) -C packaging run . -version '$(VERSION)'

reference: check-go ## rewrite the tables of commands, settings, JSON keys and metrics, and the chart, in docs
	$(TOOL) test -vet=off -p 1 -run '^TestReferenceOf' ./cmd/trivet ./node ./docs -rewrite

doc: ## print the documentation of every package
	@for package in $(PACKAGES); do $(GO) doc -all $$package; echo; done

clean: ## remove what was built
	rm -rf bin

help-all: help ## also list the stages of test-all, the long runs and the benchmarks
	@for file in $(filter %.mk,$(MAKEFILE_LIST)); do echo; echo $$file; $(describe) $$file; done

include test/stages.mk test/long.mk test/bench/bench.mk
