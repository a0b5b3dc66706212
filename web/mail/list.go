package mail

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	service "trivet/internal/mail"
	"trivet/internal/mail/filter"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/label"
	"trivet/web/mail/query"
)

const (
	maxPage     = 100_000 // the highest page number of a list
	nearbyPages = 10      // pages on either side in which a conversation's row is looked for
)

// The names of the lists that span folders.
const (
	listStarred = "starred"
	listAll     = "all"
)

// listing is one page of conversations.
type listing struct {
	replies map[string]*service.Message // the visitor's drafts, by the Message-ID that they answer

	// Name names the list in forms: its Kind, after its Scope if that is a shared mailbox.
	Name    string
	Kind    string // the id of a folder, listStarred, listAll, or searchPrefix and a query
	Scope   scope
	Folder  folder // its ID is 0 if the list spans folders
	Path    string // URL of the first page
	Order   listOrder
	Query   query.Query // the part of a search that was understood
	Unclear []string    // notices about the rest
	Hits    hitTerms

	Page    int // from 1
	Rows    []row
	Total   int
	Partial bool   // there may be more results than Total
	Horizon string // see [horizon]

	query service.Query
}

// newListing returns the list with a name, without its rows.
func (m *backend) newListing(
	ctx context.Context, v *web.Visit, folders folderList, name string,
) (*listing, error) {
	within, kind, err := folders.cutScope(name)
	if err != nil {
		return nil, err
	}

	l := &listing{Name: name, Kind: kind, Scope: within, Path: within.Path("/mail/" + kind),
		query: service.Query{Conversations: true}}
	wanted := folders.where(func(f folder) bool { return within.names(v, "", f) })
	switch text, isSearch := strings.CutPrefix(kind, searchPrefix); {
	case isSearch:
		return l, m.searchFor(ctx, v, folders, l, text)
	case kind == listStarred:
		l.Folder = within.virtualFolder("mail.starred", "star", wanted)
		l.query.Mailboxes, l.query.Filter = wanted.ids(), filter.Flag(storage.FlagFlagged)
	case kind == listAll:
		l.Folder = within.virtualFolder("mail.all-mail", "all-mail", wanted)
		l.query.Mailboxes = slices.DeleteFunc(wanted, folder.Drafts).ids()
	default:
		if l.Folder = folders.ByID(parseID(kind)); l.Folder.ID == 0 {
			return nil, web.ErrNotFound
		}
		l.Scope = l.Folder.scope()
		// Drafts are listed singly, because each is edited and scheduled by itself.
		l.Path, l.query = l.Folder.Path(), service.Query{Mailboxes: []int64{l.Folder.ID},
			Conversations: !l.Folder.Drafts(), RaiseReturned: l.Folder.Inbox()}
	}
	return l, nil
}

// requestedList returns the name of the list that a request's URL is in.
func requestedList(r *http.Request) string {
	within := ""
	if account := parseID(r.URL.Query().Get("of")); account != 0 {
		within = scopePrefix + idText(account) + " "
	}

	switch kind, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/mail/"), "/"); kind {
	case "search":
		return within + searchPrefix + r.URL.Query().Get("q")
	case listStarred, listAll:
		return within + kind
	}
	return idText(parseID(r.PathValue("mailbox")))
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
	p, err := m.pageWithList(r, v, service.Ref{})
	if err != nil {
		return err
	}
	p.Pane = "list"
	title := p.List.Folder.Label
	if p.List.Searched() {
		title = "mail.search"
	}
	return m.render(w, r, v, p, title, http.StatusOK)
}

// pageWithList returns a page with the list that a request names. It prefers the page of the list
// that has the message open, which may be zero.
func (m *reader) pageWithList(r *http.Request, v *web.Visit, open service.Ref) (*pageData, error) {
	ctx, u := r.Context(), m.user(v)
	p, err := m.newPage(r, v)
	if err != nil {
		return nil, err
	}
	l, err := m.newListing(ctx, v, p.Folders, requestedList(r))
	if err != nil {
		return nil, err
	}
	p.List, p.Current = l, l.Folder.ID
	if l.Searched() {
		p.Query = l.Folder.Label
	}
	l.Page, l.Order = requestedPage(r, maxPage), l.chosenOrder(p.orders)
	page, err := l.find(ctx, u, open)
	if err != nil {
		return nil, err
	}
	l.Total, l.Partial = page.Total, page.Partial
	l.Horizon = l.horizonName(p.Folders)
	if err := l.readRows(ctx, v, u, p.Folders, page); err != nil {
		return nil, err
	}
	return p, cmp.Or(l.addExcerpts(ctx, u), l.addOutbox(ctx, u), l.addSnoozeTimes(ctx, u),
		l.addAssignees(ctx, u), l.addScheduledReplies(ctx, u))
}

// find runs the query for the list's page. It turns to the last page if the list has become too
// short, and to a nearby page if the open message is there.
func (l *listing) find(ctx context.Context, u *service.User, open service.Ref) (service.Page, error) {
	pages := func(first, n int) (service.Page, error) {
		q := l.query
		q.Order, q.Offset, q.Limit = l.Order.order, (first-1)*PageSize, n*PageSize
		q.CountUpTo = max(MaxSelected, q.Offset+q.Limit+PageSize)
		return u.Query(ctx, q)
	}
	hasOpen := func(row []service.Ref) bool { return slices.Contains(row, open) }
	page, err := pages(l.Page, 1)
	if err != nil {
		return page, err
	}
	better := min(l.Page, pageCount(page.Total))
	if open.UID != 0 && l.query.Filter == nil && !slices.ContainsFunc(page.Rows, hasOpen) {
		first := max(1, better-nearbyPages)
		nearby, err := pages(first, better+nearbyPages-first+1)
		if err != nil {
			return page, err
		}
		if i := slices.IndexFunc(nearby.Rows, hasOpen); i >= 0 {
			better = first + i/PageSize
		}
	}
	if better == l.Page {
		return page, nil
	}
	l.Page = better
	return pages(l.Page, 1)
}

// pathOf returns the URL that shows a message beside this page of the list.
func (l *listing) pathOf(ref service.Ref, content int64) string {
	if l.Folder.ID != 0 {
		return withPage(permalink(ref, content), l.Page)
	}
	path, search, _ := strings.Cut(l.Path, "?")
	path = strings.TrimSuffix(path+"/"+refPath(ref)+"?"+search, "?")
	return withPage(withParameters(path, url.Values{"m": {idText(content)}}), l.Page)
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
	if page <= 1 {
		return path
	}
	return withParameters(path, url.Values{"page": {strconv.Itoa(page)}})
}

func pageCount(rows int) int { return max(1, (rows+PageSize-1)/PageSize) }

func (l *listing) offset() int { return (l.Page - 1) * PageSize }

// Pages returns the number of pages, at least 1.
func (l *listing) Pages() int { return pageCount(l.Total) }

// Back returns the path of this page.
func (l *listing) Back() string { return withPage(l.Path, l.Page) }

// Previous returns the path of the previous page, or "".
func (l *listing) Previous() string {
	if l.Page <= 1 {
		return ""
	}
	return withPage(l.Path, l.Page-1)
}

// Next returns the path of the next page, or "".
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
