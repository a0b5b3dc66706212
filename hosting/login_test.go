package hosting

import (
	"crypto/sha256"
	"net/netip"
	"strings"
	"testing"
	"time"

	"trivet/storage"
)

var annOnly = files{"index.html": "home", "site.toml": `rule = [{allow = ["ann@example.org"]}]`}

// consent takes a browser from a page to the webmail, where the account is logged in. It returns
// the URL that leads back, the browser's cookie, and the session of the webmail.
func (f *fixture) consent(a storage.Account, page string) (back, nonce string, session int64) {
	f.T.Helper()
	ctx, hash := f.T.Context(), sha256.Sum256([]byte(a.Address+page))
	f.Must(f.CreateWebSession(ctx, hash, storage.WebSession{Account: a.ID}, time.Hour))
	webmail, _, err := f.WebSession(ctx, hash)
	f.Must(err)
	redirect := f.get(303, page, "Accept: text/html")
	handoff := redirect.Header().Get("Location")
	if !strings.HasPrefix(handoff, "https://node.example.org"+HandoffPath+"?") {
		f.T.Fatalf("the login is at %s", handoff)
	}
	to, err := f.server.Handoff(request("GET", handoff, ""), webmail)
	f.Must(err)
	return "https:" + to.String(), redirect.cookie(), webmail.ID
}

func TestLoginThroughTheWebmail(t *testing.T) {
	f := newFixture(t, annOnly)
	back, nonce, session := f.consent(f.ann, www+"/?page=2")
	f.get(403, back)
	f.get(403, back, "Cookie: __Host-trivet-site-nonce=another-browser")
	cookie := f.get(303, back, nonce).hasField("Location", "/?page=2").cookie()
	f.get(200, www+"/", cookie).hasBody("home").hasField("Cache-Control", "private, no-cache")

	f.get(401, www+"/", cookie+"0")
	f.get(401, www+"/", cookie, "Upgrade: websocket", "Origin: https://other.example")
	f.Must(f.EndWebSession(t.Context(), f.ann.ID, session))
	f.get(401, www+"/", cookie)
}

func TestLogoutLeadsOnlyToTheSite(t *testing.T) {
	f := newFixture(t, annOnly)
	for next, want := range map[string]string{
		"/bye": "/bye", "//other.example": "/", `/\other.example`: "/",
		"https://other.example": "/",
	} {
		r := f.get(303, www+logoutPath+"?next="+next).hasField("Location", want)
		if c := r.Result().Cookies()[0]; c.Name != "__Host-trivet-site" || c.MaxAge >= 0 {
			t.Errorf("the cookie is %v", c)
		}
	}
}

func TestProgramsLogInWithBasic(t *testing.T) {
	f := newFixture(t, annOnly)
	f.get(401, www+"/").
		hasField("WWW-Authenticate", `Basic realm="www.example.org", charset="UTF-8"`)
	f.get(401, www+"/", "Sec-Fetch-Site: none").hasField("WWW-Authenticate", "")
	f.get(200, www+"/", basic(f.ann.Address, password))
	f.get(403, www+"/", basic(f.bob.Address, password))
	f.get(401, www+"/", basic(f.ann.Address, "wrong"))
}

func TestStagingNeedsARoleAndItsOwnLogin(t *testing.T) {
	f := newFixture(t, annOnly)
	const staging = "https://staging.example.org/"
	f.Must(f.Sites.Configure(t.Context(), storage.SiteChange{Site: f.site, Environment: "staging",
		Hosts: []string{"staging.example.org"}}))
	f.Must(f.Sites.Switch(t.Context(), f.site, "staging", 1, f.ann.Address))
	f.get(403, staging, basic(f.ann.Address, password))
	f.Must(f.Sites.Grant(t.Context(), f.site, f.ann.Address, storage.SiteViewer))
	f.get(200, staging, basic(f.ann.Address, password)).hasField("X-Robots-Tag", "noindex")

	back, nonce, _ := f.consent(f.ann, www+"/")
	f.get(401, staging, f.get(303, back, nonce).cookie())
}

func TestBannedClientGetsOnlyPublicPages(t *testing.T) {
	f := newFixture(t, annOnly)
	back, nonce, _ := f.consent(f.ann, www+"/")
	cookie := f.get(303, back, nonce).cookie()
	f.get(200, www+"/", cookie)

	f.Must(f.AddBan(t.Context(), storage.Ban{Network: netip.MustParsePrefix("192.0.2.0/24")}, true))
	f.get(403, www+"/", cookie)
	f.get(403, www+"/", basic(f.ann.Address, "any"))

	f.deploy(files{"index.html": "open"})
	f.get(200, www+"/", cookie).hasBody("open")
}
