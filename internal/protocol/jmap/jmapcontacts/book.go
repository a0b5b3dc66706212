package jmapcontacts

import (
	"cmp"
	"maps"
	"strconv"
	"strings"

	"trivet/groupware"
	"trivet/internal/protocol/jmap"
	"trivet/storage/collection"
)

// Properties of a collection that only JMAP has. A reader's are overlaid on the owner's, so the two
// need different names for their subscriptions.
const (
	propertyOrder        = "sort-order"
	propertyOwnerHidden  = "hidden"
	propertyReaderHidden = "hidden-share"
)

func (v *view) hiddenProperty() string {
	if v.own() {
		return propertyOwnerHidden
	}
	return propertyReaderHidden
}

func (v *view) bookRecord(b groupware.Collection) jmap.Record {
	order, _ := strconv.Atoi(b.Properties[propertyOrder]) // 0 if it is not set
	r := jmap.Record{"id": jmap.FormatID(bookPrefix, b.ID), "name": b.Name(), "description": nil,
		"sortOrder": order, "isDefault": b.Slug == groupware.DefaultSlug(collection.Cards),
		"isSubscribed": b.Properties[v.hiddenProperty()] != "true", "shareWith": nil,
		"myRights": jmap.Record{"mayRead": true, "mayWrite": b.Writable(), "mayShare": false,
			"mayDelete": v.own() && !groupware.IsDefault(b)}}
	if text := b.Properties[collection.PropertyDescription]; text != "" {
		r["description"] = text
	}
	return r
}

func (v *view) getBooks(args *jmap.GetArgs) (*jmap.GetResponse, error) {
	if err := args.Allow("name", "description", "sortOrder", "isDefault", "isSubscribed", "shareWith",
		"myRights"); err != nil {
		return nil, err
	}
	var records []jmap.Record
	for _, b := range v.books {
		records = append(records, v.bookRecord(b))
	}
	return args.Respond(v.bookState(), records)
}

// bookDigests has a digest of each book, by id. Books are few, so their state is this list.
type bookDigests map[string]string

func (d bookDigests) String() string {
	parts := []string{"b"}
	for _, id := range jmap.SortedKeys(d) {
		parts = append(parts, id+"-"+d[id])
	}
	return strings.Join(parts, "_")
}

func parseBookDigests(state string) (_ bookDigests, valid bool) {
	d := bookDigests{}
	for _, part := range strings.SplitN(state, "_", 2*collection.MaxCollections+2)[1:] {
		if id, digest, _ := strings.Cut(part, "-"); jmap.ParseID(bookPrefix, id) != 0 {
			d[id] = digest
		}
	}
	return d, d.String() == state
}

func (v *view) bookDigests() bookDigests {
	d := bookDigests{}
	for _, b := range v.books {
		digest, _ := jmap.HashState(v.bookRecord(b)) // plain values
		d[jmap.FormatID(bookPrefix, b.ID)] = digest[:8]
	}
	return d
}

func (v *view) bookState() string { return v.bookDigests().String() }

func (v *view) bookChanges(args *jmap.ChangesArgs) (*jmap.ChangesResponse, error) {
	known, valid := parseBookDigests(args.SinceState)
	if !valid {
		return nil, jmap.ErrCannotCalculate
	}
	r, now := args.Response(""), v.bookDigests()
	for _, id := range append(jmap.SortedKeys(known), jmap.SortedKeys(now)...) {
		if known[id] != now[id] && r.Len() < args.Limit() {
			r.Add(id, known[id] != "", now[id] != "")
			known[id] = now[id]
		}
	}
	maps.DeleteFunc(known, func(_, digest string) bool { return digest == "" })
	r.NewState, r.HasMoreChanges = known.String(), !maps.Equal(known, now)
	return r, nil
}

type bookSetArgs struct {
	jmap.SetArgs
	RemoveContents bool `json:"onDestroyRemoveContents"`
	// The default book is fixed. RFC 9610 section 2.3 then requires that this is ignored.
	NewDefault string `json:"onSuccessSetIsDefault"`
}

func (v *view) setBooks(args *bookSetArgs) (*jmap.SetResponse, error) {
	return v.call.Set(&args.SetArgs, jmap.Setter{
		State: v.fresh(v.bookState), Create: v.createBook, Update: v.updateBook,
		Destroy: func(id string) error { return v.destroyBook(id, args.RemoveContents) },
	})
}

// bookProperties converts the given properties of a book to those of its collection.
func (v *view) bookProperties(o jmap.Object) (map[string]string, error) {
	var name, description string
	var order int32
	var subscribed *bool
	var shares jmap.Object
	switch err := o.Decode(jmap.Record{"name": &name, "description": &description, "sortOrder": &order,
		"isSubscribed": &subscribed, "shareWith": &shares}); {
	case err != nil:
		return nil, err
	case o["name"] != nil && (name == "" || len(name) > 255):
		return nil, errBookName
	case order < 0:
		return nil, jmap.InvalidProperties("it must not be negative", "sortOrder")
	case len(shares) > 0:
		return nil, jmap.Errorf("forbidden", "share address books on their page in the browser")
	case !v.own() && o["description"] != nil:
		return nil, jmap.Errorf("forbidden", "only the owner can change the description")
	}
	properties := map[string]string{}
	for given, p := range map[string][2]string{
		"name": {collection.PropertyName, name}, "description": {collection.PropertyDescription, description},
		"sortOrder":    {propertyOrder, strconv.Itoa(int(order))},
		"isSubscribed": {v.hiddenProperty(), strconv.FormatBool(subscribed != nil && !*subscribed)},
	} {
		if o[given] != nil {
			properties[p[0]] = p[1]
		}
	}
	return properties, nil
}

var errBookName = jmap.InvalidProperties("a name has 1 to 255 bytes", "name")

func (v *view) createBook(o jmap.Object) (jmap.Record, error) {
	properties, err := v.bookProperties(o)
	switch {
	case !v.own():
		return nil, jmap.Errorf("forbidden", "only the owner can create address books")
	case err != nil || o["name"] == nil:
		return nil, cmp.Or(err, error(errBookName))
	}
	b, err := v.user.Create(v.ctx, collection.Cards, "", properties)
	if err != nil {
		return nil, err
	}
	v.books = append(v.books, b)
	created := v.bookRecord(b)
	maps.DeleteFunc(created, func(name string, _ any) bool { return o[name] != nil })
	return created, nil
}

func (v *view) updateBook(id string, patch jmap.Object) (jmap.Record, error) {
	b := v.book(jmap.ParseID(bookPrefix, id))
	if b.ID == 0 {
		return nil, jmap.ErrNotFound
	}
	changed, err := jmap.Patch(v.bookRecord(b), patch)
	if err != nil {
		return nil, err
	}
	properties, err := v.bookProperties(changed)
	if err != nil || len(properties) == 0 {
		return nil, err
	}
	return nil, v.user.SetProperties(v.ctx, b.ID, properties)
}

func (v *view) destroyBook(id string, withContents bool) error {
	err := v.reload()
	switch b := v.book(jmap.ParseID(bookPrefix, id)); {
	case err != nil || b.ID == 0:
		return cmp.Or(err, error(jmap.ErrNotFound))
	case !v.own():
		return jmap.Errorf("forbidden", "only the owner can destroy an address book")
	case b.Objects > 0 && !withContents:
		return jmap.Errorf("addressBookHasContents", "set onDestroyRemoveContents to destroy its cards too")
	default:
		return v.user.Remove(v.ctx, b.ID)
	}
}
