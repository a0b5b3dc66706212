# Runs that are too long for CI, or that need large programs or a copy of another project.

MORE_STAGES := more-mail more-sql more-web more-apps more-cluster more-states

# The stages of `make test-release`. Each is a target that runs alone; keep it under 30 minutes.
RELEASE_STAGES := $(MORE_STAGES) test-race-all \
	meaning test-package recipes machine machine-docker reproducible vet-darwin zones \
	sqltools clients davclients webkit samba packages workerd \
	models pages delivery postfix schedules sqlforms sqlslips sqllogic fuzz-internal fuzz-mail fuzz-storage fuzz-others \
	nemesis-mail nemesis-sql nemesis-outbox nemesis-250ms pauses failover-haproxy failover-keepalived failover-dns \
	powercut trickle queue backups years sick founding memory tier big sqlbig \
	try-small-benchmarks try-benchmarks

.PHONY: $(RELEASE_STAGES) reach fuzz nemesis failover dex h2spec wpt hono starters cldr update-data

# These runs print their measurements, and keep their files on a disk.
VERBOSE := $(STRICT) -v /usr/bin/env TMPDIR=$${TMPDIR:-/tmp}
LONG := TRIVET_LONG=1 $(VERBOSE) $(TEST) -json -timeout $(or $(TIMEOUT),4h) -p 1 -parallel 1 -run
LOOPBACK_ONLY := -exec '/usr/bin/env -u GOGC -u GOMEMLIMIT $(CURDIR)/test/loopback-only'
NPM_INSTALL := npm install --ignore-scripts --no-audit --no-fund --prefix
# copy returns the absolute path in the variable $1, which names the user's copy of $2.
copy = $(or $(realpath $($1)),$(error set $1 to the path of $2))
# DEFERRED_HERE follows -run. It selects the tests that deferred.txt gives to the running target.
DEFERRED_HERE = $(call exactly,$(call deferred,$@,3)) $(addprefix ./,$(call deferred,$@,2))
# packages_with returns those of PACKAGES that have a file with a match of $1.
packages_with = $(filter $(PACKAGES),$(sort $(shell grep -rlE --include='*.go' '$1' . | sed 's,^\.,trivet,; s,/[^/]*$$,,')))

$(MORE_STAGES): build
	@$(SYSTEM_TEST) -run $(DEFERRED_HERE)

# The code or the tests of these packages start a goroutine or a server. Two that mostly compute are left out.
CONCURRENT = $(filter-out trivet/pgsql trivet/pgsql/builtin,$(call packages_with,^\s*go |\.(Go|Serve)\b))

test-race-all: ## the packages that start goroutines under the race detector, with their slow tests
	@$(STRICT) $(RACE_TEST) $(SKIP_DEFERRED)'|$(SEQUENTIAL)' $(CONCURRENT)

meaning: build ## run the last release's scripts, views, imports, hooks, applications and mail addresses before and after an upgrade
	$(LONG) $(DEFERRED_HERE)

test-package: ## install each package for amd64 and arm64 into an empty root, and under systemd; needs root
reproducible: ## build the packages again from another directory with an empty cache, and compare them
test-package reproducible:
	$(VERBOSE) $(PACKAGING_TEST) -run $(call exactly,$(call deferred,$@,3))

recipes: build ## follow the recipes for WordPress, a webhook and Django under systemd, with Debian's packages (needs root)
	TRIVET_BINARY=$(CURDIR)/bin/trivet $(VERBOSE) $(PACKAGING_TEST) -run $(call exactly,$(call deferred,$@,3))

machine: build ## on a virtual Debian: follow the quickstart, install mail, reboot, upgrade from the last release, and switch from Dovecot (needs root)
machine-docker: build ## on a virtual Debian: load the image, and run the Compose file under Docker (needs root)
machine machine-docker:
	TRIVET_UPGRADE_FROM=$(RELEASE) $(LONG) $(DEFERRED_HERE)

