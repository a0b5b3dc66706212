package groupware

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/format/calendar"
	"trivet/storage/collection"
)

// Limits on the objects in one Raft command of an import.
const (
	batchObjects = 250
	batchBytes   = 512 << 10
)

// importer saves objects by UID, in batches, without sending scheduling messages.
type importer struct {
	*Imported
	service *Service
	ctx     context.Context
	into    Collection
	user    *User // whose record of imports counts; nil for a restore or a subscription
	keep    bool  // do not replace existing objects

	batch []pendingObject
	bytes int
	uids  map[string]bool // all UIDs seen so far
}

// pendingObject is an object in the current batch.
type pendingObject struct {
	Object
	what     string // the item's name in problem reports
	repeated bool   // the item's UID occurred earlier in the source
}

func (s *Service) newImporter(ctx context.Context, into Collection, r *Imported) *importer {
	return &importer{Imported: r, service: s, ctx: ctx, into: into, uids: r.seen(into.ID)}
}

// newImporter returns an importer that follows the rule for repeated imports.
func (u *User) newImporter(ctx context.Context, into Collection, r *Imported) *importer {
	in := u.service.newImporter(ctx, into, r)
	in.user = u
	return in
}

// add queues one object. what names it in problem reports.
func (in *importer) add(what string, data []byte) error {
	if err := in.ctx.Err(); err != nil {
		return err
	}
	sum, err := in.service.summarize(in.into, data)
	if err != nil {
		in.Skip(what, err.Error())
		return nil
	}
	if slices.ContainsFunc(in.batch, func(o pendingObject) bool { return o.UID == sum.UID }) {
		if err := in.flush(); err != nil { // so that the two can be compared
			return err
		}
	}
	in.batch = append(in.batch,
		pendingObject{Object{Summary: sum, Data: data}, what, in.uids[sum.UID]})
	in.uids[strings.Clone(sum.UID)] = true // cloned so as not to retain the whole object
	if in.bytes += len(data); len(in.batch) < batchObjects && in.bytes < batchBytes {
		return nil
	}
	return in.flush()
}

