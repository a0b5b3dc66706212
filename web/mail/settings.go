package mail

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/richtext"
)

// settings is what the page of settings shows.
type settings struct {
	Tab        string
	Tabs       []string
	Done       bool
	Identities []identity
	Rules      *rulesPage
	Templates  []string
	Shares     []*share
	Vacation   storage.Vacation
	From       string // days, as the form has them
	Until      string
	Days       int // between two answers to a sender
	Moving     *Moving
	Notes      []string  // of downloads
	Elsewhere  Elsewhere // as it was typed, without the password
	Largest    int64     // octets of a file that is brought in
}

// OwnSignatures reports whether an address has another signature than the first.
func (s *settings) OwnSignatures() bool {
	return slices.ContainsFunc(s.Identities[1:], func(i identity) bool {
		return i.Signature != "" || i.Name != ""
	})
}

// Key is a shortcut.
type Key struct {
	Keys []string
	Text string
}

// Keys are the shortcuts that mail.js knows.
func (*frame) Keys() []Key {
	return []Key{{[]string{"j", "k"}, "mail.key-next"}, {[]string{"Enter", "o"}, "mail.key-open"}, {[]string{"x"}, "mail.key-choose"}, {[]string{"c"}, "mail.compose"},
		{[]string{"r"}, "mail.reply"}, {[]string{"a"}, "mail.reply-all"}, {[]string{"f"}, "mail.forward"}, {[]string{"e"}, "mail.do-archive"}, {[]string{"#"}, "mail.do-trash"},
		{[]string{"!"}, "mail.do-junk"}, {[]string{"s"}, "mail.do-flag"}, {[]string{"u"}, "mail.do-unread"}, {[]string{"v"}, "mail.do-move"},
		{[]string{"l"}, "mail.do-label"}, {[]string{"b"}, "mail.do-snooze"},
		{[]string{"z"}, "mail.undo"},
		{[]string{"/"}, "mail.search"}, {[]string{"g", "i"}, "mail.inbox"}, {[]string{"Esc"}, "mail.key-back"}, {[]string{"?"}, "mail.tab-keys"}}
}

// settingsTabs are the pages of settings, in order.
var settingsTabs = []string{
	"writing", "reading", "templates", "filters", "vacation", "folders", "labels", "sharing",
	movingTab, "keys",
}

func (m *settingsPages) settings(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	return m.showSettings(w, r, v, "", http.StatusOK)
}

func (m *settingsPages) showSettings(w http.ResponseWriter, r *http.Request, v *web.Visit, problem string, status int) error {
	f, err := m.newFrame(r, v)
	if err != nil {
		return err
	}
	s := &settings{Tab: r.PathValue("tab"), Tabs: settingsTabs, Done: r.URL.Query().Get("done") == "1"}
	if s.Tab == "" {
		s.Tab = settingsTabs[0]
	}
	if f.Basic {
		s.Tabs = slices.DeleteFunc(slices.Clone(s.Tabs), func(tab string) bool {
			return tab == "templates" || tab == "sharing"
		})
	}
	switch s.Tab {
	case "writing":
		s.Identities, err = m.senders(r.Context(), v.Account)
	case "filters":
		s.Rules, err = m.rulesPage(r, v)
	case "templates":
		s.Templates, err = m.store.SnippetNames(r.Context(), v.Account.ID, snippetTemplate)
	case "sharing":
		s.Shares, err = m.shares(r.Context(), v, f)
	case "vacation":
		if s.Vacation, err = m.store.Vacation(r.Context(), v.Account.ID); err == nil {
			s.From, s.Until, s.Days = dayOf(s.Vacation.From, v.Zone), dayOf(s.Vacation.Until, v.Zone), int(s.Vacation.Every/(24*time.Hour))
			if s.Days == 0 {
				s.Days = int(storage.DefaultVacationEvery / (24 * time.Hour))
			}
		}
	case movingTab:
		s.Moving, s.Largest = m.mover.Import(v.Account.ID), m.maxMbox
		if mover, ok := m.mover.(notingMover); ok {
			s.Notes = mover.ExportNotes(v.Account.ID)
		}
		s.Elsewhere = Elsewhere{Server: r.PostFormValue("server"), User: r.PostFormValue("user"), Into: r.PostFormValue("into")}
	case "reading", "folders", "labels", "keys":
	default:
		return web.ErrNotFound
	}
	if err != nil {
		return err
	}
	f.Settings, f.Problem = s, problem
	return m.render(w, r, v, f, "mail.settings", status)
}

func dayOf(t time.Time, zone *time.Location) string {
	if t.IsZero() {
		return ""
	}
	return t.In(zone).Format(time.DateOnly)
}

// change answers the forms of the settings.
func (m *settingsPages) change(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	done, err := parseUpload(r)
	if err != nil {
		return err
	}
	defer done()
	if r.PostForm.Has("row") { // the editor of a rule grows or shrinks; nothing is saved
		return m.settings(w, r, v)
	}
	tab := r.PathValue("tab")
	change, known := map[string]func(*http.Request, *web.Visit) error{
		"writing": m.changeWriting, "reading": m.changeReading, "templates": m.removeTemplate,
		"filters": m.changeRules, "vacation": m.changeVacation, "folders": m.changeFolders,
		"labels": m.changeLabels, "sharing": m.changeSharing,
	}[tab]
	if !known {
		return web.ErrNotFound
	}
	err = change(r, v)
	switch storage.KindOf(err) {
	case storage.KindInvalid, storage.KindExists, storage.KindNotFound, storage.KindHasChildren, storage.KindTooLarge:
		if err != nil {
			problem, _ := v.Wrong(err)
			return m.showSettings(w, r, v, problem, http.StatusUnprocessableEntity)
		}
	}
	if err != nil {
		return err
	}
	back := cmp.Or(r.PostFormValue("back"), "/mail/settings/"+tab+"?done=1")
	http.Redirect(w, r, localBack(back), http.StatusSeeOther)
	return nil
}