SEEDED = $(call packages_with,internal/testkit/seeds"|pgregory.net/rapid")

models: build ## run the randomized tests with the cases that TRIVET_SEED and RAPID_SEED choose
	@$(STRICT) $(TEST) -json -p $(JOBS) $(SKIP_DEFERRED) $(SEEDED)
	@$(SYSTEM_TEST) -run 'Model$$|AtRandom$$' $(addprefix ./test/,$(AREAS))

fuzz: fuzz-internal fuzz-mail fuzz-storage fuzz-others ## run each fuzzer for FUZZTIME (20s)
fuzz-internal: FUZZED := internal
fuzz-mail: FUZZED := imap smtp spam spf
fuzz-storage: FUZZED := backup format raft storage
fuzz-others: FUZZED := $(addprefix :!,internal imap smtp spam spf backup format raft storage)
# By default Go minimizes each new input for up to a minute, which would leave no time for fuzzing.
fuzz-internal fuzz-mail fuzz-storage fuzz-others:
	@found=$$(git grep -Eo '^func Fuzz\w*' -- $(FUZZED)) || exit 1; \
	fuzz() { \
	  out=$$($(GO) test -vet=off -run '^$$' -fuzz "^$${1#*:}\$$" -fuzztime $(or $(FUZZTIME),20s) -fuzzminimizetime 20x ./$${1%:*} 2>&1); \
	  result=$$?; printf '%s\n' "$$out"; return $$result; \
	}; \
	only_time_ended() { printf '%s\n' "$$out" | grep -qx '    context deadline exceeded'; }; \
	status=0; for fuzzer in $$(echo "$$found" | sed 's,/[^/]*:func ,:,'); do \
	  echo "== $$fuzzer"; \
	  fuzz $$fuzzer || { only_time_ended && fuzz $$fuzzer; } || status=1; \
	done; exit $$status

nemesis: nemesis-mail nemesis-sql nemesis-outbox nemesis-250ms ## torment three nodes for ten minutes under each load
nemesis-mail: TORMENTED := TestNemesis|TestNemesisDestroysAllNodes
nemesis-sql: TORMENTED := TestSQLHistory|TestTransactionHistory
nemesis-outbox: TORMENTED := TestNemesisOfSQLMail
nemesis-250ms: TORMENTED := TestNemesis|TestTransactionHistory
nemesis-250ms: export TRIVET_NEMESIS_HEARTBEAT := 250ms
nemesis-mail nemesis-sql nemesis-outbox nemesis-250ms: build
	TRIVET_NEMESIS=10m $(LONG) '^($(TORMENTED))$$' ./test/cluster ./test/sql

pauses: build ## run three distant nodes on slow disks for TRIVET_PAUSES (10m), and pause them as shared machines do (needs root)
	$(LONG) $(DEFERRED_HERE)

failover: $(addprefix failover-,$(or $(ONLY),haproxy keepalived dns)) ## put each node through each fault, and report the clients' longest gaps (needs root): ONLY=haproxy, keepalived or dns
failover-haproxy failover-keepalived failover-dns: failover-%: build
	$(LONG) '^TestFailover$$/$*' ./test/cluster

powercut: build ## cut the power of a node 60 times under SMTP, IMAP and SQL
	$(LONG) '^TestPowerCut$$' ./test/cluster

trickle: build ## deliver one message a minute into states of 10,000 and 100,000 messages, and compare what each costs
	$(LONG) '^TestCostOfATrickle$$' ./test/bench

queue: build ## kill in the middle of DATA 50 times, one node and of three, and work through 100,000 recipients
	$(LONG) '^(TestKilledInTheMiddleOfData|TestLeaseHolderKilledOfThree|TestLargeQueue)$$' ./test/mail

reach: build ## follow the mail of 1,000 generated firms through Postfix to its readers (needs root)
	TRIVET_REACH_CASES=1000 $(LONG) '^TestMailReachesPeople$$' ./test/mail

