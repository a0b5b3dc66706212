package admin

import (
	"net"
	"slices"
	"strings"
	"time"

	"trivet/storage"
)

// Sample holds one minute of a node's activity.
type Sample struct {
	At                                  time.Time
	Received, Refused, Sent, Statements float64
}

// warning is a problem on the overview, with the page that deals with it.
type warning struct {
	Text, Path string
	Fails      bool // data is at risk or already lost
}

type overview struct {
	Status    status
	Queue     struct{ Totals storage.QueueTotals }
	Accounts  int
	Used      int64 // bytes of mail
	Domains   int
	Databases int
	Stored    int64 // bytes of databases
	Charts    []lines
	Disk      int64 // free bytes on this node's disk
	Backups   backups
	Summary   summary
	Warnings  []warning // except the one in Summary
}

// summary is the overview's first sentence and its button.
type summary struct{ Status, Text, Button, Path string }

// summarize returns the most important warning as the summary, and the remaining warnings.
func (c *call) summarize(all []warning, b backups) (summary, []warning) {
	if len(all) == 0 {
		return summary{"ok", c.T("admin.summary-well"), "admin.summary-check", "/admin/health"}, nil
	}
	if b.Finding.Bad() && b.Finding.Texts.Found.Key == "finding.backup-none" {
		if len(all) == 1 {
			return summary{"warn", c.T("admin.summary-no-backup"), "admin.summary-backups",
				all[0].Path}, nil
		}
		all = append(all[1:], all[0]) // a current failure outranks a missing backup
	}
	s := summary{"warn", all[0].Text, "admin.look", all[0].Path}
	if all[0].Fails {
		s.Status = "fail"
	}
	return s, all[1:]
}

// queueOld is the age of a queued message at which the overview warns.
const queueOld = 4 * time.Hour

func loadOverview(c *call) (any, error) {
	var o overview
	var directory storage.ListTotals
	var databases storage.DatabaseTotals
	var certificates []certificate
	var samples []Sample
	err := c.askAll([]question{
		{"status", object{}, &o.Status},
		{"queue.list", object{"limit": 1}, &o.Queue},
		{"directory.totals", object{}, &directory},
		{"database.totals", object{}, &databases},
		{"certificate.list", object{"issued": true}, &certificates},
		{"activity.list", object{}, &samples},
		{"backup.status", object{}, &o.Backups},
	})
	if err != nil {
		return nil, err
	}
	o.Accounts, o.Domains, o.Used = directory.Accounts, directory.Domains, directory.Bytes
	o.Databases, o.Stored = databases.Databases, databases.Bytes
	o.Charts = []lines{newLines("admin.mail-minute", samples, line{"received", func(s Sample) float64 { return s.Received }}, line{"refused", func(s Sample) float64 { return s.Refused }},
		line{"sent", func(s Sample) float64 { return s.Sent }}),
		newLines("admin.sql-minute", samples, line{"statements", func(s Sample) float64 { return s.Statements }})}
	for _, n := range o.Status.Nodes {
		if n.ID == o.Status.Node {
			o.Disk = n.FreeBytes
		}
	}
	warnings := c.warnings(o, certificates)
	for _, name := range databases.Quarantined {
		warnings = append(warnings,
			warning{c.T("admin.warn-database", name), "/admin/databases/" + name, true})
	}
	o.Summary, o.Warnings = c.summarize(warnings, o.Backups)
	return o, nil
}

// warnings returns the problems that the overview reports.
func (c *call) warnings(o overview, certificates []certificate) (all []warning) {
	if f := o.Backups.Finding; f.Bad() {
		all = append(all, warning{c.Say(f.Texts.Found) + ".", "/admin/backups", f.Status == "fail"})
	}
	for _, n := range o.Status.Nodes {
		if !n.Ready {
			all = append(all, warning{Text: c.T("admin.warn-node", n.ID), Path: "/admin/cluster"})
		} else if n.Full {
			all = append(all, warning{Text: c.T("admin.warn-disk", n.ID), Path: "/admin/cluster"})
		}
	}
	if !o.Status.Ready {
		all = append(all, warning{c.T("layout.problem"), "/admin/cluster", true})
	}
	if q := o.Status.Quorum; o.Status.Ready && q.Voters > 2 && q.FailureTolerance == 0 {
		all = append(all, warning{Text: c.T("admin.warn-quorum"), Path: "/admin/cluster"})
	}
	if oldest := o.Queue.Totals.Oldest; !oldest.IsZero() && c.now.Sub(oldest) > queueOld {
		all = append(all, warning{Text: c.T("admin.warn-queue", c.When(oldest, c.now)), Path: "/admin/queue"})
	}
	if n := o.Queue.Totals.MaybeDuplicate; n > 0 {
		all = append(all, warning{Text: c.N("admin.maybe-twice", n), Path: "/admin/queue?maybe_duplicate=1"})
	}
	for _, l := range certificates {
		if l.Source == "self-signed" && !slices.ContainsFunc(certificates, l.replacedBy) {
			all = append(all,
				warning{Text: c.T("admin.warn-self-signed"), Path: "/admin/certificates"})
		}
		late := !l.WarnAt.IsZero() && c.now.After(l.WarnAt)
		if len(l.Names) > 0 && l.Source != "self-signed" && late {
			all = append(all, warning{Text: c.T("admin.warn-certificate", l.Names[0], c.When(l.NotAfter, c.now)), Path: "/admin/certificates"})
		}
	}
	return all
}

// replacedBy reports whether clients get another certificate in place of the self-signed one, which
// every node keeps. One that is only ordered, or is for a site, does not count.
func (c certificate) replacedBy(other certificate) bool {
	if other.Source == c.Source || other.NotAfter.IsZero() {
		return false
	}
	return other.Source == "file" || slices.ContainsFunc(c.Names, func(name string) bool {
		_, parent, _ := strings.Cut(name, ".")
		return slices.Contains(other.Names, name) || slices.Contains(other.Names, "*."+parent)
	})
}

type healthPage struct {
	All      bool   // external checks were run too
	Reach    string // mail servers to test, as entered
	Findings findings
}

// loadHealth runs the node's health checks. External checks take up to a minute, so they run only
// on request.
func loadHealth(c *call) (any, error) {
	p := healthPage{All: c.query("all") != "", Reach: c.query("reach")}
	in := object{"offline": !p.All, "ntp": timeServer}
	if p.Reach != "" {
		in["exchange"] = exchanges(p.Reach)
	}
	err := c.ask("doctor", in, &p.Findings)
	p.Findings.sort()
	return p, err
}

// exchanges parses a list of mail servers, and adds port 25 where none is given.
func exchanges(text string) (all []string) {
	for _, host := range strings.Fields(text) {
		if _, _, err := net.SplitHostPort(host); err != nil {
			host = net.JoinHostPort(host, "25")
		}
		all = append(all, host)
	}
	return all
}

// timeServer is the NTP server for the clock check.
const timeServer = "pool.ntp.org:123"
