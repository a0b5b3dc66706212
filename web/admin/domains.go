package admin

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"trivet/paging"
	"trivet/storage"
	"trivet/web"
)

// domainActions are the forms that change domains and their DKIM keys.
var domainActions = map[string]action{
	"domain-add":    {op: "domain.add", subject: by("domain"), input: named("domain"), created: "domain"},
	"domain-remove": {op: "domain.remove", subject: by("domain"), input: named("domain"), sure: "admin.sure-domain", restorable: true, gone: "/admin/domains"},
	"domain-set": {op: "domain.set", subject: by("domain"), scoped: true, within: []string{"alias_of"}, input: func(c *call, f form) (any, error) {
		d := storage.Domain{Name: f.text("domain"), AliasOf: f.text("alias_of"),
			Delimiter: f.text("delimiter"), CatchAll: f.text("catch_all")}
		return object{"name": d.Name, "alias_of": d.AliasOf, "delimiter": d.Delimiter,
			"catch_all": d.CatchAll}, c.mayChangePolicy(d)
	}},
	"domain-directory": {op: "domain.set", subject: by("domain"), scoped: true, input: func(_ *call, f form) (any, error) {
		return object{"name": f.text("domain"), "directory": f.on("directory")}, nil
	}},
	"dkim-rotate": {op: "dkim.rotate", subject: by("domain"), scoped: true, input: func(_ *call, f form) (any, error) {
		return object{"domain": f.text("domain"), "ed25519": f.on("ed25519")}, nil
	}},
	"dkim-activate": {op: "dkim.activate", subject: by("domain"), scoped: true, input: dkimChange},
	"dkim-remove":   {op: "dkim.remove", subject: by("domain"), scoped: true, input: dkimChange, sure: "admin.sure-key"},
	"administrator": {op: "domain.administrator", sure: "admin.sure-right", deletes: filled("remove"), subject: by("address"), input: func(_ *call, f form) (any, error) {
		return object{"domain": f.text("domain"), "address": f.text("address"), "remove": f.on("remove")}, nil
	}},
}

func dkimChange(_ *call, f form) (any, error) {
	return object{"domain": f.text("domain"), "selector": f.text("selector"), "force": f.on("force")}, nil
}

// The parts of domain operations' results that the pages show.
type (
	finding struct {
		Status string
		Node   string
		Paste  []string
		Texts  struct{ Check, Found, Advice web.Phrase }
	}
	record struct {
		Name, Type, Value, Zone string
		Why                     web.Phrase
		TTL                     int
		Todo                    bool // the value is to be filled in
		Wait                    web.Phrase
	}
	dkimKey struct {
		Selector, State, Algorithm, Name, Record string
		Created                                  time.Time
	}
)

// Bare returns the value without the quotes of a TXT record, which DNS providers' forms would
// publish literally.
func (r record) Bare() string {
	if r.Type != "TXT" {
		return r.Value
	}
	return strings.Trim(strings.ReplaceAll(r.Value, `" "`, ""), `"`)
}

// Class returns the CSS class for the finding's status.
func (f finding) Class() string {
	switch f.Status {
	case "ok", "warn", "fail":
		return f.Status
	}
	return "plain"
}

// Bad reports whether the finding is a warning or a failure.
func (f finding) Bad() bool { return f.Status == "warn" || f.Status == "fail" }

// remedy links to the page where a finding's advice can be followed, in place of the command that
// it names.
type remedy struct {
	Path, Label string
	Text        string // catalogue key of the advice without its command, or empty
}

