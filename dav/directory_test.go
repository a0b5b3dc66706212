package dav

import (
	"fmt"
	"regexp"
	"testing"

	"trivet/groupware"
	"trivet/storage"
	"trivet/storage/storagetest"
)

const (
	annsBooks     = "/dav/addressbooks/ann@example.org/"
	annsDirectory = annsBooks + groupware.DirectorySlug + "/"
)

func TestDirectoryListsTheDomain(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	f.Must(storagetest.ErrorOf(f.CreateDomain(ctx, "example.net")))
	f.addUser("stranger@example.net", "")
	f.addUser("disabled@example.org", "")
	f.Must(f.SetDisabled(ctx, "disabled@example.org", true))
	f.Must(storagetest.ErrorOf(f.CreateAlias(ctx, "sales@example.org", []string{"target@far.example"})))
	f.Must(storagetest.ErrorOf(f.CreateDomainAlias(ctx, "abuse@example.org", []string{"bob@example.org"})))
	ann, bob := []string{"ann@example.org"}, []string{"bob@example.org"}
	for _, g := range []storage.Group{
		{Address: "open@example.org", Name: "Open; to all", Members: bob},
		{Address: "team@example.org", Senders: storage.SendersMembers, Members: ann},
		{Address: "nested@example.org", Senders: storage.SendersMembers, Members: []string{"team@example.org"}},
		{Address: "board@example.org", Senders: storage.SendersMembers, Members: bob},
		{Address: "news@example.org", Senders: storage.SendersListed, Members: ann, Listed: bob},
	} {
		g.Owner = bob[0]
		f.Must(f.CreateGroup(ctx, g))
	}
	f.ann.report(207, annsDirectory, "CR:addressbook-query", prop("CR:address-data")+"<CR:filter/>").
		has("FN:Bob Lee", "sales@", `FN:Open\; to all`, "team@", "nested@").
		lacks("stranger@", "disabled@", "target@", "abuse@", "board@", "news@")
	f.bob.do(200, "GET", "/dav/addressbooks/bob@example.org/"+groupware.DirectorySlug, "").
		has("board@", "news@").lacks("team@")
	f.bob.do(404, "GET", annsDirectory, "")
}

func TestDirectoryIsReadOnlyAndFollowsAccounts(t *testing.T) {
	f := newFixture(t)
	bob := fmt.Sprintf("%strivet-directory-%d.vcf", annsDirectory, f.bob.account.ID)
	ctag := func() string {
		return f.ann.propfind(annsDirectory, 0, "CS:getctag").property(200, "CS:getctag").Text()
	}
	before := ctag()
	f.ann.propfind(annsDirectory, 0, "D:current-user-privilege-set", "D:supported-report-set").
		has("D:read", "sync-collection").lacks("D:write")
	f.ann.do(403, "PUT", annsDirectory+"new.vcf", card("new", "FN:New")).has("read-only")
	f.ann.do(403, "DELETE", bob, "")
	f.ann.do(403, "DELETE", annsDirectory, "")
	f.ann.do(403, "MOVE", bob, "", "Destination: "+annsBook+"bob.vcf")
	f.ann.do(403, "PROPPATCH", annsDirectory,
		document("D:propertyupdate", "<D:set><D:prop><D:displayname>x</D:displayname></D:prop></D:set>"))
	if ctag() != before {
		t.Error("the ctag changed by itself")
	}
	f.Must(storagetest.ErrorOf(f.People.RenameAccount(t.Context(), "bob@example.org", "robert@example.org")))
	if ctag() == before {
		t.Error("the ctag is the same after a rename")
	}
	f.ann.do(200, "GET", bob, "").has("robert@")
	f.ann.do(200, "GET", annsDirectory, "").lacks("bob@")
}

func TestDirectoryTurnedOff(t *testing.T) {
	f := newFixture(t)
	f.Must(f.Lists.SetDirectory(t.Context(), "example.org", false))
	f.ann.propfind(annsBooks, 1, "D:displayname").lacks(groupware.DirectorySlug)
	f.ann.do(404, "GET", annsDirectory, "")
	f.ann.propfind(principalsPath, 1, "D:displayname").has("Ann").lacks("Bob")
	if f.Replayed(1).Sum != f.Sound().Sum {
		t.Error("the log replays differently")
	}
	f.Must(f.Lists.SetDirectory(t.Context(), "example.org", true))
	f.ann.propfind(annsBooks, 1, "D:displayname").has(groupware.DirectorySlug)
	f.ann.propfind(principalsPath, 1, "D:displayname").has("Bob")
}

func TestDirectoryStaysOffAfterARename(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	f.Must(f.Lists.SetDirectory(ctx, "example.org", false))
	f.Must(storagetest.ErrorOf(f.People.RenameDomain(ctx, "example.org", "example.com")))
	if entries, err := f.service.Directory(ctx, f.ann.account.ID); entries != nil || err != nil {
		t.Errorf("the directory has %v (%v)", entries, err)
	}
}

func TestDirectorySyncs(t *testing.T) {
	f := newFixture(t)
	token := ""
	sync := func(status int, limit string) reply {
		a := f.ann.report(status, annsDirectory, "D:sync-collection",
			"<D:sync-token>"+token+"</D:sync-token>"+limit+prop("CR:address-data"))
		token = regexp.MustCompile(`urn:trivet:sync:[-\d]+`).FindString(a.Body.String())
		return a
	}
	sync(207, "<D:limit><D:nresults>1</D:nresults></D:limit>").has("Ann Lee", " 507 ").lacks("Bob Lee")
	sync(207, "").has("Bob Lee").lacks("Ann Lee", " 507 ")
	f.ann.propfind(annsDirectory, 0, "D:sync-token").has(token)
	sync(207, "").lacks(".vcf")
	f.addUser("abe@example.org", "Abe Roe")
	sync(207, "").has("Abe Roe").lacks("Lee")
	f.Must(f.SetDisabled(t.Context(), "bob@example.org", true))
	sync(403, "").violates("D:valid-sync-token")
	sync(207, "").has("Ann Lee", "Abe Roe").lacks("Bob Lee")
}

func TestDirectoryIsOffForOlderDomains(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	for _, level := range []int{7, storage.Level} { // during the upgrade, and after it
		f.SetLevel(level)
		f.ann.propfind(annsBooks, 1, "D:displayname").lacks(groupware.DirectorySlug)
		f.ann.propfind(principalsPath, 1, "D:displayname").has("Bob")
		if domains, err := f.Domains(ctx); err != nil || !domains[0].NoDirectory {
			t.Errorf("level %d: %+v, %v", level, domains, err)
		}
	}
	f.Must(storagetest.ErrorOf(f.CreateDomain(ctx, "example.net")))
	f.addUser("eve@example.net", "").do(200, "GET", "/dav/addressbooks/eve@example.net/"+groupware.DirectorySlug, "")

	f.Must(f.Lists.SetDirectory(ctx, "example.org", false))
	f.ann.propfind(principalsPath, 1, "D:displayname").lacks("Bob")
	f.Must(f.Lists.SetDirectory(ctx, "example.org", true))
	f.ann.do(200, "GET", annsDirectory, "").has("Bob")
}

func TestDirectoryStaysOnAfterLevel10(t *testing.T) {
	f := newFixture(t)
	for _, level := range []int{7, 10, storage.Level} {
		f.SetLevel(level)
	}
	f.ann.do(200, "GET", annsDirectory, "").has("Bob")
}
