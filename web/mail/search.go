package mail

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/query"
)

const (
	searchPrefix = "q:" // begins the name of a list of search results
	maxQuery     = 500  // bytes
)

// searchFor makes l the list of the conversations that match the text of the search box. An empty
// text finds nothing.
func (m *backend) searchFor(
	ctx context.Context, v *web.Visit, folders folderList, l *listing, text string,
) error {
	text = strings.ToValidUTF8(text[:min(len(text), maxQuery)], "")
	l.Name, l.Path = strings.TrimSuffix(l.Name, l.Kind)+searchPrefix+text, l.Scope.Search(text)
	l.Query = query.Parse(text, v.Zone)
	l.Unclear, l.Hits = l.unclearParts(v, folders), termsOf(l.Query)
	searched := folders.where(func(f folder) bool {
		return l.Query.Searches(func(in string) bool { return l.Scope.names(v, in, f) })
	})
	l.Folder = l.Scope.virtualFolder(text, "search", searched)
	if l.Query.Empty() {
		return nil
	}
	identities, err := m.user(v).Identities(ctx)
	for _, i := range identities.Of(cmp.Or(l.Scope.Account, v.Account.ID)) {
		l.Query.Me = append(l.Query.Me, i.Address)
	}
	l.query.Filter, l.query.Mailboxes = l.Query.Filter(), searched.ids()
	return err
}

// Searched reports whether the list has the results of a search.
func (l *listing) Searched() bool { return strings.HasPrefix(l.Kind, searchPrefix) }

// Label returns the label if the list is that of one label, as the side bar links to it.
func (l *listing) Label() string {
	if q := l.Query; len(q.Clauses) == 1 && len(q.Clauses[0]) == 1 && len(q.In) == 0 {
		if t := q.Clauses[0][0]; t.Field == query.Label && !t.Not {
			return t.Value
		}
	}
	return ""
}

// unclearParts returns a notice for each part of a query that was not understood.
func (l *listing) unclearParts(v *web.Visit, folders folderList) (notices []string) {
	for _, word := range l.Query.Unclear {
		key := "mail.search-operator"
		switch meant := query.Meant(word); {
		case meant != "" && strings.Contains(strings.ToLower(word), "_than:"):
			key = "mail.search-age"
		case meant == query.Before || meant == query.After:
			key = "mail.search-date"
		case meant == query.Larger || meant == query.Smaller:
			key = "mail.problem-size"
		case meant == query.Folder:
			key = "mail.search-in"
		}
		notices = append(notices, v.T(key, word))
	}
	for _, in := range l.Query.Folders() {
		if !slices.ContainsFunc(folders, func(f folder) bool { return l.Scope.names(v, in.Value, f) }) {
			notices = append(notices, v.T("mail.search-mailbox", in.Value))
		}
	}
	return notices
}

// searchSource returns the webmail's part of the command palette.
func (m *backend) searchSource() web.SearchSource {
	commands := []web.NavItem{{Path: "/mail/compose", Label: "mail.compose", First: true},
		{Path: "/mail/starred", Label: "mail.starred"}, {Path: "/mail/all", Label: "mail.all-mail"},
		{Path: "/mail/settings", Label: "mail.settings"}}
	return web.SearchSource{Label: "mail.title", Icon: "unread", Order: 2, Commands: commands,
		Find: m.findMail, Action: web.NavItem{Path: "/mail/search?q=", Label: "search.in-mail"}}
}

// findMail returns the folders with a name, and the first conversations that the search box finds.
func (m *backend) findMail(
	ctx context.Context, v *web.Visit, text string, limit int,
) (hits []web.SearchHit, _ error) {
	folders, err := m.folders(ctx, v)
	if err != nil {
		return nil, err
	}
	for _, f := range folders.where(func(f folder) bool { return strings.EqualFold(v.T(f.Label), text) }) {
		hits = append(hits, web.SearchHit{Title: v.T(f.Label), Detail: f.Owner, Path: f.Path()})
	}
	l, err := m.newListing(ctx, v, folders, searchPrefix+text)
	if err != nil {
		return hits, err
	}
	l.query.Limit = limit
	page, err := m.user(v).Query(ctx, l.query)
	if err != nil {
		return hits, err
	}
	err = l.readRows(ctx, v, m.user(v), folders, page)
	for _, r := range l.Rows {
		hits = append(hits, web.SearchHit{Title: cmp.Or(r.Subject, v.T("mail.no-subject")),
			Detail: r.Who + " · " + v.When(r.Date, m.now()), Path: r.Path})
	}
	if err == nil && l.Unclear != nil {
		err = &storage.Error{Op: "search mail", Kind: storage.KindInvalid, Hint: l.Unclear[0]}
	}
	return hits, err
}
