package main

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// arrows is the import table of docs/architecture.md: what each package may import of ours.
// cmd/trivet and below may import all; for node, see nodeLayers.
var arrows = map[string][]string{
	"storage/smallzstd":         {},
	"storage/internal/disk":     {"storage/database"},
	"storage/internal/dbfiles":  {"storage/database", "storage/internal/disk"},
	"storage/internal/statedir": {"storage/internal/disk", "internal/pagepatch"},
	"internal/pagepatch":        {},
	"storage/engine": {"storage/message", "storage/database", "storage/smallzstd",
		"internal/msgid", "internal/pagepatch", "storage/internal/sqliteos",
		"storage/internal/disk", "storage/internal/dbfiles", "storage/internal/statedir"},
	"storage/cluster":   {"storage/engine"},
	"storage/journal":   {"storage/engine"},
	"storage/push":      {"storage/engine"},
	"internal/removal":  {"storage/engine"},
	"storage/directory": {"storage/engine", "paging"},
	"storage/report":    {"storage/engine", "storage/directory"},
	"storage/mailbox": {"storage/engine", "storage/directory", "storage/message",
		"internal/mailindex/thread", "internal/mailindex/changelog", "internal/mailindex/edit",
		"storage/search", "rule", "internal/mail/filter"},
	"internal/msgid":               {},
	"internal/mailindex/thread":    {"storage/engine", "storage/message", "internal/msgid"},
	"internal/mailindex/changelog": {"storage/engine", "internal/mailindex/thread"},
	"internal/mailindex": {"storage/engine", "storage/mailbox", "internal/mailindex/thread",
		"internal/mailindex/changelog", "internal/mailindex/edit"},
	"internal/mailindex/edit": {"storage/engine"},
	"internal/objectid":       {},
	"internal/jmap/jmapmail": {"internal/jmap", "internal/jmap/email", "internal/mail", "internal/mail/emails",
		"internal/mail/filter", "internal/mail/highlight", "internal/oauth", "internal/objectid", "imap/thread",
		"format/mailfile", "internal/jmap/blobs", "storage", "storage/message"},
	"internal/mail/emails": {"internal/mail/filter", "internal/mail/find", "internal/mailindex",
		"internal/mailindex/changelog", "internal/mailindex/edit", "internal/objectid", "storage",
		"storage/mailbox", "storage/message"},
	"storage/webmail": {"storage/engine", "storage/directory"},
	"storage/spam": {"storage/engine", "storage/directory", "storage/mailbox",
		"storage/message"},
	"storage/queue": {"storage/engine", "storage/directory", "storage/mailbox", "storage/spam",
		"storage/journal", "internal/mailtrace", "paging", "rule", "internal/sieve",
		"internal/sieve/scripts", "internal/mail/inbound"},
	"internal/sieve": {"storage/message"},
	"internal/sieve/scripts": {"internal/sieve", "internal/mailtrace", "imap/wire", "rule",
		"storage/engine", "storage/directory", "storage/mailbox", "storage/message"},
	"internal/mailtrace": {"storage/message"},
	"storage/collection": {"storage/engine", "storage/directory", "storage/mailbox",
		"storage/queue"},
	"storage/sql": {"internal/mailview", "storage/engine", "storage/directory", "storage/mailbox", "storage/spam",
		"storage/collection", "format/calendar", "format/contacts", "paging",
		"internal/mailindex", "internal/mail/filter", "internal/mail/find",
		"storage/queue", "storage/journal", "storage/message", "storage/database"},
	"storage/app":  {"storage/engine", "storage/directory", "storage/site"},
	"storage/site": {"storage/engine", "storage/directory", "storage/sql", "storage/database"},
	"storage": {"storage/engine", "storage/cluster", "storage/journal", "storage/directory",
		"storage/collection", "internal/jmap/jmappush/subscription",
		"internal/webhook/state", "internal/querymail/state",
		"storage/identity", "storage/erasure", "storage/archive", "internal/upload", "internal/mail/submissions",
		"storage/webmail", "internal/mailindex", "internal/fetch/state", "internal/sieve/scripts",
		"internal/tier",
		"storage/report", "storage/mailbox", "storage/spam", "storage/queue", "storage/sql",
		"storage/site", "storage/app", "storage/push", "internal/sqlmail/state",
		"storage/message"},
	"internal/restore":    {"storage"},
	"storage/storagetest": {"storage", "storage/engine", "internal/removal"},

	"storage/identity": {"storage/engine", "storage/directory", "internal/oauth"},
	"storage/erasure": {"internal/tier", "storage/engine", "storage/directory", "storage/mailbox",
		"storage/journal"},
	"storage/archive": {"storage/engine", "storage/directory", "storage/mailbox", "storage/queue",
		"storage/message", "storage/search", "internal/mail/filter", "internal/mail/find"},
	"auth/ldap":   {"auth"},
	"auth/openid": {"auth"},
	"auth/issuer": {"auth", "storage", "storage/identity", "internal/oauth"},
	"web/sso":     {"web", "auth", "auth/openid", "auth/issuer", "storage", "storage/identity", "internal/oauth"},
	"web/archive": {"web", "storage"},

	"internal/oauth": {"internal/printable"},

	"internal/jmap":          {"auth", "internal/oauth", "storage", "storage/message"},
	"internal/jmap/jmaptest": {"internal/jmap", "auth", "storage", "storage/storagetest"},

	"internal/appstore":  {"storage", "storage/database"},
	"internal/jscontact": {"format/contacts", "format/contentline"},
	"internal/jmap/jmapcontacts": {"internal/jmap", "internal/jmap/email", "internal/jscontact", "internal/oauth", "groupware",
		"format/contacts", "storage", "storage/collection", "storage/message"},
	"internal/jmap/jmappush": {"internal/jmap", "internal/jmap/jmappush/subscription", "auth", "storage",
		"webpush"},
	"internal/jmap/jmappush/subscription": {"storage/engine"},

	"internal/upload":           {"storage/engine"},
	"internal/mail/submissions": {"storage/engine", "storage/directory", "storage/queue", "internal/removal"},
	"internal/jmap/blobs": {"internal/jmap", "internal/jmap/email", "internal/mail", "internal/oauth",
		"internal/objectid", "internal/upload", "storage", "storage/message"},
	"internal/jmap/sending": {"internal/jmap", "internal/jmap/email", "internal/mail", "internal/oauth", "format/recipient",
		"internal/mail/submissions", "internal/mail/submit", "internal/objectid", "storage", "storage/message"},
	"internal/jmap/settings": {"internal/jmap", "internal/jmap/blobs", "internal/jmap/email", "internal/mail",
		"internal/oauth", "internal/sieve", "internal/sieve/scripts", "storage", "storage/message"},
	"internal/jmap/mailtest": {"internal/jmap/blobs", "internal/jmap/email", "internal/jmap/jmaptest",
		"internal/jmap/sending", "internal/jmap/settings", "internal/mail", "internal/mail/submit",
		"internal/jmap/jmapmail", "internal/objectid", "storage"},

	"format/recipient": {},
	"format/textfile":  {"storage/message"},
	"format/mailfile":  {"storage/message"},
	"format/mailbody":  {"storage/message"},
	"format/sheet":     {"format/textfile", "storage/message"},

	"format/contentline": {},
	"format/recur":       {},
	"format/calendar": {"format/contentline", "format/recur", "format/textfile",
		"storage/message"},
	"format/contacts": {"format/contentline", "format/textfile", "format/sheet", "format/recipient",
		"storage/message"},
	"format/itip":        {"format/calendar"},
	"web/collections":    {"web", "groupware", "dav/migrate", "storage", "storage/collection"},
	"web/calendar/quick": {},
	"web/calendar": {"web", "web/collections", "web/calendar/quick", "groupware", "storage",
		"storage/collection", "format/calendar", "format/recipient", "format/recur",
		"internal/match", "internal/mail", "storage/message", "web/contacts"},
	"web/contacts": {"web", "web/collections", "groupware", "storage", "storage/collection",
		"format/contacts", "format/contentline", "format/recipient", "internal/match"},
	"internal/match": {},
	"groupware": {"storage", "storage/directory", "storage/collection", "storage/message", "format/calendar",
		"format/contacts", "format/contentline", "format/itip", "internal/mail/compose"},
	"dav/wire":    {},
	"dav/migrate": {"dav/wire", "groupware", "storage", "storage/collection", "format/calendar"},
	"dav": {"dav/wire", "internal/oauth", "groupware", "auth", "storage", "storage/collection", "storage/message",
		"format/calendar", "format/contacts", "format/contentline", "format/itip", "format/recur"},

	"hosting/internal/coding": {},

	"hosting/archive": {},
	"hosting/fastcgi": {},
	"hosting/pace":    {},
	"hosting/sitelog": {},
	"hosting/rules":   {"internal/remoteauth", "egress"},
	"hosting/static":  {"hosting/internal/coding", "storage"},
	"hosting/proxy":   {"internal/remoteauth", "hosting/rules", "hosting/fastcgi"},
	"hosting": {"hosting/internal/coding", "hosting/archive", "hosting/fastcgi", "hosting/pace", "hosting/sitelog",
		"internal/workers",
		"hosting/rules", "hosting/static", "hosting/proxy", "hosting/form", "hosting/priority",
		"auth", "egress", "storage"},
	"internal/workers": {},
	"internal/project": {"hosting/archive", "internal/workers"},
	"hosting/priority": {},
	"hosting/form":     {"hosting/rules", "storage", "internal/mail/compose"},
	"hosting/forward": {"hosting", "hosting/pace", "hosting/proxy", "hosting/rules",
		"auth", "egress", "storage"},
	"web/sites": {"web", "app/monitor", "hosting", "hosting/archive", "hosting/rules", "hosting/sitelog",
		"storage"},

	"internal/mail/filter": {"storage/message", "storage/search"},
	"internal/mail/find": {"internal/mail/filter", "storage/engine", "storage/mailbox",
		"storage/message", "storage/search"},

	"rule":           {"storage/message", "internal/mail/filter"},
	"web/mail/pdf":   {},
	"web/mail/label": {"imap/wire"},
	"web/mail/query": {"storage", "storage/message", "web/mail/label",
		"internal/mail/filter", "internal/mail/find"},
	"web/mail/richtext":  {"web/mail/sanitize", "storage/message"},
	"web/mail/ruleform":  {"rule", "web/mail/label", "web/mail/query"},
	"web/mail/sanitize":  {"storage/message"},
	"web/mail/threading": {"storage", "storage/message"},

	"app/wire":          {"internal/workers"},
	"app/sandbox":       {},
	"app/monitor":       {},
	"app":               {"app/wire", "app/monitor", "internal/mail/compose", "internal/workers"},
	"app/child/builtin": {},
	"app/child/intl":    {"app/child/native"},
	"app/child/quickjs": {},
	"app/child/bundle":  {"app/child/builtin", "internal/workers"},
	"app/child/native":  {"storage/message"},
	"app/child": {"app/wire", "app/sandbox", "app/child/quickjs", "app/child/bundle",
		"app/child/native", "app/child/builtin", "app/child/intl"},

	"pgsql":               {},
	"pgsql/syntax":        {"pgsql"},
	"internal/decimal":    {"pgsql"},
	"internal/textsearch": {"pgsql"},
	"pgsql/types":         {"pgsql", "internal/decimal", "internal/textsearch"},
	"internal/pgfunc":     {"pgsql", "pgsql/syntax", "pgsql/types", "internal/decimal", "internal/textsearch"},
	"pgsql/builtin":       {"pgsql", "internal/pgfunc", "pgsql/syntax", "pgsql/types"},
	"pgsql/schema":        {"pgsql", "pgsql/syntax", "pgsql/types"},
	"internal/dialect":    {"pgsql", "pgsql/syntax", "pgsql/schema"},
	"internal/pgsetting":  {"pgsql", "pgsql/types"},
	"internal/sqlfunc":    {"internal/pgsetting", "pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema"},
	"internal/convert": {"internal/portable", "internal/sqlfunc", "pgsql", "pgsql/bind", "pgsql/schema",
		"pgsql/syntax", "pgsql/types", "storage", "storage/database"},
	"internal/routine": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"internal/sqlfunc"},
	"internal/plpgsql": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"pgsql/bind", "internal/pgsetting", "internal/sqlfunc", "internal/routine"},
	"internal/pgrewrite": {"pgsql", "pgsql/syntax"},
	"pgsql/bind": {"internal/mailview", "pgsql", "internal/pgrewrite", "internal/pgfunc", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"internal/pgsetting", "internal/sqlfunc", "internal/routine"},
	"internal/reshape": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/schema"},
	"internal/pgddl": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"pgsql/bind", "internal/sqlfunc", "internal/reshape", "internal/routine"},
	"pgsql/ddl": {"internal/pgddl", "internal/reshape", "pgsql", "pgsql/syntax", "pgsql/types", "pgsql/schema", "pgsql/bind",
		"internal/sqlfunc", "internal/routine", "internal/plpgsql"},
	"pgwire/catalog": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"pgsql/bind", "internal/portable", "internal/sqlfunc", "internal/routine"},
	"internal/portable": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"pgsql/bind"},
	"pgwire": {"internal/mailview", "internal/pgddl", "internal/reshape", "internal/decimal", "internal/pgsetting", "pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"internal/portable",
		"pgsql/bind", "pgsql/ddl", "pgwire/catalog", "internal/sqlfunc", "auth", "storage",
		"storage/database", "internal/routine", "internal/plpgsql",
		"internal/textsearch"},

	"storage/message": {},
	"storage/database": {"storage/message", "internal/pgfunc", "pgsql", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"internal/sqlfunc", "storage/internal/writeset", "pgsql/bind", "internal/routine", "internal/plpgsql", "storage/internal/pages",
		"storage/internal/sqliteos", "storage/internal/cptr", "storage/internal/turn", "storage/internal/sqltext",
		"storage/internal/cvalue", "storage/internal/polled", "internal/mailview"},
	"storage/internal/cptr":     {},
	"storage/internal/cvalue":   {"storage/internal/cptr"},
	"internal/mailview":         {"pgsql"},
	"storage/internal/polled":   {},
	"storage/internal/turn":     {},
	"storage/internal/sqltext":  {},
	"storage/internal/sqliteos": {"storage/internal/cptr"},
	"storage/internal/pages":    {"storage/internal/cptr", "storage/internal/sqliteos"},
	"storage/internal/writeset": {"pgsql/syntax"},
	"storage/search":            {"storage/message"},
	"storage/sqlfile":           {"internal/mailview", "pgsql/schema", "format/sheet", "storage", "pgsql/builtin", "pgsql/syntax", "internal/pgsetting", "internal/sqlfunc"},
	"raft":                      {},
	"backup":                    {},
	"auth":                      {"storage", "internal/pemtext", "internal/oauth"},
	"dns":                       {},
	"egress":                    {},
	"paging":                    {},
	"webpush":                   {"internal/retryafter"},
	"docs":                      {},
	"imap/wire":                 {},
	"imap/inflate":              {},
	"imap/imapurl":              {"imap/wire"},
	"imap/thread":               {"storage/message"},
	"imap": {"auth", "imap/inflate", "imap/internal/command", "imap/internal/edit",
		"imap/internal/fetch", "imap/internal/folder", "imap/internal/notify",
		"imap/internal/recent", "imap/internal/search", "imap/internal/selection",
		"imap/internal/urlauth", "imap/wire", "storage", "internal/mailconn"},
	"internal/mailconn":          {"auth", "storage"},
	"internal/mailconn/conntest": {"internal/mailconn", "auth", "storage", "storage/storagetest"},
	"internal/managesieve":       {"internal/mailconn", "auth", "internal/sieve", "internal/sieve/scripts"},
	"internal/sieveadmin": {"internal/sieve", "internal/sieve/scripts", "storage", "node/control",
		"format/mailfile"},
	"internal/pop3":         {"internal/mailconn", "internal/mail", "auth", "storage", "storage/mailbox"},
	"imap/internal/command": {"auth", "imap/wire", "storage"},
	"imap/internal/edit": {"imap/imapurl", "imap/internal/command", "imap/internal/folder",
		"imap/internal/selection", "imap/internal/urlauth", "imap/wire", "storage"},
	"imap/internal/fetch": {"internal/objectid", "imap/internal/command", "imap/internal/selection", "imap/wire",
		"storage/mailbox",
		"storage", "storage/message"},
	"imap/internal/folder": {"internal/objectid", "imap/internal/command", "imap/internal/recent", "imap/wire",
		"storage"},
	"imap/internal/notify": {"imap/internal/command", "imap/internal/fetch",
		"imap/internal/folder", "imap/internal/selection", "imap/wire", "storage"},
	"imap/internal/recent": {"storage"},
	"imap/internal/search": {"internal/objectid", "imap/internal/command", "imap/internal/folder",
		"imap/internal/selection", "imap/thread", "imap/wire", "internal/mail/filter",
		"storage/mailbox",
		"internal/mail/find", "storage", "storage/message"},
	"imap/internal/selection": {"internal/objectid", "imap/internal/command", "imap/internal/folder",
		"imap/internal/recent", "imap/wire", "storage"},
	"imap/internal/urlauth": {"imap/imapurl", "imap/internal/command", "imap/internal/fetch",
		"imap/internal/folder", "imap/wire", "storage", "storage/message"},

	"internal/remoteauth":      {"format/textfile"},
	"internal/webhook/state":   {"storage/engine", "storage/queue", "storage/sql", "storage/database"},
	"internal/querymail/state": {"storage/engine", "storage/queue", "storage/sql"},
	"internal/webhook":         {"internal/webhook/state", "internal/mail/inbound", "internal/retryafter", "egress", "storage"},
	"internal/querymail":       {"internal/querymail/state", "internal/mail/submit", "internal/mail/compose", "format/sheet", "storage"},
	"web/automation":           {"web", "storage", "internal/webhook", "internal/querymail"},

	"internal/sqlmail/state": {"storage/engine", "storage/directory", "storage/queue", "storage/sql"},
	"internal/sqlmail": {"internal/sqlmail/state", "internal/dialect", "internal/mail/compose", "internal/mail/envelope",
		"internal/mail/inbound", "internal/mail/submit", "internal/msgid", "pgsql/bind", "pgsql/syntax", "storage",
		"storage/message", "storage/queue"},
	"web/dbmail": {"internal/oauth", "web", "auth", "storage", "internal/sqlmail"},

	"internal/fetch/state": {"storage/engine", "storage/queue"},
	"internal/fetch": {"internal/fetch/state", "internal/remoteauth", "internal/mail/submit",
		"internal/printable", "imap/migrate", "egress", "storage", "storage/message"},
	"web/sieve": {"web", "web/mail/query", "storage", "storage/message", "rule", "internal/mail",
		"internal/mailtrace", "internal/sieve", "internal/sieve/scripts"},
	"web/fetching": {"web", "storage", "internal/fetch", "internal/remoteauth"},

	"imap/migrate": {"imap/wire", "storage", "format/mailfile", "internal/remoteauth"},
	"spf":          {},
	"spf/dkim":     {"internal/pemtext"},
	"spf/dmarc":    {"spf", "spf/dkim"},
	"spf/arc":      {"spf", "spf/dkim"},
	"spam":         {"storage/message"},
	"spam/threat":  {"spam", "storage/message"},
	"spam/sign":    {"spam", "spam/threat", "storage/message"},
	"spam/sender":  {"spam", "spam/sign", "spam/threat", "storage"},

	"internal/mail/compose":  {"storage/message"},
	"internal/jmap/email":    {"internal/mail/compose", "storage/message"},
	"internal/mail/envelope": {},
	"internal/mail/inbound":  {"storage/message", "format/mailbody", "internal/msgid"},
	"internal/mail/submit": {"internal/mail/compose", "internal/mail/envelope", "storage",
		"storage/directory", "storage/queue",
		"storage/message", "spf", "spf/dkim", "spf/dmarc", "spf/arc", "spam",
		"internal/sieve", "internal/sieve/scripts", "internal/mailtrace"},

	"smtp": {"auth", "storage", "storage/message", "spf", "spf/dkim", "spf/dmarc",
		"spf/arc", "spam", "internal/mail/envelope", "internal/mail/submit", "internal/mailtrace"},
	"smtp/queue": {"storage", "storage/directory", "storage/queue",
		"storage/message", "spf/dkim", "egress", "internal/mail/compose"},
	"web/keepalive": {},
	"web":           {"internal/tier", "auth", "paging", "storage", "web/keepalive", "internal/httplog", "internal/match", "internal/oauth"},
	"web/release":   {"web", "storage"},
	"web/mail": {"web", "groupware", "storage/collection", "internal/match", "internal/remoteauth",
		"auth", "storage", "storage/message", "rule", "web/mail/label",
		"web/mail/query", "web/mail/richtext", "web/mail/ruleform", "web/mail/sanitize",
		"internal/mail/highlight", "internal/mail/filter", "egress", "internal/imageproxy",
		"web/mail/internal/chips", "web/mail/internal/quotation",
		"web/mail/pdf", "internal/mail", "internal/mail/compose", "internal/mail/submit",
		"format/calendar", "format/contacts", "format/mailbody", "format/recipient"},
	"web/admin":     {"internal/restore", "web", "paging", "auth", "storage", "storage/message", "internal/mailtrace"},
	"web/sql":       {"web", "auth", "storage", "storage/message", "storage/database", "format/sheet", "internal/match", "pgsql/syntax", "internal/restore"},
	"test/powercut": {"internal/need"},

	"internal/mail": {"internal/mail/emails", "internal/mail/compose", "internal/mail/filter", "internal/mail/find",
		"internal/mail/submit", "internal/mailindex", "storage", "storage/mailbox", "storage/message",
		"rule", "format/recipient", "imap/thread",
		"internal/mail/envelope", "internal/mail/submissions", "storage/queue"},

	"web/mail/internal/chips":     {"format/recipient"},
	"web/mail/internal/quotation": {"storage/message", "web/mail/richtext", "web/mail/sanitize"},
	"internal/mail/highlight":     {"storage/message"},

	"internal/tier":        {"storage/engine", "storage/search"},
	"internal/tier/bucket": {"internal/tier", "backup"},

	"internal/await":      {},
	"internal/httplog":    {},
	"internal/idptest":    {},
	"internal/imageproxy": {},
	"internal/need":       {},
	"internal/pipenet":    {},
	"internal/knot":       {"internal/await", "internal/need"},
	"internal/s3test":     {"internal/await", "internal/need"},
	"internal/postgres":   {"internal/await", "internal/need"},
	"internal/pemtext":    {},
	"internal/retryafter": {},
	"internal/printable":  {},
	"internal/owner":      {},
	"internal/reserve":    {},
	"internal/testreport": {},
	// changes records at the host of a DNS zone
	"internal/dnsprovider": {"dns", "storage", "internal/pemtext"},
	// whole-system tests: they start the binary; of its inside they know the names of the
	// failpoints
	"test": {},
}

