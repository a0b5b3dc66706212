package groupware

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"trivet/format/calendar"
	"trivet/format/contentline"
	"trivet/storage/collection"
)

// answerMethods lists the iTIP methods whose messages refer to an event without describing it.
var answerMethods = []string{"REPLY", "REFRESH", "COUNTER", "DECLINECOUNTER"}

// item is an event, task or journal entry of a file, with its overrides.
type item struct {
	*calendar.Calendar
	formerUID string // see [formerUIDs]; empty if an item of the file has it
}

func (f *fileImport) importCalendar(file *calendar.Calendar) error {
	single := len(eventsOf(file)) == 1
	items := f.objectsOf(file)
	if f.trial {
		return nil
	}
	if method := file.Method(); slices.Contains(answerMethods, method) {
		for _, it := range items {
			f.Skip(nameOf(it.Main().Component),
				"it is an answer to an invitation (METHOD:"+method+"), not the event")
		}
		return nil
	}
	into, items, err := f.calendarFor(file, items, single)
	if err != nil {
		return err
	}
	return f.user.newImporter(f.ctx, into, &f.Imported).addByKind(f.user, items)
}

// addByKind saves each item in a collection of its kind.
func (in *importer) addByKind(u *User, objects []item) error {
	byKind := map[string][]item{}
	for _, object := range objects {
		kind := object.Main().Kind
		if slices.Contains(Components(in.into), kind) {
			kind = ""
		}
		byKind[kind] = append(byKind[kind], object)
	}
	if err := in.addObjects(byKind[""]); err != nil {
		return err
	}
	for _, kind := range []string{calendar.KindEvent, calendar.KindTask, calendar.KindJournal} {
		if len(byKind[kind]) == 0 {
			continue
		}
		other, err := homeOf(in.ctx, u, kind)
		if err != nil {
			return err
		}
		in.Note(other.Name(),
			fmt.Sprintf("%d of the items were imported here instead", len(byKind[kind])))
		if err := u.newImporter(in.ctx, other, in.Imported).addObjects(byKind[kind]); err != nil {
			return err
		}
	}
	return nil
}

// homeOf returns the user's collection for a component type. The first journal is created.
func homeOf(ctx context.Context, u *User, component string) (Collection, error) {
	switch component {
	case calendar.KindEvent:
		return u.Default(ctx, collection.Events)
	case calendar.KindTask:
		return u.Default(ctx, collection.Tasks)
	}
	return u.findOrCreate(ctx,
		func(c Collection) bool { return slices.Contains(Components(c), component) },
		collection.Creation{Kind: collection.Tasks, Properties: map[string]string{
			collection.PropertyName: "Journal", collection.PropertyComponents: component}})
}

func (in *importer) addObjects(objects []item) error {
	for _, object := range objects {
		if err := in.restoreUID(object); err != nil {
			return err
		}
		if err := in.add(nameOf(object.Main().Component), object.Bytes()); err != nil {
			return err
		}
	}
	return in.flush()
}

func nameOf(e *contentline.Component) string {
	return cmp.Or(e.Text("SUMMARY"), e.Text("UID"), e.Kind)
}

// objectsOf splits a file into objects and reports any content that is not imported.
func (r *Imported) objectsOf(file *calendar.Calendar) (objects []item) {
	former := formerUIDs(file)
	for _, name := range file.PinZones() {
		r.warn(name, "this X-WR-TIMEZONE is unknown, so times without a zone stay local times")
	}
	r.reportDamage(file)
	file.AssignUIDs()
	byUID, events := map[string][]*contentline.Component{}, eventsOf(file)
	for _, e := range events {
		byUID[e.Text("UID")] = append(byUID[e.Text("UID")], e)
		if file.Method() == "CANCEL" {
			e.SetText("STATUS", "CANCELLED")
		}
	}
	dropped := map[*contentline.Component]bool{}
	for _, e := range events {
		if group := byUID[e.Text("UID")]; len(group) > 1 && group[0] == e {
			r.separate(group, dropped)
		}
	}
	file.Children = slices.DeleteFunc(file.Children,
		func(e *contentline.Component) bool { return dropped[e] })
	before := map[string][]*contentline.Component{}
	for _, e := range eventsOf(file) {
		before[e.Text("UID")] = append(before[e.Text("UID")], e)
	}
	for _, object := range file.Split() {
		main := object.Main()
		if n := len(before[main.Text("UID")]) - len(eventsOf(object)); n > 0 {
			r.mention(nameOf(main.Component), fmt.Sprintf("the file repeats %d of its changed "+
				"instances; the latest revision of each was taken", n))
		}
		r.reportGuesses(object)
		it := item{Calendar: object}
		if uid := former[main.Component]; before[uid] == nil {
			it.formerUID = uid
		}
		objects = append(objects, it)
	}
	return objects
}

