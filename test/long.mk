# Runs that are too long for CI, or that need large programs or a copy of another project.

.PHONY: fuzz nemesis failover powercut queue big backups memory tier sqlbig sqllogic sqltools davclients dex samba h2spec wpt hono starters packages cldr

LONG := TRIVET_LONG=1 $(TEST) -timeout 4h -p 1 -parallel 1 -v -run
NPM_INSTALL := npm install --ignore-scripts --no-audit --no-fund --prefix
# copy returns the absolute path in the variable $1, which names the user's copy of $2.
copy = $(or $(realpath $($1)),$(error set $1 to the path of $2))

fuzz: ## run each fuzzer for FUZZTIME (20s)
	@for file in $$(git grep -l '^func Fuzz' -- '*_test.go'); do \
	  for name in $$(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*)\(.*/\1/p' $$file); do \
	    echo "== $$(dirname $$file) $$name"; \
	    $(GO) test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(or $(FUZZTIME),20s) ./$$(dirname $$file) || exit 1; \
	  done; \
	done

nemesis: build ## torment three nodes for ten minutes while mail comes in, and again under SQL
	TRIVET_NEMESIS=10m $(LONG) '^(TestNemesis|TestNemesisOfSQLMail|TestNemesisDestroysAllNodes|TestSQLHistory|TestTransactionHistory)$$' ./test/cluster ./test/sql

failover: build ## put each node through each fault, and report the clients' longest gaps (needs root): ONLY=haproxy, keepalived or dns
	$(LONG) '^TestFailover$$/$(ONLY)' ./test/cluster

powercut: build ## cut the power of a node 60 times under SMTP, IMAP and SQL
	$(LONG) '^TestPowerCut$$' ./test/cluster

queue: build ## kill in the middle of DATA 50 times, one node and of three, and work through 100,000 recipients
	$(LONG) '^(TestKilledInTheMiddleOfData|TestLeaseHolderKilledOfThree|TestLargeQueue)$$' ./test/mail

.PHONY: delivery
delivery: ## compare deliveries in 500 random directories with their model
	TRIVET_DELIVERY_RUNS=500 $(LONG) '^TestDeliveryModel$$' ./internal/feature/sqlmail

big: build ## fill a node with TRIVET_BIG of mail (2G), restart it, have others join it
	TRIVET_BIG=$${TRIVET_BIG:-2G} $(LONG) '^Test(BigState|DatabaseGrowsPastLockBytePage)$$' ./test/bench ./test/compat

memory: build ## let four accounts send the heaviest requests of each protocol, within 1 GiB
	$(LONG) '^(TestHeaviestRequests|TestJMAPSendsTheAnnouncedSize)$$' ./test/mail

backups: build ## inflict 90 mishaps on backups in S3, and restore whenever doctor calls them ok
	$(LONG) '^TestBackupsThatAreOKRestore$$' ./test/cluster

tier: build ## store ten times more mail than a node's disk holds, with tiered storage (needs root)
	$(LONG) '^TestTierBeyondTheDisk$$' ./test/cluster

sqlbig: build ## load, update and index a table of TRIVET_SQL_MB (2000) on three nodes while mail comes in
	TRIVET_SQL_MB=$${TRIVET_SQL_MB:-2000} $(LONG) '^TestLargeTransactions$$' ./test/sql

sqllogic: build ## compare with a plain SQLite: the sqllogictest files in TRIVET_SQLLOGIC if it is set, and 100 made-up databases
	TRIVET_SQL_RANDOM=$${TRIVET_SQL_RANDOM:-100} $(LONG) '^(TestSQLLogic|TestRandomSQL)$$' ./test/sql

sqltools: build ## run ORMs and migration tools; needs npm and Debian's python3-asyncpg, python3-django, python3-sqlalchemy, pgcli, ruby-activerecord, ruby-pg
	$(LONG) '^Test(SQLTools|DrizzleThroughFailover|RealApplications)$$' ./test/sql ./pgwire

davclients: build ## sync with Thunderbird and Evolution's data server, in a network of loopback only
	$(GO) test -c -o bin/system.test ./test/web
	cd test/web && TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_LONG=1 GIO_USE_NETWORK_MONITOR=base unshare -rn \
	  sh -c 'ip link set lo up && ../../bin/system.test -test.timeout 10m -test.v -test.run "^Test(DAVWithDesktops|OAuthWithThunderbird)$$"'

dex: build ## log in through dex: DEX=its binary
	TRIVET_DEX='$(call copy,DEX,the binary of dex)' $(LONG) '^TestSSOWithDex$$' ./test/web

samba: build ## follow the recipe for Active Directory with Samba as the domain controller
	$(LONG) '^TestSSORecipeWithSamba$$' ./test/web

h2spec: build ## run the conformance suite of HTTP/2: H2SPEC=its binary
	TRIVET_H2SPEC='$(call copy,H2SPEC,the binary of h2spec)' $(LONG) '^TestSiteH2spec$$' ./test/apps

wpt: ## compare the web interfaces of applications with Node's: WPT=checkout of web-platform-tests
	TRIVET_WPT='$(call copy,WPT,a checkout of web-platform-tests)' $(LONG) '^TestWebPlatform$$' ./app

hono: build ## run Hono's examples as applications: HONO_EXAMPLES=checkout of honojs/examples
	TRIVET_HONO_EXAMPLES='$(call copy,HONO_EXAMPLES,a checkout of honojs/examples)' $(LONG) '^TestAppHonoExamples$$' ./test/apps

STARTERS ?= $(HOME)/.cache/trivet-test/starters
starters: build ## deploy frameworks' starter projects; needs Node 22: TEMPLATES=checkout of cloudflare/templates
	test/apps/testdata/starters/create '$(STARTERS)' '$(call copy,TEMPLATES,a checkout of cloudflare/templates)'
	TRIVET_STARTERS='$(STARTERS)' $(LONG) '^TestStarters$$' ./test/apps

packages: build ## compare uses of popular npm packages in workerd and as applications; needs Node 22
	$(NPM_INSTALL) bin/packages wrangler@4.173.1 $$(cat test/apps/testdata/packages/chosen.txt test/apps/testdata/packages/further.txt)
	TRIVET_PACKAGES=$(CURDIR)/bin/packages $(LONG) '^TestAppPackages$$' ./test/apps

.PHONY: workerd
workerd: build ## compare Workers projects with wrangler dev; needs Node 22: PROJECTS=absolute paths of others, joined by colons
	$(NPM_INSTALL) bin/wrangler wrangler@4.173.1
	$(GO) test -c -o bin/apps.test ./test/apps
	cd test/apps && TRIVET_BINARY=$(CURDIR)/bin/trivet TRIVET_PROJECTS='$(PROJECTS)' \
	  TRIVET_WRANGLER=$(CURDIR)/bin/wrangler/node_modules/.bin/wrangler unshare -rn \
	  sh -c 'ip link set lo up && ../../bin/apps.test -test.v -test.run "^TestBesideWorkerd$$"'

cldr: ## regenerate the locale data of applications
	$(NPM_INSTALL) bin/cldr $(patsubst %,cldr-%@48.2.0,core bcp47 dates-full numbers-full units-full misc-full localenames-full)
	node app/child/intl/generate.mjs bin/cldr/node_modules > bin/cldr.bin
	mv bin/cldr.bin app/child/intl/
