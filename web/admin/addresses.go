package admin

import (
	"cmp"
	"slices"
	"strings"

	"trivet/paging"
	"trivet/storage"
	"trivet/storage/directory"
)

// addressActions are the forms that change aliases, groups and forwards.
var addressActions = map[string]action{
	"alias-add":    {op: "alias.add", subject: by("address"), scoped: true, input: changedAlias},
	"alias-set":    {op: "alias.set", subject: by("address"), scoped: true, input: changedAlias},
	"alias-remove": {op: "alias.remove", subject: by("address"), scoped: true, input: named("address"), sure: "admin.sure"},
	"group-add":    {op: "group.add", subject: by("address"), scoped: true, input: changedGroup},
	"group-set":    {op: "group.set", subject: by("address"), scoped: true, input: changedGroup},
	"group-remove": {op: "group.remove", subject: by("address"), scoped: true, input: named("address"), sure: "admin.sure", gone: "/admin/addresses"},
	"forward-set": {op: "forward.set", subject: by("address"), scoped: true, input: func(_ *call, f form) (any, error) {
		return storage.Forward{Address: f.text("address"), Targets: f.addresses("targets"), Keep: f.on("keep")}, nil
	}},
}

func changedAlias(_ *call, f form) (any, error) {
	return object{"address": f.text("address"), "targets": f.addresses("targets")}, nil
}

// changedGroup builds a group from a form. Its owner, who receives bounces, defaults to the
// domain's postmaster.
func changedGroup(c *call, f form) (any, error) {
	g := storage.Group{Address: f.text("address"), Name: f.text("name"), Owner: f.address("owner"), SendAs: f.on("send_as"), Members: f.addresses("members"), Listed: f.addresses("listed")}
	if g.Owner == "" {
		g.Owner = "postmaster" + g.Address[max(strings.LastIndexByte(g.Address, '@'), 0):]
	}
	if err := g.Senders.UnmarshalText([]byte(f.text("senders"))); err != nil {
		return nil, invalid("admin.form-choice", f.text("senders"))
	}

	for _, member := range g.Members {
		address, _ := directory.NewRecipient(member) // the operation refuses an invalid one
		if strings.HasPrefix(address, "*@") && !c.scope.has(address) {
			return nil, denied()
		}
	}

	return struct {
		storage.Group
		Name   string `json:"name"` // sent even if empty, since omitting it keeps the old name
		Strict bool   `json:"strict"`
	}{g, g.Name, true}, nil
}

// forwarding is a row of forward.list.
type forwarding struct {
	storage.Forward
	Kind, Name string
}

type addressesPage struct {
	Aliases  []storage.Alias
	Groups   []storage.Group
	Forwards []forwarding
	Query    string
}

// LooksLikePattern reports whether somebody may take an alias for a wildcard.
func (addressesPage) LooksLikePattern(alias string) bool { return strings.Contains(alias, "*") }

func loadAddresses(c *call) (any, error) {
	p := addressesPage{Query: c.query("q")}
	err := cmp.Or(
		c.askPage("alias.list", c.window("aliases"), inDomains(c.scope.domains...), &p.Aliases),
		c.ask("group.list", object{}, &p.Groups), c.ask("forward.list", object{}, &p.Forwards))
	wanted := func(address string, others []string) bool {
		return c.scope.has(address) && strings.Contains(strings.ToLower(address+" "+strings.Join(others, " ")), strings.ToLower(p.Query))
	}
	p.Aliases = slices.DeleteFunc(p.Aliases,
		func(a storage.Alias) bool { return !c.scope.has(a.Address) })
	p.Groups = slices.DeleteFunc(p.Groups, func(g storage.Group) bool { return !wanted(g.Address, g.Members) })
	p.Forwards = slices.DeleteFunc(p.Forwards, func(f forwarding) bool { return !wanted(f.Address, append([]string{f.Name}, f.Targets...)) })
	return p, err
}

func loadAlias(c *call) (any, error) {
	name := c.req.PathValue("name")
	missing := &storage.Error{Op: "show " + name, Kind: storage.KindNotFound}
	if !c.scope.has(name) {
		return nil, missing
	}
	var found []storage.Alias
	err := c.askPage("alias.list", paging.Request{Search: name}, inDomains(c.scope.domains...), &found)
	i := slices.IndexFunc(found, func(a storage.Alias) bool { return a.Address == name })
	if i < 0 {
		return nil, cmp.Or[error](err, missing)
	}
	return found[i], nil
}

type groupPage struct{ storage.Group }

// Policies returns the choices for who may send to the group.
func (groupPage) Policies() []string { return []string{"anyone", "local", "members", "listed"} }

func loadGroup(c *call) (any, error) {
	name := c.req.PathValue("name")
	if !c.scope.has(name) {
		return nil, &storage.Error{Op: "show " + name, Kind: storage.KindNotFound}
	}
	var p groupPage
	return &p, c.ask("group.show", object{"name": name}, &p.Group)
}
