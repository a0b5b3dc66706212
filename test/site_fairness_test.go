package test

import (
	"bufio"
	"fmt"
	"strings"
	"testing"
)

// siteStalled sends the header of a large upload, and never its body.
func siteStalled(n *node, host, path string, fields ...string) *bufio.Reader {
	conn, err := dial(n.at("http"), patience)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n"+
		"Expect: 100-continue\r\n%s\r\n\r\n", path, host, 8<<20, strings.Join(fields, "\r\n"))
	return bufio.NewReader(conn)
}

func TestSiteStalledUploadsLeaveRoom(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	v, files := newSiteVisitor(n).logIn("admin"), siteFiles{"site.toml": "form = [{path = '/f'}]"}
	siteDeploy(n, files)
	n.command("", "site", "settings", "--trusted-proxies", "127.0.0.1")
	body, kind := siteUpload("name", "Bob", "a.txt", strings.Repeat("a", 100<<10))
	token := strings.TrimSpace(string(n.plain("site", "token", "add", "club", "ci")))
	for i := range 4 {
		zip := siteStalled(n, "localhost", "/api/sites/club/deploy", "Authorization: Bearer "+token)
		if i == 0 {
			if line, err := zip.ReadString('\n'); !strings.Contains(line, " 100 ") {
				t.Fatal(line, err)
			}
		}
		siteStalled(n, siteHost, "/f", kind, "X-Forwarded-For: 192.0.2.1",
			"X-Forwarded-Proto: https").ReadString('\n')
	}
	v.post("/f", body, kind).is(200)
	body, kind = siteUpload("to", "production", "a.zip", files.zipped())
	v.post(siteWebmail+"/sites/club", body, kind).is(303)
}
