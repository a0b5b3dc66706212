# The stages of `make test-all`. Each test belongs to one of them by its directory:
#
#   ./test, CORE       test
#   other PACKAGES     test-rest; a test that these two skip runs in test-slow (raft: in test-race)
#   ./packaging        test-slow
#   ./test/lint        lint
#   AREAS              test-system
#
# They omit the tests that deferred.txt gives to a stage of `make test-release`.

.PHONY: vet test-rest test-slow test-system test-race precompile

AREAS    := compat bench apps sql mail web cluster
PACKAGES  = $(filter-out trivet/test $(addprefix trivet/test/,lint $(AREAS)),$(shell $(GO) list -e ./...))
# The paths of a message and of a query, as docs/architecture.md describes them. The slowest packages
# come first, so that no core is idle at the end.
CORE     := $(addprefix ./,storage/engine pgwire/... pgsql/... smtp/... storage/database storage/sql imap raft \
	internal/mail internal/mail/submit web/sql auth storage/mailbox storage/directory storage/queue storage/message \
	storage/spam node/replica spam/... spf/... internal/pgsql/... internal/storage/pages internal/mail/sieve/... \
	internal/mail/envelope rule imap/wire dns)
# Tests wait about half of their time, so two run on each core.
JOBS     ?= $(shell echo $$((2 * $$(nproc 2>/dev/null || sysctl -n hw.ncpu 2>/dev/null || echo 2))))

# Results are not cached: Go would keep a skip after the missing program has been installed.
TEST   := /usr/bin/env TRIVET_BINARY='$(CURDIR)/bin/trivet' $(TOOL) test -vet=off -count=1 -timeout $(or $(TIMEOUT),30m) \
	-exec '/usr/bin/env -u GOGC -u GOMEMLIMIT'
PACKAGING_TEST := env $(TOOL) -C packaging test -json -vet=off -count=1 -timeout $(or $(TIMEOUT),30m)
REPORT := $(GO) run ./internal/testkit/testreport $(if $(TIMES),-times $(TIMES))
STRICT := $(REPORT) $(if $(ALLOWED_SKIPS),-allow $(ALLOWED_SKIPS))

# exactly returns a pattern for -run or -skip that matches the tests with the names $1.
exactly = '^($(subst $() ,|,$1))$$'
# deferred returns the packages ($2 = 2) or the tests (3) of deferred.txt whose stage matches $1.
deferred = $(sort $(shell awk '$$1 ~ /^($1)$$/ {print $$$2}' test/deferred.txt))
SKIP_DEFERRED = -skip $(call exactly,$(call deferred,[a-z].*,3))

# In these packages the goroutines of many sessions share state. The race detector also watches all
# that they call, and the tests of node start every part. test-race-all has the other packages.
SHARING := $(addprefix ./,node node/cluster storage/engine storage/database storage/mailbox storage/search \
	internal/storage/pages smtp smtp/queue imap pgwire internal/mail hosting backup dns \
	hosting/priority hosting/proxy web web/keepalive internal/base/memory internal/base/work)
# These long tests do one thing at a time, or count allocations.
SEQUENTIAL := ^Test(Scripts|Attacks|(Exactly|Reports)?BesidePostgreSQL|Dump.*|.*AsInNode|URLData|SchedulingModel|Search.*|LargeHTML|EndlessMessages|CostDoesNotGrow|OthersCostNoWork|WorkOfInsert)$$
# SQLite and its libc are C turned into Go: the detector does not watch their heap, and makes them many
# times slower. The Raft library reads a peer without its lock while the address changes (its issue 681).
RACE := -race $(foreach unwatched,modernc.org/... github.com/hashicorp/raft,'-gcflags=$(unwatched)=-dwarf=false -race=0')
# Unwatched packages would allocate without telling the detector, which then takes reused memory for a race.
RACE_ENV := CGO_ENABLED=1 GOEXPERIMENT=nosizespecializedmalloc
RACE_TEST = env $(RACE_ENV) GORACE=atexit_sleep_ms=0 $(TEST) -json $(RACE)

vet: check-go ## gofmt and go vet
	@unformatted=$$(gofmt -l $(filter-out bin/,$(wildcard */))) && if [ -n "$$unformatted" ]; then echo "not gofmt-ed: $$unformatted"; exit 1; fi
	$(TOOL) vet ./...
	$(TOOL) -C packaging vet

# The areas of the system tests need Linux. Optimizing would only cost time.
vet-darwin: check-go ## go vet for macOS, on the binary and the packages of test and test-rest
	@GOOS=darwin GOARCH=arm64 $(TOOL) vet '-gcflags=all=-dwarf=false -N -l' ./test $(PACKAGES)

SHORT_TEST = $(REPORT) -record bin/skipped-by-$@ $(TEST) -json -short -p $(JOBS)

test-rest: build ## the short tests of the packages that test leaves out; needs only Go
	@$(SHORT_TEST) $(filter-out $(shell $(GO) list -e $(CORE)),$(PACKAGES))

# remaining returns the packages (1) or the names (2) of the tests that were skipped and that test-race omits.
remaining = $(sort $(shell awk '$$1 != "trivet/raft" {sub("/.*", "", $$2); print $$$1}' bin/skipped-by-test bin/skipped-by-test-rest))

test-slow: test test-rest ## the packages' tests that are slow or need outside programs
	@$(STRICT) $(TEST) -json -p $(JOBS) -run $(call exactly,$(call remaining,2)) $(SKIP_DEFERRED) $(call remaining,1)
	@$(STRICT) $(PACKAGING_TEST) $(SKIP_DEFERRED)

# One area at a time, because a few tests need the machine to themselves.
SYSTEM_TEST = $(STRICT) $(TEST) -json -p 1 -parallel $(JOBS)

test-system: build ## the real binary with real clients; AREA=mail chooses one
	@$(SYSTEM_TEST) $(SKIP_DEFERRED) $(addprefix ./test/,$(or $(AREA),$(AREAS)))

# The tests of raft mostly wait, so the others run beside them.
test-race: ## raft, and the short tests of the packages that share state, under the race detector; needs a C compiler
	@$(STRICT) $(RACE_TEST) ./raft & \
	$(REPORT) $(RACE_TEST) -short -skip '$(SEQUENTIAL)' $(SHARING); \
	others=$$?; wait $$! && exit $$others

# CI fills the caches of lint and test-race while earlier tests wait. lint reports the findings.
precompile:
	-$(TOOL) vet ./...
	-$(TOOL) tool staticcheck ./...
	@$(RACE_ENV) $(TOOL) list -export -test $(RACE) ./raft $(SHARING) >/dev/null
