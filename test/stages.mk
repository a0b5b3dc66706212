# The stages of `make test-all`. Each test belongs to one of them by its directory:
#
#   ./test, PACKAGES   test; a test that it skips runs in test-race, or else in test-slow
#   ./test/lint        lint
#   AREAS              test-system

.PHONY: vet test-events test-slow test-system test-race test-package precompile

AREAS    := compat bench apps sql mail web cluster
PACKAGES  = $(filter-out trivet/test $(addprefix trivet/test/,lint $(AREAS)),$(shell $(GO) list -e ./...))
# Tests wait about half of their time, so two run on each core.
JOBS     ?= $(shell echo $$((2 * $$(nproc 2>/dev/null || echo 2))))

# Results are not cached: Go would keep a skip after the missing program has been installed.
TEST   := /usr/bin/env TRIVET_BINARY='$(CURDIR)/bin/trivet' $(TOOL) test -vet=off -count=1 -timeout 30m \
	-exec '/usr/bin/env -u GOGC -u GOMEMLIMIT'
REPORT := $(GO) run ./internal/testkit/testreport
STRICT := $(REPORT) $(if $(ALLOWED_SKIPS),-allow $(ALLOWED_SKIPS))

# The race detector watches the packages whose code or tests start a goroutine or a server, and all that these call.
# Left out are two that mostly compute, and the long tests that do one thing at a time.
CONCURRENT = $(filter-out trivet/pgsql trivet/pgsql/builtin,$(filter $(PACKAGES),$(sort $(shell \
	grep -rlE --include='*.go' '^\s*go |\.(Go|Serve)\b' . | \
	sed 's,^\.,trivet,; s,/[^/]*$$,,'))))
SEQUENTIAL := ^Test(Scripts|Attacks|(Exactly|Reports)?BesidePostgreSQL|Dump.*|.*AsInNode|URLData|SchedulingModel|Search.*|LargeHTML|EndlessMessages|CostDoesNotGrow|OthersCostNoWork|WorkOfInsert)$$
# SQLite and its libc are C turned into Go: the detector does not watch their heap, and makes them many
# times slower. The Raft library reads a peer without its lock while the address changes (its issue 681).
RACE := -race $(foreach unwatched,modernc.org/... github.com/hashicorp/raft,'-gcflags=$(unwatched)=-dwarf=false -race=0')

vet: ## gofmt and go vet
	@unformatted=$$(gofmt -l $(filter-out bin/,$(wildcard */))) && if [ -n "$$unformatted" ]; then echo "not gofmt-ed: $$unformatted"; exit 1; fi
	$(TOOL) vet ./...
	$(TOOL) -C packaging vet

# The smallest packages go first, so that results appear before the whole tree is compiled.
test-events:
	$(TEST) -json -short ./internal/base/...
	@echo 'Building bin/trivet.' && $(MAKE) build
	$(TEST) -json -short -p $(JOBS) ./test $(filter-out trivet/internal/base/%,$(PACKAGES))

# remaining returns the packages (1) or the names (2) of the tests that test skipped and test-race omits.
remaining = $(sort $(shell awk -v raced=' $(CONCURRENT) ' \
	'{sub("/.*", "", $$2)} !index(raced, " " $$1 " ") || $$2 ~ /$(SEQUENTIAL)/ {print $$$1}' bin/skipped))

test-slow: test ## the packages' tests that are slow or need outside programs
	@$(STRICT) $(TEST) -json -p $(JOBS) -run '^($(subst $() ,|,$(call remaining,2)))$$' $(call remaining,1)

# One area at a time, because a few tests need the machine to themselves.
test-system: build ## the real binary with real clients; AREA=mail chooses one
	@$(STRICT) $(TEST) -json -p 1 -parallel $(JOBS) $(addprefix ./test/,$(or $(AREA),$(AREAS)))

test-race: ## the concurrent packages under the race detector; needs a C compiler
	@$(STRICT) env CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(TEST) -json $(RACE) -skip '$(SEQUENTIAL)' $(CONCURRENT)

test-package: ## not in test-all: install each package into an empty root; needs root and .ci/install
	@$(STRICT) env TMPDIR=$${TMPDIR:-/tmp} $(TOOL) -C packaging test -json -vet=off -count=1 -timeout 30m

# CI compiles for the last two stages while earlier tests wait.
precompile:
	@CGO_ENABLED=1 $(TOOL) list -export -test $(RACE) $(CONCURRENT) >/dev/null
	@GOARCH=arm64 $(TOOL) list -export ./cmd/trivet >/dev/null
