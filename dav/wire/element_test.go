package wire

import (
	"strings"
	"testing"
)

func TestNamesFollowNamespacesNotPrefixes(t *testing.T) {
	root, err := Parse(strings.NewReader(`<propfind xmlns="DAV:" xmlns:D="urn:other"><prop>
		<D:href D:name="foreign" name="own"> text </D:href>
		<x:comp xmlns:x="urn:ietf:params:xml:ns:caldav"/></prop></propfind>`), 10)
	if err != nil {
		t.Fatal(err)
	}
	href := root.Find("D:prop", "{urn:other}href")
	if root.Name != "D:propfind" || root.Size() != 4 || root.Find("*", "C:comp") == nil ||
		href.Text() != "text" || href.Attr("name") != "own" {
		t.Errorf("read %s", Tag(root.Name, root.Content()))
	}
	if absent := root.Find("D:prop", "D:href"); absent != nil || absent.Text() != "" {
		t.Errorf("found %v", absent)
	}
}

func TestWrittenElements(t *testing.T) {
	for _, test := range []struct{ got, want XML }{
		{Text("a<b>&\r\n\x00\xff"), "a&lt;b&gt;&amp;&#13;\n\ufffd"},
		{Tag("{urn:a}b", Number(7)), `<b xmlns="urn:a">7</b>`},
		{Empty("C:comp", "name", `"&`), `<C:comp name="&quot;&amp;"/>`},
		{PropStat(404), ""},
		{PropStat(404, Tag("D:a")), "<D:propstat><D:prop><D:a/></D:prop>" +
			"<D:status>HTTP/1.1 404 Not Found</D:status></D:propstat>"},
	} {
		if test.got != test.want {
			t.Errorf("got %q, want %q", test.got, test.want)
		}
	}
}
