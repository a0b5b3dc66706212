package envelope

import (
	"strings"
	"testing"

	"trivet/internal/base/textutil"
)

func TestParsePath(t *testing.T) {
	label := strings.Repeat("d", maxLabel)
	long := strings.Join([]string{label, label, label, strings.Repeat("d", maxLabel)}, ".") // 255 bytes
	for _, test := range []struct {
		in, want, rest string // want: as written; "!" is an error
	}{
		{"<>", "", ""},
		{"<> SIZE=1", "", " SIZE=1"},
		{"<a@b>x", "a@b", "x"},
		{"<A.b+c@EXAMPLE.org>", "A.b+c@example.org", ""},
		{"<@x,@y:a@b>", "a@b", ""},
		{"<@x,@y a@b>", "!", ""},
		{`<"a"@b>`, "a@b", ""},
		{`<"a b"@c>`, `"a b"@c`, ""},
		{`<"a\"\\b"@c>`, `"a\"\\b"@c`, ""},
		{`<"a>"@c>`, `"a>"@c`, ""},
		{`<"a\a"@c>`, "aa@c", ""},
		{"<a..b@c>", `"a..b"@c`, ""},
		{`<"a@c>`, "!", ""},
		{`<"a"b@c>`, "!", ""},
		{`<""@c>`, "!", ""},
		{"<\"a\tb\"@c>", "!", ""},
		{"<\"a\\\tb\"@c>", "!", ""},
		{"<a@b", "!", ""},
		{"a@b>", "!", ""},
		{"<a>", "!", ""},
		{"<@b>", "!", ""},
		{"<a@b@c>", "!", ""},
		{"<a b@c>", "!", ""},
		{"<a,b@c>", "!", ""},
		{"<postmaster>", "postmaster", ""},
		{"<POSTMASTER>", "POSTMASTER", ""},
		{"<a@under_score.x>", "a@under_score.x", ""},
		{"<a@b->", "!", ""},
		{"<a@b.>", "!", ""},
		{"<a@.b>", "!", ""},
		{"<a@[1.2.3.4]>", "a@[1.2.3.4]", ""},
		{"<a@[ipv6:2001:DB8::1]>", "a@[IPv6:2001:db8::1]", ""},
		{"<a@[IPv6:fe80::1%eth0]>", "!", ""},
		{"<a@[IPv6:1.2.3.4]>", "!", ""},
		{"<a@[2001:db8::1]>", "!", ""},
		{"<a@[1.2.3.4>", "!", ""},
		{"<a@[]>", "!", ""},
		{"<é@Bücher.example>", "é@xn--bcher-kva.example", ""},
		{"<\xff@b>", "!", ""},
		{"<a@\u200d.example>", "!", ""},
		{"<" + strings.Repeat("l", MaxLocalPart) + "@b>", strings.Repeat("l", MaxLocalPart) + "@b", ""},
		{"<" + strings.Repeat("l", MaxLocalPart+1) + "@b>", "!", ""},
		{"<a@" + long + ">", "a@" + long, ""},
		{"<a@d." + long[2:] + "d>", "!", ""},
		{"<a@" + label + "d>", "!", ""},
	} {
		p, rest, ok := ParsePath(test.in)
		switch {
		case !ok && test.want != "!":
			t.Errorf("%q is refused", test.in)
		case ok && (p.String() != test.want || rest != test.rest):
			t.Errorf("%q is %q and %q", test.in, p, rest)
		}
	}
}

// FuzzPath reads any path back from how it is written.
func FuzzPath(f *testing.F) {
	for _, seed := range []string{"<>", "<a@b>", `<"a b"@c>`, `<"\"\\"@c.d> X=1`, "<postmaster>", "<@a,@b:c@d>", "<a@[127.0.0.1]>",
		"<a@[IPv6:::ffff:1.2.3.4]>", "<ü@bücher.example>", `<"ü"@x>`, "<a..b@c>", `<"@"@c>`, "<a@b", "<a@b@c>", `<"a@b">`, "<A@XN--BCHER-KVA>"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, s string) {
		p, _, ok := ParsePath(s)
		if !ok || p.IsNull() {
			return
		}
		q, rest, ok := ParsePath("<" + p.String() + ">")
		p.International = p.International && !textutil.IsASCII(p.Local) // a domain is ASCII the second time
		if !ok || rest != "" || p != q {
			t.Errorf("%q is %+v, written %q, which is %+v, %v", s, p, p, q, ok)
		}
		if strings.ContainsAny(p.String(), "\r\n\x00") {
			t.Errorf("%q has control characters", p)
		}
	})
}