func (in *importer) flush() error {
	var counted Imported
	var versions []Object // those of the file, and what they were merged into
	err := in.service.transact(in.ctx, func(t *transaction) error {
		counted, versions = *in.Imported, nil
		for _, o := range in.batch {
			old, err := in.find(t, o.Object)
			skipped := counted.Skipped
			switch {
			case err != nil:
				return err
			case in.into.Conceals(o.Object):
				counted.Skip(o.what, "it is private, so only the calendar's owner could see it")
			case old.ID == 0:
				if err := t.admit(in.into, &o.Object, ""); err != nil {
					return err
				}
				counted.count(&counted.Added)
				in.added[placedUID{in.into.ID, strings.Clone(o.UID)}] = true
				t.add(newSlot(in.into), o.Data, o.Summary, false)
			case old.in.Conceals(old.Object):
				counted.Skip(o.what, "a private event has the same UID")
			case in.keep || in.same(old.Object, o.Object):
				counted.count(&counted.Unchanged)
			default:
				if err := in.update(t, &counted, old, o); err != nil {
					return err
				}
			}
			if counted.Skipped == skipped {
				versions = append(versions, o.Object)
			}
		}
		for _, put := range t.change.Puts {
			if put.Expected != "" {
				versions = append(versions, Object{Summary: put.Summary, Data: put.Data})
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	*in.Imported, in.batch, in.bytes = counted, nil, 0
	return in.record(versions)
}

func (in *importer) same(a, b Object) bool {
	return bytes.Equal(a.Data, b.Data) ||
		in.into.Kind != collection.Cards && sameButForStamps(Parsed(a), Parsed(b))
}

// update applies an imported object to the stored object with its UID, and counts the outcome.
func (in *importer) update(t *transaction, counted *Imported, old placed, o pendingObject) error {
	reason, err := in.whyKeep(old.Object, o.Object)
	if err != nil {
		return err
	}

	lost := 0
	isWhole := true // both have a master, so one replaces the other
	if in.into.Kind != collection.Cards && !in.into.Subscribed {
		stored, imported := Parsed(old.Object), Parsed(o.Object)
		isWhole = stored.Master().Exists() && imported.Master().Exists()
		o.Data, lost = merge(stored, imported, o.Data)
	}

	switch {
	case in.same(old.Object, o.Object):
		counted.count(&counted.Unchanged)
	case o.repeated && isWhole:
		counted.Skip(o.what, "an earlier item has the same UID")
	case reason != "":
		counted.count(&counted.Unchanged)
		counted.Note(o.what, reason)
	default:
		if err := t.put(old, o.Data, in.into.Subscribed); err != nil {
			counted.Skip(o.what, err.Error())
			return nil
		}
		counted.count(&counted.Updated)
		if lost > 0 {
			counted.mention(o.what, fmt.Sprintf("it lacks %d of the stored event's changed instances; "+
				"the history has the previous state", lost))
		}
	}
	return nil
}

// merge returns the data that replaces a stored event, and how many changed instances that drops. The
// imported bytes are unchanged unless something is added to them.
func merge(stored, imported *calendar.Calendar, data []byte) (_ []byte, lost int) {
	merged, lost := calendar.Merge(stored, imported)
	if !imported.Master().Exists() || len(merged.Children) > len(imported.Children) {
		data = merged.Bytes()
	}
	return data, lost
}

func (in *importer) addAll(objects []Object) error {
	for _, o := range objects {
		if err := in.add(cmp.Or(o.Title, o.Name), o.Data); err != nil {
			return err
		}
	}
	return in.flush()
}

// ImportObjects saves objects byte for byte. Each needs Data, and a Title or Name for problem
// reports.
func (u *User) ImportObjects(ctx context.Context, id int64, objects []Object, r *Imported) error {
	c, err := u.need(ctx, id, collection.Write)
	if err != nil {
		return err
	}
	isJournal := func(o Object) bool { return bytes.Contains(o.Data, []byte("BEGIN:VJOURNAL")) }
	if c.Kind == collection.Tasks && !slices.Contains(Components(c), calendar.KindJournal) &&
		slices.ContainsFunc(objects, isJournal) { // or clients would not look for them
		err = u.SetProperties(ctx, id, map[string]string{
			collection.PropertyComponents: calendar.KindTask + " " + calendar.KindJournal})
		if err != nil {
			return err
		}
	}
	return u.newImporter(ctx, c, r).addAll(objects)
}

// Restore adds the objects from a backup that a collection lacks, recreating the collection if it
// was deleted. Shares and the public link are not restored, since they may have been revoked
// deliberately.
func (u *User) Restore(
	ctx context.Context, old Collection, objects []Object,
) (r Imported, _ error) {
	c, err := u.findOrCreate(ctx, func(c Collection) bool { return c.Slug == old.Slug },
		collection.Creation{
			Kind: old.Kind, Slug: old.Slug, Source: old.Source, Properties: old.Properties,
		})
	if err != nil {
		return r, err
	}
	in := u.service.newImporter(ctx, c, &r)
	in.keep = true
	err = in.addAll(objects)
	return r, err
}

// Named returns the user's own collection with the name given in properties, creating it with those
// properties if necessary.
func (u *User) Named(
	ctx context.Context, kind collection.Kind, properties map[string]string,
) (Collection, error) {
	return u.findOrCreate(ctx, hasName(properties[collection.PropertyName]),
		collection.Creation{Kind: kind, Properties: properties})
}

func hasName(name string) func(Collection) bool {
	return func(c Collection) bool { return c.Name() == name && !c.Subscribed }
}

func (u *User) findOrCreate(
	ctx context.Context, fits func(Collection) bool, wanted collection.Creation,
) (Collection, error) {
	if c, err := u.findOwn(ctx, wanted.Kind, fits); err != nil || c.ID != 0 {
		return c, err
	}
	return u.create(ctx, wanted)
}

// findOwn returns the first of the user's own collections that fits, or the zero value.
func (u *User) findOwn(ctx context.Context, kind collection.Kind, fits func(Collection) bool) (Collection, error) {
	all, err := u.Collections(ctx)
	for _, c := range all {
		if c.Access == collection.Own && c.Kind == kind && fits(c) {
			return c, err
		}
	}
	return Collection{}, err
}
