package mail

import (
	"net/http"
	"net/url"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/query"
)

const (
	minCounted = 200 // results that a search counts at least; later pages count further
	maxQuery   = 500 // bytes
)

func (m *reader) showSearch(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	p, err := m.newPage(r, v)
	if err != nil {
		return err
	}
	p.Pane, p.Query = "list", r.URL.Query().Get("q")
	if p.List, err = m.listResults(r, v, p.Folders); err != nil {
		return err
	}
	return m.render(w, r, v, p, "mail.search", http.StatusOK)
}

// listResults lists the messages that match the query in a request, newest first.
func (m *reader) listResults(r *http.Request, v *web.Visit, folders folderList) (*listing, error) {
	text := r.URL.Query().Get("q")
	text = strings.ToValidUTF8(text[:min(len(text), maxQuery)], "")
	parameter := "?q=" + url.QueryEscape(text)
	l := &listing{Search: true, Page: requestedPage(r, MaxSelected/PageSize-1),
		Path: "/mail/search" + parameter, Query: query.Parse(text, v.Zone)}
	l.Folder.Label, l.Unclear = text, unclearParts(v, folders, l.Query)
	l.Folder.Rights = storage.RightsAll // offers every action; the service checks each
	q := searchQuery(v, folders, text)
	q.Offset, q.Limit, q.CountUpTo = l.offset(), PageSize, max(minCounted, (l.Page+1)*PageSize)
	page, err := m.user(v).Query(r.Context(), q)
	if err != nil {
		return nil, err
	}
	l.Total, l.Partial = page.Total, page.Partial
	l.Rows, err = readRows(r.Context(), m.user(v), page.Rows, folder{})
	for i := range l.Rows {
		row := &l.Rows[i]
		row.Where = folders.ByID(row.newest().Mailbox)
		path := "/mail/search/" + refPath(row.newest()) + parameter
		row.Path = withPage(path+"&m="+idText(row.contentID()), l.Page)
	}
	return l, err
}

// searchQuery converts the text of the search box. An empty text finds nothing.
func searchQuery(v *web.Visit, folders folderList, text string) (q service.Query) {
	parsed := query.Parse(text, v.Zone)
	if parsed.Empty() {
		return q
	}
	q.Filter = parsed.Filter()
	for _, f := range searchedFolders(v, folders, parsed.In) {
		if f.Messages > 0 {
			q.Mailboxes = append(q.Mailboxes, f.ID)
		}
	}
	return q
}

// searchedFolders returns the folders that the value of the operator "in:" names.
func searchedFolders(v *web.Visit, folders folderList, in string) folderList {
	is := func(name string) bool { return strings.EqualFold(name, in) }
	return folders.where(func(f folder) bool {
		switch {
		case f.Owner != "":
			return is("shared") || is(f.Owner)
		case in == "":
			return !f.Junk() && !f.Trash()
		}
		return is("all") || is("anywhere") || is(f.Name) || is(v.T(f.Label)) ||
			is(strings.TrimPrefix(string(f.Use()), `\`)) || f.Junk() && is("spam")
	})
}

// unclearParts returns a notice for each part of a query that was not understood.
func unclearParts(v *web.Visit, folders folderList, q query.Query) (notices []string) {
	for _, word := range q.Unclear {
		key := "mail.search-operator"
		switch query.Meant(word) {
		case query.Before, query.After:
			key = "mail.search-date"
		case query.Larger, query.Smaller:
			key = "mail.problem-size"
		}
		notices = append(notices, v.T(key, word))
	}
	if len(searchedFolders(v, folders, q.In)) == 0 {
		notices = append(notices, v.T("mail.search-mailbox", q.In))
	}
	return notices
}
