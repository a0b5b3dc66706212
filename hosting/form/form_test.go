package form

import (
	"bytes"
	"net/mail"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/hosting/rules"
)

var join = &rules.Form{Path: "/join", Mail: "board@example.org", Files: new(1)}

const (
	pairs  = "application/x-www-form-urlencoded"
	parts  = "multipart/form-data; boundary=b"
	upload = "--b\r\nContent-Disposition: form-data; name=f; " +
		"filename*=utf-8''a%0D%0ABcc%3A%20x\r\n\r\ndata\r\n--b--"
)

func TestDiscover(t *testing.T) {
	c := Columns{}
	c.Discover(&rules.Config{Forms: []*rules.Form{join}}, "/join/index.html", strings.NewReader(
		`<form action=/find><input name=q></form><FORM><input name='a"; --'><input name=_gotcha>
		<select name="Größe[]"></select><input name=_id><input name=A></form><input name=z>`))
	if !slices.Equal(c["/join"], []string{"a", "größe", "id"}) {
		t.Error(c)
	}
}

func TestRefusedSubmissions(t *testing.T) {
	for body, kind := range map[string]string{"": pairs, "a=%zz": pairs, "a=b": "text/plain",
		strings.Repeat("a=b&", maxFields+1): pairs, "a=" + strings.Repeat("b", maxText+1): pairs,
		strings.TrimSuffix(upload, "--b--"): parts} {
		if _, err := Read(strings.NewReader(body), kind, join); err == nil {
			t.Errorf("accepted: %.40q", body)
		}
	}
}

// Whatever a visitor sends, the mail has the fields that we write and no others.
func FuzzMessage(f *testing.F) {
	f.Add("email=a@example.org%0D%0ABcc:+x&%0ABcc=x", pairs)
	f.Add(upload, parts)
	f.Fuzz(func(t *testing.T, body, kind string) {
		s, err := Read(strings.NewReader(body), kind, join)
		if err != nil {
			return
		}
		text := s.Message(join, "www.example.org", "example.org", time.Now())
		m, err := mail.ReadMessage(bytes.NewReader(text))
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		delete(m.Header, "Content-Transfer-Encoding") // only a message without files has it
		if len(m.Header)-len(m.Header["Reply-To"]) != 8 {
			t.Errorf("unexpected fields in\n%s", text)
		}
	})
}
