package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/web"
)

// CheckDomain implements [wizardChecks].
func (b *bench) CheckDomain(ctx context.Context, domain string) (records []web.SetupRecord, err error) {
	err = b.Operate(ctx, storage.Account{}, "wizard.records", domain, &records)
	return records, err
}

// Certificate implements [wizardChecks].
func (b *bench) Certificate(ctx context.Context) (certificate web.SetupCertificate, err error) {
	err = b.Operate(ctx, storage.Account{}, "wizard.certificate", nil, &certificate)
	return certificate, err
}

// findingsJSON turns a list such as "warn self-signed, fail backup-none" into the doctor's answer.
func findingsJSON(list string) string {
	var all []string
	for f := range strings.SplitSeq(list, ", ") {
		status, key, _ := strings.Cut(f, " ")
		all = append(all, fmt.Sprintf(`{"status":%q,"texts":{"found":{"key":"finding.%s"}}}`, status, key))
	}
	return "[" + strings.Join(all, ",") + "]"
}

const newServer = "warn backup-none, warn self-signed, warn self-signed, warn dav-untrusted"

// newServerBench logs an administrator in, which visits the overview, while the DNS gives no answer.
func newServerBench(t *testing.T) *bench {
	b := newBench(t)
	b.fail["wizard.records"] = errors.New("no answer")
	b = b.as("root@example.org")
	clear(b.fail)
	*b.asked = nil
	return b
}

func TestOverviewListsTheRemainingSteps(t *testing.T) {
	const (
		half  = `[{"Purpose":"mx","Status":"ok"},{"Purpose":"spf","Status":"fail"},{"Status":"warn"}]`
		right = `[{"Purpose":"mx","Status":"ok"},{"Status":"warn"}]`
	)
	texts := []string{"All is well", "It is self-signed", "Phones refuse", "It expired", "There is no backup",
		"Publish the DNS", "wrong: SPF.", "wrong: PTR.", "Check the DNS", "could not be checked",
		"Get a certificate", "It is issued once", "Set up backups"}

	for name, c := range map[string]struct{ found, records, certificate, fails, want string }{
		"new": {found: newServer, records: half,
			want: "Publish the DNS, wrong: SPF., Get a certificate, Set up backups"},
		"ordered": {found: newServer, records: right, certificate: `{"Ordered":true}`,
			want: "Get a certificate, It is issued once, Set up backups"},
		"silent DNS": {found: "warn backup-none", fails: "wizard.records",
			want: "Check the DNS, could not be checked, Set up backups"},
		"failing DNS": {found: "warn backup-none",
			records: `[{"Purpose":"mx","Status":"warn","Found":{"key":"finding.dns-silent"}},{"Purpose":"spf","Status":"ok"}]`,
			want:    "Check the DNS, could not be checked, Set up backups"},
		"failing reverse DNS": {found: "warn backup-none",
			records: `[{"Purpose":"mx","Status":"ok"},{"Type":"PTR","Status":"warn","Found":{"key":"finding.dns-silent"}}]`,
			want:    "Check the DNS, could not be checked, Set up backups"},
		"a backup MX": {found: "warn backup-none",
			records: `[{"Purpose":"mx","Status":"warn"},{"Purpose":"spf","Status":"ok"}]`,
			want:    "Set up backups"},
		"only the records are left": {found: "ok certificate-by", records: half,
			want: "Publish the DNS, wrong: SPF."},
		"no reverse name": {found: "ok certificate-by",
			records: `[{"Purpose":"mx","Status":"ok"},{"Type":"PTR","Status":"fail"}]`,
			want:    "Publish the DNS, wrong: PTR."},
		"finished": {found: "ok certificate-by", fails: "wizard.records",
			want: "All is well"},
		"expired": {found: "fail certificate-ended, warn dav-untrusted",
			want: "Phones refuse, It expired"},
		"trouble beside the steps": {found: newServer + ", fail certificate-ended",
			want: "It expired, Get a certificate, Set up backups"},
		"another name lacks a certificate": {found: "warn self-signed", certificate: `{"Issued":true}`,
			want: "It is self-signed"},
		"unknown certificate": {found: "warn self-signed", fails: "wizard.certificate",
			want: "It is self-signed"},
		"overdue first backup": {found: "fail backup-none",
			want: "There is no backup"},
	} {
		b := newServerBench(t)
		b.answers["doctor.quick"] = findingsJSON(c.found)
		b.answers["wizard.records"] = c.records
		b.answers["wizard.certificate"] = c.certificate
		b.fail[c.fails] = errors.New("no answer")

		_, page := b.get("/admin")
		var shown []string
		for _, text := range texts {
			if strings.Contains(page, text) {
				shown = append(shown, text)
			}
		}
		if got := strings.Join(shown, ", "); got != c.want {
			t.Errorf("%s: the overview shows %q, want %q", name, got, c.want)
		}
	}
}

func TestOverviewAsksTheDNSUntilItIsRight(t *testing.T) {
	b := newServerBench(t)
	for _, visit := range []struct{ mx, want string }{
		{`"Status":"fail"`, "Publish the DNS"},
		{`"Status":"warn","Found":{"key":"finding.dns-silent"}`, "Check the DNS"},
		{`"Status":"ok"`, "All is well"},
		{`"Status":"ok"`, "All is well"},
	} {
		b.answers["doctor.quick"] = findingsJSON("ok certificate-by")
		b.answers["wizard.records"] = `[{"Purpose":"mx",` + visit.mx + `}]`
		if _, page := b.get("/admin"); !strings.Contains(page, visit.want) {
			t.Errorf("with %s, got\n%s\nwant %q", visit.mx, page, visit.want)
		}
	}

	if got := strings.Count(strings.Join(*b.asked, "\n"), "wizard.records"); got != 3 {
		t.Errorf("four visits asked the DNS %d times, want 3", got)
	}
}

func TestDomainAdministratorsGetNoSetupSteps(t *testing.T) {
	b := newBench(t).as("dora@example.org")
	b.answers["doctor.quick"] = findingsJSON(newServer)

	_, page := b.get("/admin")
	if asked := strings.Join(*b.asked, "\n"); strings.Contains(asked, "wizard.") || strings.Contains(page, "/setup") {
		t.Errorf("got the operations\n%s\nand the page\n%s\nwant nothing of the wizard", asked, page)
	}
}
