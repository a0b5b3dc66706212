package dav

import (
	"fmt"
	"testing"

	"trivet/groupware"
	"trivet/storage/collection"
)

const bobsPrincipal = "<D:href>/dav/principals/bob@example.org/</D:href>"

// grant writes an ACL with one entry.
func grant(principal string, privileges ...string) string {
	return document("D:acl", "<D:ace><D:principal>"+principal+"</D:principal><D:grant>"+
		string(tags(privileges, "D:privilege"))+"</D:grant></D:ace>")
}

// annsDefault returns Ann's view of the service and the ID of her calendar.
func (f *fixture) annsDefault() (*groupware.User, int64) {
	user := f.service.For(f.ann.account)
	c, err := user.Default(f.T.Context(), collection.Events)
	f.Must(err)
	return user, c.ID
}

// sharedURL returns the URL at which Bob finds Ann's calendar once it is shared.
func (f *fixture) sharedURL() string {
	_, id := f.annsDefault()
	return fmt.Sprint(bobsHome, groupware.SharedPrefix, id, "/")
}

func TestSharing(t *testing.T) {
	f := newFixture(t)
	shared := f.sharedURL()
	f.ann.put(annsCalendar+"a", event("a", 1, "SUMMARY:Choir"))
	f.bob.do(404, "GET", annsCalendar+"a", "")
	f.bob.do(404, "PROPFIND", annsHome, "")
	f.bob.do(404, "GET", shared+"a", "")

	f.ann.do(200, "ACL", annsCalendar, grant(bobsPrincipal, "D:read"))
	f.bob.do(200, "GET", shared+"a", "").has("Choir")
	f.bob.propfind(shared, 0).hasProperty("D:displayname", "Calendar (ann@example.org)")
	f.bob.propfind(shared, 0, "D:current-user-privilege-set").has("<D:read/>").lacks("<D:write/>")
	f.bob.do(403, "PUT", shared+"b", event("b", 1)).violates("D:need-privileges")
	f.bob.do(403, "DELETE", shared+"a", "").violates("D:need-privileges")

	f.ann.do(200, "ACL", annsCalendar, grant("<D:authenticated/>", "D:write"))
	f.ann.propfind(annsCalendar, 0, "D:acl").has("<D:authenticated/>").lacks(bobsPrincipal)
	f.bob.put(shared+"b", event("b", 1))
	f.bob.do(403, "ACL", shared, grant(bobsPrincipal, "D:all"))

	f.ann.do(200, "ACL", annsCalendar, document("D:acl", ""))
	f.bob.do(404, "GET", shared+"a", "")
	f.ann.do(200, "GET", annsCalendar+"b", "")
}

func TestRefusedACLs(t *testing.T) {
	f := newFixture(t)
	f.AddAccount("zoe@other.example")
	const stranger = "<D:href>/dav/principals/zoe@other.example/</D:href>"
	for condition, acl := range map[string]string{
		"D:not-supported-privilege": grant(bobsPrincipal, "D:read", "D:bind"),
		"D:recognized-principal":    grant(stranger, "D:read"),
		"D:grant-only":              document("D:acl", "<D:ace><D:deny/></D:ace>"),
	} {
		f.ann.do(403, "ACL", annsCalendar, acl).violates(condition)
	}
	f.bob.do(404, "PROPFIND", f.sharedURL(), "")
}

func TestSharingRevealsNothingPrivate(t *testing.T) {
	f := newFixture(t)
	f.ann.put(annsCalendar+"a", event("a", 1, "SUMMARY:Dentist", "CLASS:PRIVATE"))
	f.ann.proppatch(annsCalendar, set(`<note xmlns="urn:client">Dentist</note>`))
	f.ann.do(200, "ACL", annsCalendar, grant(bobsPrincipal, "D:write"))
	f.bob.do(200, "GET", f.sharedURL()+"a", "").has("DTSTART:20270301").lacks("Dentist")
	f.bob.propfind(f.sharedURL(), 1).lacks("Dentist")
	f.bob.propfind(f.sharedURL()+"a", 0, "D:getcontentlength").property(404, "D:getcontentlength")
	f.bob.do(403, "DELETE", f.sharedURL()+"a", "")
}

func TestPublishedCalendar(t *testing.T) {
	f := newFixture(t)
	f.ann.put(annsCalendar+"a", event("a", 1, "SUMMARY:Choir"))
	ann, id := f.annsDefault()
	secret, err := ann.Publish(t.Context(), id, true)
	f.Must(err)
	nobody, url := client{f: f}, "/dav/public/"+secret+".ics"
	etag := nobody.do(200, "GET", url, "").has("Choir").Header().Get("ETag")
	nobody.do(304, "GET", url, "", "If-None-Match: "+etag)
	f.ann.put(annsCalendar+"b", event("b", 2))
	nobody.do(200, "GET", url, "", "If-None-Match: "+etag).has("UID:b")
	client{f: f, plain: true}.do(301, "GET", url, "").
		hasField("Location", "https://mail.example.org"+url)

	_, err = ann.Publish(t.Context(), id, false)
	f.Must(err)
	nobody.do(404, "GET", url, "")
}
