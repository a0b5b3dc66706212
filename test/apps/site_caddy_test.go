package apps

import (
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"mime"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"trivet/test/internal/harness"
)

var siteFields = strings.Split("|Range: bytes=0-9|Range: bytes=10-|Range: bytes=-5|"+
	"Range: bytes=0-0,5-9|Range: bytes=262100-262200|Range: bytes=9999999-|Range: bytes=9-1|"+
	"Range: bytes=0-9999999|Range: lines=1-2|Range: bytes=x|Range: bytes=0-,0-|"+
	"If-None-Match: TAG|If-None-Match: W/TAG|If-None-Match: \"a\", TAG|If-None-Match: \"a\"|"+
	"If-None-Match: *|If-Match: TAG|If-Match: W/TAG|If-Match: \"a\"|If-Match: *|"+
	"If-Modified-Since: DATE|If-Modified-Since: PAST|If-Modified-Since: soon|"+
	"If-Unmodified-Since: DATE|If-Unmodified-Since: PAST|"+
	"If-None-Match: \"a\"&If-Modified-Since: DATE|If-Range: TAG&Range: bytes=1-2|"+
	"If-Range: \"a\"&Range: bytes=1-2|If-Range: DATE&Range: bytes=1-2|"+
	"If-Range: PAST&Range: bytes=1-2|Accept-Encoding: gzip|Accept-Encoding: GZIP|"+
	"Accept-Encoding: zstd|Accept-Encoding: gzip, br, zstd|Accept-Encoding: gzip, zstd;q=0.5|"+
	"Accept-Encoding: gzip;q=0|Accept-Encoding: *|Accept-Encoding: identity|Accept-Encoding: br|"+
	"Accept-Encoding: gzip&If-None-Match: \"a\"|Accept-Encoding: gzip&Range: bytes=0-999", "|")

var siteOddPaths = strings.Fields(`/ // /index.html /docs /docs?a=b /docs/ /docs// //docs /page
	/docs/index.html /docs%2Findex.html /page.html/ /page.html/x /PAGE.html /%70age.html /page.html?
	/page.html;a /page.html%00 /page.html%20 /page.html. /a%20b.txt /a+b.txt /a%2520b.txt
	/%C3%BC.txt /u%CC%88.txt /%FC.txt /./page.html /docs/../page.html /../page.html
	/%2e%2e/page.html
	/docs/..%2fpage.html /docs%5Cindex.html /.env /.well-known/a.txt /.well-known/ /missing /...`)

// siteDifferences explain where "REQUEST: CADDY'S ANSWER / OURS" may differ.
var siteDifferences = [][2]string{
	{`(/\.|\.\.|%2e%2e)(/|%2f).* / 400`, "dot segments are refused"},
	{`%00 .* / 400`, "a NUL is the client's error"},
	{`206 \S+ \[gzip\].* / 206`, "Caddy compresses a range, so its Content-Range is wrong"},
	{`/empty.txt .*: 416 .* / 200`, "a range of an empty file is ignored, as RFC 9110 allows"},
	{`/docs\?.* / 308 /docs/\?a=b`, "a redirect keeps the query"},
	{`/page.html/ .* / 308`, "a slash too many is taken off"},
	{`^(POST|PUT|DELETE|OPTIONS) .* / 405`, "a file takes GET and HEAD only"},
	{`/\.env .* / 404`, "hidden files are not deployed"},
	{`/page .*: 404.* / 200`, "clean addresses"},
	{`/u%CC%88.*: 404.* / 200`, "names are compared in NFC"},
}

// summary is what a client makes of an answer.
func summary(a harness.SiteAnswer) string {
	if a.StatusCode >= 300 {
		return fmt.Sprint(a.StatusCode, " ", a.Header.Get("Location"),
			a.Header.Get("Content-Range"))
	}
	kind, params, _ := mime.ParseMediaType(a.Header.Get("Content-Type"))
	body, coding := []byte(a.Text), a.Header.Get("Content-Encoding")
	if r, err := gzip.NewReader(strings.NewReader(a.Text)); coding == "gzip" && err == nil {
		body, _ = io.ReadAll(r)
	} else if coding == "zstd" {
		body, _ = zstd.DecodeTo(nil, body)
	}
	sum := sha256.Sum256([]byte(strings.ReplaceAll(string(body), params["boundary"], "")))
	return fmt.Sprintf("%d %s [%s] [%s] %.4x", a.StatusCode, kind, coding,
		a.Header.Get("Content-Range"), sum)
}

// siteSurvey returns the requests, and a server's answers to them.
func siteSurvey(v harness.SiteVisitor) (requests, answers []string) {
	ask := func(method, path, fields, filled string) {
		requests = append(requests, method+" "+path+" "+fields)
		answers = append(answers, summary(v.Ask(method, path, "", strings.Split(filled, "&")...)))
	}
	for _, path := range []string{"/", "/page.html", "/large.css", "/photo.png", "/empty.txt"} {
		h := v.Get(path).Header
		fill := strings.NewReplacer("TAG", h.Get("Etag"), "DATE", h.Get("Last-Modified"),
			"PAST", "Mon, 01 Jan 2001 00:00:00 GMT").Replace
		for _, fields := range siteFields {
			ask("GET", path, fields, fill(fields))
			ask("HEAD", path, fields, fill(fields))
		}
	}
	for _, path := range siteOddPaths {
		ask("GET", path, "", "")
	}
	for _, method := range []string{"POST", "PUT", "DELETE", "OPTIONS"} {
		ask(method, "/page.html", "", "")
	}
	return requests, answers
}

func TestSiteBesideCaddy(t *testing.T) {
	t.Parallel()
	n, text := harness.NewSiteNode(t), "a line of 23 characters"
	files := harness.SiteFiles{"index.html": text, "page.html": strings.Repeat(text, 100), "empty.txt": "",
		"large.css": strings.Repeat(text, 12_000), "photo.png": strings.Repeat(text, 200),
		"docs/index.html": "docs", "a b.txt": "space", "ü.txt": "umlaut", ".env": "hidden",
		".well-known/a.txt": "known"}
	harness.SiteDeploy(n, files)
	caddy, _ := harness.SiteCaddy(t, n, files.Folder(t), "encode zstd gzip")
	requests, theirs := siteSurvey(harness.SiteVisitorOf(t, "", caddy))
	_, ours := siteSurvey(harness.NewSiteVisitor(n))
	counts := map[string]int{}
	for i, request := range requests {
		line := request + ": " + theirs[i] + " / " + ours[i]
		if theirs[i] == ours[i] {
			counts["equal"]++
		} else if known := slices.IndexFunc(siteDifferences, func(d [2]string) bool {
			return regexp.MustCompile(d[0]).MatchString(line)
		}); known >= 0 {
			counts[siteDifferences[known][1]]++
		} else {
			t.Error(line)
		}
	}
	for reason, count := range counts {
		t.Logf("%3d of %d: %s", count, len(requests), reason)
	}
}
