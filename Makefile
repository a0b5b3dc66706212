# Trivet: one binary, built and tested with Go alone.
# `make` says what there is; `make run` is the quickest look at it.

GO       ?= go
FUZZTIME ?= 20s
VERSION  ?=
PREFIX   ?= /usr/local
REVISION := $(shell git rev-parse --short=12 HEAD 2>/dev/null)
LDFLAGS  := -X main.revision=$(REVISION) $(if $(VERSION),-X main.release=$(VERSION))
# One set of flags for all, so that what one target has compiled the next one uses.
export GOFLAGS := $(strip $(filter-out -trimpath -buildvcs=%,$(shell $(GO) env GOFLAGS)) -trimpath -buildvcs=false)
export CGO_ENABLED := 0
PACKAGES := $$($(GO) list ./... | grep -v '/test$$')
# The compiler and the linters may use more memory, and then collect garbage less often.
TOOL := GOGC=400 GOMEMLIMIT=3GiB $(GO)
# Tests keep their files in memory if 8 GB are free there: every node begins by writing 64 MB. The
# tests of durability bring their own disk.
SCRATCH ?= $(shell findmnt -bnf -o AVAIL,OPTIONS /dev/shm 2>/dev/null | awk '$$1 > 8e9 && !/noexec/ {print "/dev/shm"}')
TEST    := $(if $(SCRATCH),TMPDIR=$(SCRATCH)) $(GO) test -json -vet=off
# ALLOWED_SKIPS names a file of the only tests that may be skipped, as in CI.
REPORT  := $(GO) run ./internal/testkit/testreport $(if $(ALLOWED_SKIPS),-allow $(ALLOWED_SKIPS)) $(MAKE) --no-print-directory
# Tests wait about half of their time, so two run on each core.
JOBS    ?= $(shell echo $$((2 * $$(nproc))))

.PHONY: help build install run check test unit system vet lint nemesis powercut queue big bench dex samba \
	benchimap benchdav davclients benchoutbox benchsql sqllogic sqltools eval-spam eval-signs prior fuzz doc \
	clean package test-package scale benchapps wpt hono packages cldr starters benchsites h2spec \
	tier short-json unit-json system-json package-json

help: ## say what there is
	@grep -hE '^[a-z0-9-]+:.*##' Makefile | sed -E 's/:[^#]*## /\t/' | expand -t 14

build: ## build bin/trivet
	$(TOOL) build -ldflags '$(LDFLAGS)' -o bin/trivet ./cmd/trivet

install: ## after build: install the binary below PREFIX, with a systemd service and its user
	install -Dm755 bin/trivet $(DESTDIR)$(PREFIX)/bin/trivet
	install -d $(DESTDIR)$(PREFIX)/lib/systemd/system
	sed 's,@BINARY@,$(PREFIX)/bin/trivet,' cmd/trivet/dist/trivet.service >$(DESTDIR)$(PREFIX)/lib/systemd/system/trivet.service
	install -Dm644 cmd/trivet/dist/sysusers.conf $(DESTDIR)$(PREFIX)/lib/sysusers.d/trivet.conf
	install -Dm644 cmd/trivet/dist/tmpfiles.conf $(DESTDIR)$(PREFIX)/lib/tmpfiles.d/trivet.conf
	@echo 'Next: docs/howto/installation.md. The service writes only into /var/lib/trivet; "Let it write elsewhere" there is for backups into a folder.'

package: ## make archives, .deb, .rpm and an OCI image for amd64 and arm64 in bin/package
	rm -rf bin/package
	$(TOOL) -C packaging run . -version '$(VERSION)'

test-package: ## install each package into an empty root and use it; needs root and what .ci/run names
	$(TOOL) -C packaging vet
	staticcheck=$$($(GO) tool -n staticcheck) && cd packaging && $$staticcheck
	@$(REPORT) package-json

