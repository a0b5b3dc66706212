package admin

import (
	"cmp"
	"slices"

	"trivet/paging"
	"trivet/storage"
)

// databaseActions are the forms that manage SQL databases.
var databaseActions = map[string]action{
	"database-create": {op: "database.create", input: func(_ *call, f form) (any, error) {
		quota, err := f.sizeInBytes("quota")
		return object{"name": f.text("name"), "owner": f.address("owner"), "quota_bytes": quota,
			"dialect": f.text("dialect")}, err
	}},
	"database-convert": {op: "database.convert", show: true, input: func(_ *call, f form) (any, error) {
		return object{"name": f.text("name"), "dialect": f.text("dialect"), "dry_run": f.on("dry")}, nil
	}},
	"database-drop":    {op: "database.drop", subject: by("name"), input: named("name"), sure: "admin.sure-database", gone: "/admin/databases"},
	"database-restore": {op: "database.restore", input: texts("name", "as")},
	"database-owner":   {op: "database.set", input: texts("name", "owner")},
	"database-grant":   {op: "database.grant", sure: "admin.sure-right", asksOf: "address", deletes: empty("privilege"), input: texts("name", "address", "privilege")},
	"database-attach": {op: "site.attach", subject: by("database"), input: texts("name", "database", "on"),
		sure: "restore.sure-attach"},
	"database-quota": {op: "database.quota", input: func(_ *call, f form) (any, error) {
		quota, err := f.sizeInBytes("quota")
		return object{"name": f.text("name"), "quota_bytes": quota}, err
	}},
	"database-feed": {op: "database.feed", sure: "admin.sure-feed", asksOf: "name", deletes: empty("on"), input: func(_ *call, f form) (any, error) {
		return object{"name": f.text("name"), "on": f.on("on")}, nil
	}},
}

type databasesPage struct{ Databases, Dropped []storage.Database }

func loadDatabases(c *call) (any, error) {
	var p databasesPage
	err := cmp.Or(c.askPage("database.list", c.window("databases"), object{}, &p.Databases),
		c.ask("database.list", object{"only_dropped": true}, &p.Dropped))
	return p, err
}

type databasePage struct{ storage.Database }

// QuotaMB returns the quota in megabytes, for the form.
func (p databasePage) QuotaMB() string { return megabytes(p.Quota) }

func loadDatabase(c *call) (any, error) {
	name := c.req.PathValue("name")
	var all []storage.Database
	err := c.askPage("database.list", paging.Request{Search: name}, object{}, &all)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(d storage.Database) bool { return d.Name == name })
	if i < 0 {
		return nil, &storage.Error{Op: "show " + name, Kind: storage.KindNotFound}
	}
	return databasePage{all[i]}, nil
}
