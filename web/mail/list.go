package mail

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	service "trivet/internal/mail"
	"trivet/web"
	"trivet/web/mail/label"
	"trivet/web/mail/query"
)

// maxPage is the highest page number of a list.
const maxPage = 100_000

// listing is one page of a folder or of search results.
type listing struct {
	Folder  folder // for a search, its Label is the text of the query
	Search  bool
	Query   query.Query // the part of a search that was understood
	Unclear []string    // notices about the rest
	Partial bool        // there may be more results than Total
	Rows    []row
	Total   int
	Page    int    // from 1
	Path    string // URL path of the first page
}

// requestedPage returns the page number in a request, or 1 if it is not between 1 and last.
func requestedPage(r *http.Request, last int) int {
	page, err := strconv.Atoi(r.URL.Query().Get("page"))
	if err != nil || page < 1 || page > last {
		return 1
	}
	return page
}

func (m *reader) showList(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	p, err := m.newPage(r, v)
	if err != nil {
		return err
	}
	p.Current, p.Pane = parseID(r.PathValue("mailbox")), "list"
	if p.List, err = m.listFolder(r, v, p.Folders.ByID(p.Current)); err != nil {
		return err
	}
	return m.render(w, r, v, p, p.List.Folder.Label, http.StatusOK)
}

// listFolder lists conversations. Drafts are listed singly, because each is edited and scheduled by
// itself. The order is that of filing, so a message whose snooze has ended comes first.
func (m *reader) listFolder(r *http.Request, v *web.Visit, f folder) (*listing, error) {
	ctx, u := r.Context(), m.user(v)
	l := &listing{Folder: f, Page: requestedPage(r, maxPage), Path: f.Path()}
	page, err := u.Query(ctx, service.Query{Mailboxes: []int64{f.ID}, Conversations: !f.Drafts(),
		Order: service.LastFiledFirst, Offset: l.offset(), Limit: PageSize})
	if err != nil {
		return nil, err
	}
	l.Total = page.Total
	if l.Rows, err = readRows(ctx, u, page.Rows, f); err != nil {
		return nil, err
	}
	for i := range l.Rows {
		row := &l.Rows[i]
		row.Path = withPage(permalink(row.newest(), row.contentID()), l.Page)
		if f.Drafts() && f.Owner == "" {
			row.Path = draftPath(row.newest(), "")
		}
	}
	if f.Drafts() {
		return l, cmp.Or(l.addOutbox(ctx, u), l.addAssignees(ctx, u))
	}
	return l, cmp.Or(l.countWholeThreads(ctx, u), l.addSnoozeTimes(ctx, u), l.addAssignees(ctx, u))
}

// countWholeThreads makes the count of each row include the thread's messages in other folders.
func (l *listing) countWholeThreads(ctx context.Context, u *service.User) error {
	refs := make([]service.Ref, len(l.Rows))
	for i := range l.Rows {
		refs[i] = l.Rows[i].newest()
	}
	threads, err := u.Threads(ctx, refs...)
	for i, ref := range refs {
		l.Rows[i].Count = max(l.Rows[i].Count, len(threads[ref]))
	}
	return err
}

// addOutbox marks the drafts that are scheduled or were refused.
func (l *listing) addOutbox(ctx context.Context, u *service.User) error {
	outbox, err := u.Outbox(ctx, l.Folder.ID)
	for i := range l.Rows {
		entry := outbox[l.Rows[i].newest().UID]
		l.Rows[i].Due, l.Rows[i].Refused = entry.Due, entry.Problem != ""
	}
	return err
}

func (l *listing) addSnoozeTimes(ctx context.Context, u *service.User) error {
	if !l.Folder.Snoozed() {
		return nil
	}
	var contents []int64
	for i := range l.Rows {
		contents = append(contents, l.Rows[i].contents...)
	}
	times, err := u.SnoozeTimes(ctx, l.Folder.ID, contents)
	for i := range l.Rows {
		for _, id := range l.Rows[i].contents {
			l.Rows[i].Due = cmp.Or(l.Rows[i].Due, times[id])
		}
	}
	return err
}

// addAssignees shows who has taken each thread of a shared folder.
func (l *listing) addAssignees(ctx context.Context, u *service.User) error {
	shown, rowOf := service.Selection{Mailbox: l.Folder.ID}, map[int64]*row{}
	for i := range l.Rows {
		for _, ref := range l.Rows[i].summarized() {
			shown.UIDs = append(shown.UIDs, ref.UID)
		}
		for _, id := range l.Rows[i].contents {
			rowOf[id] = &l.Rows[i]
		}
	}
	assignments, err := u.Assignments(ctx, shown)
	for _, a := range slices.Backward(assignments) { // the newest message decides
		if row := rowOf[a.Message]; row != nil {
			row.Assignee = cmp.Or(a.Assignee.Name, a.Assignee.Address)
		}
	}
	return err
}

// withRowLabels returns labels together with those of the rows.
func (l *listing) withRowLabels(labels label.Set) label.Set {
	for i := range l.Rows {
		labels = labels.With(l.Rows[i].Labels.String())
	}
	return labels
}

// withPage adds a page number above 1 to a path.
func withPage(path string, page int) string {
	switch {
	case page <= 1:
		return path
	case strings.Contains(path, "?"):
		return path + "&page=" + strconv.Itoa(page)
	}
	return path + "?page=" + strconv.Itoa(page)
}

func (l *listing) offset() int { return (l.Page - 1) * PageSize }

// Pages returns the number of pages, at least 1.
func (l *listing) Pages() int { return max(1, (l.Total+PageSize-1)/PageSize) }

// Back returns the path of this page.
func (l *listing) Back() string { return withPage(l.Path, l.Page) }

// Previous returns the path of the page with newer messages, or "".
func (l *listing) Previous() string {
	if l.Page <= 1 {
		return ""
	}
	return withPage(l.Path, l.Page-1)
}

// Next returns the path of the page with older messages, or "".
func (l *listing) Next() string {
	if l.Page >= l.Pages() {
		return ""
	}
	return withPage(l.Path, l.Page+1)
}

// First returns the number of the first row on the page.
func (l *listing) First() int { return l.offset() + min(1, len(l.Rows)) }

// Last returns the number of the last row on the page.
func (l *listing) Last() int { return l.offset() + len(l.Rows) }

// Every returns the form value that selects the whole list; see [organizer.selectList].
func (l *listing) Every() string {
	if l.Search {
		return "q:" + l.Folder.Label
	}
	return idText(l.Folder.ID)
}
