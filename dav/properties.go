package dav

import (
	"cmp"
	"net/http"
	"strings"

	"trivet/dav/wire"
	"trivet/format/calendar"
	"trivet/format/contacts"
	"trivet/groupware"
	"trivet/storage/collection"
)

// properties maps a resource's property names to functions that compute the values on demand.
type properties map[string]func() wire.XML

func (p properties) set(name string, value ...wire.XML) {
	p[name] = func() wire.XML { return wire.Join(value...) }
}

// tags returns an empty element for each name, wrapped in the elements of around, innermost first.
func tags(names []string, around ...string) (all wire.XML) {
	for _, name := range names {
		x := wire.Tag(name)
		for _, outer := range around {
			x = wire.Tag(outer, x)
		}
		all += x
	}
	return all
}

func (p properties) setReports(names ...string) {
	p.set("D:supported-report-set", tags(names, "D:report", "D:supported-report"))
}

func (p properties) setType(names ...string) {
	p.set("D:resourcetype", wire.Tag("D:collection"), tags(names))
}

func principalHref(address string) wire.XML { return wire.Href(below(principalsPath, address)) }

// properties returns the properties of a resource other than an object.
func (r *request) properties(res resource) properties {
	p := r.liveProperties(res)
	switch res.class {
	case classCollection:
		// XML stored by one account is never sent to another, whose sync it could break.
		addDead(p, res.in, r.deadPrefix())
	case classHome:
		c, err := r.defaultOf(res)
		r.err = cmp.Or(r.err, err)
		addDead(p, c, homePrefix)
	}
	return p
}

func (r *request) liveProperties(res resource) properties {
	p, me := properties{}, r.user.Account.Address
	p.setType()
	p.setReports("D:expand-property", "D:principal-property-search",
		"D:principal-search-property-set")
	p.set("D:current-user-principal", principalHref(me))
	p.set("D:principal-collection-set", wire.Href(principalsPath))
	p.set("D:current-user-privilege-set", privileges(res))
	p.set("D:owner", principalHref(cmp.Or(res.in.OwnerAddress, res.who.Address, me)))
	switch res.class {
	case classRoot, classPrincipals:
		r.addHomes(p)
	case classPrincipal:
		r.addPrincipal(p, res.who)
	case classHome:
		r.addQuota(p)
		p.set("C:supported-calendar-component-sets", componentSets())
	case classInbox:
		p.setType("C:schedule-inbox")
		p.setReports("D:sync-collection", "C:calendar-query", "C:calendar-multiget")
		p.set("CS:getctag", inboxToken)
		p.set("D:sync-token", inboxToken)
		p[defaultCalendarURL] = func() wire.XML { return r.invitationCalendar(res) }
	case classOutbox:
		p.setType("C:schedule-outbox")
	case classCollection:
		r.addCollection(p, res.in)
	}
	return p
}

func componentList(names ...string) (all wire.XML) {
	for _, name := range names {
		all += wire.Empty("C:comp", "name", name)
	}
	return all
}

// componentSets tells Apple clients not to create calendars that mix events and tasks.
func componentSets() (all wire.XML) {
	for _, name := range []string{calendar.KindEvent, calendar.KindTask, calendar.KindJournal} {
		all += wire.Tag("C:supported-calendar-component-set", componentList(name))
	}
	return all
}

func (r *request) addHomes(p properties) {
	me := r.user.Account.Address
	home := below(calendarsPath, me)
	p.set("D:principal-URL", principalHref(me))
	p.set("C:calendar-home-set", wire.Href(home))
	p.set("CR:addressbook-home-set", wire.Href(below(booksPath, me)))
	p.set("C:schedule-inbox-URL", wire.Href(below(home, "inbox")))
	p.set("C:schedule-outbox-URL", wire.Href(below(home, "outbox")))
	p["C:calendar-user-address-set"] = func() (set wire.XML) {
		addresses, err := r.user.Addresses(r.ctx)
		r.err = cmp.Or(r.err, err)
		for _, a := range addresses {
			set += wire.Href("mailto:" + a)
		}
		// Without the attribute, Apple clients send invitations from the alphabetically first
		// address.
		return wire.XML(strings.Replace(string(set), ">", ` preferred="1">`, 1)) + principalHref(me)
	}
}

func (r *request) addPrincipal(p properties, who groupware.Principal) {
	p.setType("D:principal")
	p.set("D:displayname", wire.Text(cmp.Or(who.Name, who.Address)))
	p.set("D:principal-URL", principalHref(who.Address))
	p.set("D:alternate-URI-set", wire.Href("mailto:"+who.Address))
	p.set("D:group-membership")
	p.set("C:calendar-user-address-set", wire.Href("mailto:"+who.Address))
	p.set("C:calendar-user-type", wire.Text(strings.ToUpper(cmp.Or(who.Resource, "individual"))))
	p.set("CS:email-address-set", wire.Tag("CS:email-address", wire.Text(who.Address)))
	if who.Address == r.user.Account.Address {
		r.addHomes(p)
	}
}

