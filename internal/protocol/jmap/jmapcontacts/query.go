package jmapcontacts

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"trivet/groupware"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jscontact"
	"trivet/storage/message"
)

// textPaths lists where each text condition looks (RFC 9610 section 3.3.1).
var textPaths = map[string]string{
	"name":          "name/full name/components/*/value",
	"nickname":      "nicknames/*/name",
	"organization":  "organizations/*/name",
	"email":         "emails/*/address emails/*/label",
	"phone":         "phones/*/number phones/*/label",
	"onlineService": "onlineServices/*/service onlineServices/*/uri onlineServices/*/user onlineServices/*/label",
	"address":       "addresses/*/full addresses/*/components/*/value",
	"note":          "notes/*/note",
}

// otherTextPaths lists where only the condition "text" looks.
const otherTextPaths = "titles/*/name organizations/*/units/*/name links/*/uri personalInfo/*/value"

var (
	nameKinds = [...]string{"given", "surname", "surname2"}
	dateNames = [...]string{"created", "updated"}
)

func (c card) texts(paths string) (all []string) {
	for path := range strings.FieldsSeq(paths) {
		all = append(all, jscontact.Texts(c.json, strings.Split(path, "/")...)...)
	}
	return all
}

func (c card) keysOf(property string) []string {
	set, _ := c.json[property].(jmap.Record)
	return jmap.SortedKeys(set)
}

// date returns one of dateNames or, if the card lacks it, the time when it was stored.
func (c card) date(name string) time.Time {
	if t, err := time.Parse(time.RFC3339, cmp.Or(c.texts(name)...)); err == nil {
		return t
	}
	return c.Changed
}

func (v *view) conditions() map[string]jmap.Condition[card] {
	all := map[string]jmap.Condition[card]{
		"inAddressBook": jmap.Where(func(c card, id string) bool {
			return c.Collection == jmap.ParseID(bookPrefix, v.call.ID(id))
		}),
		"uid":       jmap.Where(func(c card, uid string) bool { return c.json["uid"] == uid }),
		"hasMember": jmap.Where(func(c card, uid string) bool { return slices.Contains(c.keysOf("members"), uid) }),
		"kind": jmap.Where(func(c card, kind string) bool {
			return cmp.Or(append(c.texts("kind"), "individual")...) == kind
		}),
	}
	everywhere := otherTextPaths
	for name, paths := range textPaths {
		all[name] = containing(func(c card) []string { return c.texts(paths) })
		everywhere += " " + paths
	}
	all["text"] = containing(func(c card) []string { return append(c.texts(everywhere), c.keysOf("keywords")...) })
	for _, kind := range nameKinds {
		all["name/"+kind] = containing(func(c card) []string { return jscontact.Components(c.json["name"], kind) })
	}
	for _, name := range dateNames {
		all[name+"Before"] = jmap.Where(func(c card, d jmap.UTCDate) bool { return c.date(name).Before(d.Time) })
		all[name+"After"] = jmap.Where(func(c card, d jmap.UTCDate) bool { return !c.date(name).Before(d.Time) })
	}
	return all
}

const maxSearchText = 1000

// containing returns the condition that some texts of a card have all words and quoted phrases.
func containing(texts func(card) []string) jmap.Condition[card] {
	return func(value json.RawMessage) (func(card) bool, error) {
		var search string
		if err := jmap.Unmarshal(value, &search); err != nil || len(search) > maxSearchText {
			return nil, cmp.Or(err, error(errTooLarge))
		}
		var terms []string
		for _, term := range jmap.SearchTerms(search) {
			terms = append(terms, message.Fold(term))
		}
		return func(c card) bool {
			text := message.Fold(strings.Join(texts(c), " "))
			return !slices.ContainsFunc(terms, func(term string) bool { return !strings.Contains(text, term) })
		}, nil
	}
}

// hit holds the sort keys of a matching card.
type hit struct {
	id    int64
	dates [len(dateNames)]int64
	names [len(nameKinds)]string
}

func (c card) hit() hit {
	h := hit{id: c.ID}
	for i, name := range dateNames {
		h.dates[i] = c.date(name).Unix()
	}
	for i, kind := range nameKinds {
		name := cmp.Or(jscontact.Components(c.json["name"], kind)...)
		h.names[i] = strings.Clone(name[:min(len(name), 100)])
	}
	return h
}

func sortHits(hits []hit, order []jmap.Comparator) (ids []string, _ error) {
	keys := map[string]jmap.SortKey[hit]{}
	for i, name := range dateNames {
		keys[name] = func(h hit) (int64, string) { return h.dates[i], "" }
	}
	for i, kind := range nameKinds {
		keys["name/"+kind] = func(h hit) (int64, string) { return 0, h.names[i] }
	}
	slices.SortFunc(hits, func(a, b hit) int { return cmp.Compare(a.id, b.id) })
	hits = slices.CompactFunc(hits, func(a, b hit) bool { return a.id == b.id }) // moved meanwhile
	err := jmap.Sort(hits, order, keys)
	for _, h := range hits {
		ids = append(ids, jmap.FormatID(cardPrefix, h.id))
	}
	return ids, err
}

// search returns the ids of all matching cards. With a filter or an order it reads every card.
func (v *view) search(s *jmap.Search) ([]string, error) {
	matches, err := jmap.Predicate(s.Filter, v.conditions())
	if err != nil {
		return nil, err
	}
	var hits []hit
	for _, b := range v.books {
		for o, err := range v.user.Objects(v.ctx, b.ID, groupware.Query{Data: len(s.Filter)+len(s.Sort) > 0}) {
			c := card{Object: o}
			if err == nil && o.Data != nil {
				c, err = decodeCard(o)
			}
			if err != nil {
				return nil, err
			} else if matches(c) {
				hits = append(hits, c.hit())
			}
		}
	}
	return sortHits(hits, s.Sort)
}

func (v *view) query(args *jmap.QueryArgs) (*jmap.QueryResponse, error) {
	ids, err := v.stableSearch(&args.Search)
	if err != nil {
		return nil, err
	}
	return args.Respond(v.cardState(), ids)
}

// stableSearch repeats a search until its results are exactly those of the view's state.
func (v *view) stableSearch(s *jmap.Search) ([]string, error) {
	for range maxAttempts {
		state := v.cardState()
		ids, err := v.search(s)
		if reloadErr := v.reload(); reloadErr != nil || v.cardState() == state {
			return ids, cmp.Or(reloadErr, err)
		}
	}
	return nil, jmap.Errorf("serverUnavailable", "the cards keep changing; try again")
}

func (v *view) queryChanges(args *jmap.QueryChangesArgs) (*jmap.QueryChangesResponse, error) {
	ids, err := v.stableSearch(&args.Search)
	if err != nil {
		return nil, err
	}
	changes, err := v.cardChanges(&jmap.ChangesArgs{SinceState: args.SinceQueryState})
	if err != nil {
		return nil, err
	}
	return args.Respond(changes, ids)
}