// remedies maps the catalogue key of an advice to its remedy.
var remedies = map[string]remedy{
	"finding.mailbox-full-advice":       {"/admin/accounts", "admin.accounts", ""},
	"finding.sending-limit-advice":      {"/admin/accounts", "admin.accounts", ""},
	"finding.mail-unread-advice":        {"/admin/preview", "preview.title", ""},
	"finding.target-machine-advice":     {"/admin/addresses", "admin.addresses", ""},
	"finding.member-missing-advice":     {"/admin/addresses", "admin.addresses", ""},
	"finding.database-ownerless-advice": {"/admin/databases", "admin.databases", ""},
	"finding.queue-blocked-advice":      {"/admin/routes", "admin.routes", "finding.port25-advice"},
	"finding.queue-no-ipv4-advice":      {"/admin/routes", "admin.routes", "finding.no-ipv4-advice"},
	"finding.lockouts-advice":           {"/admin/bans", "admin.bans", ""},

	"finding.see-cluster":        {"/admin/cluster", "admin.cluster", ""},
	"finding.look-at":            {"/admin/cluster", "admin.cluster", ""},
	"finding.quorum-wait":        {"/admin/cluster", "admin.cluster", "admin.warn-quorum"},
	"finding.quorum-one":         {"/admin/cluster", "admin.cluster", "admin.advise-nodes"},
	"finding.member-advice":      {"/admin/cluster", "admin.cluster", ""},
	"finding.quorum-lost-advice": {"/admin/cluster", "admin.cluster", ""},
	"finding.see-reports":        {"/admin/reports", "admin.reports", ""},
	"finding.see-doctor":         {"/admin/health", "admin.health", ""},
	"finding.alerts-advice":      {"/admin/alerts", "alert.receivers", ""},
	"finding.see-queue":          {"/admin/queue", "admin.queue", ""},
	"finding.see-quarantine":     {"/admin/databases", "admin.databases", ""},
	"finding.see-backups":        {"/admin/backups", "admin.backups", ""},
	"finding.tier-lost-advice":   {"/admin/storage", "tier.title", ""},
	"finding.tier-rival-advice":  {"/admin/storage", "tier.title", ""},
	"finding.archives-advice":    {"/admin/compliance", "archive.compliance", ""},
	"finding.erasure-advice":     {"/admin/compliance", "archive.compliance", ""},
	"finding.backup-advice":      {"/admin/backups", "admin.backups", ""},
	"finding.backup-mend":        {"/admin/backups", "admin.backups", "admin.advise-backup"},
	"finding.self-signed-advice": {"/admin/certificates", "admin.certificates", ""},
	"finding.renew-acme":         {"/admin/certificates", "admin.certificates", ""},
	"finding.renew-imported":     {"/admin/certificates", "admin.certificates", ""},
	"finding.certificate-retry":  {"/admin/certificates", "admin.certificates", "admin.advise-retry"},
	"finding.publishing-review":  {"/admin/domains", "admin.domains", ""},
	"finding.see-domain":         {"/admin/domains", "admin.domains", ""},
	"finding.clock-advice":       {"/admin/health?all=1", "admin.health-all", "admin.advise-clock"},
	"finding.list-advice":        {"/admin/spam/checks", "admin.lists", "admin.advise-list"},
	"finding.clamd-advice":       {"/admin/spam/checks", "admin.scanners", "admin.advise-clamd"},
	"finding.rspamd-advice":      {"/admin/spam/checks", "admin.scanners", "admin.advise-rspamd"},

	"finding.encryption-schedule-advice": {"/admin/backups", "admin.backups", ""},
	"finding.encryption-backups-advice":  {"/admin/backups", "admin.backups", ""},

	// No page does these, so the link leads to the manual.
	"finding.activation-advice": {"/docs/howto/move#what-waits-after-a-move-or-a-restore", "layout.docs",
		"finding.activation-advice"},
	"finding.waiting-advice": {"/docs/howto/move#what-waits-after-a-move-or-a-restore", "layout.docs",
		"finding.waiting-advice"},
	"finding.backup-absent-advice": {"/docs/howto/backup#schedule", "layout.docs", "finding.backup-absent-advice"},
	"finding.master-key-advice": {"/docs/howto/encryption#change-the-master-key", "layout.docs",
		"finding.master-key-advice"},
	"finding.balancer-silent-advice": {"/docs/howto/failover", "layout.docs", "finding.balancer-silent-advice"},
	"finding.clock-jumped-advice": {"/docs/howto/monitor#a-wrong-clock", "layout.docs",
		"finding.clock-jumped-advice"},
	"finding.backup-ahead-advice": {"/docs/howto/backup#snapshots-and-copies", "layout.docs",
		"finding.backup-ahead-advice"},
	"finding.encryption-nodes-advice": {"/docs/howto/encryption#turn-it-on", "layout.docs",
		"finding.encryption-nodes-advice"},
	"finding.encryption-key-advice": {"/docs/howto/encryption#change-the-master-key", "layout.docs",
		"finding.encryption-key-advice"},
}