run: build ## build it and run a throw-away appliance with sample mail
	bin/trivet demo

check: vet ## the everyday loop: gofmt, go vet and the short tests of the packages
	@$(REPORT) short-json

test: lint ## everything that must hold before a change lands; ends with what was skipped
	@$(REPORT) -k unit-json system-json

unit: ## tests of the packages, with the race detector
	@$(REPORT) unit-json

system: ## tests that start the real binary, in ./test/...
	@$(REPORT) system-json

vet: ## gofmt and go vet
	@unformatted=$$(gofmt -l $$(git ls-files -co --exclude-standard '*.go')); if [ -n "$$unformatted" ]; then echo "not gofmt-ed: $$unformatted"; exit 1; fi
	$(TOOL) vet ./...

lint: vet ## gofmt, go vet and staticcheck
	$(TOOL) tool staticcheck ./...

# SQLite and its libc, which are C turned into Go, go without the race detector: it does not watch
# their heap, and makes them many times slower. So do parsers and functions whose code starts no goroutine.
# So does the Raft library: it reads a peer without its lock while the address changes (its issue 681).
RACE       := -race -gcflags=modernc.org/...=-race=0 -gcflags=github.com/hashicorp/raft=-race=0
SEQUENTIAL := trivet/format/sheet trivet/pgsql/builtin trivet/format/recur trivet/cmd/trivet/spamcmd trivet/web/mail/pdf trivet/storage/message trivet/spf/dmarc trivet/imap/inflate
CONCURRENT := $$($(GO) list ./... | grep -vx $(addprefix -e ,trivet/test $(SEQUENTIAL)))

# These targets print the events of go test -json, for REPORT. Only the short tests use cached results:
# Go would keep a skip after the missing program has been installed.
short-json:
	$(TEST) -short -p $(JOBS) $(PACKAGES)

unit-json:
	$(TEST) -count=1 $(SEQUENTIAL)
	CGO_ENABLED=1 $(TOOL) build $(RACE) ./...
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(TEST) -count=1 $(RACE) -timeout 20m $(CONCURRENT)

system-json: build
	TRIVET_BINARY=$(CURDIR)/bin/trivet $(TEST) -count=1 -parallel $(JOBS) -timeout 40m ./test/...

package-json:
	$(TOOL) -C packaging test -json -vet=off -count=1 -timeout 30m

nemesis: build ## torment three nodes for ten minutes while mail comes in, and again under SQL
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_NEMESIS=10m $(GO) test -count=1 -parallel 1 -timeout 75m -v -run '^(TestNemesis|TestNemesisOfSQLMail|TestNemesisDestroysAllNodes|TestSQLHistory|TestTransactionHistory)$$' ./test/...

powercut: build ## cut the power of a node TRIVET_POWERCUTS times (60) under SMTP, IMAP and SQL
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_POWERCUTS=$${TRIVET_POWERCUTS:-60} $(GO) test -count=1 -timeout 60m -v -run '^TestPowerCut$$' ./test/...

big: build ## fill a node with TRIVET_BIG of mail (2G), restart it, have others join it
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_BIG=$${TRIVET_BIG:-2G} $(GO) test -count=1 -timeout 30m -v -run '^Test(BigState|DatabaseGrowsPastLockBytePage)$$' ./test/...

scale: build ## measure 10,000 accounts, 1,000 domains, 2,000 databases, and TRIVET_SCALE_MESSAGES (10 million: 30 GB) beside a tenth, kept in bin/scale
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_SCALE=$${TRIVET_SCALE:-$(CURDIR)/bin/scale} $(GO) test -count=1 -timeout 4h -parallel 1 -v -run '^Test(Scale|Growth|IdleBrowsers)$$' ./test/...

tier: build ## store ten times more mail than a node's disk holds, with tiered storage (needs root)
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_TIER=1 $(GO) test -count=1 -timeout 30m -v -run '^TestTierBeyondTheDisk$$' ./test/...

