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
	"storage/smallzstd":          {},
	"storage/internal/disk":      {"storage/database"},
	"storage/internal/dbfiles":   {"storage/database", "storage/internal/disk"},
	"storage/internal/statedir":  {"storage/internal/disk", "internal/storage/pagepatch"},
	"internal/storage/pagepatch": {},
	"storage/engine": {"storage/message", "storage/database", "storage/smallzstd",
		"internal/mail/msgid", "internal/storage/pagepatch", "storage/internal/sqliteos",
		"storage/internal/disk", "storage/internal/dbfiles", "storage/internal/statedir"},
	"storage/cluster":          {"storage/engine"},
	"storage/journal":          {"storage/engine"},
	"storage/push":             {"storage/engine"},
	"internal/storage/removal": {"storage/engine"},
	"storage/directory":        {"storage/engine", "paging"},
	"storage/report":           {"storage/engine", "storage/directory"},
	"storage/mailbox": {"storage/engine", "storage/directory", "storage/message",
		"internal/mail/mailindex/thread", "internal/mail/mailindex/changelog", "internal/mail/mailindex/edit",
		"storage/search", "rule", "internal/mail/filter"},
	"internal/mail/msgid":               {},
	"internal/mail/mailindex/thread":    {"storage/engine", "storage/message", "internal/mail/msgid"},
	"internal/mail/mailindex/changelog": {"storage/engine", "internal/mail/mailindex/thread"},
	"internal/mail/mailindex": {"storage/engine", "storage/mailbox", "internal/mail/mailindex/thread",
		"internal/mail/mailindex/changelog", "internal/mail/mailindex/edit"},
	"internal/mail/mailindex/edit": {"storage/engine"},
	"internal/mail/objectid":       {},
	"internal/protocol/jmap/jmapmail": {"internal/protocol/jmap", "internal/protocol/jmap/email", "internal/mail", "internal/mail/emails",
		"internal/mail/filter", "internal/mail/highlight", "internal/auth/oauth", "internal/mail/objectid", "imap/thread",
		"format/mailfile", "internal/protocol/jmap/blobs", "storage", "storage/message"},
	"internal/mail/emails": {"internal/mail/filter", "internal/mail/find", "internal/mail/mailindex",
		"internal/mail/mailindex/changelog", "internal/mail/mailindex/edit", "internal/mail/objectid", "storage",
		"storage/mailbox", "storage/message"},
	"storage/webmail": {"storage/engine", "storage/directory"},
	"storage/spam": {"storage/engine", "storage/directory", "storage/mailbox",
		"storage/message"},
	"storage/queue": {"storage/engine", "storage/directory", "storage/mailbox", "storage/spam",
		"storage/journal", "internal/mail/mailtrace", "paging", "rule", "internal/mail/sieve",
		"internal/mail/sieve/scripts", "internal/mail/inbound"},
	"internal/mail/sieve": {"storage/message"},
	"internal/mail/sieve/scripts": {"internal/mail/sieve", "internal/mail/mailtrace", "imap/wire", "rule",
		"storage/engine", "storage/directory", "storage/mailbox", "storage/message"},
	"internal/mail/mailtrace": {"storage/message"},
	"storage/collection": {"storage/engine", "storage/directory", "storage/mailbox",
		"storage/queue"},
	"storage/sql": {"internal/pgsql/mailview", "storage/engine", "storage/directory", "storage/mailbox", "storage/spam",
		"storage/collection", "format/calendar", "format/contacts", "paging",
		"internal/mail/mailindex", "internal/mail/filter", "internal/mail/find",
		"storage/queue", "storage/journal", "storage/message", "storage/database"},
	"storage/app":  {"storage/engine", "storage/directory", "storage/site"},
	"storage/site": {"storage/engine", "storage/directory", "storage/sql", "storage/database"},
	"storage": {"storage/engine", "storage/cluster", "storage/journal", "storage/directory",
		"storage/collection", "internal/protocol/jmap/jmappush/subscription",
		"internal/feature/webhook/state", "internal/feature/querymail/state",
		"storage/identity", "storage/erasure", "storage/archive", "internal/protocol/jmap/upload", "internal/mail/submissions",
		"storage/webmail", "internal/mail/mailindex", "internal/feature/fetch/state", "internal/mail/sieve/scripts",
		"internal/storage/tier",
		"storage/report", "storage/mailbox", "storage/spam", "storage/queue", "storage/sql",
		"storage/site", "storage/app", "storage/push", "internal/feature/sqlmail/state",
		"storage/message"},
	"internal/storage/restore": {"storage"},
	"storage/storagetest":      {"storage", "storage/engine", "internal/storage/removal"},

	"storage/identity": {"storage/engine", "storage/directory", "internal/auth/oauth"},
	"storage/erasure": {"internal/storage/tier", "storage/engine", "storage/directory", "storage/mailbox",
		"storage/journal"},
	"storage/archive": {"storage/engine", "storage/directory", "storage/mailbox", "storage/queue",
		"storage/message", "storage/search", "internal/mail/filter", "internal/mail/find"},
	"auth/ldap":   {"auth"},
	"auth/openid": {"auth"},
	"auth/issuer": {"auth", "storage", "storage/identity", "internal/auth/oauth"},
	"web/sso":     {"web", "auth", "auth/openid", "auth/issuer", "storage", "storage/identity", "internal/auth/oauth"},
	"web/archive": {"web", "storage"},

	"internal/auth/oauth": {"internal/base/printable"},

	"internal/protocol/jmap":          {"auth", "internal/auth/oauth", "storage", "storage/message"},
	"internal/protocol/jmap/jmaptest": {"internal/protocol/jmap", "auth", "storage", "storage/storagetest"},

	"internal/app/appstore":            {"storage", "storage/database"},
	"internal/protocol/jmap/jscontact": {"format/contacts", "format/contentline"},
	"internal/protocol/jmap/jmapcontacts": {"internal/protocol/jmap", "internal/protocol/jmap/email", "internal/protocol/jmap/jscontact", "internal/auth/oauth", "groupware",
		"format/contacts", "storage", "storage/collection", "storage/message"},
	"internal/protocol/jmap/jmappush": {"internal/protocol/jmap", "internal/protocol/jmap/jmappush/subscription", "auth", "storage",
		"webpush"},
	"internal/protocol/jmap/jmappush/subscription": {"storage/engine"},

	"internal/protocol/jmap/upload": {"storage/engine"},
	"internal/mail/submissions":     {"storage/engine", "storage/directory", "storage/queue", "internal/storage/removal"},
	"internal/protocol/jmap/blobs": {"internal/protocol/jmap", "internal/protocol/jmap/email", "internal/mail", "internal/auth/oauth",
		"internal/mail/objectid", "internal/protocol/jmap/upload", "storage", "storage/message"},
	"internal/protocol/jmap/sending": {"internal/protocol/jmap", "internal/protocol/jmap/email", "internal/mail", "internal/auth/oauth", "format/recipient",
		"internal/mail/submissions", "internal/mail/submit", "internal/mail/objectid", "storage", "storage/message"},
	"internal/protocol/jmap/settings": {"internal/protocol/jmap", "internal/protocol/jmap/blobs", "internal/protocol/jmap/email", "internal/mail",
		"internal/auth/oauth", "internal/mail/sieve", "internal/mail/sieve/scripts", "storage", "storage/message"},
	"internal/protocol/jmap/mailtest": {"internal/protocol/jmap/blobs", "internal/protocol/jmap/email", "internal/protocol/jmap/jmaptest",
		"internal/protocol/jmap/sending", "internal/protocol/jmap/settings", "internal/mail", "internal/mail/submit",
		"internal/protocol/jmap/jmapmail", "internal/mail/objectid", "storage"},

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
		"internal/base/match", "internal/mail", "storage/message", "web/contacts"},
	"web/contacts": {"web", "web/collections", "groupware", "storage", "storage/collection",
		"format/contacts", "format/contentline", "format/recipient", "internal/base/match"},
	"internal/base/match": {},
	"groupware": {"storage", "storage/directory", "storage/collection", "storage/message", "format/calendar",
		"format/contacts", "format/contentline", "format/itip", "internal/mail/compose"},
	"dav/wire":    {},
	"dav/migrate": {"dav/wire", "groupware", "storage", "storage/collection", "format/calendar"},
	"dav": {"dav/wire", "internal/auth/oauth", "groupware", "auth", "storage", "storage/collection", "storage/message",
		"format/calendar", "format/contacts", "format/contentline", "format/itip", "format/recur"},

	"hosting/internal/coding": {},

	"hosting/archive": {},
	"hosting/fastcgi": {},
	"hosting/pace":    {},
	"hosting/sitelog": {},
	"hosting/rules":   {"internal/auth/remoteauth", "egress"},
	"hosting/static":  {"hosting/internal/coding", "storage"},
	"hosting/proxy":   {"internal/auth/remoteauth", "hosting/rules", "hosting/fastcgi"},
	"hosting": {"hosting/internal/coding", "hosting/archive", "hosting/fastcgi", "hosting/pace", "hosting/sitelog",
		"internal/app/workers",
		"hosting/rules", "hosting/static", "hosting/proxy", "hosting/form", "hosting/priority",
		"auth", "egress", "storage"},
	"internal/app/workers": {},
	"internal/app/project": {"hosting/archive", "internal/app/workers"},
	"hosting/priority":     {},
	"hosting/form":         {"hosting/rules", "storage", "internal/mail/compose"},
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

	"app/wire":          {"internal/app/workers"},
	"app/sandbox":       {},
	"app/monitor":       {},
	"app":               {"app/wire", "app/monitor", "internal/mail/compose", "internal/app/workers"},
	"app/child/builtin": {},
	"app/child/intl":    {"app/child/native"},
	"app/child/quickjs": {},
	"app/child/bundle":  {"app/child/builtin", "internal/app/workers"},
	"app/child/native":  {"storage/message"},
	"app/child": {"app/wire", "app/sandbox", "app/child/quickjs", "app/child/bundle",
		"app/child/native", "app/child/builtin", "app/child/intl"},

	"pgsql":                     {},
	"pgsql/syntax":              {"pgsql"},
	"internal/pgsql/decimal":    {"pgsql"},
	"internal/pgsql/textsearch": {"pgsql"},
	"pgsql/types":               {"pgsql", "internal/pgsql/decimal", "internal/pgsql/textsearch"},
	"internal/pgsql/pgfunc":     {"pgsql", "pgsql/syntax", "pgsql/types", "internal/pgsql/decimal", "internal/pgsql/textsearch"},
	"pgsql/builtin":             {"pgsql", "internal/pgsql/pgfunc", "pgsql/syntax", "pgsql/types"},
	"pgsql/schema":              {"pgsql", "pgsql/syntax", "pgsql/types"},
	"internal/pgsql/dialect":    {"pgsql", "pgsql/syntax", "pgsql/schema"},
	"internal/pgsql/pgsetting":  {"pgsql", "pgsql/types"},
	"internal/pgsql/sqlfunc":    {"internal/pgsql/pgsetting", "pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema"},
	"internal/pgsql/convert": {"internal/pgsql/portable", "internal/pgsql/sqlfunc", "pgsql", "pgsql/bind", "pgsql/schema",
		"pgsql/syntax", "pgsql/types", "storage", "storage/database"},
	"internal/pgsql/routine": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"internal/pgsql/sqlfunc"},
	"internal/pgsql/plpgsql": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"pgsql/bind", "internal/pgsql/pgsetting", "internal/pgsql/sqlfunc", "internal/pgsql/routine"},
	"internal/pgsql/pgrewrite": {"pgsql", "pgsql/syntax"},
	"pgsql/bind": {"internal/pgsql/mailview", "pgsql", "internal/pgsql/pgrewrite", "internal/pgsql/pgfunc", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"internal/pgsql/pgsetting", "internal/pgsql/sqlfunc", "internal/pgsql/routine"},
	"internal/pgsql/reshape": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/schema"},
	"internal/pgsql/pgddl": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"pgsql/bind", "internal/pgsql/sqlfunc", "internal/pgsql/reshape", "internal/pgsql/routine"},
	"pgsql/ddl": {"internal/pgsql/pgddl", "internal/pgsql/reshape", "pgsql", "pgsql/syntax", "pgsql/types", "pgsql/schema", "pgsql/bind",
		"internal/pgsql/sqlfunc", "internal/pgsql/routine", "internal/pgsql/plpgsql"},
	"pgwire/catalog": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"pgsql/bind", "internal/pgsql/portable", "internal/pgsql/sqlfunc", "internal/pgsql/routine"},
	"internal/pgsql/portable": {"pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"pgsql/bind"},
	"pgwire": {"internal/pgsql/mailview", "internal/pgsql/pgddl", "internal/pgsql/reshape", "internal/pgsql/decimal", "internal/pgsql/pgsetting", "pgsql", "pgsql/syntax", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"internal/pgsql/portable",
		"pgsql/bind", "pgsql/ddl", "pgwire/catalog", "internal/pgsql/sqlfunc", "auth", "storage",
		"storage/database", "internal/pgsql/routine", "internal/pgsql/plpgsql",
		"internal/pgsql/textsearch"},

	"storage/message": {},
	"storage/database": {"storage/message", "internal/pgsql/pgfunc", "pgsql", "pgsql/types", "pgsql/builtin", "pgsql/schema",
		"internal/pgsql/sqlfunc", "storage/internal/writeset", "pgsql/bind", "internal/pgsql/routine", "internal/pgsql/plpgsql", "storage/internal/pages",
		"storage/internal/sqliteos", "storage/internal/cptr", "storage/internal/turn", "storage/internal/sqltext",
		"storage/internal/cvalue", "storage/internal/polled", "internal/pgsql/mailview"},
	"storage/internal/cptr":     {},
	"storage/internal/cvalue":   {"storage/internal/cptr"},
	"internal/pgsql/mailview":   {"pgsql"},
	"storage/internal/polled":   {},
	"storage/internal/turn":     {},
	"storage/internal/sqltext":  {},
	"storage/internal/sqliteos": {"storage/internal/cptr"},
	"storage/internal/pages":    {"storage/internal/cptr", "storage/internal/sqliteos"},
	"storage/internal/writeset": {"pgsql/syntax"},
	"storage/search":            {"storage/message"},
	"storage/sqlfile":           {"internal/pgsql/mailview", "pgsql/schema", "format/sheet", "storage", "pgsql/builtin", "pgsql/syntax", "internal/pgsql/pgsetting", "internal/pgsql/sqlfunc"},
	"raft":                      {},
	"backup":                    {},
	"auth":                      {"storage", "internal/base/pemtext", "internal/auth/oauth"},
	"dns":                       {},
	"egress":                    {},
	"paging":                    {},
	"webpush":                   {"internal/base/retryafter"},
	"docs":                      {},
	"imap/wire":                 {},
	"imap/inflate":              {},
	"imap/imapurl":              {"imap/wire"},
	"imap/thread":               {"storage/message"},
	"imap": {"auth", "imap/inflate", "imap/internal/command", "imap/internal/edit",
		"imap/internal/fetch", "imap/internal/folder", "imap/internal/notify",
		"imap/internal/recent", "imap/internal/search", "imap/internal/selection",
		"imap/internal/urlauth", "imap/wire", "storage", "internal/protocol/mailconn"},
	"internal/protocol/mailconn":          {"auth", "storage"},
	"internal/protocol/mailconn/conntest": {"internal/protocol/mailconn", "auth", "storage", "storage/storagetest"},
	"internal/protocol/managesieve":       {"internal/protocol/mailconn", "auth", "internal/mail/sieve", "internal/mail/sieve/scripts"},
	"internal/mail/sieve/part": {"internal/mail/sieve", "internal/mail/sieve/scripts", "storage", "node/control",
		"format/mailfile"},
	"internal/protocol/pop3": {"internal/protocol/mailconn", "internal/mail", "auth", "storage", "storage/mailbox"},
	"imap/internal/command":  {"auth", "imap/wire", "storage"},
	"imap/internal/edit": {"imap/imapurl", "imap/internal/command", "imap/internal/folder",
		"imap/internal/selection", "imap/internal/urlauth", "imap/wire", "storage"},
	"imap/internal/fetch": {"internal/mail/objectid", "imap/internal/command", "imap/internal/selection", "imap/wire",
		"storage/mailbox",
		"storage", "storage/message"},
	"imap/internal/folder": {"internal/mail/objectid", "imap/internal/command", "imap/internal/recent", "imap/wire",
		"storage"},
	"imap/internal/notify": {"imap/internal/command", "imap/internal/fetch",
		"imap/internal/folder", "imap/internal/selection", "imap/wire", "storage"},
	"imap/internal/recent": {"storage"},
	"imap/internal/search": {"internal/mail/objectid", "imap/internal/command", "imap/internal/folder",
		"imap/internal/selection", "imap/thread", "imap/wire", "internal/mail/filter",
		"storage/mailbox",
		"internal/mail/find", "storage", "storage/message"},
	"imap/internal/selection": {"internal/mail/objectid", "imap/internal/command", "imap/internal/folder",
		"imap/internal/recent", "imap/wire", "storage"},
	"imap/internal/urlauth": {"imap/imapurl", "imap/internal/command", "imap/internal/fetch",
		"imap/internal/folder", "imap/wire", "storage", "storage/message"},

	"internal/auth/remoteauth":         {"format/textfile"},
	"internal/feature/webhook/state":   {"storage/engine", "storage/queue", "storage/sql", "storage/database"},
	"internal/feature/querymail/state": {"storage/engine", "storage/queue", "storage/sql"},
	"internal/feature/webhook":         {"internal/feature/webhook/state", "internal/mail/inbound", "internal/base/retryafter", "egress", "storage"},
	"internal/feature/querymail":       {"internal/feature/querymail/state", "internal/mail/submit", "internal/mail/compose", "format/sheet", "storage"},
	"web/automation":                   {"web", "storage", "internal/feature/webhook", "internal/feature/querymail"},

	"internal/feature/sqlmail/state": {"storage/engine", "storage/directory", "storage/queue", "storage/sql"},
	"internal/feature/sqlmail": {"internal/feature/sqlmail/state", "internal/pgsql/dialect", "internal/mail/compose", "internal/mail/envelope",
		"internal/mail/inbound", "internal/mail/submit", "internal/mail/msgid", "pgsql/bind", "pgsql/syntax", "storage",
		"storage/message", "storage/queue"},
	"web/dbmail": {"internal/auth/oauth", "web", "auth", "storage", "internal/feature/sqlmail"},

	"internal/feature/fetch/state": {"storage/engine", "storage/queue"},
	"internal/feature/fetch": {"internal/feature/fetch/state", "internal/auth/remoteauth", "internal/mail/submit",
		"internal/base/printable", "imap/migrate", "egress", "storage", "storage/message"},
	"web/sieve": {"web", "web/mail/query", "storage", "storage/message", "rule", "internal/mail",
		"internal/mail/mailtrace", "internal/mail/sieve", "internal/mail/sieve/scripts"},
	"web/fetching": {"web", "storage", "internal/feature/fetch", "internal/auth/remoteauth"},

	"imap/migrate": {"imap/wire", "storage", "format/mailfile", "internal/auth/remoteauth"},
	"spf":          {},
	"spf/dkim":     {"internal/base/pemtext"},
	"spf/dmarc":    {"spf", "spf/dkim"},
	"spf/arc":      {"spf", "spf/dkim"},
	"spam":         {"storage/message"},
	"spam/threat":  {"spam", "storage/message"},
	"spam/sign":    {"spam", "spam/threat", "storage/message"},
	"spam/sender":  {"spam", "spam/sign", "spam/threat", "storage"},

	"internal/mail/compose":        {"storage/message"},
	"internal/protocol/jmap/email": {"internal/mail/compose", "storage/message"},
	"internal/mail/envelope":       {},
	"internal/mail/inbound":        {"storage/message", "format/mailbody", "internal/mail/msgid"},
	"internal/mail/submit": {"internal/mail/compose", "internal/mail/envelope", "storage",
		"storage/directory", "storage/queue",
		"storage/message", "spf", "spf/dkim", "spf/dmarc", "spf/arc", "spam",
		"internal/mail/sieve", "internal/mail/sieve/scripts", "internal/mail/mailtrace"},

	"smtp": {"auth", "storage", "storage/message", "spf", "spf/dkim", "spf/dmarc",
		"spf/arc", "spam", "internal/mail/envelope", "internal/mail/submit", "internal/mail/mailtrace"},
	"smtp/queue": {"storage", "storage/directory", "storage/queue",
		"storage/message", "spf/dkim", "egress", "internal/mail/compose"},
	"web/keepalive": {},
	"web":           {"internal/storage/tier", "auth", "paging", "storage", "web/keepalive", "internal/base/httplog", "internal/base/match", "internal/auth/oauth"},
	"web/release":   {"web", "storage"},
	"web/mail": {"web", "groupware", "storage/collection", "internal/base/match", "internal/auth/remoteauth",
		"auth", "storage", "storage/message", "rule", "web/mail/label",
		"web/mail/query", "web/mail/richtext", "web/mail/ruleform", "web/mail/sanitize",
		"internal/mail/highlight", "internal/mail/filter", "egress", "internal/mail/imageproxy",
		"web/mail/internal/chips", "web/mail/internal/quotation",
		"web/mail/pdf", "internal/mail", "internal/mail/compose", "internal/mail/submit",
		"format/calendar", "format/contacts", "format/mailbody", "format/recipient"},
	"web/admin":     {"internal/storage/restore", "web", "paging", "auth", "storage", "storage/message", "internal/mail/mailtrace"},
	"web/sql":       {"web", "auth", "storage", "storage/message", "storage/database", "format/sheet", "internal/base/match", "pgsql/syntax", "internal/storage/restore"},
	"test/powercut": {"internal/testkit/need"},

	"internal/mail": {"internal/mail/emails", "internal/mail/compose", "internal/mail/filter", "internal/mail/find",
		"internal/mail/submit", "internal/mail/mailindex", "storage", "storage/mailbox", "storage/message",
		"rule", "format/recipient", "imap/thread",
		"internal/mail/envelope", "internal/mail/submissions", "storage/queue"},

	"web/mail/internal/chips":     {"format/recipient"},
	"web/mail/internal/quotation": {"storage/message", "web/mail/richtext", "web/mail/sanitize"},
	"internal/mail/highlight":     {"storage/message"},

	"internal/storage/tier":        {"storage/engine", "storage/search"},
	"internal/storage/tier/bucket": {"internal/storage/tier", "backup"},

	"internal/testkit/await":      {},
	"internal/base/httplog":       {},
	"internal/testkit/idptest":    {},
	"internal/mail/imageproxy":    {},
	"internal/testkit/need":       {},
	"internal/testkit/pipenet":    {},
	"internal/testkit/knot":       {"internal/testkit/await", "internal/testkit/need"},
	"internal/testkit/s3test":     {"internal/testkit/await", "internal/testkit/need"},
	"internal/testkit/postgres":   {"internal/testkit/await", "internal/testkit/need"},
	"internal/base/pemtext":       {},
	"internal/base/retryafter":    {},
	"internal/base/printable":     {},
	"internal/storage/owner":      {},
	"internal/storage/reserve":    {},
	"internal/testkit/testreport": {},
	// changes records at the host of a DNS zone
	"node/internal/dnsprovider": {"dns", "storage", "internal/base/pemtext"},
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
				"internal/storage/removal", "internal/storage/tier"), true
		}
	}
	allowed, known = arrows[name]
	if name == "storage" || behindStorage(name) { // they check the names that users give
		allowed = append(slices.Clip(allowed), "internal/base/printable")
	}
	if name == "storage/directory" || slices.Contains(allowed, "storage/directory") {
		allowed = append(slices.Clip(allowed), "internal/storage/removal")
	}
	return append(slices.Clip(allowed), "internal/pgsql/dialect"), known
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
