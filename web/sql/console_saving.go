package sql

import (
	"context"
	"encoding/json"
	"maps"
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
	fieldReplaces  = "replaces"  // the version of the saved query that the page has shown
	fieldConfirmed = "confirmed" // the digest of the question that the form answers
	fieldShared    = "shared"    // on, or keepShared
	fieldDashboard = "dashboard" // a chart stays one, although another tab is open
	fieldSchedule  = "schedule"  // in JSON, when a removal is undone
	fieldPaused    = "paused"
	keyRemove      = "_remove"
	keySaving      = "_saving" // see openSaving
)

// keepShared is the value of fieldShared that shares only the query which is shared already, and no new one.
const keepShared = "keep"

// scheduler reads and sets the schedules of saved queries.
type scheduler interface {
	Get(ctx context.Context, k schedules.Key) (schedules.Schedule, error)
	Restore(ctx context.Context, in schedules.Schedule, paused bool) error
}

// ScheduleBy lets the console bring back the schedule of a removed query.
func (c *Console) ScheduleBy(s scheduler) { c.scheduler = s }

// offer is a notice with a button that saves a query.
type offer struct {
	Text, Button string
	Action       string
	Fields       url.Values
	Rename       url.Values // the fields of a second form, which saves it under another name; nil for none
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

// Version identifies a saved query as it is now.
func (s savedEntry) Version() string { return digest(s.url(), s.Shared) }

// save keeps a query under a name. It asks before it replaces one that the page has not shown, or that others get.
func (c *Console) save(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	if r.PostFormValue(keySaving) != "" {
		openSaving(w, r)
		return nil
	}

	ctx := r.Context()
	q := parseQuery(r.PathValue("database"), r.URL.Query())
	q.SQL = r.PostFormValue("sql")
	form, saved := r.PostForm, q
	saved.SavedAs = strings.TrimSpace(form.Get("name"))

	existing, err := c.findOwn(ctx, v, q.Database, saved.SavedAs)
	if err != nil {
		return err
	}
	if form.Get(fieldShared) == keepShared && (existing == nil || !existing.Shared) {
		form.Del(fieldShared)
	}

	if saved, err = c.withDialect(ctx, v, saved); err != nil {
		return err
	}

	stored := saved.toStore(v, form, existing)
	question, err := c.askToReplace(ctx, v, existing, stored, form)
	if err != nil {
		return err
	}
	if question != nil {
		question.Action = q.Saving()
		return c.showOffer(w, r, v, q, question, http.StatusOK)
	}

	if err := c.storeQuery(ctx, v, saved, stored, form); err != nil {
		return c.refuseSaving(w, r, v, q, err)
	}

	http.Redirect(w, r, saved.url(), http.StatusSeeOther)
	return nil
}

// openSaving answers Save in a browser without script. That button sends the statement's form, since it may have text
// that has not run. The next page runs that text, and has the form that saves it.
func openSaving(w http.ResponseWriter, r *http.Request) {
	form := r.URL.Query()
	maps.Copy(form, r.PostForm)

	q := parseQuery(r.PathValue("database"), form)
	form = q.form()
	form.Set(keySaving, "open")
	http.Redirect(w, r, query{Database: q.Database}.url()+"?"+form.Encode(), http.StatusSeeOther)
}

// refuseSaving shows a query with the reason why it was not saved, and its form again.
func (c *Console) refuseSaving(w http.ResponseWriter, r *http.Request, v *web.Visit, q query, refusal error) error {
	status := web.StatusOf(refusal)
	if status == http.StatusInternalServerError {
		return refusal
	}

	problem, detail := v.Wrong(refusal)
	return c.showOffer(w, r, v, q, &offer{Text: problem + " " + detail, Action: q.Saving(), Rename: r.PostForm}, status)
}

// toStore returns q as a form saves it. existing is the query that it replaces, or nil.
func (q query) toStore(v *web.Visit, form url.Values, existing *savedEntry) storage.TeamQuery {
	if form.Has(fieldDashboard) && existing != nil && existing.View == "chart" && q.View != "chart" {
		q.View = existing.View
		if q.X == "" { // running the statement under another tab has dropped the chart's options
			q.Chart, q.X, q.By, q.Y = existing.Chart, existing.X, existing.By, existing.Y
		}
	}

	view := q.form()
	for _, key := range []string{keySQL, keyPage, keyWrite, keyFormat, keySaved} {
		view.Del(key)
	}

	stored := storage.TeamQuery{Account: v.Account.ID, SavedQuery: storage.SavedQuery{Name: q.SavedAs, SQL: q.SQL}}
	stored.View = view.Encode()
	stored.Shared = form.Has(fieldShared)
	return stored
}

// askToReplace returns the question to answer before a query replaces an existing one, or nil.
func (c *Console) askToReplace(ctx context.Context, v *web.Visit, existing *savedEntry, next storage.TeamQuery, form url.Values) (*offer, error) {
	if existing == nil {
		return nil, nil
	}

	audience, err := c.audienceOf(ctx, v, existing, next.Shared)
	if err != nil {
		return nil, err
	}

	replacement := savedQuery(existing.Database, next)
	replacement.SavedAs = existing.SavedAs
	isShown := form.Get(fieldReplaces) == existing.Version()
	asked := digest(existing.Version(), strings.Join(audience, " "))
	if isShown && (audience == nil || replacement.url() == existing.url()) || form.Get(fieldConfirmed) == asked {
		return nil, nil
	}

	text := v.T("sql.replace-sure", existing.Name)
	if isShown {
		text = v.T("sql.change-sure", existing.Name)
	}

	rename := url.Values{"sql": {next.SQL}}
	form.Set(fieldConfirmed, asked)
	return &offer{Text: strings.Join(append([]string{text}, audience...), " "), Button: v.T("sql.replace"), Fields: form, Rename: rename}, nil
}

// audienceOf returns sentences that name who would get the replacement of a saved query.
func (c *Console) audienceOf(ctx context.Context, v *web.Visit, s *savedEntry, staysShared bool) (sentences []string, _ error) {
	schedule, err := c.scheduleOf(ctx, v, s)
	if err != nil {
		return nil, err
	}
	if schedule != nil {
		sentences = append(sentences, v.T("sql.mailed-to", strings.Join(schedule.To, ", ")))
	}
	if !s.Shared || !staysShared {
		return sentences, nil
	}

	d, err := c.databaseEntry(ctx, v, s.Database)
	if err != nil {
		return nil, err
	}
	return append(sentences, d.readers(v)), nil
}

// readers returns a sentence about who reads a shared query. Only an owner learns who has access.
func (d databaseEntry) readers(v *web.Visit) string {
	others := []string{d.Owner}
	for _, g := range d.Grants {
		others = append(others, g.Address)
	}

	others = slices.DeleteFunc(others, func(address string) bool { return address == v.Account.Address || address == "" })
	if d.May != "own" || len(others) == 0 {
		return v.T("sql.read-by-all")
	}
	return v.T("sql.read-by", strings.Join(others, ", "))
}

// scheduleOf returns the schedule of one of the visitor's saved queries, or nil.
func (c *Console) scheduleOf(ctx context.Context, v *web.Visit, s *savedEntry) (*schedules.Schedule, error) {
	if c.scheduler == nil {
		return nil, nil
	}

	schedule, err := c.scheduler.Get(ctx, scheduleKey(v, s.query))
	if err != nil && storage.KindOf(err) == storage.KindNotFound {
		return nil, nil
	}
	return &schedule, err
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

// storeQuery stores q, with the schedule that a form asks for.
func (c *Console) storeQuery(ctx context.Context, v *web.Visit, q query, stored storage.TeamQuery, form url.Values) error {
	if err := c.store.SaveTeamQuery(ctx, q.Database, stored); err != nil || !form.Has(fieldSchedule) {
		return err
	}

	var schedule schedules.Schedule
	if err := json.Unmarshal([]byte(form.Get(fieldSchedule)), &schedule); err != nil || c.scheduler == nil {
		return &storage.Error{Op: "restore the schedule", Kind: storage.KindInvalid, Hint: "set it again", Err: err}
	}
	schedule.Key = scheduleKey(v, q)
	schedule.Address = v.Account.Address
	if err := c.scheduler.Restore(ctx, schedule, form.Has(fieldPaused)); err != nil {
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
	if removed == nil { // another window was quicker
		http.Redirect(w, r, q.url(), http.StatusSeeOther)
		return nil
	}

	fields, err := c.undoFields(ctx, v, removed)
	if err != nil {
		return err
	}
	if err := c.store.RemoveSavedQuery(ctx, v.Account.ID, q.Database, removed.Name); err != nil {
		return err
	}

	undo := &offer{Text: v.T("sql.removed", removed.Name), Button: v.T("mail.undo"), Action: removed.Saving(), Fields: fields}
	return c.showOffer(w, r, v, q, undo, http.StatusOK)
}

// undoFields returns the form that saves a query again as it is now.
func (c *Console) undoFields(ctx context.Context, v *web.Visit, s *savedEntry) (url.Values, error) {
	form := url.Values{"name": {s.Name}, "sql": {s.SQL}}
	if s.Shared {
		form.Set(fieldShared, "on")
	}

	schedule, err := c.scheduleOf(ctx, v, s)
	if err != nil || schedule == nil {
		return form, err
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
