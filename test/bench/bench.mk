# Measurements. They need a quiet machine; docs/performance.md has their results.

.PHONY: bench benchpeers benchoffice benchcluster benchrelease benchpauses benchencryption benchimap benchswitch benchjmap benchdav benchoutbox benchsql benchreports benchviews benchapps benchsites scale eval-spam prior

bench: benchpeers benchreports benchcluster ## measure beside the peers that are installed, then the whole system and the packages
	$(TEST) -run '^$$' -bench . ./test/bench
	$(TEST) -run '^$$' -bench . -benchmem $(PACKAGES)

benchpeers: build ## measure beside Postfix, Dovecot, PostgreSQL and, if TRIVET_BENCH_RQLITED names its server, rqlite; TRIVET_BENCH_FLUSH=1ms on simulated cloud disks
	$(LONG) '^TestBenchPeers$$/$(ONLY)' ./test/bench

benchoffice: build ## measure what a busy hour of 10, 100 and 1,000 people costs
	$(LONG) '^TestBenchOffice$$' ./test/bench

benchcluster: build ## measure three nodes beside PostgreSQL with synchronous standbys: ONLY=near, far or tasks
	TRIVET_BENCH_ROUNDS=$${TRIVET_BENCH_ROUNDS:-3} $(LONG) '^TestBenchThreeNodes$$/$(ONLY)' ./test/bench

RELEASE ?= 6eea31f

benchrelease: build bin/trivet-$(RELEASE) ## measure the main loads of mail and SQL beside the last release, or the commit RELEASE
	TRIVET_BENCH_ROUNDS=$${TRIVET_BENCH_ROUNDS:-3} TRIVET_BENCH_BESIDE='$(CURDIR)/bin/trivet-$(RELEASE)' $(LONG) '^TestBenchRelease$$/$(ONLY)' ./test/bench

benchpauses: build bin/trivet-$(RELEASE) ## measure how long indexing stalls a node on a busy machine, beside the last release
	TRIVET_BENCH_BESIDE='$(CURDIR)/bin/trivet-$(RELEASE)' $(LONG) '^TestBenchPauses$$' ./test/bench

benchencryption: build ## measure the same loads beside an encrypted node
	TRIVET_BENCH_ROUNDS=$${TRIVET_BENCH_ROUNDS:-5} TRIVET_BENCH_BESIDE='$(CURDIR)/test/bench/testdata/encrypted/run' $(LONG) '^TestBenchRelease$$' ./test/bench

bin/trivet-%:
	rm -rf $@.source && mkdir -p $@.source
	test/earlier/checkout $* $@.source
	toolchain=$$(test/earlier/toolchain $*) && cd $@.source && GOTOOLCHAIN=$$toolchain $(TOOL) build -ldflags -w -o ../$(@F) ./cmd/trivet
	rm -rf $@.source

try-small-benchmarks: build ## run the comparisons of IMAP, JMAP, CalDAV, outboxes and applications once and small, to show that they work
	TRIVET_BENCH_ROUNDS=1 TRIVET_BENCH_SIZE=2000 $(LONG) $(DEFERRED_HERE)

try-benchmarks: build bin/trivet-$(RELEASE) ## likewise the other comparisons
	TRIVET_BENCH_ROUNDS=1 TRIVET_BENCH_BESIDE='$(CURDIR)/bin/trivet-$(RELEASE)' $(LONG) $(DEFERRED_HERE)

benchimap: build ## measure IMAP beside Dovecot, with 10,000 messages
	$(LONG) '^TestBenchIMAP$$' ./test/bench

benchswitch: build ## measure a mirror of 20 accounts and 1 GB beside doveadm backup
	$(LONG) '^TestBenchSwitch$$' ./test/bench

benchjmap: build ## measure JMAP beside Cyrus, with 100,000 messages
	$(LONG) '^TestBenchJMAP$$' ./test/bench

benchdav: build ## measure CalDAV beside Radicale, with 10,000 events
	$(LONG) '^TestBenchDAV$$' ./test/bench

benchoutbox: build ## measure mail by INSERT beside SMTP submission
	$(LONG) '^TestBenchOutbox$$' ./test/bench

benchsql: build ## measure the databases, beside rqlite if TRIVET_BENCH_RQLITED names its server
	$(LONG) '^TestBenchSQL$$' ./test/bench

benchreports: build ## measure 22 analytical queries beside PostgreSQL, in processor time
	$(LONG) '^TestBenchReports$$' ./test/bench

benchviews: ## measure questions about a million messages beside plain SQLite tables
	$(TEST) -run '^$$' -bench Questions -benchtime 5x ./storage/sql

benchapps: build ## measure an application with one query beside workerd, and mail beside queries; needs npm and wrk
	$(LONG) '^TestBench(App|MailBesideQueries)$$' ./test/bench

benchsites: build ## measure files and proxying beside Caddy and nginx: ONLY=requests or mail
	$(LONG) '^TestBenchSites$$/$(ONLY)' ./test/bench

scale: build ## measure 10,000 accounts, 1,000 domains, 2,000 databases, and TRIVET_SCALE_MESSAGES (10 million: 30 GB) beside a tenth, kept in bin/scale
	TRIVET_SCALE=$${TRIVET_SCALE:-$(CURDIR)/bin/scale} $(LONG) '^Test(Scale|Growth|IdleBrowsers)$$' ./test/bench

eval-spam: build ## measure the filter on labelled mail: DIR=folder with ham/ and spam/, NOISE=0.05, SEEDS=4, BOGOFILTER=1, RSPAMD=URL
	bin/trivet spam evaluate '$(DIR)' --seeds $(or $(SEEDS),4) --noise $(or $(NOISE),0) $(if $(BOGOFILTER),--bogofilter) $(if $(RSPAMD),--rspamd $(RSPAMD))

prior: build ## teach the running server's filter, which is for all accounts, labelled mail: DIR=folder with ham/ and spam/
	bin/trivet spam learn both '$(DIR)' --wait
