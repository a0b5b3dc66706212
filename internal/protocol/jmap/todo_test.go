package jmap_test

import (
	"context"
	"maps"
	"strconv"
	"testing"

	"trivet/internal/auth/oauth"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/storage"
)

// todos is a data type in memory, on which the shared parts of the standard methods are tested.
// Every user may read every other's account.
type todos struct {
	records map[string]jmap.Record
	version int64
}

func newFixture(t testing.TB) *jmaptest.Fixture {
	f := jmaptest.New(t)
	addTodos(f)
	return f
}

func addTodos(f *jmaptest.Fixture) {
	d := &todos{records: map[string]jmap.Record{}}
	f.Server.Add(jmap.Module{URI: "urn:todo", Scope: oauth.Mail,
		Accounts: func(_ context.Context, u *jmap.User) (all []jmap.Access, _ error) {
			for _, id := range []int64{f.Ann.Account.ID, f.Bob.Account.ID} {
				all = append(all, jmap.Access{Account: id, ReadOnly: id != u.Account.ID})
			}
			return all, nil
		},
		Methods: map[string]jmap.Method{"Todo/get": d.get, "Todo/set": d.set, "Todo/query": d.query},
	}, jmap.Module{URI: "urn:own", Accounts: jmap.OwnAccount(jmap.Record{"limit": 1}),
		Methods: map[string]jmap.Method{"Own/get": d.get}})
}

func (d *todos) state() (string, error) { return strconv.FormatInt(d.version, 10), nil }

func (d *todos) list() (all []jmap.Record) {
	for _, id := range jmap.SortedKeys(d.records) {
		all = append(all, maps.Clone(d.records[id]))
	}
	return all
}

func (d *todos) get(_ context.Context, c *jmap.Call) (any, error) {
	var args jmap.GetArgs
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	if err := args.Allow("title", "parent", "extra", "due"); err != nil {
		return nil, err
	}
	state, _ := d.state()
	return args.Respond(state, d.list())
}

var failures = map[string]storage.Kind{"full": storage.KindOverQuota, "down": storage.KindNoQuorum,
	"unknown": storage.KindUnknown, "defect": storage.KindInternal}

func (d *todos) save(c *jmap.Call, record jmap.Record, changed jmap.Object) error {
	var title, parent string
	var extra jmap.Record
	var due jmap.UTCDate
	err := changed.Decode(jmap.Record{"title": &title, "parent": &parent, "extra": &extra, "due": &due})
	if err != nil {
		return err
	}
	if kind, fails := failures[title]; fails {
		return &storage.Error{Kind: kind, Hint: "details"}
	}
	if parent = c.ID(parent); parent != "" && d.records[parent] == nil {
		return jmap.InvalidProperties("no such record", "parent")
	}
	for name := range changed {
		record[name] = jmap.Record{"title": title, "parent": parent, "extra": extra, "due": due}[name]
	}
	d.records[record["id"].(string)] = record
	d.version++
	return nil
}

func (d *todos) set(_ context.Context, c *jmap.Call) (any, error) {
	var args jmap.SetArgs
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	return c.Set(&args, jmap.Setter{
		State: d.state,
		Create: func(o jmap.Object) (jmap.Record, error) {
			id := jmap.FormatID("T", d.version+1)
			return jmap.Record{"id": id}, d.save(c, jmap.Record{"id": id, "title": ""}, o)
		},
		Update: func(id string, patch jmap.Object) (jmap.Record, error) {
			if d.records[id] == nil {
				return nil, jmap.ErrNotFound
			}
			changed, err := jmap.Patch(d.records[id], patch)
			if err != nil {
				return nil, err
			}
			return nil, d.save(c, d.records[id], changed)
		},
		Destroy: func(id string) error {
			if d.records[id] == nil {
				return jmap.ErrNotFound
			}
			delete(d.records, id)
			d.version++
			return nil
		},
		References: func(o jmap.Object) []string {
			var parent string
			_ = jmap.Unmarshal(o["parent"], &parent)
			return []string{parent}
		},
	})
}

func (d *todos) query(_ context.Context, c *jmap.Call) (any, error) {
	var args jmap.QueryArgs
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	matches, err := jmap.Predicate(args.Filter, map[string]jmap.Condition[jmap.Record]{
		"title": jmap.Where(func(r jmap.Record, title string) bool { return r["title"] == title }),
	})
	if err != nil {
		return nil, err
	}
	all := d.list()
	if err := jmap.Sort(all, args.Sort, map[string]jmap.SortKey[jmap.Record]{
		"title":  func(r jmap.Record) (int64, string) { return 0, r["title"].(string) },
		"length": func(r jmap.Record) (int64, string) { return int64(len(r["title"].(string))), "" },
	}); err != nil {
		return nil, err
	}
	var ids []string
	for _, r := range all {
		if matches(r) {
			ids = append(ids, r["id"].(string))
		}
	}
	state, _ := d.state()
	return args.Respond(state, ids)
}

func TestTranscripts(t *testing.T) {
	jmaptest.Transcripts(t, func(t *testing.T) (*jmaptest.Fixture, jmaptest.Commands) {
		return newFixture(t), nil
	})
}
