package sql

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	schedules "trivet/internal/feature/querymail/state"
	"trivet/storage"
	"trivet/web"
)

// Fields of the forms that save and remove queries.
const (
	fieldReplaces = "replaces" // the only saved query that may be overwritten; without the field, any may
	fieldSchedule = "schedule" // in JSON, when a removal is undone
	fieldPaused   = "paused"
	keyRemove     = "_remove"
)

// scheduler reads and sets the schedules of saved queries.
type scheduler interface {
	Get(ctx context.Context, k schedules.Key) (schedules.Schedule, error)
	Set(ctx context.Context, in schedules.Schedule, sql string, paused bool) error
}

// ScheduleBy lets the console bring back the schedule of a removed query.
func (c *Console) ScheduleBy(s scheduler) { c.scheduler = s }

// offer is a notice with a button that saves a query.
type offer struct {
	Text, Button string
	Action       string
	Fields       url.Values
}

// ownQuery returns the visitor's own saved query of that name, or nil.
func ownQuery(all []savedEntry, name string) *savedEntry {
	i := slices.IndexFunc(all, func(s savedEntry) bool { return s.Author == "" && s.Name == name })
	if i < 0 {
		return nil
	}
	return &all[i]
}

// Origin returns the saved query from which the page's statement comes, or nil.
func (p page) Origin() *savedEntry { return ownQuery(p.Saved, p.SavedAs) }

// save keeps a query under a name, or removes one.
func (c *Console) save(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx := r.Context()
	q := parseQuery(r.PathValue("database"), r.URL.Query())
	q.SQL = r.PostFormValue("sql")
	name := strings.TrimSpace(r.PostFormValue("name"))

	existing, err := c.findOwn(ctx, v, q.Database, name)
	if err != nil {
		return err
	}

	switch form := r.PostForm; {
	case form.Get("remove") != "":
		err = c.store.RemoveSavedQuery(ctx, v.Account.ID, q.Database, name)
	case existing != nil && form.Has(fieldReplaces) && form.Get(fieldReplaces) != name:
		form.Set(fieldReplaces, name)
		question := &offer{v.T("sql.replace-sure", name), v.T("sql.replace"), q.Saving(), form}
		return c.showOffer(w, r, v, q, question, http.StatusConflict)
	default:
		q.SavedAs = name
		err = c.storeQuery(ctx, v, q, form)
	}
	if err != nil {
		return err
	}

	http.Redirect(w, r, q.url(), http.StatusSeeOther)
	return nil
}

// findOwn is like [ownQuery], and fails if the visitor may not use the database.
func (c *Console) findOwn(ctx context.Context, v *web.Visit, database, name string) (*savedEntry, error) {
	session, err := c.open(ctx, v, database, storage.ConsistencyLocal)
	if err != nil {
		return nil, err
	}
	session.Close()

	all, err := c.savedQueries(ctx, v, database)
	return ownQuery(all, name), err
}

// storeQuery saves q under the name q.SavedAs, with the sharing and the schedule that a form asks for.
func (c *Console) storeQuery(ctx context.Context, v *web.Visit, q query, form url.Values) error {
	view := q.form()
	for _, key := range []string{keySQL, keyPage, keyWrite, keyFormat, keySaved} {
		view.Del(key)
	}

	stored := storage.TeamQuery{Account: v.Account.ID, SavedQuery: storage.SavedQuery{Name: q.SavedAs, SQL: q.SQL}}
	stored.View = view.Encode()
	stored.Shared = form.Has("shared")
	if err := c.store.SaveTeamQuery(ctx, q.Database, stored); err != nil || !form.Has(fieldSchedule) {
		return err
	}

	var schedule schedules.Schedule
	if err := json.Unmarshal([]byte(form.Get(fieldSchedule)), &schedule); err != nil || c.scheduler == nil {
		return &storage.Error{Op: "restore the schedule", Kind: storage.KindInvalid, Hint: "set it again", Err: err}
	}
	schedule.Key = scheduleKey(v, q)
	schedule.Address = v.Account.Address
	if err := c.scheduler.Set(ctx, schedule, "", form.Has(fieldPaused)); err != nil {
		return err
	}

	c.audit(v, "schedule.set", q.Database, "done")
	return nil
}

func scheduleKey(v *web.Visit, q query) schedules.Key {
	return schedules.Key{Account: v.Account.ID, Database: q.Database, Name: q.SavedAs}
}

// remove deletes a saved query, and shows the same page again with an offer to undo that.
func (c *Console) remove(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx := r.Context()
	q := parseQuery(r.PathValue("database"), r.URL.Query())
	removed, err := c.findOwn(ctx, v, q.Database, r.PostFormValue(keyRemove))
	if err != nil {
		return err
	}
	if removed == nil {
		return errStale
	}

	fields, err := c.undoFields(ctx, v, removed)
	if err != nil {
		return err
	}
	if err := c.store.RemoveSavedQuery(ctx, v.Account.ID, q.Database, removed.Name); err != nil {
		return err
	}

	undo := &offer{v.T("sql.removed", removed.Name), v.T("mail.undo"), removed.Saving(), fields}
	return c.showOffer(w, r, v, q, undo, http.StatusOK)
}

// undoFields returns the form that saves a query again as it is now.
func (c *Console) undoFields(ctx context.Context, v *web.Visit, s *savedEntry) (url.Values, error) {
	form := url.Values{"name": {s.Name}, "sql": {s.SQL}, fieldReplaces: {""}}
	if s.Shared {
		form.Set("shared", "on")
	}
	if c.scheduler == nil {
		return form, nil
	}

	schedule, err := c.scheduler.Get(ctx, scheduleKey(v, s.query))
	if err != nil && storage.KindOf(err) == storage.KindNotFound {
		return form, nil
	}
	if err != nil {
		return nil, err
	}

	if schedule.Due == 0 {
		form.Set(fieldPaused, "on")
	}
	encoded, err := json.Marshal(schedule)
	form.Set(fieldSchedule, string(encoded))
	return form, err
}

// showOffer shows the page of a query below an offer.
func (c *Console) showOffer(w http.ResponseWriter, r *http.Request, v *web.Visit, q query, o *offer, status int) error {
	ctx, cancel := context.WithTimeout(r.Context(), ConsoleTime)
	defer cancel()

	e, err := c.newExecution(ctx, v, q)
	if err != nil {
		return err
	}
	defer e.close()

	p, err := c.prepare(ctx, v, e)
	if err != nil {
		return err
	}
	p.Offer = o
	p.status = status
	return c.showResult(ctx, w, r, v, e, p)
}
