package main

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/assistant"
	"trivet/internal/feature/sqlmail"
	"trivet/internal/feature/webhook"
	"trivet/internal/mail/sieve/scripts"
	"trivet/node/automation"
	"trivet/node/calendars"
	"trivet/node/control"
	"trivet/node/fetching"
	"trivet/node/outbound"
	"trivet/node/sso"
	"trivet/node/zone"
	"trivet/spam/sender"
	"trivet/storage"
	"trivet/storage/directory"
)

// A property is a flag of an 'add' command. It must also be in four places: a flag of 'set', a key that
// 'show' prints, a field of a page, and a key of the settings file.
var places = []string{"set", "show", "page", "file"}

// creatable says where to look for the properties of a noun.
type creatable struct {
	shown any    // the result of 'show'
	page  string // a pattern for the templates below web
	file  string // the type of its table in the settings file
	// names has the other names of flags outside of 'set', separated by spaces.
	names map[string]string
	// lacks has the reasons for gaps, by "FLAG PLACE". Either may be *.
	lacks map[string]string
}

const (
	isSecret   = "it is a secret"
	isOption   = "it says how the command works, and is not stored"
	hasSecret  = "the file has no secrets, and this needs one"
	isUsers    = "the file has the administrators' settings, and this is its owner's"
	isIssued   = "a credential keeps the terms on which it was issued; add another"
	addsAgain  = "'add' replaces an existing one"
	outOfScope = "the file has the directory, spam policies and databases; this has its own command"
)

var creatables = map[string]creatable{
	"account": {storage.Account{}, "admin/templates/account.html", "settingsAccount",
		map[string]string{"quota": "quota_bytes", "quota-messages": "messages"},
		map[string]string{"password-stdin show": isSecret, "password-stdin file": isSecret,
			"invite *": isOption, "invite-to *": isOption,
			"service set": "it decides whether mailboxes exist", "service page": "the same"}},
	"account access": {struct{}{}, "", "", nil,
		map[string]string{"folder *": "it chooses what is shared; the owner edits single folders in the webmail", "keep-closed *": isOption}},
	"account app-password": {storage.AppPassword{}, "admin/templates/account.html", "", nil,
		map[string]string{"* set": isIssued, "* file": hasSecret, "password-stdin show": isSecret}},
	"api token": {storage.APIToken{}, "admin/templates/provisioning.html", "", map[string]string{"days": "expires"},
		map[string]string{"* set": isIssued, "* file": hasSecret}},
	"assistant": {assistant.Assistant{}, "../internal/feature/assistant/part/templates/*", "", map[string]string{"database": "databases"},
		map[string]string{"* set": isIssued, "* file": hasSecret}},
	"ban": {storage.Ban{}, "admin/templates/bans.html", "", map[string]string{"for": "expires hours"},
		map[string]string{"* set": addsAgain, "* file": "bans come and go by themselves", "force show": isOption}},
	"calendar": {calendars.Entry{}, "", "", map[string]string{"tasks": "kind"},
		map[string]string{"* set": "CalDAV fixes the components of a calendar (RFC 4791 section 5.2.3)", "* page": "the same", "* file": isUsers}},
	"database": {storage.Database{}, "admin/templates/database.html", "settingsDatabase", map[string]string{"quota": "quota_bytes"},
		map[string]string{"dialect set": "it rewrites the data; 'database convert' does that"}},
	"database token": {storage.Token{}, "admin/templates/account.html", "", map[string]string{"valid": "expires hours"},
		map[string]string{"* set": isIssued, "* file": hasSecret}},
	"domain dkim": {zone.DKIMKey{}, "admin/templates/domain.html", "", map[string]string{"ed25519": "algorithm"},
		map[string]string{"* set": isIssued, "* file": hasSecret}},
	"domain provider": {zone.Provider{}, "admin/templates/publish.html", "", map[string]string{"name-server": "name_servers"},
		map[string]string{"* file": hasSecret, "credentials show": isSecret}},
	"fetch": {fetching.Source{}, "fetching/templates/*", "", map[string]string{"new-only": "new"},
		map[string]string{"* set": "'add' renews the login, and tries it", "* file": hasSecret, "password-stdin show": isSecret,
			"new-only show": "it concerns only the first run", "oauth page": "the page signs in at the provider"}},
	"forward": {storage.Forward{}, "admin/templates/account.html", "settingsForward", nil, nil},
	"gateway": {outbound.Gateway{}, "admin/templates/relay.html", "", nil, map[string]string{"* set": addsAgain, "* file": outOfScope}},
	"group":   {storage.Group{}, "admin/templates/group.html", "settingsGroup", map[string]string{"allow": "listed"}, nil},
	"mask":    {directory.Mask{}, "../internal/feature/mask/part/templates/*", "", nil, map[string]string{"* file": isUsers}},
	"route": {storage.QueueRoute{}, "admin/templates/routes.html", "", map[string]string{"share": "of", "implicit-tls": "tls"},
		map[string]string{"* file": hasSecret, "password-stdin show": isSecret, "oauth show": isSecret, "check show": isOption}},
	"schedule": {automation.Schedule{}, "automation/templates/schedules.html", "", map[string]string{"paused": "do"},
		map[string]string{"* file": isUsers, "sql *": "it belongs to the saved query, which the console shows and changes",
			"dialect *": "it belongs to the saved query too"}},
	"backup-mx": {storage.Secondary{}, "admin/templates/relay.html", "", nil, map[string]string{"* set": addsAgain, "* file": outOfScope}},
	"sieve":     {scripts.Script{}, "sieve/templates/*", "", map[string]string{"activate": "active"}, map[string]string{"* file": isUsers, "charset *": isOption}},
	"site": {storage.Site{}, "sites/templates/settings.html", "", map[string]string{"host": "hosts", "allow": "rules", "proxy": "rules"},
		map[string]string{"* file": "a site has its own file, site.toml"}},
	"site token": {storage.Site{}, "sites/templates/settings.html", "", map[string]string{"valid": "expires hours"},
		map[string]string{"* set": isIssued, "* file": hasSecret}},
	"spam dnsbl": {sender.List{}, "admin/templates/checks.html", "", map[string]string{"code": "codes", "domains": "kind"},
		map[string]string{"* file": "the file has no secrets, and a zone can contain a key"}},
	"sso client": {sso.Clients{}, "admin/templates/sso.html", "", nil, map[string]string{"* set": isIssued, "* file": hasSecret}},
	"suppression": {sqlmail.Suppression{}, "dbmail/templates/suppressions.html", "", nil,
		map[string]string{"list set": "it is part of the entry's name", "* file": isUsers}},
	"vacation": {storage.Vacation{}, "admin/templates/account.html", "", map[string]string{"every": "days"}, map[string]string{"* file": isUsers}},
	"webhook": {webhook.Hook{}, "automation/templates/webhook*", "", map[string]string{"event": "events", "table": "tables"},
		map[string]string{"* file": hasSecret, "database set": "the backlog and the log belong to one selection; add another hook",
			"event set": "the same", "table set": "the same"}},
}

