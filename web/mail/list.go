package mail

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
	"trivet/web/mail/label"
	"trivet/web/mail/query"
	"trivet/web/mail/threading"
)

// listing is a page of a mailbox, or of what was found.
type listing struct {
	Box     box
	Search  bool
	Query   query.Query // what of a search was understood
	Unclear []string    // what of a search was not understood
	Partial bool        // not all that there is was looked at
	Rows    []row
	Total   int
	Page    int    // from 1
	Pages   int    // at least 1
	Path    string // of the first page
	Back    string // of this page
	Open    uint32 // UID of the message that is shown beside it
}

// row is a thread.
type row struct {
	Mailbox    int64
	UID        uint32 // of its newest message
	Selection  string // names its messages in forms
	Path       string
	Who        string
	Subject    string
	Preview    string
	Date       time.Time
	Count      int
	Unseen     bool
	Flagged    bool
	Answered   bool
	Draft      bool
	Attachment bool
	Where      box // of what was found
	Open       bool
	Labels     label.Set
	Assignee   string    // who has taken it, in a shared mailbox
	Due        time.Time // when it is sent, or returns to the inbox
	Refused    bool      // a draft that could not be sent
	ids        []int64   // of its messages' contents, the newest first
}

// ID is that of its newest message's content.
func (r *row) ID() int64 { return cmp.Or(r.ids...) }

// Tagged reports whether anything stands in front of its subject.
func (r *row) Tagged() bool {
	return len(r.Labels) > 0 || r.Assignee != "" || !r.Due.IsZero() || r.Refused || r.Where.ID != 0
}

// Name is what a screen reader says of the row's link.
func (r row) Name() string { return strings.TrimSpace(r.Who + ": " + r.Subject) }

// maxThreadOfList is how many messages of a thread a list looks at, the newest.
const maxThreadOfList = 50

// maxPage bounds how far a list is turned.
const maxPage = 100_000

// listed makes a page of a mailbox.
func (m *reader) listed(
	r *http.Request, f *frame, b storage.Mailbox, open uint32,
) (*listing, error) {
	page, err := strconv.Atoi(r.URL.Query().Get("page"))
	if err != nil || page < 1 || page > maxPage {
		page = 1
	}
	view, err := m.store.Select(r.Context(), b.ID)
	if err != nil {
		return nil, err
	}
	shown := f.around(b.ID).Box(b.ID)
	l := &listing{Box: shown, Page: page, Path: boxPath(b.ID), Open: open}
	var groups [][]uint32
	if l.Drafts() { // each is edited and scheduled by itself
		l.Total = len(view.UIDs)
		for i := l.Total - 1 - (page-1)*PageSize; i >= 0 && len(groups) < PageSize; i-- {
			groups = append(groups, view.UIDs[i:i+1])
		}
	} else if err := m.threads.With(r.Context(), view, func(k *threading.Mailbox) {
		groups, l.Total = k.Page(view.UIDs, (page-1)*PageSize, PageSize)
	}); err != nil {
		return nil, err
	}
	l.Pages = max(1, (l.Total+PageSize-1)/PageSize)
	l.Back = l.pagePath(page)
	l.Rows, err = m.rows(r.Context(), b.ID, groups, shown.Use == storage.UseSent || shown.Use == storage.UseDrafts)
	for i := range l.Rows {
		row := &l.Rows[i]
		row.Open = open != 0 && slices.Contains(groups[i], open)
		row.Path = l.pathOf(row)
	}
	return l, cmp.Or(err, m.addTimes(r.Context(), l), m.addAssignees(r.Context(), l))
}

// byContent finds the rows by the ids of their messages' contents.
func (l *listing) byContent() map[int64]*row {
	rows := map[int64]*row{}
	for i := range l.Rows {
		for _, id := range l.Rows[i].ids {
			rows[id] = &l.Rows[i]
		}
	}
	return rows
}

// addTimes says when snoozed messages return, and what has become of drafts in the outbox.
func (m *reader) addTimes(ctx context.Context, l *listing) error {
	switch {
	case l.Box.Snoozed():
		rows := l.byContent()
		all, err := m.store.Snoozes(ctx, l.Box.ID, slices.Collect(maps.Keys(rows)))
		for _, z := range all {
			for _, id := range z.Messages {
				rows[id].Due = z.Due
			}
		}
		return err
	case l.Drafts():
		all, err := m.store.Outbox(ctx, l.Box.account)
		for _, o := range all {
			for i := range l.Rows {
				if r := &l.Rows[i]; r.Mailbox == o.Mailbox && r.UID == o.UID {
					r.Due, r.Refused = o.Due, o.Problem != ""
				}
			}
		}
		return err
	}
	return nil
}

// pathOf is where a row leads: to its message, or to what is being written.
func (l *listing) pathOf(r *row) string {
	if l.Drafts() && l.Box.Owner == "" {
		return "/mail/compose?draft=" + messageName(r.Mailbox, r.UID)
	}
	path := permalink(r.Mailbox, r.UID, r.ID())
	if l.Page > 1 {
		path += "&page=" + strconv.Itoa(l.Page)
	}
	return path
}

func (l *listing) pagePath(page int) string {
	if page <= 1 {
		return l.Path
	}
	separator := "?"
	if strings.Contains(l.Path, "?") {
		separator = "&"
	}
	return l.Path + separator + "page=" + strconv.Itoa(page)
}

