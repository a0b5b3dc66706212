package calendar

import (
	"cmp"
	"slices"
	"time"

	"trivet/format/calendar"
	"trivet/groupware"
	"trivet/storage/collection"
	"trivet/web/collections"
)

const maxDone = 100 // the most recently completed tasks shown per list

// task is a task as shown in a list or a form.
type task struct {
	Entry                    *entry
	Title, Notes, Date, Time string
	Shown                    string // see [collections.Merge]
	Important, Done, Overdue bool
	changed                  time.Time
}

type taskList struct {
	In         collections.Shown
	Open, Done []task
}

func isDone(e calendar.Event) bool {
	return e.Kind == calendar.KindTask &&
		(e.Status() == "COMPLETED" || e.Cancelled() || e.Get("COMPLETED") != nil)
}

func (p *page) taskOf(entry *entry, e calendar.Event) task {
	priority := e.Text("PRIORITY")
	t := task{Entry: entry, Title: collections.Line(e.Text("SUMMARY")),
		Notes: e.Text("DESCRIPTION"), Done: isDone(e), Important: priority > "0" && priority < "5"}
	if due := e.Time("DUE"); !due.IsZero() {
		at := spanOf(due.In(p.Zone), due.In(p.Zone), due.Date).Start
		t.setDue(at, !due.Date)
		t.Overdue = !t.Done && (at.Before(p.Today) || !due.Date && at.Before(p.Now))
	}
	return t
}

func (t *task) setDue(at time.Time, timed bool) {
	t.Date = at.Format(time.DateOnly)
	if timed {
		t.Time = at.Format(clockLayout)
	}
}

func (p *page) loadTasks() error {
	for _, c := range p.Collections {
		if groupware.Components(c.Collection)[0] != calendar.KindTask || p.Hidden(c.ID) {
			continue
		}
		list := taskList{In: c}
		for o, err := range p.User.Objects(p.Context(), c.ID, groupware.Query{Data: true}) {
			if err != nil {
				return err
			}
			e := groupware.Parsed(o).Main()
			if e.Kind == calendar.KindJournal {
				continue
			}
			entry, err := p.entryOf(c, p.occurrence(o, e))
			if err != nil {
				return err
			}
			t := p.taskOf(entry, e)
			t.Title, t.Notes, t.changed = entry.Title, "", o.Changed
			if t.Done {
				list.Done = append(list.Done, t)
			} else {
				list.Open = append(list.Open, t)
			}
		}
		p.Partial = p.Partial || len(list.Open) > maxEntries
		p.Lists = append(p.Lists, list.sorted())
	}
	return nil
}

func (l taskList) sorted() taskList {
	due := func(t task) string { return cmp.Or(t.Date+t.Time, "never") } // sorts after dates
	slices.SortFunc(l.Open, func(a, b task) int {
		return cmp.Or(cmp.Compare(due(a), due(b)), cmp.Compare(a.Title, b.Title))
	})
	slices.SortFunc(l.Done, func(a, b task) int { return b.changed.Compare(a.changed) })
	l.Open, l.Done = l.Open[:min(len(l.Open), maxEntries)], l.Done[:min(len(l.Done), maxDone)]
	return l
}

func (p *page) showTask() error {
	o, err := p.open(collection.Tasks)
	if err != nil {
		return err
	}
	p.Task = new(p.taskOf(o.Entry, o.event))
	p.Task.merge(*p.Task, "")
	return p.render(nil)
}

// merge adds to a task's form what others have changed since it was shown.
func (t *task) merge(stored task, shown string) *collections.Merge {
	m := collections.NewMerge(shown)
	collections.MergeField(m, "title", stored.Title, &t.Title, collections.Conflict{Label: "calendar.summary", Stored: stored.Title})
	collections.MergeField(m, "notes", stored.Notes, &t.Notes, collections.Conflict{Label: "calendar.notes", Stored: stored.Notes})
	collections.MergeField(m, "date", stored.Date, &t.Date, collections.Conflict{Label: "calendar.task-due", Stored: stored.Date})
	collections.MergeField(m, "time", stored.Time, &t.Time, collections.Conflict{Label: "calendar.task-due", Stored: stored.Time})
	collections.MergeField(m, "important", stored.Important, &t.Important, collections.Conflict{}) // two values cannot conflict
	collections.MergeField(m, "done", stored.Done, &t.Done, collections.Conflict{})
	t.Shown = m.Shown()
	return m
}

// read takes the fields of the task's form.
func (t *task) read(p *page) {
	t.Title, t.Notes = p.Text("title"), p.Text("notes")
	t.Date, t.Time = p.Text("due-date"), p.Text("due-time")
	t.Important, t.Done = p.Text("important") != "", p.Text("done") != ""
}

