package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"

	"trivet/dav/wire"
	"trivet/format/calendar"
	"trivet/groupware"
	"trivet/storage"
	"trivet/storage/collection"
)

// objectsAtOnce is the number of objects fetched per request.
const objectsAtOnce = 50

// Protocol holds the names that differ between CalDAV and CardDAV.
type Protocol struct {
	kind                        collection.Kind
	wellKnown, collection, data string
}

// The protocols.
var (
	CalDAV  = Protocol{collection.Events, "/.well-known/caldav", "C:calendar", "C:calendar-data"}
	CardDAV = Protocol{collection.Cards, "/.well-known/carddav", "CR:addressbook",
		"CR:address-data"}
)

type pull struct {
	*client
	Protocol
	ctx    context.Context
	user   *groupware.User
	result groupware.Imported
	names  groupware.Names
}

// Pull copies each remote collection into the user's collection of the same name, creating it if
// necessary. If there is only one address book, it goes into the default one. For a user-supplied
// URL, transport must come from package egress.
func (p Protocol) Pull(
	ctx context.Context, transport http.RoundTripper, from Source, to *groupware.User,
) (groupware.Imported, error) {
	c, err := newClient(transport, from)
	job := &pull{client: c, Protocol: p, ctx: ctx, user: to}
	var found []entry
	if err == nil {
		found, err = job.discover()
	}
	// A stable order gives collections with equal names the same numbers on the next run.
	slices.SortFunc(found, func(a, b entry) int { return cmp.Compare(a.url.Path, b.url.Path) })
	for i := 0; i < len(found) && err == nil; i++ {
		err = job.copy(found[i], len(found) == 1)
	}
	if _, ours := errors.AsType[*storage.Error](err); err != nil && !ours {
		err = &storage.Error{Op: "import", Kind: storage.KindInvalid, Err: err}
	}
	return job.result, err
}

// discover returns the collection at the URL or, failing that, all of the account's (RFC 6764).
func (p *pull) discover() ([]entry, error) {
	if found, err := p.collections(p.start, "0"); len(found) > 0 || errors.Is(err, errLogin) {
		return found, err
	}
	const me = "D:current-user-principal"
	at, err := p.follow(p.start, me)
	if err != nil {
		at, err = p.follow(p.start.ResolveReference(&url.URL{Path: p.wellKnown}), me)
	}
	if err == nil {
		at, err = p.follow(at, p.collection+"-home-set")
	}
	if err != nil {
		return nil, err
	}
	found, err := p.collections(at, "1")
	return slices.DeleteFunc(found, func(e entry) bool {
		isDirectory := path.Base(e.url.Path) == groupware.DirectorySlug
		if isDirectory {
			p.result.Note(e.url.Path, "the server's directory was not copied; to copy it, give its URL")
		}
		return isDirectory
	}), err
}

func (p *pull) follow(at *url.URL, property string) (*url.URL, error) {
	found, err := p.propfind(p.ctx, at, "0", property)
	if len(found) == 0 || found[0].properties.Find(property, "D:href") == nil {
		return nil, cmp.Or(err, errors.New("no collections found; give the URL of a collection"))
	}
	return found[0].url.Parse(found[0].properties.Find(property, "D:href").Text())
}

func (p *pull) collections(at *url.URL, depth string) ([]entry, error) {
	found, err := p.propfind(p.ctx, at, depth, "D:resourcetype", "D:displayname",
		"A:calendar-color", p.collection+"-description")
	return slices.DeleteFunc(found,
		func(e entry) bool { return e.properties.Find("D:resourcetype", p.collection) == nil }), err
}

// destination describes where the objects of a remote collection go.
type destination struct {
	properties map[string]string
	remoteName string // differs from the name in properties if another collection has it too
	only       bool   // the server has no other collection
}

