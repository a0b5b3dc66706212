package admin

import (
	"slices"
	"time"
)

// entryActions are the forms that change the view of an account.
var entryActions = map[string]action{
	"entry-remove": {op: "account.entry.remove", subject: by("address"), scoped: true, input: removedEntry, sure: "entry.sure"},
	"access-add": {op: "account.access.add", subject: by("address"), scoped: true, input: func(c *call, f form) (any, error) {
		in := object{"address": f.text("address"), "colleague": f.text("colleague"), "level": f.text("level")}
		return in, c.mayName(f.text("colleague"))
	}},
	"account-offboard": {op: "account.offboard", subject: by("address"), scoped: true, sure: "offboard.sure", show: true,
		input: func(c *call, f form) (any, error) {
			in := object{"address": f.text("address"), "successor": f.text("successor"), "reply": f.text("reply"),
				"no_forward": !f.on("forward"), "no_access": !f.on("access")}
			return in, c.mayName(f.text("successor"))
		}},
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
	Entries []accountEntry
	Logins  []struct {
		At                       time.Time
		Service, Remote, Outcome string
	}
}

type accountEntry struct {
	ID, Section, Kind, Name, Detail, Scope string
	Forwards, Suspended                    bool
}

// Sections returns the sections in their order.
func (accountView) Sections() []string { return []string{"addresses", "delivery", "access", "rights"} }

// In returns the entries of a section.
func (v accountView) In(section string) []accountEntry {
	return slices.DeleteFunc(slices.Clone(v.Entries), func(e accountEntry) bool { return e.Section != section })
}

// Forwards reports whether something passes the account's mail to others.
func (v accountView) Forwards() bool {
	return slices.ContainsFunc(v.Entries, func(e accountEntry) bool { return e.Forwards && !e.Suspended })
}

// accountView leaves out the entries of others' domains, and the IDs of those that the visitor may not remove.
func (c *call) accountView(address string) (v accountView, _ error) {
	const wholeSystem = "*"

	err := c.ask("account.show", object{"name": address, "details": true}, &v)
	v.Entries = slices.DeleteFunc(v.Entries, func(e accountEntry) bool {
		return e.Scope != "" && e.Scope != wholeSystem && !c.scope.has(e.Scope)
	})

	for i, e := range v.Entries {
		if e.Scope == wholeSystem && !c.scope.all || c.mayTouch(e.Scope) != nil {
			v.Entries[i].ID = ""
		}
	}
	return v, err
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