// Remedy returns the link for the finding's advice. Its Path is empty if there is none.
func (f finding) Remedy() remedy { return remedies[f.Texts.Advice.Key] }

// NeedsShell reports whether the finding has a command for which no page stands in.
func (f finding) NeedsShell(v *web.Visit) bool {
	hasPage := strings.HasPrefix(f.Remedy().Path, "/admin")
	return len(f.Commands()) > 0 || !hasPage && web.NamesShell(v.SayAll(f.Texts.Found)+"; "+v.SayAll(f.Texts.Advice))
}

// zoneLine matches a DNS record, or one that is commented out.
var zoneLine = regexp.MustCompile(`^(;|\S+\.\s)`)

// Commands returns the finding's lines to copy that are for a shell.
func (f finding) Commands() []string {
	return slices.DeleteFunc(slices.Clone(f.Paste), zoneLine.MatchString)
}

// Records returns the finding's lines to copy that are for a DNS zone.
func (f finding) Records() []string {
	return slices.DeleteFunc(slices.Clone(f.Paste), func(line string) bool { return !zoneLine.MatchString(line) })
}

// findings holds the results of a health check.
type findings []finding

func (all findings) sort() {
	rank := map[string]int{"fail": 0, "warn": 1, "ok": 2}
	slices.SortStableFunc(all, func(a, b finding) int { return rank[a.Status] - rank[b.Status] })
}

// Bad counts the findings whose status is not ok.
func (all findings) Bad() (n int) {
	for _, f := range all {
		if f.Status != "ok" {
			n++
		}
	}
	return n
}

type domainRow struct {
	storage.Domain
	Accounts int
}

func loadDomains(c *call) (any, error) {
	domains, err := c.domains(c.window("domains"))
	if err == nil {
		err = c.loadRemoved("domain")
	}
	if err != nil {
		return nil, err
	}
	names := make([]string, len(domains))
	for i, d := range domains {
		names[i] = d.Name
	}
	var totals storage.ListTotals
	err = c.ask("directory.totals", inDomains(names...), &totals)
	rows := make([]domainRow, len(domains))
	for i, d := range domains {
		rows[i] = domainRow{d, totals.ByDomain[d.Name]}
	}
	return rows, err
}

// domains returns a page of the domains that the visitor administers.
func (c *call) domains(page paging.Request) ([]storage.Domain, error) {
	var all []storage.Domain
	err := c.askPage("domain.list", page, inDomains(c.scope.domains...), &all)
	return slices.DeleteFunc(all, func(d storage.Domain) bool { return !c.scope.has(d.Name) }), err
}

type domainPage struct {
	storage.Domain
	Own, Elsewhere []record // records in the domain's own zone, and in other zones
	Checked        bool
	Checks         findings // results of the live DNS check, if requested
	Keys           []dkimKey
	Administrators []string
	Shared         bool // another server gets the unknown addresses, despite an alias or a catch-all
}

func loadDomain(c *call) (any, error) {
	name := c.req.PathValue("name")
	domains, err := c.domains(paging.Request{Search: name})
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(domains, func(d storage.Domain) bool { return d.Name == name })
	if i < 0 {
		return nil, &storage.Error{Op: "show " + name, Kind: storage.KindNotFound}
	}
	p := domainPage{Domain: domains[i], Checked: c.query("check") != ""}
	var records []record
	if err := c.ask("domain.dns", object{"name": name}, &records); err != nil {
		return nil, err
	}
	for _, r := range records {
		if r.Zone == name || r.Zone == "" {
			p.Own = append(p.Own, r)
		} else {
			p.Elsewhere = append(p.Elsewhere, r)
		}
	}
	if err := c.ask("dkim.list", object{"domain": name}, &p.Keys); err != nil {
		return nil, err
	}
	if p.Checked {
		if err := c.ask("domain.check", object{"name": name}, &p.Checks); err != nil {
			return nil, err
		}
		p.Checks.sort()
	}

	var routes []storage.QueueRoute
	if err := c.ask("route.list", object{}, &routes); err != nil {
		return nil, err
	}
	p.Shared = slices.ContainsFunc(routes, func(r storage.QueueRoute) bool { return r.Shared && r.Domain == name })

	p.Administrators, err = c.store.DomainAdministrators(c.req.Context(), name)
	return p, err
}