// Previous and Next are the pages beside this one; empty: there is none.
func (l *listing) Previous() string {
	if l.Page <= 1 {
		return ""
	}
	return l.pagePath(l.Page - 1)
}

// Next is the page with older messages.
func (l *listing) Next() string {
	if l.Page >= l.Pages {
		return ""
	}
	return l.pagePath(l.Page + 1)
}

// First and Last number the rows of the page.
func (l *listing) First() int { return (l.Page-1)*PageSize + min(1, len(l.Rows)) }

// Last is the number of the last row.
func (l *listing) Last() int { return (l.Page-1)*PageSize + len(l.Rows) }

// Every names all messages of the list in a form.
func (l *listing) Every() string {
	if l.Search {
		return "q:" + l.Box.Label
	}
	return strconv.FormatInt(l.Box.ID, 10)
}

// Junk, Trash, Drafts and Archive report what kind of mailbox is shown.
func (l *listing) Junk() bool { return l.Box.Use == storage.UseJunk }

// Trash reports whether the trash is shown.
func (l *listing) Trash() bool { return l.Box.Use == storage.UseTrash }

// Drafts reports whether drafts are shown.
func (l *listing) Drafts() bool { return l.Box.Use == storage.UseDrafts }

// Archive reports whether the archive is shown.
func (l *listing) Archive() bool { return l.Box.Use == storage.UseArchive }

// rowFields are what a row is made of.
const rowFields = storage.FieldEnvelope | storage.FieldPreview | storage.FieldStructure

// rows reads what a list shows of threads, each with its UIDs descending. toOthers: who they are for, not from.
func (m *reader) rows(ctx context.Context, mailbox int64, groups [][]uint32, toOthers bool) ([]row, error) {
	var wanted []uint32
	for _, g := range groups {
		wanted = append(wanted, g[:min(len(g), maxThreadOfList)]...)
	}
	slices.Sort(wanted)
	items := make(map[uint32]*storage.Item, len(wanted))
	if err := m.each(ctx, mailbox, wanted, rowFields, func(it *storage.Item) error {
		items[it.UID] = it
		return nil
	}); err != nil {
		return nil, err
	}
	rows := make([]row, 0, len(groups))
	for _, g := range groups {
		r := row{Mailbox: mailbox, Count: len(g), UID: g[0], Selection: selection{mailbox, g}.String()}
		r.fill(g, items, toOthers)
		rows = append(rows, r)
	}
	return rows, nil
}

// fill puts a thread into its row.
func (r *row) fill(uids []uint32, items map[uint32]*storage.Item, toOthers bool) {
	var names []string
	for _, uid := range uids {
		it := items[uid]
		if it == nil {
			continue
		}
		r.ids, r.Labels = append(r.ids, it.MessageID), r.Labels.With(it.Keywords)
		r.Unseen = r.Unseen || it.Flags&storage.FlagSeen == 0
		r.Flagged = r.Flagged || it.Flags&storage.FlagFlagged != 0
		e, err := message.ReadEnvelope(it.Envelope, it.Structure)
		if err != nil {
			continue
		}
		who := e.From
		if toOthers {
			who = append(append(slices.Clone(e.To), e.Cc...), e.Bcc...)
		}
		for _, name := range peopleOf(who) {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
		if r.Date.IsZero() {
			r.Date, r.Preview = it.InternalDate, it.Preview
			r.Subject = shownHeader(e.Subject, maxSubject)
			r.Answered, r.Draft = it.Flags&storage.FlagAnswered != 0, it.Flags&storage.FlagDraft != 0
		}
		r.Attachment = r.Attachment || hasAttachment(it.Structure)
	}
	const most = 3
	if len(names) > most {
		names = append(names[:most:most], "…")
	}
	if len(names) > 1 {
		for i, n := range names {
			names[i] = shortName(n)
		}
	}
	r.Who = strings.Join(names, ", ")
}

// peopleOf are addresses as people know them.
func peopleOf(list []message.Address) []string {
	var names []string
	for _, a := range list {
		if a.Kind != message.Mailbox {
			continue
		}
		names = append(names, personOf(a))
	}
	return names
}

// personOf is the name of an address, or the address.
func personOf(a message.Address) string {
	if name := shownHeader(a.Name, maxName); name != "" {
		return name
	}
	return a.Addr()
}

// shortName is the first of somebody's names, where there are several people.
func shortName(name string) string {
	if strings.Contains(name, "@") {
		return name
	}
	first, _, _ := strings.Cut(name, " ")
	return strings.TrimSuffix(first, ",")
}

// hasAttachment reports whether a message has a file.
func hasAttachment(structure []byte) bool {
	root, err := message.ParseStructure(structure)
	return err == nil && root.HasFile()
}

// list shows a mailbox.
func (m *reader) list(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	b, err := m.mailbox(r, v)
	if err != nil {
		return err
	}
	f, err := m.newFrame(r, v)
	if err != nil {
		return err
	}
	f.Current, f.Pane = b.ID, "list"
	if f.List, err = m.listed(r, f, b, 0); err != nil {
		return err
	}
	return m.render(w, r, v, f, f.List.Box.Label, http.StatusOK)
}
