package settings

import (
	"context"
	"slices"
	"strings"

	"trivet/internal/auth/oauth"
	"trivet/internal/protocol/jmap"
	"trivet/storage/message"
)

// table implements the standard methods for a type whose records are all loaded at once.
type table struct {
	name       string
	properties []string
	load       func(context.Context, *jmap.User) ([]jmap.Record, error)
	// restrict, if set, adapts the records to a request. It does not affect the state.
	restrict func(*jmap.Call, []jmap.Record) []jmap.Record

	// These are set if the type has /query.
	conditions map[string]jmap.Condition[jmap.Record]
	sortKeys   map[string]jmap.SortKey[jmap.Record]

	// These are set if the type has /set. update gets only the properties that change.
	create  func(context.Context, *jmap.Call, jmap.Object) (id string, _ error)
	update  func(ctx context.Context, c *jmap.Call, current jmap.Record, changed jmap.Object) error
	destroy func(context.Context, *jmap.Call, jmap.Record) error
}

func (t *table) module(uri string) jmap.Module {
	methods := map[string]jmap.Method{t.name + "/get": t.get,
		t.name + "/changes": func(ctx context.Context, c *jmap.Call) (any, error) { return t.changes(ctx, c) }}
	if t.conditions != nil {
		methods[t.name+"/query"], methods[t.name+"/queryChanges"] = t.query, t.queryChanges
	}
	if t.update != nil {
		methods[t.name+"/set"] = t.set
	}
	return jmap.Module{URI: uri, Scope: oauth.Mail, Methods: methods,
		States: map[string]jmap.StateFunc{t.name: t.state}}
}

func (t *table) state(ctx context.Context, u *jmap.User, _ int64) (string, error) {
	records, err := t.load(ctx, u)
	return snapshotOf(records).state(), err
}

// read decodes the arguments of a call, and loads the records.
func (t *table) read(ctx context.Context, c *jmap.Call, args any) ([]jmap.Record, snapshot, error) {
	if err := c.Decode(args); err != nil {
		return nil, nil, err
	}
	records, err := t.load(ctx, c.User)
	now := snapshotOf(records)
	if t.restrict != nil {
		records = t.restrict(c, records)
	}
	return records, now, err
}

func (t *table) get(ctx context.Context, c *jmap.Call) (any, error) {
	var args jmap.GetArgs
	records, now, err := t.read(ctx, c, &args)
	if err == nil {
		err = args.Allow(t.properties...)
	}
	if err != nil {
		return nil, err
	}
	return args.Respond(now.state(), records)
}

func (t *table) changes(ctx context.Context, c *jmap.Call) (*jmap.ChangesResponse, error) {
	var args jmap.ChangesArgs
	_, now, err := t.read(ctx, c, &args)
	if err != nil {
		return nil, err
	}
	return now.changes(&args)
}

func (t *table) search(records []jmap.Record, s jmap.Search) ([]string, error) {
	return jmap.Select(records, s, t.conditions, t.sortKeys, func(r jmap.Record) string { return r["id"].(string) })
}

func (t *table) query(ctx context.Context, c *jmap.Call) (any, error) {
	var args jmap.QueryArgs
	records, now, err := t.read(ctx, c, &args)
	if err != nil {
		return nil, err
	}
	ids, err := t.search(records, args.Search)
	if err != nil {
		return nil, err
	}
	return args.Respond(now.state(), ids)
}

func (t *table) queryChanges(ctx context.Context, c *jmap.Call) (any, error) {
	var args jmap.QueryChangesArgs
	records, now, err := t.read(ctx, c, &args)
	if err != nil {
		return nil, err
	}
	ids, err := t.search(records, args.Search)
	if err != nil {
		return nil, err
	}
	changes, err := now.changes(&jmap.ChangesArgs{SinceState: args.SinceQueryState})
	if err != nil {
		return nil, err
	}
	return args.Respond(changes, ids)
}

// find returns the record in which a property has a value, or nil.
func find(records []jmap.Record, property string, value any) jmap.Record {
	if i := slices.IndexFunc(records, func(r jmap.Record) bool { return r[property] == value }); i >= 0 {
		return records[i]
	}
	return nil
}

func equals[V comparable](property string) jmap.Condition[jmap.Record] {
	return jmap.Where(func(r jmap.Record, value V) bool { return r[property] == any(value) })
}

var nameContains = jmap.Where(func(r jmap.Record, text string) bool {
	return strings.Contains(message.Fold(r["name"].(string)), message.Fold(text))
})

func byName(r jmap.Record) (int64, string) { return 0, r["name"].(string) }

func orNull(text string) any {
	if text == "" {
		return nil
	}
	return text
}
