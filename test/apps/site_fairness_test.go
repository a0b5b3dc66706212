package apps

import (
	"bufio"
	"fmt"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// siteStalled sends the header of a large upload, and never its body.
func siteStalled(n *harness.Node, host, path string, fields ...string) *bufio.Reader {
	conn, err := harness.Dial(n.At("http"), patience)
	if err != nil {
		n.T.Fatal(err)
	}
	n.T.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n"+
		"Expect: 100-continue\r\n%s\r\n\r\n", path, host, 8<<20, strings.Join(fields, "\r\n"))
	return bufio.NewReader(conn)
}

func TestSiteStalledUploadsLeaveRoom(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v, files := harness.NewSiteVisitor(n).LogIn("admin"), harness.SiteFiles{"site.toml": "form = [{path = '/f'}]"}
	harness.SiteDeploy(n, files)
	n.Command("", "site", "settings", "--trusted-proxies", "127.0.0.1")
	body, kind := harness.SiteUpload("name", "Bob", "a.txt", strings.Repeat("a", 100<<10))
	token := strings.TrimSpace(string(n.Plain("site", "token", "add", "club", "ci")))
	for i := range 4 {
		zip := siteStalled(n, "localhost", "/api/sites/club/deploy", "Authorization: Bearer "+token)
		if i == 0 {
			if line, err := zip.ReadString('\n'); !strings.Contains(line, " 100 ") {
				t.Fatal(line, err)
			}
		}
		siteStalled(n, harness.SiteHost, "/f", kind, "X-Forwarded-For: 192.0.2.1",
			"X-Forwarded-Proto: https").ReadString('\n')
	}
	v.Post("/f", body, kind).Is(200)
	body, kind = harness.SiteUpload("to", "production", "a.zip", zipped(files))
	v.Post(harness.SiteWebmail+"/sites/club", body, kind).Is(303)
}