// nodeLayers are node and the packages below it, the lowest first. Each may import those of lower
// layers, and every package in arrows that is not behind storage.
var nodeLayers = [][]string{
	{"node/config", "node/clock", "node/pki", "node/handover"},
	{"node/datadir"},
	{"node/replica", "node/control"},
	{"node/journal", "node/metrics", "node/jobs", "node/health", "node/transfer", "node/notify",
		"node/nodetest"},
	{"node/cluster", "node/integrity"},
	{"node/certs", "node/zone", "node/antispam"},
	{"node/calendars", "node/manage", "node/outbound"},
	{"node/backups", "node/reports", "node/manifest", "node/sites", "node/sso", "node/provision",
		"node/fetching", "node/automation"},
	{"node/doctor", "node/apps", "node/privacy", "node/upgrade", "node/access", "node/tiering", "node/dbmail"},
	{"node/alerts"},
	{"node"},
}

// mayImport returns what a package may import of ours, and whether it is known at all.
func mayImport(name string) (allowed []string, known bool) {
	for i, layer := range nodeLayers {
		if slices.Contains(layer, name) {
			allowed = slices.AppendSeq(slices.Concat(nodeLayers[:i]...), maps.Keys(arrows))
			allowed = slices.DeleteFunc(allowed, behindStorage)
			return append(allowed, "storage/directory", "storage/identity", "storage/queue",
				"internal/removal", "internal/tier"), true
		}
	}
	allowed, known = arrows[name]
	if name == "storage" || behindStorage(name) { // they check the names that users give
		allowed = append(slices.Clip(allowed), "internal/printable")
	}
	if name == "storage/directory" || slices.Contains(allowed, "storage/directory") {
		allowed = append(slices.Clip(allowed), "internal/removal")
	}
	return append(slices.Clip(allowed), "internal/dialect"), known
}

