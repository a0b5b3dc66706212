package settings

import (
	"context"
	"maps"
	"slices"

	"trivet/internal/protocol/jmap"
)

// editor runs one /set call on a table. It loads the records again after each write.
type editor struct {
	*table
	ctx     context.Context
	call    *jmap.Call
	before  snapshot
	records []jmap.Record
	written []string // the ids that the response reports
}

func (t *table) set(ctx context.Context, c *jmap.Call) (any, error) {
	var args jmap.SetArgs
	e, err := t.edit(ctx, c, &args)
	if err != nil {
		return nil, err
	}
	return e.run(&args)
}

func (t *table) edit(ctx context.Context, c *jmap.Call, args any) (*editor, error) {
	records, before, err := t.read(ctx, c, args)
	return &editor{table: t, ctx: ctx, call: c, before: before, records: records}, err
}

func (e *editor) run(args *jmap.SetArgs) (*jmap.SetResponse, error) {
	r, err := e.call.Set(args, jmap.Setter{Create: e.createOne, Update: e.updateOne, Destroy: e.destroyOne,
		State: func() (string, error) { return snapshotOf(e.records).state(), nil }})
	if err == nil {
		e.setStates(r)
	}
	return r, err
}

// setStates withholds the old state if the response does not explain all changes since then.
func (e *editor) setStates(r *jmap.SetResponse) {
	now := snapshotOf(e.records)
	r.NewState = now.state()
	if slices.ContainsFunc(now.differences(e.before), func(id string) bool { return !slices.Contains(e.written, id) }) {
		r.OldState = nil
	}
}

// reload returns a copy of a record that has just been written, without the properties that have
// the values which the client gave.
func (e *editor) reload(id string, given jmap.Object) (_ jmap.Record, err error) {
	if e.records, err = e.load(e.ctx, e.call.User); err != nil {
		return nil, jmap.Errorf("serverPartialFail", "the change was made but cannot be read; fetch the changes")
	}
	e.written = append(e.written, id)
	r := jmap.Record{"id": id}
	maps.Copy(r, find(e.records, "id", id))
	altered, err := jmap.Patch(r, given)
	maps.DeleteFunc(r, func(name string, _ any) bool { return given[name] != nil && altered[name] == nil })
	return r, err
}

func (e *editor) createOne(o jmap.Object) (jmap.Record, error) {
	id, err := e.create(e.ctx, e.call, o)
	if err != nil {
		return nil, err
	}
	return e.reload(id, o)
}

func (e *editor) updateOne(id string, patch jmap.Object) (jmap.Record, error) {
	old := find(e.records, "id", id)
	if old == nil {
		return nil, jmap.ErrNotFound
	}
	changed, err := jmap.Patch(old, patch)
	if err != nil || len(changed) == 0 {
		return nil, err
	}
	if err := e.update(e.ctx, e.call, old, changed); err != nil {
		return nil, err
	}
	r, err := e.reload(id, changed)
	maps.DeleteFunc(r, func(name string, value any) bool { return changed[name] == nil && hash(value) == hash(old[name]) })
	return r, err
}

func (e *editor) destroyOne(id string) error {
	old := find(e.records, "id", id)
	if old == nil {
		return jmap.ErrNotFound
	}
	err := e.destroy(e.ctx, e.call, old)
	if err == nil {
		_, err = e.reload(id, nil)
	}
	return err
}

func alreadyExists(description string, id any) error {
	return &jmap.Error{Type: "alreadyExists", Description: description, Extra: jmap.Record{"existingId": id}}
}
