package dav

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"

	"trivet/dav/wire"
	"trivet/groupware"
	"trivet/storage/collection"
)

const inboxToken = "urn:trivet:sync:inbox"

func (r *request) report(target resource) error {
	body, err := r.body()
	if err := cmp.Or(err, r.load(&target)); err != nil || body == nil {
		return cmp.Or(err, badRequest("REPORT needs a request body"))
	}
	with := func(fill func(*listing, resource, *wire.Element) error) error {
		return r.list(body, func(l *listing) error { return fill(l, target, body) })
	}
	own := "C:calendar"
	if target.cards {
		own = "CR:addressbook"
	}
	switch name := body.Name; {
	case name == "D:expand-property":
		return r.expandProperty(target, body)
	case name == "D:principal-search-property-set":
		return r.searchableProperties()
	case name == "D:principal-property-search":
		return with((*listing).searchPrincipals)
	case target.in.ID == 0 && target.class != classInbox:
	case name == own+"-multiget":
		return with((*listing).multiget)
	case name == own+"-query":
		return with((*listing).query)
	case name == "D:sync-collection" && target.class != classObject:
		return with((*listing).sync)
	case name == "C:free-busy-query" && target.class == classCollection && !target.cards:
		return r.freeBusyQuery(target, body)
	}
	return violates("D:supported-report", "this resource does not support the report")
}

// limitOf returns the client's limit on the number of results.
func limitOf(body *wire.Element, prefix string) (int, error) {
	e := body.Find(prefix+"limit", prefix+"nresults")
	if e == nil {
		return math.MaxInt, nil
	}
	if n, err := strconv.Atoi(e.Text()); err == nil && n > 0 {
		return n, nil
	}
	return 0, badRequest("nresults must be a positive integer")
}

func (l *listing) sync(target resource, body *wire.Element) error {
	limit, err := limitOf(body, "D:")
	changes := collection.Changes{Token: inboxToken}
	if err == nil && target.class != classInbox {
		changes, err = l.user.Changes(l.ctx, target.in.ID, body.Find("D:sync-token").Text(), limit)
	}
	if errors.Is(err, groupware.ErrToken) {
		return l.unlessStale(violates("D:valid-sync-token", err.Error()))
	}
	if err == nil {
		err = l.addChanges(target, changes.Members)
	}
	if err == nil && changes.More {
		err = l.addTruncated(target)
	}
	if err != nil {
		return err
	}
	return l.out.Add(wire.Tag("D:sync-token", wire.Text(changes.Token)))
}

// addChanges adds changed members, reading objects only if the client asks for more than ETags. An
// object deleted meanwhile is omitted; the next sync returns its tombstone.
func (l *listing) addChanges(target resource, members []collection.Member) (err error) {
	needsMore := l.asked == nil || slices.ContainsFunc(l.asked, func(e *wire.Element) bool {
		return e.Name != "D:getetag" && e.Name != "D:getcontenttype" && e.Name != "D:resourcetype"
	})
	var unread []string
	for _, m := range members {
		res := target.member(groupware.Object{Name: m.Name, ETag: m.ETag})
		switch {
		case err != nil:
		case m.ETag == "":
			err = l.addGone(res.href)
		case needsMore:
			unread = append(unread, m.Name)
		default:
			err = l.add(res)
		}
	}
	if err != nil || unread == nil {
		return err
	}
	return l.addMembers(target, groupware.Query{Names: unread})
}

// multiget answers with each URL as the client spelled it.
func (l *listing) multiget(target resource, body *wire.Element) error {
	if target.class == classObject {
		target.class, target.href = classCollection, target.parent
	}
	here, names, hrefs := segments(target.href), []string{}, map[string]string{}
	var gone []string
	for _, e := range body.All("D:href") {
		switch path := segments(e.Text()); {
		case len(path) != len(here)+1 || !slices.Equal(path[:len(here)], here):
			gone = append(gone, e.Text())
		case hrefs[path[len(here)]] == "":
			hrefs[path[len(here)]], names = e.Text(), append(names, path[len(here)])
		}
	}
	for res, err := range l.members(target, groupware.Query{Names: names, Data: l.needsData()}) {
		res.href = hrefs[res.name]
		if err == nil {
			err = l.add(res)
		}
		delete(hrefs, res.name)
		if err != nil {
			return err
		}
	}
	if l.stale && len(hrefs) > 0 {
		return errNoQuorum
	}
	for _, href := range append(gone, slices.Sorted(maps.Values(hrefs))...) {
		if err := l.addGone(href); err != nil {
			return err
		}
	}
	return nil
}

func (l *listing) query(target resource, body *wire.Element) error {
	limit, err := limitOf(body, target.prefix())
	f := newFilter(target, body)
	if err := cmp.Or(err, f.check(f.root)); err != nil {
		return err
	}
	for res, err := range l.members(target, f.candidates()) {
		switch {
		case err != nil:
			return err
		case !f.matches(res.object):
			continue
		case limit == 0:
			return l.addTruncated(target)
		}
		limit--
		if err := l.add(res); err != nil {
			return err
		}
	}
	return nil
}