delivery: reach ## also compare deliveries in 500 random directories with their model
	TRIVET_DELIVERY_RUNS=500 $(LONG) '^TestDeliveryModel$$' ./internal/feature/sqlmail

pages: build ## let two people use the pages at random for 2,400 steps
	TRIVET_STEPS=2400 $(LONG) '^TestPagesAtRandom$$' ./test/web

postfix: build ## compare 2,000 generated deliveries with Postfix's (needs root)
	TRIVET_POSTFIX_CASES=2000 $(LONG) '^TestBesidePostfix$$' ./test/mail

big: build ## fill a node with TRIVET_BIG of mail (2G), restart it, have others join it
	TRIVET_BIG=$${TRIVET_BIG:-2G} $(LONG) '^Test(BigState|DatabaseGrowsPastLockBytePage)$$' ./test/bench ./test/compat

memory: build ## within 1 GiB, bear the heaviest requests of each protocol, floods without a login, busy databases and PDF files; measure idle nodes
	$(LONG) '^(TestHeaviestRequests|TestJMAPSendsTheAnnouncedSize)$$' ./test/mail
	$(LONG) $(DEFERRED_HERE)

backups: build ## inflict 90 mishaps on backups in S3, and restore whenever doctor calls them ok; back up and restore a busy cluster
	$(LONG) '^(TestBackupsThatAreOKRestore|TestBackupAndRestore)$$' ./test/cluster

founding: build ## found 20 clusters in containers, and wipe a node of each, under kills and partitions (needs root)
	$(LONG) $(DEFERRED_HERE)

sick: build ## give bad disks, bad networks and old files to each of three nodes (needs root)
	$(LONG) '^TestSickNode$$' ./test/cluster

years: build ## inflict 300 mishaps on installations, and repair them as their alerts say (needs root)
	$(LONG) '^TestAdministratorsYears$$' ./test/cluster

tier: build ## store ten times more mail than a node's disk holds, with tiered storage (needs root)
	$(LONG) $(DEFERRED_HERE)

sqlbig: build ## load, update and index a table of TRIVET_SQL_MB (2000) on three nodes while mail comes in
	TRIVET_SQL_MB=$${TRIVET_SQL_MB:-2000} $(LONG) '^TestLargeTransactions$$' ./test/sql

schedules: build ## compare 5,000 generated schedules of transactions with PostgreSQL
	TRIVET_SCHEDULES=$${TRIVET_SCHEDULES:-5000} $(LONG) '^TestSchedulesBesidePostgreSQL$$' ./test/sql

sqlforms: build ## send all recorded and 25,000 generated statements in forms that must not change their answers; compare 20,000 nestings and files of COPY
	$(LONG) '^Test(Nestings|Copy)BesidePostgreSQL$$' ./pgsql
	$(LONG) '^TestFormsKeepAnswers$$' ./test/sql

sqlslips: ## damage 20,000 recorded statements, and compare with PostgreSQL
	TRIVET_SLIPS=$${TRIVET_SLIPS:-20000} $(LONG) '^TestSlipsBesidePostgreSQL$$' ./pgsql

sqllogic: build ## compare with a plain SQLite: the sqllogictest files in TRIVET_SQLLOGIC if it is set, and 100 made-up databases
	TRIVET_SQL_RANDOM=$${TRIVET_SQL_RANDOM:-100} $(LONG) '^(TestSQLLogic|TestRandomSQL)$$' ./test/sql

sqltools: build ## run ORMs, migration tools and an analyst's clients
	$(LONG) $(DEFERRED_HERE)

clients: build ## send and read with each mail client of test/mail/testdata/programs/table.txt (needs root)
	$(LONG) $(DEFERRED_HERE)

davclients: build ## sync with Thunderbird and Evolution's data server, in a network of loopback only
	GIO_USE_NETWORK_MONITOR=base $(LONG) $(DEFERRED_HERE) $(LOOPBACK_ONLY)