// copy imports one collection. If the server refuses to list it, it is skipped.
func (p *pull) copy(from entry, only bool) error {
	properties := p.propertiesOf(from)
	to := destination{properties, properties[collection.PropertyName], only}
	name := p.names.Unique(to.remoteName)
	if name != to.remoteName {
		p.result.Note(from.url.Path, fmt.Sprintf("duplicate name; imported as %q", name))
		properties[collection.PropertyName] = name
	}
	members, err := p.propfind(p.ctx, from.url, "1", "D:resourcetype", "D:getetag")
	if errors.Is(err, errAnswer) {
		p.result.Skip(name, "the whole collection cannot be listed: "+err.Error())
		return nil
	}
	members = slices.DeleteFunc(members,
		func(e entry) bool { return e.properties.Find("D:resourcetype", "*") != nil })
	if err == nil && len(members) == 0 {
		p.result.Note(name, "it is empty, and was not created")
	}
	for some := range slices.Chunk(members, objectsAtOnce) {
		if err == nil {
			err = p.copyMembers(from.url, some, to)
		}
	}
	return err
}

// copyMembers imports a batch of objects. If the batch request fails, it retries them one by one.
func (p *pull) copyMembers(at *url.URL, some []entry, to destination) error {
	byKind, err := p.fetch(at, some)
	if !errors.Is(err, errAnswer) {
		for kind, objects := range byKind {
			err = cmp.Or(err, p.save(to, kind, objects))
		}
		return err
	}
	if len(some) == 1 {
		p.result.Skip(some[0].url.Path, err.Error())
		return nil
	}
	for one := range slices.Chunk(some, 1) {
		if err := p.copyMembers(at, one, to); err != nil {
			return err
		}
	}
	return nil
}

// fetch downloads objects and groups them by collection kind, because other servers mix events and
// tasks.
func (p *pull) fetch(at *url.URL, members []entry) (map[collection.Kind][]groupware.Object, error) {
	request := wire.Tag("D:prop", wire.Tag(p.data))
	for _, m := range members {
		request += wire.Href(m.url.EscapedPath())
	}
	found, err := p.ask(p.ctx, "REPORT", at, "0", wire.Document(p.collection+"-multiget", request))
	if err != nil {
		return nil, err
	}
	data, byKind := map[string][]byte{}, map[collection.Kind][]groupware.Object{}
	for _, e := range found {
		data[e.url.Path] = e.properties.Find(p.data).Data()
	}
	for _, m := range members {
		o, kind := groupware.Object{Name: m.url.Path, Data: data[m.url.Path]}, p.kind
		if len(o.Data) == 0 || len(o.Data) > collection.MaxObjectSize {
			p.result.Skip(o.Name, "the server did not return it, or it is too large")
			continue
		}
		c, err := calendar.Parse(o.Data)
		if err == nil && len(c.Components(calendar.KindTask, calendar.KindJournal)) > 0 {
			kind = collection.Tasks
		}
		byKind[kind] = append(byKind[kind], o)
	}
	return byKind, nil
}

func (p *pull) save(to destination, kind collection.Kind, objects []groupware.Object) error {
	name := to.properties[collection.PropertyName]
	objects, err := p.user.ImportMerged(p.ctx, kind, name, to.remoteName, objects, &p.result)
	if err != nil || len(objects) == 0 {
		return err
	}
	into, err := p.user.Default(p.ctx, kind)
	if !to.only || kind != collection.Cards {
		into, err = p.user.Named(p.ctx, kind, to.properties)
	}
	if err != nil {
		return err
	}
	return p.user.ImportObjects(p.ctx, into.ID, objects, &p.result)
}

func (p *pull) propertiesOf(from entry) map[string]string {
	all := map[string]string{collection.PropertyName: path.Base(from.url.EscapedPath())}
	for theirs, ours := range map[string]string{
		"D:displayname": collection.PropertyName, "A:calendar-color": collection.PropertyColor,
		p.collection + "-description": collection.PropertyDescription,
	} {
		value := from.properties.Find(theirs).Text()
		if err := groupware.CheckProperty(ours, value); err != nil {
			p.result.Note(from.url.Path, "its "+ours+" was left out: "+err.Error())
		} else if value != "" {
			all[ours] = value
		}
	}
	return all
}
