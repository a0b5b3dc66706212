package mail

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	"trivet/internal/base/sidebar"
	service "trivet/internal/mail"
	"trivet/rule"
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
	Template   *mailTemplate // the one that is being read, or nil
	Vacation   vacationForm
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
		err = m.readTemplates(r, v, s)
	case "sharing":
		s.Shares, err = m.shares(ctx, v, p.Folders)
	case "vacation":
		s.Vacation, err = m.vacationForm(ctx, v)
	case transferTab:
		s.Moving, s.Largest = m.mover.Import(v.Account.ID), m.maxMbox
		s.Notes = m.mover.ExportNotes(v.Account.ID)
		s.Elsewhere = Elsewhere{Again: r.PostFormValue("again") != "", Server: r.PostFormValue("server"), User: r.PostFormValue("user"),
			Into: r.PostFormValue("into"), Pin: r.PostFormValue("pin")}
		s.Login, err = m.remoteLogin(ctx, importErr)
	case "reading", "folders", "labels", "keys":
	default:
		return web.ErrNotFound
	}
	return err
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
	case storage.KindNoQuorum, storage.KindUnavailable, storage.KindUnknown, storage.KindDiskFull:
		return m.showSettings(w, r, v, err, web.StatusOf(err))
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
		err = m.deleteFolder(r, v, parseID(id))
	default:
		return &storage.Error{Op: "change a folder", Kind: storage.KindInvalid}
	}
	switch {
	case errors.Is(err, service.ErrNoMailbox): // shown above the form, not as a missing page
		return web.Refusal(storage.KindNotFound, "mail.folder-gone")
	case storage.KindOf(err) == storage.KindExists:
		return web.Refusal(storage.KindExists, "mail.folder-exists", name)
	case errors.Is(err, service.ErrSpecialMailbox), errors.Is(err, service.ErrNotEmpty):
		return err
	}
	return explainInvalid(err, "mail.problem-folder")
}

// deleteFolder deletes an empty folder. It asks first if one of its owner's rules moves mail there.
func (m *settingsPages) deleteFolder(r *http.Request, v *web.Visit, id int64) error {
	folders, err := m.folders(r.Context(), v)
	if err != nil {
		return err
	}
	f := folders.ByID(id)
	rules, err := m.store.Rules(r.Context(), f.AccountID)
	if err != nil {
		return err
	}

	fillsIt := func(one rule.Rule) bool { return one.Action(rule.FileInto).Mailbox == id }
	if f.Messages == 0 && slices.ContainsFunc(rules, fillsIt) {
		q := web.Question{Text: v.T("mail.folder-in-rule", f.Name), Button: "mail.do-delete", Back: r.URL.Path}
		if err := web.Ask(r, q); err != nil {
			return err
		}
	}
	return m.user(v).DeleteMailbox(r.Context(), id)
}
