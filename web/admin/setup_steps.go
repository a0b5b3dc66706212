package admin

import (
	"context"
	"slices"
	"time"

	"trivet/internal/base/dnspurpose"
	"trivet/internal/base/textutil"
	"trivet/web"
)

// recordsTimeout bounds how long the overview waits for the DNS.
const recordsTimeout = 2 * time.Second

// wizardChecks is an [Operations] that also makes the checks of the setup wizard.
type wizardChecks interface {
	CheckDomain(ctx context.Context, domain string) ([]web.SetupRecord, error)
	Certificate(ctx context.Context) (web.SetupCertificate, error)
}

// setupStep is an unfinished step of the setup, with its page in the wizard.
type setupStep struct{ Title, Hint, Path string }

// setupSteps returns the unfinished steps in the wizard's order, and the findings that no step
// replaces. It asks the DNS only while the certificate or the backup is missing, so that the overview
// of a finished server never waits for the network.
func (c *call) setupSteps(found findings) (steps []setupStep, rest findings) {
	wizard, ok := c.ops.(wizardChecks)
	if !ok {
		return nil, found
	}

	if slices.ContainsFunc(found, warnsOf("finding.self-signed")) {
		if step, open := c.certificateStep(wizard); open {
			steps = append(steps, step)
			found = slices.DeleteFunc(found, warnsOf("finding.self-signed", "finding.dav-untrusted"))
		}
	}

	if noBackup := warnsOf("finding.backup-none"); slices.ContainsFunc(found, noBackup) {
		steps = append(steps, setupStep{c.T("admin.step-backup"), c.T("admin.step-backup-hint"), "/setup/move/backup"})
		found = slices.DeleteFunc(found, noBackup)
	}

	if len(steps) > 0 {
		if step, open := c.recordsStep(wizard); open {
			steps = slices.Insert(steps, 0, step)
		}
	}
	return steps, found
}

// warnsOf matches the warnings with one of the given texts. It never matches a failure.
func warnsOf(keys ...string) func(finding) bool {
	return func(f finding) bool { return f.Status == "warn" && slices.Contains(keys, f.Texts.Found.Key) }
}

// certificateStep is open until the wizard has its certificate. A name that lacks one after that is
// a problem, not a step.
func (c *call) certificateStep(wizard wizardChecks) (step setupStep, open bool) {
	certificate, err := wizard.Certificate(c.req.Context())
	if err != nil || certificate.Issued {
		return step, false // the warnings stay
	}

	step = setupStep{c.T("admin.step-certificate"), c.T("admin.step-certificate-hint"), "/setup#certificate"}
	if certificate.Ordered {
		step.Hint = c.T("wizard.ordered") + " " + step.Hint
	}
	return step, true
}

// recordsStep is open while a mail record of the visitor's domain fails, or none is known to be right.
// As in 'domain check', a warning is no failure: a backup MX or a lenient DMARC policy may be intended.
func (c *call) recordsStep(wizard wizardChecks) (step setupStep, open bool) {
	ctx, cancel := context.WithTimeout(c.req.Context(), recordsTimeout)
	defer cancel()

	domain := textutil.DomainOf(c.Account.Address)
	step = setupStep{c.T("admin.step-records-check", domain), c.T("admin.step-records-unknown"), "/setup"}
	records, err := wizard.CheckDomain(ctx, domain)
	if err != nil {
		return step, true
	}

	records = slices.DeleteFunc(records, func(r web.SetupRecord) bool { return !dnspurpose.IsMail(r.Purpose) })
	count := map[string]int{}
	for _, r := range records {
		count[r.Status]++
	}
	if count["fail"] == 0 {
		return step, count["ok"] == 0 && len(records) > 0
	}

	step.Title = c.T("admin.step-records", domain)
	step.Hint = c.T("wizard.right", count["ok"], len(records))
	return step, true
}
