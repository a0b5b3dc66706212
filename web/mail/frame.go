package mail

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/label"
)

// frame is what every page of the webmail shows, and one of the things beside it.
type frame struct {
	Boxes   []box
	Shared  []box  // of other accounts, by owner
	Current int64  // mailbox
	Pane    string // list or item: which one a small window shows
	Query   string // of the search
	State   string // of all mailboxes: another one when something changed
	Did     *did   // what was done last; nil: nothing
	Problem string // why it was not

	Labels  label.Set
	Compact bool              // the density of lists
	Away    *storage.Vacation // nil: no automatic reply is being sent
	now     time.Time         // in the visitor's zone

	Basic     bool // the store is no FullStore
	Groupware bool // calendars and contacts have their own rooms

	Preview  *preview
	List     *listing
	Thread   *conversation
	Compose  *composing
	Contacts *addressBook
	Settings *settings
	Source   *source
}

// box is a mailbox as the side bar shows it.
type box struct {
	ID       int64
	Name     string // as it is called, in full
	Label    string // a key of the catalogue, or the last level of its name
	Sign     string
	Use      storage.SpecialUse
	Depth    int
	Unseen   uint32
	Messages uint32
	Inbox    bool
	Owner    string // of a shared one: an address
	account  int64
	rights   storage.Rights // the visitor's
	modseq   uint64
	uidNext  uint32
}

// Path is where the mailbox is.
func (b box) Path() string { return boxPath(b.ID) }

// Indent is the level of a mailbox of one's own, for the style sheet.
func (b box) Indent() int { return min(b.Depth, 4) }

// Own reports whether it is none of those that every account has.
func (b box) Own() bool { return !b.Inbox && b.Use == storage.UseNone }

// Count is what the side bar says: what is unread, or of drafts and the outbox how many there are.
func (b box) Count() uint32 {
	switch b.Use {
	case storage.UseDrafts:
		return b.Messages
	case storage.UseSent, storage.UseTrash, storage.UseArchive:
		return 0
	}
	return b.Unseen
}

// Snoozed reports whether messages wait in it for their time.
func (b box) Snoozed() bool { return b.Name == snoozedName }

// MayWrite reports whether the visitor may star and label messages in it.
func (b box) MayWrite() bool { return b.rights.Has(mayWrite) }

// MayRemove reports whether the visitor may move messages out of it.
func (b box) MayRemove() bool { return b.rights.Has(mayRemove) }

// Incoming reports whether it is for wanted mail to the visitor.
func (b box) Incoming() bool {
	return b.Owner == "" && (b.Use == storage.UseNone || b.Use == storage.UseArchive)
}

// Total is how many messages it has.
func (b box) Total() int { return int(b.Messages) }

func boxPath(id int64) string { return "/mail/b/" + strconv.FormatInt(id, 10) }

// uses are the mailboxes that every account has, in the order in which they are shown.
var uses = [...]struct {
	use         storage.SpecialUse
	label, sign string
}{
	{storage.UseDrafts, "mail.drafts", "draft"}, {storage.UseSent, "mail.sent", "send"}, {storage.UseArchive, "mail.archive", "archive"},
	{storage.UseJunk, "mail.junk", "junk"}, {storage.UseTrash, "mail.trash", "trash"},
}

func boxOf(b storage.Mailbox) (box, int) {
	out := box{ID: b.ID, Name: b.Name, Use: b.SpecialUse, Unseen: b.Unseen, Messages: b.Messages, Inbox: b.Name == storage.Inbox, Sign: "folder", modseq: b.HighestModSeq, uidNext: b.UIDNext}
	out.account, out.rights = b.AccountID, storage.RightsAll
	if out.Inbox {
		out.Label, out.Sign = "mail.inbox", "inbox"
		return out, 0
	}
	for i, u := range uses {
		if b.SpecialUse == u.use {
			out.Label, out.Sign = u.label, u.sign
			return out, i + 1
		}
	}
	out.Use = storage.UseNone
	if out.Snoozed() {
		out.Label, out.Sign = "mail.snoozed", "clock"
		return out, 0
	}
	out.Depth = strings.Count(b.Name, storage.Delimiter)
	out.Label = b.Name[strings.LastIndex(b.Name, storage.Delimiter)+1:]
	return out, len(uses) + 1
}

// boxes are the mailboxes of an account: INBOX, those for a use, then those of its own by name.
func (m *backend) boxes(ctx context.Context, account int64) ([]box, error) {
	list, err := m.store.Mailboxes(ctx, account)
	return ordered(list), err
}

