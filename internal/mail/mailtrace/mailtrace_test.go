package mailtrace

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMatches(t *testing.T) {
	for text, want := range map[string]bool{
		"": true, "ABC-1": true, "abc": false, `"über invoice"`: true, "invoice paid": false,
		"<Jo.Ann@mail.example.org>": true, "ann@mail.example.org": false, "jo.ann": true, "ann@": false,
		"example.org": true, "ample.org": false, "@example.org": false, "@mail.example.org": true,
	} {
		got := Query{Text: text}.Matches("abc-1", "Invoice ÜBER", []string{"jo.ann@Mail.example.org"})
		if got != want {
			t.Errorf("%q: got %v", text, got)
		}
	}
}

func TestSummarize(t *testing.T) {
	subject, author := Summarize([]byte("From: Team: \"x@y\" <a@b.example>;\r\n" +
		"Subject: =?utf-8?q?a=0Ab?=\r\n " + strings.Repeat("ü", 200) + "\r\n"))
	if subject != "a b "+strings.Repeat("ü", 125) || author != "a@b.example" {
		t.Errorf("got %q from %q", subject, author)
	}
}

func TestFailureCauses(t *testing.T) {
	for reply, want := range map[string]string{
		"550-5.1.1 unknown": "address", "556 5.1.10 null MX": "address", "550 5.1.8 sender": "other",
		"552 5.2.2 quota": "full", "552 5.3.4 big": "size", "550 5.7.26 SPF": "policy", "550 no": "other",
		"not delivered in time; last: 452 4.2.2 full": "expired",
	} {
		if got := Failure("a@b", Bounced, reply).Cause; got != want {
			t.Errorf("%s: got %s", reply, got)
		}
	}
}

// readAll returns the contents of the repository's files that match the patterns, except tests.
func readAll(t *testing.T, patterns ...string) (all []string) {
	for _, pattern := range patterns {
		names, _ := filepath.Glob("../../../" + pattern)
		for _, name := range names {
			data, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(name, "_test.go") {
				all = append(all, string(data))
			}
		}
	}
	return all
}

// Rewording a reply must not silently turn its cause into "other".
func TestRefusalPrefixesAreInUse(t *testing.T) {
	source := strings.Join(readAll(t, "smtp/*.go", "internal/mail/submit/*.go", "spam/*.go",
		"spam/sender/*.go"), "")
	for _, r := range refusalCauses {
		if !strings.Contains(source, `"`+r.prefix) {
			t.Errorf("no reply begins with %q", r.prefix)
		}
	}
}

type catalogue map[string]string

func (c catalogue) Reason(name, _ string) (string, string) { return name, "" }

func (c catalogue) T(key string, args ...any) string {
	if c[key] == "" {
		return "%!" + key
	}
	return fmt.Sprintf(c[key], args...)
}

func TestEveryProblemHasARemedy(t *testing.T) {
	var english catalogue
	for _, text := range readAll(t, "web/messages/*.en.json") {
		if err := json.Unmarshal([]byte(text), &english); err != nil {
			t.Fatal(err)
		}
	}
	all := []Outcome{Refusal("", "550", "?"), Failure("a", Queued, "?"), Failure("a", Bounced, "?")}
	for _, r := range refusalCauses {
		all = append(all, Refusal("a", "451", r.prefix), Refusal("a", "550", r.prefix))
	}
	for _, f := range failureCauses {
		all = append(all, Outcome{Address: "a", State: Bounced, Cause: f.cause})
	}
	for _, cause := range []string{CauseHeldJunk, CauseHeldVirus} {
		all = append(all, Outcome{Address: "a", State: Held, Cause: cause})
	}
	for _, cause := range []string{CauseRule, CauseNoMailbox, CauseSpam, CauseDMARC} {
		for _, mailbox := range standardMailboxes {
			all = append(all, Stored("a", mailbox, cause))
		}
	}
	for _, state := range []State{Forwarded, Queued, Held, Sent, Dropped} {
		all = append(all, Outcome{Address: "a", State: state})
	}
	for _, o := range all {
		o.Explain(english)
		if o.Remedy == "" || strings.Contains(o.Text+o.Remedy, "%!") {
			t.Errorf("%+v", o)
		}
	}
}
