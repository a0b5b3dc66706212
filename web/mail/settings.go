package mail

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/sidebar"
	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
)

// settings is the data of the settings page.
type settings struct {
	Tab        string
	Parts      []string
	Done       bool
	Identities []identity
	Rules      *rulesPage
	Templates  []string
	Shares     []share
	Vacation   storage.Vacation
	From       string // dates in the format of the form
	Until      string
	Days       int // between two automatic replies to a sender
	Moving     *Moving
	Notes      []string  // about exports
	Elsewhere  Elsewhere // the remote account as typed, without the password
	Login      remoteLogin
	Largest    int64 // the size limit of an imported file, in bytes
}

// OwnSignatures reports whether an address besides the first has its own signature or name.
func (s *settings) OwnSignatures() bool {
	return slices.ContainsFunc(s.Identities[1:], func(i identity) bool {
		return i.Signature != "" || i.Name != ""
	})
}

// Key is a keyboard shortcut.
type Key struct {
	Keys []string
	Text string
}

// Keys returns the shortcuts that shortcuts.js handles.
func (*pageData) Keys() []Key {
	key := func(text string, keys ...string) Key { return Key{keys, text} }
	return []Key{
		key("mail.key-next", "j", "k"), key("mail.key-open", "Enter", "o"),
		key("mail.key-choose", "x"), key("mail.compose", "c"), key("mail.reply", "r"),
		key("mail.reply-all", "a"), key("mail.forward", "f"), key("mail.do-archive", "e"),
		key("mail.do-trash", "#"), key("mail.do-junk", "!"), key("mail.do-flag", "s"),
		key("mail.do-unread", "u"), key("mail.do-read", "I"),
		key("mail.do-move", "v"), key("mail.do-label", "l"),
		key("mail.do-snooze", "b"), key("mail.undo", "z"), key("mail.search", "/"),
		key("mail.inbox", "g", "i"), key("mail.starred", "g", "s"), key("mail.sent", "g", "t"),
		key("mail.drafts", "g", "d"), key("mail.all-mail", "g", "a"),
		key("mail.expand-all", ";"), key("mail.key-back", "Esc"), key("mail.tab-keys", "?"),
		key("search.title", "Ctrl+K"),
	}
}

// tabs lists the pages of settings, each with its parts. A part's own address shows the page with that part first.
var tabs = []struct {
	heading sidebar.Heading
	parts   []string
}{
	{sidebar.Mail, []string{firstTab, "templates"}}, {sidebar.Mail, []string{"reading", "keys"}},
	{sidebar.Incoming, []string{"filters"}}, {sidebar.Incoming, []string{"vacation"}},
	{sidebar.Folders, []string{"folders", "labels", "sharing"}}, {sidebar.Import, []string{transferTab}},
}

// addSettings lists the webmail's pages among the user's settings.
func (m *backend) addSettings() {
	for _, tab := range tabs {
		whole := ""
		for _, part := range tab.parts {
			path := strings.TrimSuffix("/mail/settings/"+part, "/"+firstTab)
			m.shell.AddSettings(tab.heading, sidebar.Link{Path: path, Label: "mail.tab-" + part, First: true, PartOf: whole})
			whole = cmp.Or(whole, path)
		}
	}
}

// partsWith returns a part, and then the others of its page.
func partsWith(part string) []string {
	parts := []string{part}
	for _, tab := range tabs {
		for _, other := range tab.parts {
			if slices.Contains(tab.parts, part) && other != part {
				parts = append(parts, other)
			}
		}
	}
	return parts
}

// firstTab is shown at /mail/settings.
const firstTab = "writing"

func (m *settingsPages) settings(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	return m.showSettings(w, r, v, nil, http.StatusOK)
}

func (m *settingsPages) showSettings(
	w http.ResponseWriter, r *http.Request, v *web.Visit, refusal error, status int,
) error {
	return m.renderSettings(w, r, v, refusal, nil, status)
}

// renderSettings renders the request's tab. importErr is the error that kept an import from
// starting, or nil.
func (m *settingsPages) renderSettings(
	w http.ResponseWriter, r *http.Request, v *web.Visit, refusal, importErr error, status int,
) error {
	p, err := m.newPage(r, v)
	if err != nil {
		return err
	}
	s := &settings{Tab: cmp.Or(r.PathValue("tab"), firstTab), Done: r.URL.Query().Get("done") == "1"}
	s.Parts = partsWith(s.Tab)
	for _, part := range s.Parts {
		if err := m.readPart(r, v, p, s, part, importErr); err != nil {
			return err
		}
	}
	p.Settings = s
	if refusal != nil {
		p.Problem, _ = v.Wrong(refusal)
	}
	return m.shell.Render(w, r, v, web.View{Title: "mail.tab-" + s.Tab, Page: m.page, Data: p, Status: status,
		Refusal: refusal, Styles: []string{"mail.css"}, Modules: []string{"save.js", "notify.js"}})
}

