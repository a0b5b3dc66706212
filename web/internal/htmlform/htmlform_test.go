package htmlform

import (
	"maps"
	"net/url"
	"strings"
	"testing"
)

const page = `<details><form method="post" data-edits><input type="hidden" name="id" value="7">
<label>Name <input name="name" value="A &amp; B"></label><input type="password" name="secret">
<textarea name="text">
one
two</textarea><label><input type="checkbox" name="keep" checked> Keep</label>
<select name="mode"><option value="a">Ask</option><option value="n">Never</option></select></form></details>`

// unchanged returns what a browser posts for page.
func unchanged() url.Values {
	return url.Values{"id": {"7"}, "name": {"A & B"}, "secret": {"s3cret"}, "text": {"one\r\ntwo"}, "keep": {"on"}, "mode": {"a"}}
}

func TestConflicts(t *testing.T) {
	seen := Parse([]byte(page)).Forms[0].Stamp("/")
	for _, c := range []struct{ old, now, field, typed, want string }{
		{"", "", "name", "C", ""},
		{"A &amp; B", "C", "name", "C", ""},
		{"A &amp; B", "D", "name", "C", "name=D"},
		{"two", "three", "name", "C", "text=one\nthree"},
		{" checked", "", "text", "</textarea>", "keep="},
		{`"n"`, `"n" selected`, "name", `"><`, "mode=Never"},
	} {
		posted := unchanged()
		posted.Set(c.field, c.typed)
		current := Parse([]byte(strings.Replace(page, c.old, c.now, 1)))
		got := ""
		for _, field := range current.Stamped(seen).Conflicts(seen, posted) {
			got += field.Name + "=" + field.Text()
		}
		if got != c.want {
			t.Errorf("%+v: the conflicts are %q", c, got)
		}
		current.Forms[0].KeepEdits(seen, posted)
		shown := Parse(current.Bytes()).Forms[0]
		name, other, _ := strings.Cut(c.want, "=")
		keepsOther := name == "" || name == c.field || shown.Field(name).Text() == other
		if shown.Field(c.field).Text() != c.typed || !keepsOther || shown.Field("secret").Text() != "" {
			t.Errorf("%+v: the answer is %s", c, current.Bytes())
		}
	}
	if Parse([]byte(strings.Replace(page, `"7"`, `"8"`, 1))).Stamped(seen) != nil {
		t.Error("the stamp fits another object")
	}
}

func TestMergeOfDifferentFields(t *testing.T) {
	seen := Parse([]byte(page)).Forms[0].Stamp("/")
	for _, c := range []struct {
		name, old, now, typed string
		want                  string // the merged values that differ from the first page
		conflicts             int
	}{
		{"text", "two", "three", "name=C", "name=C&text=one%0Athree", 0},
		{"checkbox", " checked", "", "name=C", "keep=&name=C", 0},
		{"choice", `"n"`, `"n" selected`, "name=C", "mode=n&name=C", 0},
		{"the same field", "A &amp; B", "D", "name=C", "name=C", 1},
		{"no edit", "two", "three", "", "", 1},
		{"a secret", "two", "three", "name=C&secret=x", "name=C&secret=x", 1},
		{"a further field", "two</textarea>", `three</textarea><input type="checkbox" name="more">`, "name=C", "name=C", 1},
	} {
		first := unchanged()
		first.Set("secret", "")
		posted := first.Clone()
		typed, _ := url.ParseQuery(c.typed)
		maps.Copy(posted, typed)

		form := Parse([]byte(strings.Replace(page, c.old, c.now, 1))).Stamped(seen)
		form.Merge(seen, posted)

		got := url.Values{}
		for name := range first {
			if posted.Get(name) != first.Get(name) {
				got.Set(name, posted.Get(name))
			}
		}
		if conflicts := len(form.Conflicts(seen, posted)); got.Encode() != c.want || conflicts != c.conflicts {
			t.Errorf("%s: got %s and %d conflicts, want %s and %d", c.name, got.Encode(), conflicts, c.want, c.conflicts)
		}
	}
}

func TestRowsAreNotMerged(t *testing.T) {
	rows := func(second string) *Form {
		return Parse([]byte(`<form method="post" data-edits><input name="host" value="a"><input name="port" value="25">
			<input name="host" value="` + second + `"><input name="port" value="25"></form>`)).Forms[0]
	}
	seen, replaced := rows("b").Stamp("/"), rows("c")
	posted := url.Values{"host": {"a", "b"}, "port": {"25", "587"}}

	replaced.Merge(seen, posted)
	if conflicts := len(replaced.Conflicts(seen, posted)); posted["host"][1] != "b" || conflicts != 1 {
		t.Errorf("got %v and %d conflicts, want the port to stay that of b, and 1", posted, conflicts)
	}
}

func TestMarkQuotedField(t *testing.T) {
	p, posted := Parse([]byte(page)), unchanged()
	posted.Set("name", "Ann@x.example")
	posted.Set("text", "bob@x.example, cy@x.example")
	form := p.Sender("/", posted)
	if got := form.Quoted("set ann@x.example: cy@x.example is unknown", posted); got != form.Field("text") {
		t.Errorf("the cause is %+v", got)
	}
	form.Quoted("add ann@x.example: taken", posted).Mark("<no>")
	for _, want := range []string{`<details open="">`, `aria-invalid="true"`, `&lt;no&gt;</span></label>`} {
		if !strings.Contains(string(p.Bytes()), want) {
			t.Errorf("no %s in %s", want, p.Bytes())
		}
	}
}

func TestRepeatedAndSecretFields(t *testing.T) {
	const form = `<form method="post" data-edits><input name="a" value="1"><input name="a" value="2">` +
		`<textarea name="key" data-secret></textarea></form>`
	seen := Parse([]byte(form)).Forms[0].Stamp("/")
	posted := url.Values{"a": {"mine", "2"}, "key": {"s3cret"}}
	p := Parse([]byte(strings.Replace(form, "2", "theirs", 1)))
	if changed := p.Forms[0].Conflicts(seen, posted); len(changed) != 1 || changed[0].Text() != "theirs" {
		t.Errorf("the conflicts are %v", changed)
	}
	p.Forms[0].KeepEdits(seen, posted)
	if got := string(p.Bytes()); got != strings.NewReplacer("1", "mine", "2", "theirs").Replace(form) {
		t.Errorf("the answer is %s", got)
	}
}

func FuzzPage(f *testing.F) {
	f.Add(page, unchanged().Encode()+"&_seen=/+a+b")
	f.Fuzz(func(t *testing.T, document, form string) {
		p := Parse([]byte(document))
		if !strings.HasPrefix(document, string(p.Bytes())) { // an unfinished tag is dropped
			t.Errorf("changed to %q", p.Bytes())
		}
		posted, _ := url.ParseQuery(form)
		seen, _ := ReadStamp(posted)
		p.Sender("/", posted)
		for _, f := range p.Forms {
			f.Merge(seen, posted)
			f.Refill(posted)
			f.Conflicts(seen, posted)
			f.KeepEdits(seen, posted)
		}
	})
}
