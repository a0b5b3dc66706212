package mail

import (
	"context"
	"fmt"
	"hash/fnv"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"trivet/internal/mail/acl"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/label"
)

// pageData is the data for the templates: the parts that every page has, and the content of this
// one.
type pageData struct {
	Folders folderList
	Current int64         // the highlighted folder
	Pane    string        // "list" or "item": the pane that a small window shows
	Query   string        // in the search box
	Result  *actionResult // result of the last action, or nil
	Problem string        // why the last action failed

	Labels  label.Set
	Compact bool // the density of lists
	Images  imagePolicy
	Away    *storage.Vacation // nil unless an automatic reply is active
	now     time.Time         // in the visitor's zone
	orders  url.Values        // see prefOrder

	Groupware   bool    // calendars and contacts have their own pages
	Unconfirmed []int64 // the challenged messages that wait for the account
	work        string  // see [service.User.WorkState]

	Preview    *preview
	List       *listing
	Thread     *conversation
	Compose    *composeForm
	Contacts   *addressBook
	Settings   *settings
	Source     *source
	Waiting    *scheduledPage
	Challenged *challengedPage
}

// newPage reads the parts that every page has, with the result of the last action.
func (m *backend) newPage(r *http.Request, v *web.Visit) (*pageData, error) {
	p, err := m.commonParts(r.Context(), v)
	if err != nil {
		return nil, err
	}

	p.Result = parseActionResult(r)
	m.nameBlocked(r.Context(), v, p.Result, p.Folders)
	return p, nil
}

func (m *backend) commonParts(ctx context.Context, v *web.Visit) (*pageData, error) {
	p := &pageData{Pane: "item", now: m.now().In(v.Zone), Groupware: m.calendars != nil}
	prefs, err := m.store.Preferences(ctx, v.Account.ID)
	if err != nil {
		return nil, err
	}
	p.Labels, p.Compact = label.Parse(prefs[prefLabels]), prefs[prefDensity] != ""
	p.Images = imagePolicyOf(prefs)
	p.orders, _ = url.ParseQuery(prefs[prefOrder]) // a list without a valid entry has the default
	away, err := m.store.Vacation(ctx, v.Account.ID)
	if err != nil {
		return nil, err
	}
	if away.Active(p.now) {
		p.Away = &away
	}
	p.Folders, err = m.folders(ctx, v)
	if err != nil {
		return nil, err
	}

	if p.Unconfirmed, err = m.unconfirmed(ctx, v, prefs); err != nil {
		return nil, err
	}
	if p.work, err = m.user(v).WorkState(ctx, p.Folders.accounts()); err != nil {
		return nil, err
	}
	return p, nil
}

// State returns a value that differs after any change of mail, folders, labels or work, so that an open page
// knows when to reload.
func (p *pageData) State() string {
	digest := fnv.New64a()
	fmt.Fprintln(digest, p.Labels, p.Unconfirmed, p.work, p.Away != nil)
	for _, f := range p.Folders {
		fmt.Fprintln(digest, f.ID, f.HighestModSeq, f.Name, f.Rights)
	}
	return strconv.FormatUint(digest.Sum64(), 10)
}

func (m *backend) render(
	w http.ResponseWriter, r *http.Request, v *web.Visit, p *pageData, title string, status int,
) error {
	if unread := p.Folders.inbox().Unseen; unread > 0 {
		title = fmt.Sprintf("(%d) %s", unread, v.T(title))
	}
	return m.shell.Render(w, r, v, web.View{Title: title, Page: m.page, Data: p, Status: status,
		App: true, Styles: []string{"mail.css", "compose.css"}, Modules: modules})
}

// modules are the scripts of every page. Each is named, so that browsers load them in parallel.
var modules = []string{
	"mail.js", "changes.js", "multiselect.js", "navigation.js", "organize.js", "picker.js",
	"shortcuts.js",
}

// menus is the data for the toolbar above a list or a conversation.
type menus struct {
	*pageData
	In       folder    // the folder that holds the messages
	Labelled label.Set // the labels that can be removed
	Open     bool      // the messages are an open conversation, which has all of Labelled
}

// ListMenus returns the toolbar of the list.
func (p *pageData) ListMenus() menus {
	return menus{pageData: p, In: p.List.Folder, Labelled: p.List.withRowLabels(nil)}
}

// ThreadMenus returns the toolbar of the open conversation.
func (p *pageData) ThreadMenus() menus {
	in := p.List.Folder
	if p.Thread.Folder.Owner != "" {
		in = p.Thread.Folder
	}
	return menus{p, in, p.Thread.Labels, true}
}

// ResultText returns the sentence that reports the last action.
func (p *pageData) ResultText(v *web.Visit) string { return p.Result.text(v, p.Folders) }

// Offered returns the account's labels and those on the page, which other clients may have set.
func (m menus) Offered() label.Set { return m.List.withRowLabels(m.Labels) }

// Targets returns the folders that the messages can be moved to, the likeliest first.
func (m menus) Targets() folderList {
	all := m.Folders.where(func(f folder) bool {
		return f.Owner == m.In.Owner && f.ID != m.In.ID && !f.Snoozed() &&
			f.Rights.Has(acl.Add)
	})
	return slices.Concat(all.where(folder.Custom),
		all.where(func(f folder) bool { return !f.Custom() && !f.outgoing() }), all.where(folder.outgoing))
}