// readPart fills the fields of s that a part shows.
func (m *settingsPages) readPart(r *http.Request, v *web.Visit, p *pageData, s *settings, part string, importErr error) (err error) {
	ctx := r.Context()
	switch part {
	case "writing":
		var all service.Identities
		all, err = m.user(v).Identities(ctx)
		s.Identities = identityViews(all)
	case "filters":
		s.Rules, err = m.rulesPage(r, v)
	case "templates":
		s.Templates, err = m.store.SnippetNames(ctx, v.Account.ID, snippetTemplate)
	case "sharing":
		s.Shares, err = m.shares(ctx, v, p.Folders)
	case "vacation":
		const day = 24 * time.Hour
		s.Vacation, err = m.store.Vacation(ctx, v.Account.ID)
		s.From, s.Until = dayOf(s.Vacation.From, v.Zone), dayOf(s.Vacation.Until, v.Zone)
		s.Days = int(cmp.Or(s.Vacation.Every/day, storage.DefaultVacationEvery/day))
	case transferTab:
		s.Moving, s.Largest = m.mover.Import(v.Account.ID), m.maxMbox
		s.Notes = m.mover.ExportNotes(v.Account.ID)
		s.Elsewhere = Elsewhere{Server: r.PostFormValue("server"), User: r.PostFormValue("user"),
			Into: r.PostFormValue("into"), Pin: r.PostFormValue("pin")}
		s.Login, err = m.remoteLogin(ctx, importErr)
	case "reading", "folders", "labels", "keys":
	default:
		return web.ErrNotFound
	}
	return err
}

func dayOf(t time.Time, zone *time.Location) string {
	if t.IsZero() {
		return ""
	}
	return t.In(zone).Format(time.DateOnly)
}

// change handles the forms of the settings.
func (m *settingsPages) change(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	cleanup, err := parseUpload(r)
	if err != nil {
		return err
	}
	defer cleanup()
	if r.PostForm.Has("row") { // the editor of a rule grows or shrinks; nothing is saved
		return m.settings(w, r, v)
	}
	tab := r.PathValue("tab")
	change, known := map[string]func(*http.Request, *web.Visit) error{
		"writing": m.changeIdentities, "reading": m.changeReading, "templates": m.removeTemplate,
		"filters": m.changeRules, "vacation": m.changeVacation, "folders": m.changeFolders,
		"labels": m.changeLabels, "sharing": m.changeSharing,
	}[tab]
	if !known {
		return web.ErrNotFound
	}
	err = translate(change(r, v))
	switch storage.KindOf(err) {
	case storage.KindInvalid, storage.KindExists, storage.KindNotFound, storage.KindHasChildren,
		storage.KindTooLarge:
		return m.showSettings(w, r, v, err, http.StatusUnprocessableEntity)
	}
	if err != nil {
		return err
	}
	return redirect(w, r, localBack(cmp.Or(r.PostFormValue("back"), "/mail/settings/"+tab+"?done=1")))
}

// prefDensity is set for compact lists.
const prefDensity = "mail.density"

func (m *settingsPages) changeReading(r *http.Request, v *web.Visit) error {
	switch {
	case r.PostForm.Has("allow"), r.PostForm.Has("block"):
		return m.changeImageSenders(r, v)
	case r.PostForm.Has("images"):
		return m.store.SetPreference(r.Context(), v.Account.ID, prefImages, r.PostFormValue("images"))
	}
	return m.store.SetPreference(r.Context(), v.Account.ID, prefDensity, r.PostFormValue("density"))
}

func (m *settingsPages) changeVacation(r *http.Request, v *web.Visit) error {
	n := storage.Vacation{Address: v.Account.Address}
	if r.PostFormValue("do") == "off" {
		return m.store.SetVacation(r.Context(), n)
	}
	before, err := m.store.Vacation(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}
	n.From, n.Until, n.Every = before.From, before.Until, before.Every // the form has only whole days
	n.Subject = oneLine(r.PostFormValue("subject"))
	n.Text = strings.ReplaceAll(r.PostFormValue("text"), "\r\n", "\n")
	for name, into := range map[string]*time.Time{"from": &n.From, "until": &n.Until} {
		if text := r.PostFormValue(name); text == "" {
			*into = time.Time{}
		} else if text != dayOf(*into, v.Zone) {
			day, err := time.ParseInLocation(time.DateOnly, text, v.Zone)
			if err != nil {
				return web.Refusal(storage.KindInvalid, "admin.form-day", text)
			}
			*into = day
		}
	}
	days, err := strconv.Atoi(r.PostFormValue("days"))
	const maxDays = 365
	if err != nil || days < 1 || days > maxDays || strings.TrimSpace(n.Text) == "" {
		return web.Refusal(storage.KindInvalid, "mail.problem-vacation")
	}
	if every := time.Duration(days) * 24 * time.Hour; every != n.Every.Truncate(24*time.Hour) {
		n.Every = every
	}
	return m.store.SetVacation(r.Context(), n)
}

// changeFolders creates, renames or deletes a folder.
func (m *settingsPages) changeFolders(r *http.Request, v *web.Visit) (err error) {
	ctx, u, name := r.Context(), m.user(v), strings.TrimSpace(r.PostFormValue("name"))
	switch verb, id, _ := strings.Cut(r.PostFormValue("do"), ":"); verb {
	case "create":
		_, err = u.CreateMailbox(ctx, name)
	case "create-in":
		err = u.CreateSharedMailbox(ctx, parseID(id), name)
	case "rename":
		err = u.RenameMailbox(ctx, parseID(id), name)
	case "delete":
		err = u.DeleteMailbox(ctx, parseID(id))
	default:
		return &storage.Error{Op: "change a folder", Kind: storage.KindInvalid}
	}
	switch {
	case errors.Is(err, service.ErrNoMailbox): // shown above the form, not as a missing page
		return &storage.Error{Op: "change a folder", Kind: storage.KindNotFound}
	case errors.Is(err, service.ErrSpecialMailbox), errors.Is(err, service.ErrNotEmpty):
		return err
	}
	return explainInvalid(err, "mail.problem-folder")
}