webkit: build ## do a short day in WebKitGTK, on a desktop and at a phone's width, behind a proxy that restarts
	$(LONG) $(DEFERRED_HERE)

dex: build ## log in through dex: DEX=its binary
	TRIVET_DEX='$(call copy,DEX,the binary of dex)' $(LONG) '^TestSSOWithDex$$' ./test/web

samba: build ## follow the recipe for Active Directory with Samba as the domain controller
	$(LONG) $(DEFERRED_HERE)

h2spec: build ## run the conformance suite of HTTP/2: H2SPEC=its binary
	TRIVET_H2SPEC='$(call copy,H2SPEC,the binary of h2spec)' $(LONG) '^TestSiteH2spec$$' ./test/apps

wpt: ## compare the web interfaces of applications with Node's: WPT=checkout of web-platform-tests
	TRIVET_WPT='$(call copy,WPT,a checkout of web-platform-tests)' $(LONG) '^TestWebPlatform$$' ./app

hono: build ## run Hono's examples as applications: HONO_EXAMPLES=checkout of honojs/examples
	TRIVET_HONO_EXAMPLES='$(call copy,HONO_EXAMPLES,a checkout of honojs/examples)' $(LONG) '^TestAppHonoExamples$$' ./test/apps

STARTERS ?= $(HOME)/.cache/trivet-test/starters
starters: build ## deploy frameworks' starter projects: TEMPLATES=checkout of cloudflare/templates
	test/apps/testdata/starters/create '$(STARTERS)' '$(call copy,TEMPLATES,a checkout of cloudflare/templates)'
	TRIVET_STARTERS='$(STARTERS)' $(LONG) '^TestStarters$$' ./test/apps

packages: build ## compare uses of popular npm packages in workerd and as applications
	$(NPM_INSTALL) bin/packages wrangler@4.173.1 $$(cat test/apps/testdata/packages/chosen.txt test/apps/testdata/packages/further.txt)
	TRIVET_PACKAGES=$(CURDIR)/bin/packages $(LONG) $(DEFERRED_HERE) $(LOOPBACK_ONLY)

workerd: build ## compare Workers projects with wrangler dev: PROJECTS=absolute paths of others, joined by colons
	$(NPM_INSTALL) bin/wrangler wrangler@4.173.1
	TRIVET_PROJECTS='$(PROJECTS)' TRIVET_WRANGLER=$(CURDIR)/bin/wrangler/node_modules/.bin/wrangler \
	  $(LONG) '^TestBesideWorkerd$$' ./test/apps $(LOOPBACK_ONLY)

zones: ## fail if the built-in time zones are older than those of Debian's tzdata
	$(LONG) $(DEFERRED_HERE)

update-data: ## update the built-in data that ages: time zones, public suffixes and root certificates; needs apt
	rm -rf bin/tzdata && mkdir -p bin/tzdata
	cd bin/tzdata && apt-get download tzdata $$(apt-cache pkgnames tzdata-legacy) && for deb in *.deb; do dpkg-deb -x $$deb .; done
	$(GO) run ./internal/base/tz/update bin/tzdata/usr/share/zoneinfo internal/base/tz/zoneinfo.zip
	$(GO) get golang.org/x/net/publicsuffix@latest golang.org/x/crypto/x509roots/fallback@latest && $(GO) mod tidy
	@echo "Applications have the locales of CLDR $(CLDR). Newer ones change what they print; for those, raise CLDR and run 'make cldr'."

CLDR := 48.2.0

cldr: ## regenerate the locale data of applications
	$(NPM_INSTALL) bin/cldr $(patsubst %,cldr-%@$(CLDR),core bcp47 dates-full numbers-full units-full misc-full localenames-full)
	node app/child/intl/generate.mjs bin/cldr/node_modules > bin/cldr.bin
	mv bin/cldr.bin app/child/intl/