func TestWhatCanBeCreatedCanBeChanged(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(noun *cobra.Command) {
		if flags := flagsOfVerb(noun, "add"); flags != nil && !noun.Hidden {
			checkProperties(t, noun, flags)
		}
		for _, sub := range noun.Commands() {
			visit(sub)
		}
	}

	visit(rootCommand(new(cli.Invocation)))
}

func checkProperties(t *testing.T, noun *cobra.Command, flags []string) {
	name := strings.TrimPrefix(noun.CommandPath(), "trivet ")
	c := creatables[name]
	table := matchesIn(t, "../../node/manifest/manifest.go", `(?s)\t`+c.file+` struct \{(.*?)\n\t\}`)
	has := map[string][]string{
		"set":  flagsOfVerb(noun, "set"),
		"show": jsonKeys(reflect.TypeOf(c.shown)),
		"page": matchesIn(t, "../../web/"+cmp.Or(c.page, "none"), `name="(\w+)"`),
		"file": submatches(strings.Join(table, ""), `toml:"(\w+)`),
	}

	unused := maps.Clone(c.lacks)
	for _, flag := range flags {
		for _, place := range places {
			if c.isAmong(flag, place, has[place]) {
				continue
			}

			keys := []string{flag + " " + place, "* " + place, flag + " *"}
			i := slices.IndexFunc(keys, func(key string) bool { return c.lacks[key] != "" })
			if i < 0 {
				t.Errorf("%s add --%s is missing from %q, which has %v; add it there, or give a reason", name, flag, place, has[place])
				continue
			}
			delete(unused, keys[i])
		}
	}

	if len(unused) > 0 {
		t.Errorf("%s needs these reasons no more: %v, want none", name, unused)
	}
}

func (c creatable) isAmong(flag, place string, present []string) bool {
	if place == "set" {
		return slices.Contains(present, flag)
	}

	key := strings.ReplaceAll(strings.TrimSuffix(flag, "-stdin"), "-", "_")
	names := append(strings.Fields(c.names[flag]), key)
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(present, name) })
}

func flagsOfVerb(noun *cobra.Command, verb string) (flags []string) {
	for _, cmd := range noun.Commands() {
		if cmd.Name() == verb || cmd.HasAlias(verb) {
			cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { flags = append(flags, f.Name) })
		}
	}
	return flags
}

// jsonKeys returns the keys of a type at any depth.
func jsonKeys(t reflect.Type) (keys []string) {
	switch {
	case t == nil:
	case t.Kind() == reflect.Pointer, t.Kind() == reflect.Slice:
		return jsonKeys(t.Elem())
	case t.Kind() == reflect.Struct:
		for _, f := range control.Fields(t) {
			keys = slices.Concat(keys, []string{f.Key}, jsonKeys(f.Type))
		}
	}
	return keys
}

func matchesIn(t *testing.T, files, pattern string) (found []string) {
	names, _ := filepath.Glob(files) // the patterns are valid
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		found = append(found, submatches(string(text), pattern)...)
	}
	return found
}

func submatches(text, pattern string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	return found
}
