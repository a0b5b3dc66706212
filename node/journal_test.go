package node

import (
	"slices"
	"testing"

	"trivet/node/journal"
)

// changingOperations are those of which the journal has entries.
var changingOperations = []string{
	"account.add", "account.disable", "account.limit", "account.password", "account.quota",
	"account.remove", "alias.add", "alias.remove", "backup.note", "backup.order", "backup.restore",
	"backup.script",
	"account.erase", "account.import", "account.rename", "account.set", "api.token.add",
	"api.token.remove", "archive.auditor", "archive.hold", "archive.release", "archive.retain",
	"archive.search", "domain.rename", "erasure.scrub", "sso.client.add", "sso.client.remove",
	"sso.confirm", "sso.relink", "sso.ldap", "sso.oidc", "sso.remove", "sso.sync", "sso.unlink",
	"account.restore", "domain.restore", "site.restore",
	"domain.provider.remove", "domain.provider.set", "domain.publish",
	"sieve.put", "sieve.activate", "sieve.deactivate", "sieve.remove",
	"webhook.add", "webhook.set", "webhook.rotate", "webhook.test", "webhook.resend", "webhook.skip",
	"webhook.remove", "schedule.set", "schedule.run", "schedule.remove",
	"fetch.add", "fetch.set", "fetch.run", "fetch.remove", "fetch.client.set", "fetch.client.remove",
	"tier.set", "tier.repair",
	"backup.set", "ban.add", "ban.lift", "certificate.acme", "certificate.import",
	"certificate.obtain", "certificate.remove", "cluster.invite", "cluster.remove", "cluster.skip",
	"calendar.add", "calendar.publish", "calendar.pull", "calendar.refresh", "calendar.remove",
	"calendar.revert", "calendar.set", "calendar.share",
	"contact.add", "contact.pull", "contact.remove", "contact.revert", "contact.share",
	"cluster.transfer", "database.create", "database.drop", "database.feed", "database.grant",
	"database.quota", "database.restore", "device.add", "device.remove", "dkim.activate",
	"dkim.remove", "dkim.rotate", "domain.add", "domain.administrator", "domain.remove",
	"domain.set", "errand.stop", "factor.remove", "forward.set", "group.add", "group.remove",
	"group.set", "imap.submitter", "imap.withhold", "password.add", "password.remove",
	"queue.change", "route.remove", "route.set", "secondary.add", "secondary.remove", "sender.set",
	"session.end", "settings.apply", "spam.choice", "spam.digest", "spam.drop", "spam.forget",
	"site.add", "site.attach", "site.recreate", "site.configure", "site.grant", "site.promote", "site.remove", "site.rollback",
	"site.set", "site.settings", "site.token.add", "site.token.remove", "proxy.set",
	"spam.learn", "spam.policy", "spam.release", "spam.teach", "spam.reputation.forget",
	"spam.settings",
	"database.outbox", "database.inbox", "database.retry", "suppression.add", "suppression.remove",
	"spam.signs.change", "token.add", "token.remove", "vacation.set", "verify.begin", "move.begin",
	"sso.oauth.on", "sso.oauth.off", "oauth.device.revoke",
	"alert.set", "alert.test", "sso.rotate", "account.lock", "connection.end", "database.convert",
}

// TestOperationsAreTold: an operation either tells or changes, and a new one has to say which.
func TestOperationsAreTold(t *testing.T) {
	t.Parallel()
	n, _ := startNode(t)
	operations := n.operations()
	for _, name := range journal.ReadOnly {
		if operations[name] == nil {
			t.Errorf("there is no %s", name)
		}
	}
	for name := range operations {
		if slices.Contains(journal.ReadOnly, name) == slices.Contains(changingOperations, name) {
			t.Errorf("does %s change anything?", name)
		}
	}
}