func eventsOf(c *calendar.Calendar) []*contentline.Component {
	return c.Components(calendar.KindEvent, calendar.KindTask, calendar.KindJournal)
}

// reportDamage reports what the parser skipped, and components that are neither events nor tasks.
func (r *Imported) reportDamage(file *calendar.Calendar) {
	for _, d := range file.Damaged {
		switch d.Kind {
		case calendar.KindEvent, calendar.KindTask, calendar.KindJournal:
			r.Skip(nameOf(d), "it is cut off")
		case file.Kind:
			r.warn("the file", "END:VCALENDAR is missing, so it may be cut off")
		default:
			r.warn(d.Kind, "its END is missing, so it is left out")
		}
	}
	for _, line := range file.Unread[nil] {
		r.Skip(line, "it is outside BEGIN:VCALENDAR and END:VCALENDAR")
	}
	for _, start := range file.All("DTSTART") {
		r.Skip("the event at "+start.Text(), "its BEGIN:VEVENT is missing")
	}
	for _, c := range file.Children {
		switch c.Kind {
		case calendar.KindEvent, calendar.KindTask, calendar.KindJournal, "VTIMEZONE":
			for _, part := range append([]*contentline.Component{c}, c.Children...) {
				for _, line := range file.Unread[part] {
					r.warn(nameOf(c),
						fmt.Sprintf("the line %.40q cannot be read, so it is left out", line))
				}
			}
		default:
			r.Skip(nameOf(c), "it is neither an event nor a task")
		}
	}
}

// reportGuesses warns about data that is stored unchanged but cannot be displayed as intended.
func (r *Imported) reportGuesses(object *calendar.Calendar) {
	e := object.Main()
	if _, valid := e.Rule(); !valid && e.Get("RRULE") != nil {
		r.warn(nameOf(e.Component), "its RRULE is invalid, so it is shown only once")
	}
	if start := e.Start(); start.TZID != "" && start.Floating() {
		r.warn(nameOf(e.Component), fmt.Sprintf(
			"its zone %.40q is unknown, so it is shown at that time in every zone", start.TZID))
	}
}

// separate resolves components that share a UID. Among the masters, it drops duplicates and earlier
// revisions. If several remain, they are distinct events and get new UIDs that are stable across
// imports; a series keeps its UID so that its overrides still match.
func (r *Imported) separate(group []*contentline.Component, dropped map[*contentline.Component]bool) {
	masters := slices.DeleteFunc(slices.Clone(group),
		func(e *contentline.Component) bool { return e.Get("RECURRENCE-ID") != nil })
	hasOverrides := len(masters) < len(group)
	if masters = r.dropRepeats(masters, dropped); len(masters) < 2 {
		return
	}
	uid, taken := masters[0].Text("UID"), map[string]int{}
	r.Note(uid, fmt.Sprintf("%d different events have this UID, so each got its own", len(masters)))
	if hasOverrides {
		at := max(0, slices.IndexFunc(masters,
			func(e *contentline.Component) bool { return len(e.All("RRULE", "RDATE")) > 0 }))
		masters = slices.Delete(masters, at, at+1)
	}
	for _, e := range masters {
		key := fmt.Sprint(uid, e.All("DTSTART", "DUE", "SUMMARY"))
		taken[key]++
		e.SetText("UID", fmt.Sprintf("%.16x", sha256.Sum256(fmt.Append(nil, key, taken[key]))))
	}
}

// dropRepeats returns masters without duplicates and earlier revisions. An earlier revision has a
// lower SEQUENCE and the same start or title.
func (r *Imported) dropRepeats(
	masters []*contentline.Component, dropped map[*contentline.Component]bool,
) []*contentline.Component {
	traits := func(e *contentline.Component) [2]string {
		return [2]string{fmt.Sprint(e.Kind, e.All("DTSTART", "DUE")),
			e.Kind + ":" + e.Text("SUMMARY")}
	}
	latest, seen := map[string]int{}, map[string]bool{}
	for _, e := range masters {
		for _, trait := range traits(e) {
			latest[trait] = max(latest[trait], calendar.Event{Component: e}.Sequence())
		}
	}
	return slices.DeleteFunc(masters, func(e *contentline.Component) bool {
		content := e.Clone()
		content.Remove("DTSTAMP", "CREATED", "LAST-MODIFIED")
		text, t := string(content.Bytes()), traits(e)
		switch {
		case calendar.Event{Component: e}.Sequence() < max(latest[t[0]], latest[t[1]]):
			r.omit(strings.TrimSpace(nameOf(e)+" "+e.Text("DTSTART")),
				"the file has a later revision of it")
		case seen[text]:
			r.count(&r.Unchanged)
		default:
			seen[text] = true
			return false
		}
		dropped[e] = true
		return true
	})
}
