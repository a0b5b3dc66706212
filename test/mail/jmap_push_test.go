package mail

import (
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/test/internal/harness"
)

// startPushService sets {{push}} to the URL of a push service. It returns the environment in which a
// node trusts it, and a function that waits for a matching message.
func startPushService(t *testing.T, vars jmaptest.Vars) (env []string, await func(pattern string)) {
	posts := make(chan any, 100)
	server := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var post any
		json.NewDecoder(r.Body).Decode(&post)
		posts <- post
	}))
	t.Cleanup(server.Close)
	vars["push"] = server.URL
	roots := harness.SiteFiles{"pem": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))}
	return []string{"SSL_CERT_FILE=" + filepath.Join(roots.Folder(t), "pem")}, func(pattern string) {
		t.Helper()
		for post := any(nil); vars.Match(pattern, post) != nil; {
			select {
			case post = <-posts:
			case <-time.After(patience):
				t.Fatalf("no push of %s; the last was %v", vars.Expand(pattern), post)
			}
		}
	}
}

// A phone with a token follows contacts and mail, while CardDAV edits its card and the leader dies.
func TestJMAPPushAndContacts(t *testing.T) {
	t.Parallel()
	vars := jmaptest.Vars{}
	env, pushed := startPushService(t, vars)
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Flags: harness.AllowLoopback, Env: func(int) []string { return env }})
	leader := c.Leader()
	var made struct{ Token string }
	json.Unmarshal(leader.Command("", "account", "app-password", "add", "admin@"+domain, "phone", "--scope", "jmap"), &made)
	phone := jmaptest.NewClient(t, "http://"+leader.At("http"), "", "")
	phone.Vars, phone.Authorization = vars, "Bearer "+made.Token
	phone.Session().Want(`{"primaryAccounts": {"urn:ietf:params:jmap:contacts": "{{me}}"}}`)
	phone.Call(`PushSubscription/set {"create": {"a": {"deviceClientId": "d", "url": "{{push}}"}}}`).Want(`{"created": "*"}`)
	pushed(`{"pushSubscriptionId": "{{id}}", "verificationCode": "{{code}}"}`)
	phone.Call(`PushSubscription/set {"update": {"{{id}}": {"verificationCode": "{{code}}"}}}`).Want(`{"updated": "*"}`)
	leader.MustReceive("eva@elsewhere.example", "admin@"+domain, "hello", "")
	pushed(`{"changed": {"{{me}}": {"Email": "*", "ContactCard": "-"}}}`)

	phone.Do(201, "POST", "/jmap/upload/{{me}}", "GIF89a.", "Sec-Fetch-Site: cross-site").Want(`{"blobId": "{{upload}}"}`)
	phone.Call(`AddressBook/get {"accountId": "{{me}}"}`).Want(`{"list": [{"id": "{{book}}"}]}`)
	phone.Call(`ContactCard/set {"accountId": "{{me}}", "create": {"a": {"addressBookIds": {"{{book}}": true},
		"name": {"full": "Eva"}, "example.org:rank": 5, "media": {"m": {"kind": "photo", "blobId": "{{upload}}"}}}}}`).
		Want(`{"created": {"a": {"id": "{{card}}"}}, "newState": "{{first}}"}`)
	pushed(`{"changed": {"{{me}}": {"ContactCard": "{{first}}"}}}`)

	leader.Kill()
	next := c.Alive()[0]
	next.Wait("a new leader", func() bool { return next.Role() == "leader" || c.Alive()[1].Role() == "leader" })
	phone.URL = "http://" + next.At("http")
	desktop, book := jmaptest.NewClient(t, phone.URL, "admin@"+domain, password), "/dav/addressbooks/admin@"+domain+"/contacts/"
	listing, _, _ := strings.Cut(desktop.Do(207, "PROPFIND", book, "", "Depth: 1").Body, ".vcf")
	card := book + filepath.Base(listing) + ".vcf"
	desktop.Do(204, "PUT", card, strings.Replace(desktop.Do(200, "GET", card, "").Body, "FN:Eva", "FN:Eve", 1))
	phone.Call(`ContactCard/changes {"accountId": "{{me}}", "sinceState": "{{first}}"}`).
		Want(`{"updated": ["{{card}}"], "newState": "{{second}}"}`)
	pushed(`{"changed": {"{{me}}": {"ContactCard": "{{second}}"}}}`)
	phone.Call(`ContactCard/get {"accountId": "{{me}}"}`).
		Want(`{"list": [{"name": {"full": "Eve"}, "example.org:rank": 5, "media": {"m": {"blobId": "{{photo}}"}}}]}`)
	if photo := phone.Do(200, "GET", "/jmap/download/{{me}}/{{photo}}/a.gif", "").Body; photo != "GIF89a." {
		t.Errorf("the photo is %q", photo)
	}
}