// behindStorage reports whether a package is the engine or a part of the state. Collections are
// not embedded in storage.Store, and are named by their own package.
func behindStorage(name string) bool {
	const engine = "storage/engine"
	return name == engine || name != "storage" && name != "storage/collection" &&
		slices.Contains(arrows[name], engine)
}

const (
	module = "trivet"
	wiring = "cmd/trivet"
)

// goPackage is what 'go list -json' says of a package.
type goPackage struct {
	ImportPath string
	Imports    []string
}

func listPackages(t *testing.T) []goPackage {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), "go", "list", "-e", "-json=ImportPath,Imports",
		module+"/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	var packages []goPackage
	decoder := json.NewDecoder(strings.NewReader(string(output)))
	for {
		var p goPackage
		err := decoder.Decode(&p)
		if errors.Is(err, io.EOF) {
			return packages
		}
		if err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
}

func TestImports(t *testing.T) {
	packages := listPackages(t)
	if len(packages) < 8 {
		t.Fatalf("only %d packages were found", len(packages))
	}
	for _, p := range packages {
		for _, problem := range wrongArrows(p) {
			t.Error(problem)
		}
	}
}

// wrongArrows returns what the table has against a package.
func wrongArrows(p goPackage) []string {
	name := strings.TrimPrefix(p.ImportPath, module+"/")
	if name == wiring || strings.HasPrefix(name, wiring+"/") {
		return nil
	}
	allowed, known := mayImport(name)
	if !known {
		return []string{name + " is not on the import table"}
	}
	var problems []string
	for _, i := range p.Imports {
		ours, isOurs := strings.CutPrefix(i, module+"/")
		if isOurs && !slices.Contains(allowed, ours) {
			problems = append(problems, name+" may not import "+ours)
		}
	}
	return problems
}

func TestImportsFailOnWhatIsNotOnTheTable(t *testing.T) {
	tests := map[string]goPackage{
		"an arrow":       {ImportPath: "trivet/raft", Imports: []string{"fmt", "trivet/storage"}},
		"an arrow up":    {ImportPath: "trivet/storage", Imports: []string{"trivet/cmd/trivet"}},
		"a layer up":     {ImportPath: "trivet/node/certs", Imports: []string{"trivet/node"}},
		"a state part":   {ImportPath: "trivet/node", Imports: []string{"trivet/storage/spam"}},
		"in a layer":     {ImportPath: "trivet/node/certs", Imports: []string{"trivet/node/zone"}},
		"a package":      {ImportPath: "trivet/util"},
		"a package deep": {ImportPath: "trivet/storage/internal/common"},
	}
	for name, p := range tests {
		if len(wrongArrows(p)) != 1 {
			t.Errorf("%s that is not on the table passes: %v", name, p)
		}
	}
	if problems := wrongArrows(goPackage{
		ImportPath: "trivet/auth",
		Imports:    []string{"net", "trivet/storage"},
	}); problems != nil {
		t.Errorf("an arrow that is on the table: %v", problems)
	}
}
