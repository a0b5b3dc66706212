package admin

import (
	"slices"
	"time"

	"trivet/storage"
	"trivet/web"
)

// entryActions are the forms that change the view of an account.
var entryActions = map[string]action{
	"entry-remove": {op: "account.entry.remove", subject: by("address"), scoped: true, input: removedEntry, sure: "admin.sure", asksOf: "name"},
	"access-add": {op: "account.access.add", subject: by("address"), scoped: true, input: func(c *call, f form) (any, error) {
		in := object{"address": f.text("address"), "colleague": f.address("colleague"), "level": f.text("level")}
		return in, c.mayName(f.address("colleague"))
	}},
	"account-offboard": {op: "account.offboard", subject: by("address"), scoped: true, sure: "offboard.sure", show: true, input: departure},
}

// mayName refuses an address outside the visitor's domains.
func (c *call) mayName(address string) error {
	if !c.scope.has(address) {
		return denied()
	}
	return nil
}

// accountView is the part of the result of account.show that the page shows.
type accountView struct {
	NoPassword           bool `json:"no_password"`
	Entries, Shared, Fed []accountEntry
	Logins               []accountLogin // the newest first
}

type accountLogin struct {
	At                       time.Time
	Service, Remote, Outcome string
}

// LastLogin returns the newest login that succeeded, or nil.
func (v accountView) LastLogin() *accountLogin {
	i := slices.IndexFunc(v.Logins, func(l accountLogin) bool { return l.Outcome == "success" })
	if i < 0 {
		return nil
	}
	return &v.Logins[i]
}

type accountEntry struct {
	ID, Section, Kind, Name, Detail, Scope, Fate string
	Partial, Forwards, Suspended, Departs        bool
	LocalOnly                                    bool   `json:"local_only"`
	Level                                        string `json:"-"` // of a share of all folders: a key of the catalogue
}

// Sections returns the sections in their order.
func (accountView) Sections() []string { return []string{"addresses", "access", "delivery", "rights"} }

// In returns the entries of a section.
func (v accountView) In(section string) []accountEntry {
	return slices.DeleteFunc(slices.Clone(v.Entries), func(e accountEntry) bool { return e.Section != section })
}

// Forwards reports whether something passes the account's mail to others.
func (v accountView) Forwards() bool {
	return slices.ContainsFunc(v.Entries, func(e accountEntry) bool { return e.Forwards && !e.Suspended && !e.LocalOnly })
}

// wholeSystem is the scope of the entries that no domain's administrator may change.
const wholeSystem = "*"

// sees reports whether the visitor may know of an entry that is part of an address or a domain.
func (s scope) sees(partOf string) bool {
	return partOf == "" || partOf == wholeSystem || s.has(partOf)
}

// Sees is [scope.sees] for templates.
func (v view) Sees(partOf string) bool { return v.scope.sees(partOf) }

// mayChange reports whether the visitor administers the address or domain that an entry is part of.
func (c *call) mayChange(e accountEntry) bool {
	if c.scope.all || e.Scope == "" {
		return true
	}
	return e.Scope != wholeSystem && c.scope.has(e.Scope) && c.mayTouch(e.Scope) == nil
}

// accountView leaves out the entries of others' domains, and the IDs of those that the visitor may not remove.
func (c *call) accountView(address string) (v accountView, _ error) {
	err := c.ask("account.show", object{"name": address, "details": true}, &v)
	foreign := func(e accountEntry) bool { return !c.scope.sees(e.Scope) }
	v.Entries, v.Shared = slices.DeleteFunc(v.Entries, foreign), slices.DeleteFunc(v.Shared, foreign)

	v.Entries = withLevels(v.Entries)
	for i, e := range v.Entries {
		if !c.mayChange(e) {
			v.Entries[i].ID = ""
		}
	}
	return v, err
}

// withLevels gives each share of all folders the level that granted it. One that includes sending replaces the
// colleague's entry as a delegate, because it is granted and removed in one step.
func withLevels(entries []accountEntry) []accountEntry {
	delegates, senders := map[string]accountEntry{}, map[string]bool{}
	for _, e := range entries {
		if e.Kind == "delegate" {
			delegates[e.Name] = e
		}
	}

	for i, e := range entries {
		if e.Kind != "account-share" {
			continue
		}

		delegate, sends := delegates[e.Name]
		senders[e.Name] = sends && e.Detail == "edit"
		switch {
		case !senders[e.Name]:
			entries[i].Level = "mail.level-" + e.Detail
		case delegate.Detail == "":
			entries[i].Level = "entry.level-send-mail"
		default:
			entries[i].Level = "entry.level-send"
		}
	}
	return slices.DeleteFunc(entries, func(e accountEntry) bool { return e.Kind == "delegate" && senders[e.Name] })
}

func removedEntry(c *call, f form) (any, error) {
	in := object{"address": f.text("address"), "id": f.text("id")}
	if c.scope.all {
		return in, nil
	}

	v, err := c.accountView(f.text("address"))
	if err == nil && !slices.ContainsFunc(v.Entries, func(e accountEntry) bool { return e.ID == f.text("id") }) {
		err = denied()
	}
	return in, err
}

// departure builds the input of account.offboard. It refuses a leaver with an entry that the visitor may
// not end: skipping that would forward the mail of another domain's group to the successor.
func departure(c *call, f form) (any, error) {
	if err := c.mayName(f.address("successor")); err != nil {
		return nil, err
	}

	var v accountView
	if err := c.ask("account.show", object{"name": f.text("address"), "details": true}, &v); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(v.Entries, func(e accountEntry) bool { return e.Departs && !c.mayChange(e) }) {
		return nil, web.Refusal(storage.KindDenied, "offboard.beyond")
	}

	return object{"address": f.text("address"), "successor": f.address("successor"), "reply": f.text("reply"),
		"no_forward": !f.on("forward"), "no_access": !f.on("access")}, nil
}
