package web

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// cause recognises an English error of the layers below, which know no languages. As with gettext,
// the English text identifies the message: it is that of a key "cause.NAME" in the catalogue.
type cause struct {
	key     string
	pattern *regexp.Regexp
}

var causes = sync.OnceValue(func() (all []cause) {
	texts := catalogues()[english].Texts
	for _, key := range slices.Sorted(maps.Keys(texts)) {
		if strings.HasPrefix(key, "cause.") {
			pattern := strings.ReplaceAll(regexp.QuoteMeta(texts[key]), "%s", `("[^"]*"|[^\s;]+)`)
			all = append(all, cause{key, regexp.MustCompile(pattern)})
		}
	}
	return all
})

// phraseOf returns the phrase that an error wraps, or that of its cause.
func phraseOf(err error) (Phrase, bool) {
	if phrase, ok := errors.AsType[Phrase](err); ok {
		return phrase, true
	}
	const maxText = 2000
	text := err.Error()
	if len(text) > maxText || strings.Contains(text, "\n") { // a list of problems has no single cause
		return Phrase{}, false
	}
	for _, c := range causes() {
		if found := c.pattern.FindStringSubmatch(text); found != nil {
			return Phrase{Key: c.key, Args: found[1:]}, true
		}
	}
	return Phrase{}, false
}

// causingFields names the field beside which a phrase is shown: the first of them that the form has.
// A phrase needs no entry if its error repeats the wrong value.
var causingFields = map[string]string{
	"account.password-characters": "new",
	"account.password-length":     "new",
	"account.passwords-differ":    "again",
	"account.wrong-password":      "current",
	"admin.form-hours":            "hours",
	"admin.form-password":         "password",
	"admin.form-port":             "port",
	"admin.form-size":             "quota",
	"admin.form-where":            "where",
	"calendar.bad-end":            "end-date",
	"calendar.bad-guests":         "guests",
	"calendar.bad-rule":           "repeat",
	"calendar.bad-scope":          "scope",
	"calendar.bad-time":           "start-date",
	"calendar.bad-until":          "until",
	"calendar.bad-zone":           "zone",
	"cause.absolute-path":         "where",
	"cause.alert-addresses":       "mail",
	"cause.alert-hook":            "webhook",
	"cause.backup-interval":       "hours",
	"cause.backup-key":            "identity",
	"cause.backup-recipient":      "recipients",
	"cause.cron":                  "cron",
	"cause.database-addresses":    "addresses",
	"cause.database-name":         "as name",
	"cause.delimiter":             "delimiter",
	"cause.destination":           "url server webhook",
	"cause.feed-off":              "database",
	"cause.fetch-interval":        "minutes",
	"cause.folder-characters":     "name",
	"cause.folder-deep":           "name",
	"cause.folder-long":           "name",
	"cause.folder-loop":           "parent name",
	"cause.forwards":              "targets",
	"cause.group-size":            "members",
	"cause.hook-database":         "database",
	"cause.hook-event":            "event",
	"cause.hook-name":             "name",
	"cause.hook-tables":           "tables",
	"cause.hook-url":              "url",
	"cause.host-of-mail":          "hosts",
	"cause.hosts":                 "hosts",
	"cause.in-use":                "to as address",
	"cause.issuer":                "issuer",
	"cause.loop":                  "targets",
	"cause.name-characters":       "name",
	"cause.name-line":             "name",
	"cause.name-long":             "name",
	"cause.name-printable":        "name",
	"cause.name-reserved":         "name",
	"cause.name-taken":            "name label",
	"cause.no-account":            "account owner address",
	"cause.no-folder":             "folder mailbox",
	"cause.no-header":             "csv",
	"cause.no-table":              "tables",
	"cause.not-hosted":            "to address alias_of domain",
	"cause.own-alias":             "alias_of",
	"cause.private-network":       "network",
	"cause.public-network":        "network",
	"cause.recipients":            "to",
	"cause.reply-interval":        "days",
	"cause.reply-size":            "text",
	"cause.route-host":            "host",
	"cause.route-tls":             "tls",
	"cause.script-exists":         "name",
	"cause.selector":              "selector",
	"cause.selector-taken":        "selector",
	"cause.service-admin":         "admin",
	"cause.service-sends":         "account",
	"cause.site-name":             "label name",
	"cause.targets":               "targets",
	"cause.tier-age":              "after",
	"cause.tier-cache":            "cache",
	"cause.tier-inside":           "where",
	"cause.time-server":           "ntp",
	"cause.too-early":             "at",
	"cause.zone":                  "zone",
	"collection.no-file":          "file",
	"collection.no-name":          "name title",
	"contacts.bad-photo":          "photo",
	"continuous.outside":          "at",
	"fetch.problem-inside":        "server",
	"fetch.problem-login":         "password",
	"fetch.problem-mailbox":       "mailbox",
	"fetch.problem-password":      "password",
	"fetch.problem-server":        "server",
	"fetch.problem-unreachable":   "server",
	"login.disabled":              "address",
	"login.wrong":                 "password",
	"mail.move-inside":            "server",
	"mail.move-login":             "password",
	"mail.move-server":            "server",
	"mail.move-unreachable":       "server",
	"mail.problem-colleague":      "address",
	"mail.problem-contact":        "forward address",
	"mail.problem-folder":         "name",
	"mail.problem-label":          "label",
	"mail.problem-logo":           "logo0",
	"mail.problem-rule":           "value",
	"mail.problem-signature":      "signature",
	"mail.problem-vacation":       "text",
	"second.used":                 "code",
	"second.wrong":                "code",
	"security.exists":             "name",
	"security.name-wrong":         "name",
	"wizard.no-address":           "to",
}