// worded is an error of storage with a text that says what a form wants, where what was typed is wrong.
func worded(err error, key string) error {
	if err != nil && storage.KindOf(err) == storage.KindInvalid && err != errUnsupported {
		return web.Refusal(storage.KindInvalid, key)
	}
	return err
}

// changeWriting keeps names, signatures and logos, each beside the address that it is for.
func (m *settingsPages) changeWriting(r *http.Request, v *web.Visit) error {
	own, err := m.senders(r.Context(), v.Account)
	if err != nil {
		return err
	}
	var changes []func() error // made when all of the form is valid
	for at, address := range r.PostForm["address"] {
		n := slices.IndexFunc(own, func(i identity) bool { return i.Address == address })
		if n < 0 {
			return web.Refusal(storage.KindNotFound, "mail.problem-not-yours", address)
		}
		next, err := postedIdentity(r, own[n], at)
		if err != nil {
			return err
		}
		changes = append(changes, func() error {
			return m.keepIdentity(r.Context(), v.Account, own[n], next)
		})
	}
	for _, change := range changes {
		if err := change(); err != nil {
			return err
		}
	}
	return nil
}

// maxLogo is the size of a signature's picture, in bytes: every message carries it.
const maxLogo = 100_000

// postedIdentity is an identity with what the form says at its place.
func postedIdentity(r *http.Request, i identity, at int) (identity, error) {
	if texts := r.PostForm["signature"]; at < len(texts) {
		i.Signature = strings.TrimRight(strings.ReplaceAll(texts[at], "\r\n", "\n"), "\n ")
	}
	if names := r.PostForm["name"]; at < len(names) {
		i.Name = oneLine(names[at])
	}
	switch {
	case len(i.Signature) > maxSignature:
		return i, web.Refusal(storage.KindTooLarge, "mail.problem-signature")
	case !storage.ValidDisplayName(i.Name):
		return i, web.Refusal(storage.KindTooLarge, "mail.problem-long")
	case slices.Contains(r.PostForm["nologo"], i.Address):
		i.Logo = ""
	}
	files := uploaded(r, "logo"+strconv.Itoa(at))
	if len(files) == 0 {
		return i, nil
	}
	content, err := files[0].open()
	if err != nil {
		return i, err
	}
	defer content.Close()
	data, err := io.ReadAll(content)
	p, ok := richtext.NewPicture(data)
	if err != nil || !ok || len(data) > maxLogo {
		return i, cmp.Or(err, web.Refusal(storage.KindInvalid, "mail.problem-logo"))
	}
	i.Logo, i.OwnLogo = "<div>"+p.HTML("")+"</div>", true
	return i, nil
}

func (m *settingsPages) keepIdentity(
	ctx context.Context, a storage.Account, old, i identity,
) (err error) {
	key := i.preference(a.Address)
	if i.Logo != old.Logo || i.OwnLogo != old.OwnLogo {
		logo := storage.Snippet{Account: a.ID, Kind: snippetLogo, Name: key, HTML: i.Logo}
		err = m.store.SetSnippet(ctx, logo)
	}
	switch {
	case err != nil || i.Name == old.Name:
	case i.Address == a.Address:
		err = m.store.SetAccountName(ctx, a.Address, i.Name)
	default:
		err = m.store.SetPreference(ctx, a.ID, prefName+i.Address, i.Name)
	}
	if err == nil && i.Signature != old.Signature {
		err = m.store.SetPreference(ctx, a.ID, key, i.Signature)
	}
	return err
}

// prefDensity is set for compact lists.
const prefDensity = "mail.density"

func (m *settingsPages) changeReading(r *http.Request, v *web.Visit) error {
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
	n.From, n.Until, n.Every = before.From, before.Until, before.Every // finer than the form
	n.Subject, n.Text = oneLine(r.PostFormValue("subject")), strings.ReplaceAll(r.PostFormValue("text"), "\r\n", "\n")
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
	const most = 365
	if err != nil || days < 1 || days > most || strings.TrimSpace(n.Text) == "" {
		return web.Refusal(storage.KindInvalid, "mail.problem-vacation")
	}
	if every := time.Duration(days) * 24 * time.Hour; every != n.Every.Truncate(24*time.Hour) {
		n.Every = every
	}
	return m.store.SetVacation(r.Context(), n)
}

// changeFolders makes, renames or deletes a mailbox of one's own.
func (m *settingsPages) changeFolders(r *http.Request, v *web.Visit) error {
	name := strings.TrimSpace(r.PostFormValue("name"))
	verb, number, _ := strings.Cut(r.PostFormValue("do"), ":")
	if verb == "create" {
		_, err := m.newFolder(r.Context(), v.Account.ID, name)
		return err
	}
	boxes, err := m.boxes(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}
	id, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		id = 0
	}
	b := (&frame{Boxes: boxes}).Box(id)
	switch {
	case b.ID == 0 || !b.Own():
		return &storage.Error{Op: "change a folder", Kind: storage.KindInvalid}
	case verb == "rename":
		return worded(m.store.RenameMailbox(r.Context(), v.Account.ID, b.Name, name), "mail.problem-folder")
	case verb == "delete" && b.Messages > 0:
		return web.Refusal(storage.KindInvalid, "mail.folder-not-empty")
	case verb == "delete":
		return m.store.DeleteMailbox(r.Context(), v.Account.ID, b.Name)
	}
	return &storage.Error{Op: "change a folder", Kind: storage.KindInvalid}
}