queue: build ## kill in the middle of DATA 50 times, one node and of three, and work through 100,000 recipients
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_QUEUE_KILLS=50 TRIVET_QUEUE_SIZE=100000 $(GO) test -count=1 -parallel 1 -timeout 60m -v -run '^(TestKilledInTheMiddleOfData|TestLeaseHolderKilledOfThree|TestLargeQueue)$$' ./test/...

bench: build ## measure beside the peers that are installed, then the whole system and the packages
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_BENCH_PEERS=7 $(GO) test -count=1 -timeout 30m -v -run '^TestBenchPeers$$' ./test/...
	TRIVET_BINARY=$(CURDIR)/bin/trivet $(GO) test -run '^$$' -bench . -timeout 30m ./test/...
	$(GO) test -run '^$$' -bench . -benchmem -timeout 30m $(PACKAGES)

benchimap: build ## measure IMAP beside Dovecot, with 10,000 messages
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_BENCH_IMAP=10000 TRIVET_BENCH_SETTLE=25s $(GO) test -count=1 -timeout 30m -v -run '^TestBenchIMAP$$' ./test/...

benchjmap: build ## measure JMAP beside Cyrus, with TRIVET_BENCH_JMAP or 100,000 messages
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_BENCH_JMAP=$${TRIVET_BENCH_JMAP:-100000} $(GO) test -count=1 -timeout 60m -v -run '^TestBenchJMAP$$' ./test/...

benchdav: build ## measure CalDAV beside Radicale, with 10,000 events
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_BENCH_DAV=10000 $(GO) test -count=1 -timeout 30m -v -run '^TestBenchDAV$$' ./test/...

davclients: build ## sync with Thunderbird and Evolution's data server, in a network of loopback only
	$(GO) test -c -o bin/system.test ./test/...
	cd test && TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_DAV_DESKTOPS=1 GIO_USE_NETWORK_MONITOR=base unshare -rn \
	  sh -c 'ip link set lo up && ../bin/system.test -test.timeout 10m -test.v -test.run "^Test(DAVWithDesktops|OAuthWithThunderbird)$$"'

benchoutbox: build ## measure mail by INSERT beside SMTP submission
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_BENCH_OUTBOX=2000 $(GO) test -count=1 -v -run '^TestBenchOutbox$$' ./test/...

benchsql: build ## measure the databases, beside rqlite if TRIVET_BENCH_RQLITED names its server
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_BENCH_SQL=$${TRIVET_BENCH_SQL:-3s} $(GO) test -count=1 -timeout 30m -v -run '^TestBenchSQL$$' ./test/...

benchapps: build ## measure an application with one query beside workerd, and mail beside queries; needs npm and wrk
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_BENCH_APP=3s $(GO) test -count=1 -v -run '^TestBench(App|MailBesideQueries)$$' ./test/...

# copy returns the absolute path in the variable $1, which names the user's copy of $2.
copy = $(or $(realpath $($1)),$(error set $1 to the path of $2))

wpt: ## compare the web interfaces of applications with Node's: WPT=checkout of web-platform-tests
	TRIVET_WPT='$(call copy,WPT,a checkout of web-platform-tests)' $(GO) test -count=1 -v -run '^TestWebPlatform$$' ./app

hono: build ## run Hono's examples as applications: HONO_EXAMPLES=checkout of honojs/examples
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_HONO_EXAMPLES='$(call copy,HONO_EXAMPLES,a checkout of honojs/examples)' $(GO) test -count=1 -v -run '^TestAppHonoExamples$$' ./test/...

STARTERS ?= $(HOME)/.cache/trivet-test/starters
starters: build ## deploy frameworks' starter projects; needs Node 22: TEMPLATES=checkout of cloudflare/templates
	test/apps/testdata/starters/create '$(STARTERS)' '$(call copy,TEMPLATES,a checkout of cloudflare/templates)'
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_STARTERS='$(STARTERS)' $(GO) test -count=1 -v -run '^TestStarters$$' ./test/...

