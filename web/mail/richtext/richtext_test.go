package richtext

import (
	"regexp"
	"strings"
	"testing"
)

func TestTidy(t *testing.T) {
	for _, c := range []struct{ in, html, text string }{
		{"<div>one</div><div><br></div><div>two  three</div>", "<div>one</div><div><br></div><div>two three</div>", "one\n\ntwo three\n"},
		{`<p onclick=x style="color:black">a <strong>b</strong> <em>c</em></p>`, "<p>a <b>b</b> <i>c</i></p>", "a b c\n"},
		{`<b style="font-weight:normal" id="docs-internal-guid-1"><p><span style="font-weight:700">x</span>y</p></b>`, "<p><b>x</b>y</p>", "xy\n"},
		{`<ul><li>one</li><li>two<ol><li>deep</li></ol></li></ul>`, "<ul><li>one</li><li>two<ol><li>deep</li></ol></li></ul>", "- one\n- two\n  1. deep\n"},
		{`see <a href="https://x.example/">here</a> and <a href="https://y.example/">y.example</a>`, `see <a href="https://x.example/">here</a> and <a href="https://y.example/">y.example</a>`,
			"see here <https://x.example/> and y.example\n"},
		{`<a href="javascript:alert(1)">x</a><img src=x onerror=alert(1)><script>alert(1)</script><style>p{}</style><iframe src=x></iframe>`, "x", "x\n"},
		{"<div>wrote:</div><blockquote><div>a</div><blockquote>b</blockquote></blockquote>c", "<div>wrote:</div><blockquote><div>a</div><blockquote>b</blockquote></blockquote>c", "wrote:\n> a\n>> b\nc\n"},
		{"<table><tr><td><table><tr><td>lay</td><td>out</td></tr></table></td></tr></table>", "", "lay | out\n"},
		{`<span style="color: rgb(200, 0, 16)">a</span><font color="#111111">b</font>`,
			`<font color="#c80010">a</font>b`, "ab\n"},
		{`<img src="data:image/gif;base64,R0lGODlh" id=x>` +
			`<img src="data:image/png;base64,PHN2Zz4=">`,
			`<img src="data:image/gif;base64,R0lGODlh" alt="">`, "\n"},
		{"<pre>  a\n    b</pre>", "<pre>  a\n    b</pre>", "  a\n    b\n"},
		{"&nbsp; x<div>y</div>", "", "  x\ny\n"},
		{`<p style="white-space:pre"><span>a </span><span> b</span></p>`, "", "a  b\n"},
		{"<p>\n<b>\na</b> b</p>", "<p><b>a</b> b</p>", "a b\n"},
		{"\n<span>&nbsp;x</span>", "", " x\n"},
		{"<b> a</b>", "<b> a</b>", "a\n"},
		{"x<div>-- </div>Ann", "x<div>-- </div>Ann", "x\n-- \nAnn\n"},
		{strings.Repeat("<div>", 600) + "x", "", "\n"},
	} {
		got := Tidy(c.in)
		if c.html != "" && got != c.html {
			t.Errorf("%.200s\nbecomes %s\nnot     %s", c.in, got, c.html)
		}
		if text := Plain(got); text != c.text {
			t.Errorf("%.200s\nis the text %q, not %q", c.in, text, c.text)
		}
	}
}

func TestPasteKeepsMeaning(t *testing.T) {
	for in, want := range map[string]string{
		`<table><tr><td rowspan=2>Hall<td>12<td>10<tr><td>30<td>5<tr><td colspan=2>All<td>15</table>`:                 "Hall | 12 | 10\n| 30 | 5\nAll | | 15",
		`<table><tr style="text-decoration:line-through"><td>a<td>b</table>`:                                          "~~a~~ | ~~b~~",
		`<style>.x {text-decoration-line: line-through} @media print {.y {} .x {display:none}}</style><p class=x>not`: "~~not~~",

		`<ol start=4><li>a<li value=9>b<li>c</ol>`:                         "4. a\n9. b\n10. c",
		`<ol reversed style="list-style-type:upper-roman"><li>a<li>b</ol>`: "II. a\nI. b",
		`10<span style="vertical-align:super">3</span><p hidden>0`:         "10^3",
		`<input type=checkbox checked> <q>paid</q>`:                        "☑ “paid”",
	} {
		tidy, whole := Paste(in)
		if got := Plain(Tidy(tidy)); got != want+"\n" || !whole {
			t.Errorf("%s: got %q by %s, whole: %t; want all of %q", in, got, tidy, whole, want)
		}
	}

	for _, in := range []string{`<img src="https://x.example/a.png">`, `<math><mi>x</mi></math>`, `<table><td bgcolor=red>a<td>b</table>`} {
		if tidy, whole := Paste(in); whole {
			t.Errorf("%s became %q, want a report of the loss", in, tidy)
		}
	}
}

// Text survives the editor: what it makes of a text is that text again.
func TestEditable(t *testing.T) {
	for _, text := range []string{"Hello\n\nworld\n", "a\n> b\n>> c\n> d\n\ne\n", "  <script>alert(1)</script> & co\n", "-- \nAnn\n", "x\n\n\ny\n",
		"Debit    Credit\n100\n         250\n", "a:\n b:\n  c:   1\n>  d\n"} {
		html := Editable(text)
		if formatted.MatchString(html) {
			t.Errorf("%q has a format: %s", text, html)
		}
		if got := Plain(Tidy(html)); got != text {
			t.Errorf("%q becomes %q by %s", text, got, html)
		}
	}
}

func TestColumnsStayApart(t *testing.T) {
	const tab, want = `<span style="white-space:pre">` + "\t</span>", "Ann     100\nBob & Co                250\n x  y\n"
	for _, in := range []string{
		Editable("Ann\t100\nBob & Co\t\t250\n x  y"),
		"Ann" + tab + "100<div>Bob &amp; Co" + tab + tab + "250</div>&nbsp;x&nbsp; y",
		`<div style="white-space: pre-wrap">` + "Ann\t100\nBob &amp; Co\t\t250<br><span> x  y</span></div>",
	} {
		if got := Plain(Tidy(Tidy(in))); got != want {
			t.Errorf("%q becomes %q, want %q", in, got, want)
		}
	}
}

// What is tidied stays as it is, and has nothing that runs or loads.
func FuzzTidy(f *testing.F) {
	f.Add(`<p><b>a</b><a href="https://x.example/?a=1&b=2">x</a><img src=x onerror=y>`)
	f.Add(`<svg><style><img src=x onerror=alert(1)></style>`)
	f.Add(`<table><td>a<td>b</table><math><mtext><table><mglyph><style><!--</style><img title="--&gt;&lt;img src=1 onerror=alert(1)&gt;">`)
	harmless := regexp.MustCompile(`^(?:[^<]|</?[a-z0-9]+(?: (?:dir="[a-z]+"|rel="[a-z ]+"|color="#\w+"|` +
		`(?:rowspan|colspan|start|value|type|reversed)="[\w-]*"|alt="[^"<>]*"|src="data:image/[\w;,+/=]+"|href="(?:https?:|mailto:)[^"<>]*"))*/?>)*$`)
	f.Fuzz(func(t *testing.T, in string) {
		once := Tidy(in)
		if !harmless.MatchString(once) {
			t.Errorf("%q leaves %q", in, once)
		}
		Plain(once)
	})
}
