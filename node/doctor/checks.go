package doctor

import (
	"cmp"
	"context"
	"slices"

	"trivet/internal/feature"
	"trivet/node/health"
)

// localChecks returns the checks of the core, and those that the features declare.
func (d *checkup) localChecks() []feature.Check {
	all := []feature.Check{
		{Topic: health.Disk, Scope: feature.Members, Run: d.disk},
		{Topic: health.Disk, Scope: feature.Members, Run: d.slowDisks},
		{Topic: health.Node, Scope: feature.Members, Run: d.quorum},
		{Topic: health.Node, Scope: feature.Members, Run: d.nodes},
		{Topic: health.Node, Scope: feature.Members, Run: d.peerClocks},
		{Topic: health.Queue, Run: d.queue},
		{Topic: health.Database, Run: d.databases},
		{Topic: health.Search, Scope: feature.Machine, Run: d.searchIndex},
		{Topic: health.Setup, Scope: feature.Machine, Run: timeZones},
		{Topic: health.Backup, Run: d.backups},
		{Topic: health.Setup, Run: d.hostCertificates},
		{Topic: health.Certificate, Run: d.certificates},
		{Topic: health.Network, Scope: feature.Machine, Run: d.links},
		{Topic: health.Network, Scope: feature.Machine, Run: d.silentResolver},
		{Topic: health.Spam, Scope: feature.Machine, Run: d.scanners},
		{Topic: health.Setup, Scope: feature.Machine, Run: memorySize},
		{Topic: health.Elections, Run: d.elections},
		{Topic: health.SSO, Run: d.signOn},

		{Topic: health.Spam, Slow: true, Run: d.pages},
		{Topic: health.Site, Slow: true, Run: d.sites},
		{Topic: health.DMARC, Slow: true, Run: d.dmarc},
		{Topic: health.Automation, Slow: true, Run: d.scripts},
		{Topic: health.Setup, Slow: true, Run: d.definitions},
		{Topic: health.Setup, Slow: true, Scope: feature.Machine, Run: d.owners},
	}
	for _, run := range []question{d.phones, d.archives, d.erasures, d.removals, d.oauth, d.pop3, d.manageSieve, d.jmap} {
		all = append(all, feature.Check{Topic: health.Setup, Slow: true, Run: run})
	}
	return append(all, d.node.Declared...)
}

// outsideChecks returns the checks that contact other people's servers, as far as the options allow.
func (d *checkup) outsideChecks() (all []feature.Check) {
	add := func(topic health.Topic, allowed bool, run question) {
		if !allowed {
			run = func(context.Context) []health.Finding { return nil } // ends the topic's alerts
		}
		all = append(all, feature.Check{Topic: topic, Slow: true, Run: run})
	}

	online := !d.in.Offline
	direct := d.smarthost == nil // behind a smarthost, receivers do not see our addresses

	add(health.Network, online, d.resolver)
	add(health.Network, online, d.validation)
	add(health.Clock, d.in.NTP != "", d.clock)
	add(health.Network, online, d.port25)
	add(health.Network, true, d.ipv4)
	add(health.Network, online && d.node.CheckRoute != nil, forEach(d.routes, d.route))
	add(health.Network, online && direct, forEach(d.hosts, d.reverse))
	for _, l := range lists {
		add(health.About(health.Blocklist, l.zone), direct && !d.in.NoBlocklists,
			func(ctx context.Context) []health.Finding { return d.listings(ctx, l.zone, l.removal) })
	}
	add(health.Network, online && !d.in.NoBlocklists, d.filterLists)
	add(health.Network, online, d.domains)
	return all
}

// forEach returns a question that checks all items in parallel.
func forEach[T any](items []T, check func(context.Context, T) []health.Finding) question {
	questions := make([]question, len(items))
	for i, item := range items {
		questions[i] = func(ctx context.Context) []health.Finding { return check(ctx, item) }
	}
	return func(ctx context.Context) []health.Finding { return inParallel(ctx, questions) }
}

func (d *checkup) checksThat(are func(feature.Check) bool) []feature.Check {
	return slices.DeleteFunc(append(d.localChecks(), d.outsideChecks()...), func(c feature.Check) bool { return !are(c) })
}

func isSlow(c feature.Check) bool  { return c.Slow }
func isQuick(c feature.Check) bool { return !c.Slow }

func (d *checkup) quick(ctx context.Context) []health.Finding {
	return forEach(d.checksThat(isQuick), d.run)(ctx)
}

func (d *checkup) slow(ctx context.Context) []health.Finding {
	found := forEach(d.checksThat(isSlow), d.run)(ctx)
	d.node.lastSlow.Store(&slowResult{found: found, online: !d.in.Offline})
	return found
}

// run makes a check, and completes its findings.
func (d *checkup) run(ctx context.Context, c feature.Check) []health.Finding {
	found := c.Run(ctx)
	common := d.passed(c)
	for i, f := range found {
		found[i].Topic = cmp.Or(f.Topic, common.Topic)
		found[i].Node = common.Node
		if f.Status != health.OK && f.Advice.String() == "" {
			found[i].Advice = health.Say("see-doctor")
		}
	}
	return found
}

// passed returns a finding without a text, which says that a check was made.
func (d *checkup) passed(c feature.Check) health.Finding {
	f := health.Finding{Topic: c.Topic, Status: health.OK}
	if c.Scope == feature.Machine {
		f.Topic = health.About(string(c.Topic), d.node.ID())
		if len(d.members) > 1 {
			f.Node = d.node.ID()
		}
	}
	return f
}