NPM_INSTALL = npm install --ignore-scripts --no-audit --no-fund --prefix

packages: build ## compare uses of popular npm packages in workerd and as applications; needs Node 22
	$(NPM_INSTALL) bin/packages wrangler@4.173.1 $$(cat test/apps/testdata/packages/chosen.txt test/apps/testdata/packages/further.txt)
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_PACKAGES=$(CURDIR)/bin/packages $(GO) test -count=1 -v -run '^TestAppPackages$$' ./test/...

cldr: ## regenerate the locale data of applications
	$(NPM_INSTALL) bin/cldr $(patsubst %,cldr-%@48.2.0,core bcp47 dates-full numbers-full units-full misc-full localenames-full)
	node app/child/intl/generate.mjs bin/cldr/node_modules > bin/cldr.bin
	mv bin/cldr.bin app/child/intl/

benchsites: build ## measure files and proxying beside Caddy and nginx: ONLY=requests or mail
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_BENCH_SITES=3 $(GO) test -count=1 -v -run '^TestBenchSites$$/$(ONLY)' ./test/...

dex: build ## log in through dex: DEX=its binary
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_DEX='$(call copy,DEX,the binary of dex)' $(GO) test -count=1 -v -run '^TestSSOWithDex$$' ./test/...

samba: build ## follow the recipe for Active Directory with Samba as the domain controller
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_SAMBA=1 $(GO) test -count=1 -v -run '^TestSSORecipeWithSamba$$' ./test/...

h2spec: build ## run the conformance suite of HTTP/2: H2SPEC=its binary
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_H2SPEC='$(call copy,H2SPEC,the binary of h2spec)' $(GO) test -count=1 -v -run '^TestSiteH2spec$$' ./test/...

sqllogic: build ## compare with a plain SQLite: the sqllogictest files in TRIVET_SQLLOGIC if it is set, and 100 made-up databases
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_SQL_RANDOM=$${TRIVET_SQL_RANDOM:-100} $(GO) test -count=1 -parallel 1 -timeout 120m -v -run '^(TestSQLLogic|TestRandomSQL)$$' ./test/...

sqltools: build ## run ORMs and migration tools; needs npm and Debian's python3-asyncpg, python3-django, python3-sqlalchemy, pgcli, ruby-activerecord, ruby-pg
	TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_SQL_TOOLS=1 $(GO) test -count=1 -timeout 30m -v -run '^Test(SQLTools|RealApplications)$$' ./test/... ./pgwire

eval-spam: build ## measure the filter on labelled mail: DIR=folder with ham/ and spam/, NOISE=0.05, SEEDS=4, BOGOFILTER=1
	bin/trivet spam evaluate '$(DIR)' --seeds $(or $(SEEDS),4) --noise $(or $(NOISE),0) $(if $(BOGOFILTER),--bogofilter)

eval-signs: ## count the signs of phishing in real mail: DIRS='folders of messages'
	TRIVET_CORPORA='$(abspath $(DIRS))' $(TOOL) test ./spam/sender -run '^$$' -bench Signs -benchtime 1x

prior: build ## teach the running server's filter, which is for all accounts, labelled mail: DIR=folder with ham/ and spam/
	bin/trivet spam learn both '$(DIR)' --wait

fuzz: ## run each fuzzer for FUZZTIME
	@for file in $$(git grep -l '^func Fuzz' -- '*_test.go'); do \
	  for name in $$(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*)\(.*/\1/p' $$file); do \
	    echo "== $$(dirname $$file) $$name"; \
	    $(GO) test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) ./$$(dirname $$file) || exit 1; \
	  done; \
	done

doc: ## print the documentation of every package
	@for package in $(PACKAGES); do $(GO) doc -all $$package; echo; done

clean: ## remove what was built
	rm -rf bin
