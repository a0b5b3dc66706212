package admin

import (
	"context"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/dnspurpose"
	"trivet/internal/base/textutil"
)

// recordsTimeout bounds how long the overview waits for the DNS.
const recordsTimeout = 2 * time.Second

// setupStep is an unfinished step of the setup, with its page in the wizard.
type setupStep struct{ Title, Hint, Path string }

// setupSteps returns the unfinished steps in the wizard's order, and the findings that no step
// replaces.
func (c *call) setupSteps(found findings) (steps []setupStep, rest findings) {
	if slices.ContainsFunc(found, warnsOf("finding.self-signed")) {
		if step, open := c.certificateStep(); open {
			steps = append(steps, step)
			found = slices.DeleteFunc(found, warnsOf("finding.self-signed", "finding.dav-untrusted"))
		}
	}

	if noBackup := warnsOf("finding.backup-none"); slices.ContainsFunc(found, noBackup) {
		steps = append(steps, setupStep{c.T("admin.step-backup"), c.T("admin.step-backup-hint"), "/setup/move/backup"})
		found = slices.DeleteFunc(found, noBackup)
	}

	if step, open := c.recordsStep(len(steps) == 0); open {
		steps = slices.Insert(steps, 0, step)
	}
	return steps, found
}

// warnsOf matches the warnings with one of the given texts. It never matches a failure.
func warnsOf(keys ...string) func(finding) bool {
	return func(f finding) bool { return f.Status == "warn" && slices.Contains(keys, f.Texts.Found.Key) }
}

// certificateStep is open until the wizard has its certificate. A name that lacks one after that is
// a problem, not a step.
func (c *call) certificateStep() (step setupStep, open bool) {
	certificate, err := c.ops.Certificate(c.req.Context())
	if err != nil || certificate.Issued {
		return step, false // the warnings stay
	}

	step = setupStep{c.T("admin.step-certificate"), c.T("admin.step-certificate-hint"), "/setup#certificate"}
	if certificate.Ordered {
		step.Hint = c.T("wizard.ordered") + " " + step.Hint
	}
	return step, true
}

// recordsStep is open while a DNS record of the visitor's domain fails. If the DNS gives no answer,
// it is open beside other steps, or if a record has failed before. Once the records were right, the
// node stops asking, so that the overview of a finished server does not wait for the network.
func (c *call) recordsStep(last bool) (step setupStep, open bool) {
	domain := textutil.DomainOf(c.Account.Address)
	right, checked := c.checkedDomains.Load(domain)
	if checked && right.(bool) {
		return step, false
	}

	failing, answered := c.failingRecords(domain)
	if len(failing) == 0 && !answered {
		step = setupStep{c.T("admin.step-records-check", domain), c.T("admin.step-records-unknown"), "/setup"}
		return step, checked || !last
	}

	c.checkedDomains.Store(domain, len(failing) == 0)
	hint := c.T("admin.step-records-failing", strings.Join(failing, ", "))
	return setupStep{c.T("admin.step-records", domain), hint, "/setup"}, len(failing) > 0
}

// failingRecords names the kinds of record for which 'domain check' fails, such as MX and SPF. A
// warning is no failure: a backup MX or a lenient DMARC policy may be intended.
func (c *call) failingRecords(domain string) (kinds []string, answered bool) {
	ctx, cancel := context.WithTimeout(c.req.Context(), recordsTimeout)
	defer cancel()

	records, err := c.ops.CheckDomain(ctx, domain)
	if err != nil {
		return nil, false
	}

	answered = true
	for _, r := range records {
		if (r.Purpose != "" || r.Type == "PTR") && (r.Found.Key == "finding.dns-silent" || r.Found.Key == "finding.dns-unchecked") {
			answered = false
		}

		kind := r.Type
		if dnspurpose.IsMail(r.Purpose) {
			kind = strings.ToUpper(r.Purpose)
		}
		if r.Status == "fail" && !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	return kinds, answered
}
