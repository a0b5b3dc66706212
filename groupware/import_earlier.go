package groupware

// Before feature level 8, an import merged collections that are now kept apart, and chose other UIDs
// for some events. This file recognises such items, so that repeating the import does not double them.

import (
	"context"
	"fmt"
	"regexp"

	"trivet/format/calendar"
	"trivet/format/contentline"
	"trivet/storage/collection"
)

// formerUIDs returns the UIDs of a file's events before they get their zones and are separated.
func formerUIDs(file *calendar.Calendar) map[*contentline.Component]string {
	uids := map[*contentline.Component]string{}
	for _, e := range eventsOf(file) {
		uids[e] = e.Text("UID")
		if uids[e] == "" {
			alone := calendar.New()
			alone.Children = []*contentline.Component{e.Clone()}
			alone.AssignUIDs()
			uids[e] = alone.Children[0].Text("UID")
		}
	}
	return uids
}

// restoreUID gives an item its former UID if the collection has the item only under that one.
func (in *importer) restoreUID(it item) error {
	if it.formerUID == "" || in.uids[it.formerUID] {
		return nil
	}
	e, store := it.Main(), in.service.store
	if current, err := store.Find(in.ctx, in.into.ID, Query{UID: e.Text("UID")}); err != nil || current.ID != 0 {
		return err
	}
	old, err := store.Find(in.ctx, in.into.ID, Query{UID: it.formerUID, Data: true})
	if err != nil || old.ID == 0 || in.into.Conceals(old) {
		return err
	}
	if stored := Parsed(old).Main(); sameTitle(stored, e) && sameTime(stored, e) {
		e.SetText("UID", it.formerUID)
	}
	return nil
}

func sameTitle(a, b calendar.Event) bool { return a.Text("SUMMARY") == b.Text("SUMMARY") }

func sameTime(a, b calendar.Event) bool {
	return a.Text("DTSTART") == b.Text("DTSTART") && a.Text("DUE") == b.Text("DUE")
}

// claim queues an object that is meant for the collection named, which need not exist, if only the
// importer's collection had it before this import. It reports whether it did.
func (in *importer) claim(named Collection, uid, what string, data []byte) (bool, error) {
	if uid == "" || in.added[placedUID{in.into.ID, uid}] {
		return false, nil
	}
	store := in.service.store
	old, err := store.Find(in.ctx, in.into.ID, Query{UID: uid, Data: true})
	if err != nil || old.ID == 0 || !in.isRevision(old, data) {
		return false, err
	}
	if there, err := store.Find(in.ctx, named.ID, Query{UID: uid}); err != nil || there.ID != 0 {
		return false, err
	}
	return true, in.add(what, data)
}

// numberedUID matches the UIDs of programs that number the events of each calendar from 1.
var numberedUID = regexp.MustCompile(`^[^\d@]*\d{1,5}(@|$)`)

// isRevision reports whether data is a version of a stored object with the same UID. The UID alone
// does not show that, because not all programs make it unique.
func (in *importer) isRevision(old Object, data []byte) bool {
	if in.into.Kind == collection.Cards {
		return !in.uids[old.UID] && !numberedUID.MatchString(old.UID) || in.same(old, Object{Data: data})
	}
	imported, err := calendar.Parse(data)
	if err != nil {
		return false
	}
	stored := Parsed(old)
	if numberedUID.MatchString(old.UID) { // a wrong guess would overwrite another event
		return sameTitle(stored.Main(), imported.Main()) && sameTime(stored.Main(), imported.Main())
	}
	switch a, b := stored.Master(), imported.Master(); {
	case !a.Exists() || !b.Exists(): // single instances
		return true
	case in.uids[old.UID]: // another item has claimed it
		return sameTitle(a, b) && sameTime(a, b)
	default:
		return sameTitle(a, b) || sameTime(a, b) || b.Sequence() > a.Sequence() ||
			a.Text("CREATED") != "" && a.Text("CREATED") == b.Text("CREATED")
	}
}

// finishClaims saves and reports the n objects that claim has kept from a collection.
func (in *importer) finishClaims(name string, n int) error {
	if n > 0 {
		in.Note(name, fmt.Sprintf("%q already has %d of its items, which were not added again", in.into.Name(), n))
	}
	return in.flush()
}

// claimItems updates the items of a named calendar that the import's own calendar has, and returns
// the others.
func (f *fileImport) claimItems(name string, items []item) (rest []item, _ error) {
	named, err := f.user.findOwn(f.ctx, f.into.Kind, hasName(name))
	if err != nil || named.ID == f.into.ID {
		return items, err
	}
	in := f.user.newImporter(f.ctx, f.into, &f.Imported)
	for _, it := range items {
		if err := in.restoreUID(it); err != nil {
			return nil, err
		}
		e := it.Main()
		claimed, err := in.claim(named, e.Text("UID"), nameOf(e.Component), it.Bytes())
		if err != nil {
			return nil, err
		}
		if !claimed {
			rest = append(rest, it)
		}
	}
	return rest, in.finishClaims(name, len(items)-len(rest))
}

// ImportMerged takes objects for the user's collection name, and updates those that an earlier import
// has put into the collection merged instead. It returns the others, for [User.ImportObjects].
func (u *User) ImportMerged(
	ctx context.Context, kind collection.Kind, name, merged string, objects []Object, r *Imported,
) (rest []Object, _ error) {
	named, err := u.findOwn(ctx, kind, hasName(name))
	if err != nil {
		return nil, err
	}
	into, err := u.findOwn(ctx, kind, hasName(merged))
	if err != nil || into.ID == 0 || into.ID == named.ID {
		return objects, err
	}
	in := u.newImporter(ctx, into, r)
	for _, o := range objects {
		sum, _ := u.service.summarize(into, o.Data) // importing the object reports its problem
		claimed, err := in.claim(named, sum.UID, o.Name, o.Data)
		if err != nil {
			return nil, err
		}
		if !claimed {
			rest = append(rest, o)
		}
	}
	return rest, in.finishClaims(name, len(objects)-len(rest))
}
