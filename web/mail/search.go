package mail

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/query"
)

// Limits of a search.
const (
	maxFound    = 200             // messages, the newest; later pages find more
	searchPiece = 70              // messages that are read at a time
	searchTime  = 8 * time.Second // then what was found so far is shown
	maxQuery    = 500             // octets
)

// search shows what was found.
func (m *reader) search(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	f, err := m.newFrame(r, v)
	if err != nil {
		return err
	}
	f.Pane = "list"
	if f.List, err = m.found(r, v, f); err != nil {
		return err
	}
	f.Query = r.URL.Query().Get("q")
	return m.render(w, r, v, f, "mail.search", http.StatusOK)
}

// hit is a message that was found.
type hit struct {
	where *box
	uid   uint32
	date  int64 // Unix seconds
}

// found makes the list of what fits a query.
func (m *reader) found(r *http.Request, v *web.Visit, f *frame) (*listing, error) {
	text := r.URL.Query().Get("q")
	text = strings.ToValidUTF8(text[:min(len(text), maxQuery)], "")
	l := &listing{Search: true, Page: 1, Path: "/mail/search?q=" + url.QueryEscape(text)}
	if page, err := strconv.Atoi(r.URL.Query().Get("page")); err == nil && page > 1 && page < MaxSelected/PageSize {
		l.Page = page
	}
	l.Box.rights = storage.RightsAll // each action checks those of what was found
	l.Box.Label, l.Back = text, l.pagePath(l.Page)
	hits, partial, err := m.hits(r.Context(), v, f, text, max(maxFound, (l.Page+1)*PageSize))
	if err != nil {
		return nil, err
	}
	l.Partial, l.Query = partial, query.Parse(text, v.Zone)
	l.Unclear = explain(v, f, l.Query)
	l.Total = len(hits)
	l.Pages = max(1, (l.Total+PageSize-1)/PageSize)
	shown := hits[min(len(hits), (l.Page-1)*PageSize):min(len(hits), l.Page*PageSize)]
	return l, m.rowsOf(r.Context(), l, shown, text)
}

// hits finds the newest messages that fit a query, at most n; partial: there may be more.
func (m *reader) hits(ctx context.Context, v *web.Visit, f *frame, text string, n int) (hits []hit, partial bool, err error) {
	q := query.Parse(text, v.Zone)
	if q.Empty() {
		return nil, false, nil
	}
	limited, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	left, err := m.candidates(limited, searched(v, f, q.In), q)
	for len(left) > 0 && len(hits) <= n && err == nil {
		piece := left[:min(len(left), searchPiece)]
		left = left[len(piece):]
		piece, err = m.matching(limited, q, piece)
		hits = append(hits, piece...)
	}
	if err != nil && limited.Err() == nil {
		return nil, false, err
	}
	return hits[:min(len(hits), n)], err != nil || len(hits) > n, nil
}

// rowsOf makes rows of hits, which are of several mailboxes.
func (m *reader) rowsOf(ctx context.Context, l *listing, hits []hit, text string) error {
	byBox := map[int64][][]uint32{}
	for _, h := range hits {
		byBox[h.where.ID] = append(byBox[h.where.ID], []uint32{h.uid})
	}
	made := map[selectionKey]row{}
	for id, groups := range byBox {
		rows, err := m.rows(ctx, id, groups, false)
		if err != nil {
			return err
		}
		for _, r := range rows {
			made[selectionKey{id, r.UID}] = r
		}
	}
	for _, h := range hits {
		r := made[selectionKey{h.where.ID, h.uid}]
		r.Where = *h.where
		r.Path = "/mail/search/" + idText(h.where.ID) + "/" + idText(int64(h.uid)) + "?q=" + url.QueryEscape(text)
		r.Path += "&m=" + idText(r.ID())
		if l.Page > 1 {
			r.Path += "&page=" + strconv.Itoa(l.Page)
		}
		l.Rows = append(l.Rows, r)
	}
	return nil
}

type selectionKey struct {
	mailbox int64
	uid     uint32
}

// explain says what of a query was not understood.
func explain(v *web.Visit, f *frame, q query.Query) (texts []string) {
	for _, word := range q.Unclear {
		key := "mail.search-operator"
		switch query.Meant(word) {
		case query.Before, query.After:
			key = "mail.search-date"
		case query.Larger, query.Smaller:
			key = "mail.problem-size"
		}
		texts = append(texts, v.T(key, word))
	}
	if len(searched(v, f, q.In)) == 0 {
		texts = append(texts, v.T("mail.search-mailbox", q.In))
	}
	return texts
}

// searched are the mailboxes that in: names.
func searched(v *web.Visit, f *frame, in string) (out []box) {
	is := func(name string) bool { return strings.EqualFold(name, in) }
	for _, b := range f.All() {
		var named bool
		switch {
		case b.Owner != "":
			named = is("shared") || is(b.Owner)
		case in == "":
			named = b.Use != storage.UseJunk && b.Use != storage.UseTrash
		default:
			named = is("all") || is("anywhere") || is(b.Name) || is(v.T(b.Label)) ||
				is(strings.TrimPrefix(string(b.Use), `\`)) || b.Use == storage.UseJunk && is("spam")
		}
		if named {
			out = append(out, b)
		}
	}
	return out
}

// candidates are the messages that cannot be ruled out without being read, the newest first.
func (m *reader) candidates(ctx context.Context, boxes []box, q query.Query) ([]hit, error) {
	var all []hit
	index := q.Index()
	for _, b := range boxes {
		if b.Messages == 0 {
			continue
		}
		view, err := m.store.Select(ctx, b.ID) // from now on its flags are in memory
		if err != nil {
			return nil, err
		}
		narrowed := query.Narrowed{}
		for clause, asked := range index {
			if uids, ok, err := m.store.Narrow(ctx, b.ID, asked); err != nil {
				return nil, err
			} else if ok {
				narrowed[clause] = uids
			}
		}
		uids := q.Candidates(view.UIDs, narrowed)
		all = slices.Grow(all, len(uids))
		err = m.each(ctx, b.ID, uids, 0, func(it *storage.Item) error {
			if q.Glance(it, narrowed) {
				all = append(all, hit{&b, it.UID, it.InternalDate.Unix()})
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(all, func(a, b hit) int {
		return cmp.Or(cmp.Compare(b.date, a.date), cmp.Compare(a.where.ID, b.where.ID),
			cmp.Compare(b.uid, a.uid))
	})
	return all, nil
}

// matching reads candidates, and keeps those that match.
func (m *reader) matching(ctx context.Context, q query.Query, hits []hit) ([]hit, error) {
	matches := map[selectionKey]bool{}
	for _, s := range selectionsOf(hits) {
		err := m.each(ctx, s.mailbox, s.uids, rowFields, func(it *storage.Item) (err error) {
			candidate := query.Message{Item: it, Open: m.store.OpenBody}
			matches[selectionKey{s.mailbox, it.UID}], err = q.Match(ctx, candidate)
			return unlessGone(err)
		})
		if err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(hits, func(h hit) bool {
		return !matches[selectionKey{h.where.ID, h.uid}]
	}), nil
}

// selectionsOf groups hits by mailbox.
func selectionsOf(hits []hit) (out []selection) {
	byBox := map[int64][]uint32{}
	for _, h := range hits {
		byBox[h.where.ID] = append(byBox[h.where.ID], h.uid)
	}
	for id, uids := range byBox {
		slices.Sort(uids)
		out = append(out, selection{id, uids})
	}
	return out
}
