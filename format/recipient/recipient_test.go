package recipient

import (
	"strings"
	"testing"
)

var lists = map[string]string{
	" ,; ":                       "",
	`"Smith; A" <a@x>, o'neil@x`: "Smith; A<a@x><o'neil@x>",
	"team: a@x, b@x;":            "<a@x><b@x>",
	"a@x <a@x>, b@x<mailto:b@x>": "<a@x><b@x>",
	"Müller, Jörg (IT) <a@x>; Li, B. <b@x>;": "Müller, Jörg (IT)<a@x>Li, B.<b@x>",
	"'a@x'; 'Bo' <b@x>; Cy [mailto:c@x]":     "<a@x>Bo<b@x>Cy<c@x>",
	"'a@x'":                                  "<a@x>",
	"Ann (a@x) <a@x>; b@x (Bo)":              "Ann<a@x><b@x>",
	"a@x\r\nb@x\r\n\r\n\"c@x\"":              "<a@x><b@x><c@x>",
	"a@x b@x\u00a0\u202ac@x\u202c":           "<a@x><b@x><c@x>",
	"Ann\tLee\ta@x\nb@x\tBo":                 "Ann Lee<a@x>Bo<b@x>",
	"mailto:a%40x?subject=hi; MAILTO:b@x;":   "<a@x><b@x>",
	"ann smith@x":                            "invalid address: ann",
	"a@x, bob":                               "invalid address: bob",
	"Bob, a@x":                               "invalid address: Bob",
	"bob.example.org, Ann <a@x>":             "invalid address: bob.example.org, Ann",
	"a@x; b@@x":                              "invalid address: b@@x",
	"mailto:a@x%0D%0ABcc:b@x":                "invalid address: mailto:a@x%0D%0ABcc:b@x",
}

func TestParse(t *testing.T) {
	for text, want := range lists {
		got := ""
		list, err := Parse(text)
		if err != nil {
			got = err.Error()
		}
		for _, a := range list {
			got += a.Name + "<" + a.Address + ">"
		}
		if got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestListsOfPrograms(t *testing.T) {
	for program, text := range map[string]string{
		"Outlook":     "Müller, Jörg <j@example.org>;\n'b@example.org'",
		"Gmail":       "\"Müller, Jörg\" <j@example.org>,\n\"b@example.org\" <b@example.org>,",
		"Thunderbird": "Jörg Müller <j@example.org>,\nb@example.org <b@example.org>",
		"Excel":       "j@example.org\n\nb@example.org\n",
	} {
		for _, end := range []string{"\n", "\r\n", "\r", " "} {
			list, err := Parse(strings.ReplaceAll(text, "\n", end))
			if err != nil || len(list) != 2 ||
				list[0].Address != "j@example.org" || list[1].Address != "b@example.org" {
				t.Errorf("%s with %q: %v, %v", program, end, list, err)
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	for text := range lists {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		list, _ := Parse(text)
		for _, a := range list {
			if field := a.String(); strings.ContainsAny(field, "\r\n") {
				t.Errorf("%q would end a header field", field)
			}
		}
	})
}