func (r *request) addQuota(p properties) {
	usage := func() collection.Usage {
		u, err := r.user.Usage(r.ctx)
		r.err = cmp.Or(r.err, err)
		return u
	}
	p["D:quota-used-bytes"] = func() wire.XML { return wire.Number(usage().Used) }
	p["D:quota-available-bytes"] = func() wire.XML { return wire.Number(max(0, usage().Available)) }
}

func (r *request) addCollection(p properties, c groupware.Collection) {
	if c.ID == groupware.DirectoryID {
		addDirectory(p, c)
		return
	}
	for name, stored := range textProperties {
		if value := c.Properties[stored]; value != "" {
			p.set(name, wire.Text(value))
		}
	}
	p.set("D:displayname", wire.Text(c.Name()))
	if c.Access == collection.Own {
		r.addQuota(p)
	} else {
		p.set("D:displayname", wire.Text(c.Name()+ownerSuffix(c)))
	}
	p.set("D:sync-token", wire.Text(c.Token()))
	p.set("CS:getctag", wire.Text(c.Token()))
	p.set("D:acl-restrictions", "<D:grant-only/><D:no-invert/>")
	p["D:acl"] = func() wire.XML { return r.acl(c) }
	if c.Kind == collection.Cards {
		addAddressBook(p)
	} else {
		r.addCalendar(p, c)
	}
}

// ownerSuffix returns the suffix that distinguishes a shared collection's name from the user's own.
func ownerSuffix(c groupware.Collection) string { return " (" + c.OwnerAddress + ")" }

func addAddressBook(p properties) {
	p.setType("CR:addressbook")
	p.setReports("D:sync-collection", "CR:addressbook-query", "CR:addressbook-multiget")
	p.set("CR:max-resource-size", wire.Number(collection.MaxObjectSize))
	// Version 4.0 is also supported, but advertising it makes Android write cards that iOS
	// misreads.
	p.set("CR:supported-address-data",
		wire.Empty("CR:address-data-type", "content-type", "text/vcard", "version",
			contacts.Version3))
	p.set("CR:supported-collation-set", collationSet("CR:"))
}

func (r *request) addCalendar(p properties, c groupware.Collection) {
	p.setType("C:calendar")
	p.setReports("D:sync-collection", "C:calendar-query", "C:calendar-multiget",
		"C:free-busy-query")
	p.set("C:supported-calendar-component-set", componentList(groupware.Components(c)...))
	p.set("C:supported-calendar-data",
		wire.Empty("C:calendar-data", "content-type", "text/calendar", "version", "2.0"))
	p.set("C:supported-collation-set", collationSet("C:"))
	p.set("C:max-resource-size", wire.Number(collection.MaxObjectSize))
	p.set("C:max-attendees-per-instance", wire.Number(groupware.MaxAttendees))
	p.set("C:schedule-calendar-transp", "<C:transparent/>")
	if groupware.Opaque(c) {
		p.set("C:schedule-calendar-transp", "<C:opaque/>")
	}
	if c.Properties[collection.PropertyZone] != "" {
		p["C:calendar-timezone"] = func() wire.XML {
			tz := calendar.New()
			tz.Children = append(tz.Children,
				calendar.Describe(groupware.Zone(c), r.cfg.Now().Year()))
			return wire.Text(string(tz.Bytes()))
		}
	}
}

func quoted(tag string) string { return `"` + tag + `"` }

func contentType(kind collection.Kind) string {
	if kind == collection.Cards {
		return "text/vcard; charset=utf-8"
	}
	return "text/calendar; charset=utf-8"
}

// objectProperties lists the properties that allprop returns for an object.
var objectProperties = []string{
	"D:getetag", "D:resourcetype", "D:getcontenttype", "D:getcontentlength", "D:getlastmodified",
}

// objectProperty returns one property of an object. It builds no map, because a listing calls it
// for thousands of objects.
func (r *request) objectProperty(res *resource, asked *wire.Element) (value wire.XML, has bool) {
	o := &res.object
	switch asked.Name {
	case "D:getetag":
		return wire.XML(quoted(o.ETag)), true
	case "D:resourcetype":
		return "", true
	case "D:getcontenttype":
		return wire.XML(contentType(res.in.Kind)), true
	case "D:getcontentlength":
		return wire.Number(o.Size), !res.in.Conceals(*o)
	case "D:getlastmodified":
		return wire.XML(o.Changed.Format(http.TimeFormat)), true
	case "D:owner":
		return principalHref(res.in.OwnerAddress), true
	case "D:current-user-principal":
		return principalHref(r.user.Account.Address), true
	case "D:current-user-privilege-set":
		return privileges(*res), true
	case "C:schedule-tag":
		return wire.XML(quoted(o.ScheduleTag)), res.in.Kind == collection.Events
	case "C:calendar-data":
		if !res.cards {
			return wire.Text(string(r.calendarData(res, asked))), true
		}
	case "CR:address-data":
		if res.cards {
			return wire.Text(string(addressData(o.Data, asked.Attr("version"), asked))), true
		}
	}
	return "", false
}