// readLine takes a title and a due time from a line. A line with other details becomes the title unchanged.
func (t *task) readLine(p *page) {
	line := p.readLine(p.Text("text"), p.Today)
	t.Title = p.Text("text")
	if (line.Dated || line.Timed) && line.Place+line.Repeat == "" && len(line.Guests) == 0 {
		if line.Unclear == nil && line.End.Sub(line.Start) <= day {
			t.Title = cmp.Or(line.Title, t.Title)
		}
		t.setDue(line.Start, line.Timed)
	}
}

func (p *page) changeTask() error {
	o, err := p.open(collection.Tasks)
	if collections.IsMissing(err) {
		return p.offerTaskAsNew()
	}
	if err != nil {
		return err
	}

	p.Task = new(p.taskOf(o.Entry, o.event))
	next, err := p.actOnTask(o, p.Task)
	if err != nil {
		return p.render(err)
	}
	return p.Redirect(next, nil)
}

// actOnTask does what a form asks for, and returns the next page. It leaves in t the form to show after a refusal.
func (p *page) actOnTask(o opened, t *task) (next string, _ error) {
	old, do := *t, p.Text("do")
	if do == "add" {
		t.readLine(p)
	} else if p.Form.Has("title") {
		t.read(p)
	}

	conflict := t.merge(old, p.Text("shown")).Err(p.Visit)
	switch {
	case (do == "delete" || do == "tick") && !p.isAsShown(o.Entry):
		return "", cmp.Or(conflict, collections.ErrChanged) // the next Save overwrites a conflict
	case do == "delete":
		err := p.remove(o.Entry)
		return p.withUndo(p.To(""), o.Entry, scopeAll), err
	case do == "tick":
		t.Done = !t.Done
	case conflict != nil:
		return "", conflict
	}

	if err := t.write(o.object, old, p.handlers.Now().In(p.Zone)); err != nil {
		return "", err
	}
	return p.To(""), p.put(o.Entry, o.object)
}

// offerTaskAsNew shows the form of a deleted task as that of a new one.
func (p *page) offerTaskAsNew() error {
	o, err := p.openNew(collection.Tasks)
	if err != nil {
		return err
	}

	t := &task{Entry: o.Entry}
	switch p.Text("do") {
	case "delete", "tick":
		return p.render(errDeleted)
	case "add":
		t.readLine(p)
	default:
		t.read(p)
	}

	p.Task = t
	return p.render(collections.ErrGone)
}

// write applies the fields that differ from old. now must be in the visitor's zone.
func (t task) write(object *calendar.Calendar, old task, now time.Time) error {
	e, priority := object.Main(), map[bool]string{true: "1"}
	setChanged(e, "SUMMARY", old.Title, t.Title)
	setChanged(e, "DESCRIPTION", old.Notes, t.Notes, "X-ALT-DESC")
	setChanged(e, "PRIORITY", priority[old.Important], priority[t.Important])
	if t.Date != old.Date || t.Time != old.Time {
		if err := t.writeDue(e, now.Location()); err != nil {
			return err
		}
	}
	if t.Done == old.Done {
		return nil
	}
	e.Remove("COMPLETED", "PERCENT-COMPLETE")
	e.Set("STATUS", "NEEDS-ACTION")
	if t.Done && !advance(object) {
		e.Set("STATUS", "COMPLETED")
		e.Set("COMPLETED", calendar.At(now.UTC()).Key())
	}
	return nil
}

func (t task) writeDue(e calendar.Event, zone *time.Location) error {
	if t.Date+t.Time == "" {
		e.Remove("DUE")
		return nil
	}
	at, ok := parseWall(t.Date, cmp.Or(t.Time, "00:00"))
	if !ok {
		return collections.Invalid("calendar.bad-time")
	}
	start := e.Start()
	due, _ := span{at, at, t.Time == ""}.like(start, zone)
	if start.Date != due.Date || start.Wall.After(due.Wall) || start.Key() == e.Time("DUE").Key() {
		start = due
	}
	e.SetTimes(start, due)
	return nil
}

// advance moves a recurring task to its next instance and reports whether there is one.
func advance(object *calendar.Calendar) bool {
	const horizon = 10 // years
	e := object.Main()
	if !e.Repeats() {
		return false
	}
	from := e.Start().In(time.UTC)
	// A partial result is enough.
	coming, _ := object.Instances(from, from.AddDate(horizon, 0, 0), len(object.Events())+2)
	for _, next := range coming {
		if rest := object.CutAt(next.ID, e.Text("UID")); rest != nil {
			*object = *rest
			return true
		}
	}
	return false
}