// sharedBoxes are the mailboxes of others that an account may read.
func (m *backend) sharedBoxes(ctx context.Context, a storage.Account) ([]box, error) {
	shared, err := m.store.SharedMailboxes(ctx, a.ID, a.Address)
	var list []storage.Mailbox
	byID := map[int64]storage.Shared{}
	for _, s := range shared {
		if s.Rights.Has(mayRead) {
			list, byID[s.ID] = append(list, s.Mailbox), s
		}
	}
	boxes := ordered(list)
	for i, b := range boxes {
		boxes[i].Owner, boxes[i].rights = byID[b.ID].Owner, byID[b.ID].Rights
	}
	slices.SortStableFunc(boxes, func(a, b box) int { return strings.Compare(a.Owner, b.Owner) })
	return boxes, err
}

func ordered(list []storage.Mailbox) []box {
	type placed struct {
		box
		place int
	}
	all := make([]placed, len(list))
	for i, b := range list {
		all[i].box, all[i].place = boxOf(b)
	}
	slices.SortStableFunc(all, func(a, b placed) int {
		return cmp.Or(cmp.Compare(a.place, b.place), strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)))
	})
	out := make([]box, len(all))
	for i, p := range all {
		out[i] = p.box
	}
	return out
}

// Box is the mailbox with an id, or one without.
func (f *frame) Box(id int64) box {
	for _, b := range f.Boxes {
		if b.ID == id {
			return b
		}
	}
	return box{}
}

// All are the visitor's mailboxes, then those that others share.
func (f *frame) All() []box { return slices.Concat(f.Boxes, f.Shared) }

// around is the frame of the account that a mailbox belongs to, as far as the visitor sees that.
func (f *frame) around(mailbox int64) *frame {
	i := slices.IndexFunc(f.Shared, func(b box) bool { return b.ID == mailbox })
	if i < 0 {
		return f
	}
	return &frame{Boxes: slices.DeleteFunc(slices.Clone(f.Shared), func(b box) bool {
		return b.account != f.Shared[i].account
	})}
}

// menus is what the toolbar for some messages offers.
type menus struct {
	*frame
	In       box       // where they are
	Labelled label.Set // what can be taken off
	Open     bool      // they are a thread that is open, and have all of those labels
}

// ListMenus is the toolbar of the list.
func (f *frame) ListMenus() menus {
	return menus{frame: f, In: f.List.Box, Labelled: (&frame{List: f.List}).Offered()}
}

// ThreadMenus is the toolbar of the open thread.
func (f *frame) ThreadMenus() menus { return menus{f, f.Thread.Box, f.Thread.Labels, true} }

// Targets are the folders that the messages can be moved to.
func (m menus) Targets() []box {
	return slices.DeleteFunc(slices.Clone(m.around(m.In.ID).Boxes), func(b box) bool {
		return b.ID == m.In.ID || b.Snoozed() || !b.rights.Has(storage.RightInsert)
	})
}

// With is the first mailbox for a use.
func (f *frame) With(use storage.SpecialUse) box {
	for _, b := range f.Boxes {
		if b.Use == use {
			return b
		}
	}
	return box{}
}

// Inbox is the one that every account has.
func (f *frame) Inbox() box {
	for _, b := range f.Boxes {
		if b.Inbox {
			return b
		}
	}
	return box{}
}

// newFrame reads what is common to all pages.
func (m *backend) newFrame(r *http.Request, v *web.Visit) (*frame, error) {
	f := &frame{Pane: "item", Did: readDid(r), now: m.now().In(v.Zone)}
	_, f.Basic = m.store.(basicStore)
	f.Groupware = m.calendars != nil
	prefs, err := m.store.Preferences(r.Context(), v.Account.ID)
	if err != nil {
		return nil, err
	}
	f.Labels, f.Compact = label.Parse(prefs[prefLabels]), prefs[prefDensity] != ""
	away, err := m.store.Vacation(r.Context(), v.Account.ID)
	if err != nil {
		return nil, err
	}
	if away.Active(f.now) {
		f.Away = &away
	}
	return f, m.readBoxes(r.Context(), v, f)
}

// readBoxes brings the mailboxes of a frame up to date.
func (m *backend) readBoxes(ctx context.Context, v *web.Visit, f *frame) (err error) {
	if f.Boxes, err = m.boxes(ctx, v.Account.ID); err != nil {
		return err
	}
	f.Shared, err = m.sharedBoxes(ctx, v.Account)
	f.State = stateOf(f.All())
	return err
}

// stateOf tells the states of mailboxes apart: their modification sequences only grow, and so do ids.
func stateOf(boxes []box) string {
	sum := uint64(0)
	for _, b := range boxes {
		sum += b.modseq + uint64(b.ID)
	}
	return strconv.FormatUint(sum, 10)
}

func (m *backend) render(w http.ResponseWriter, r *http.Request, v *web.Visit, f *frame, title string, status int) error {
	if unread := f.Inbox().Unseen; unread > 0 {
		title = fmt.Sprintf("(%d) %s", unread, v.T(title))
	}
	return m.shell.Render(w, r, v, web.View{Title: title, Page: m.page, Data: f, Status: status, App: true,
		Styles: []string{"mail.css"}, Modules: []string{"mail.js"}})
}
