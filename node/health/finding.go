package health

import (
	"context"
	"strings"

	"trivet/node/control"
	"trivet/web"
)

// Status is the outcome of a check.
type Status string

const (
	OK   Status = "ok"
	Warn Status = "warn" // works, but not as well as it could
	Fail Status = "fail" // mail is lost, refused or not found
)

// Finding is the result of one check.
type Finding struct {
	Check  web.Phrase // what was checked
	Status Status
	Found  web.Phrase // what was observed
	Advice web.Phrase // what to do
	Paste  []string   // lines to paste into the DNS zone
}

// Result is the JSON form of a [Finding]: English texts, plus the message key of each text for
// translation.
type Result struct {
	Check  string            `json:"check"`
	Status Status            `json:"status"`
	Found  string            `json:"found"`
	Advice string            `json:"advice,omitempty"`
	Paste  []string          `json:"paste,omitempty"`
	Texts  map[string]Phrase `json:"texts"` // by the name of the field
}

// Phrase is a text that can be translated.
type Phrase = web.Phrase

// Op adapts a function that returns findings to a control operation.
func Op[In any](look func(context.Context, In) ([]Finding, error)) control.Operation {
	return control.Op(func(ctx context.Context, in In) ([]Result, error) {
		found, err := look(ctx, in)
		out := []Result{}
		for _, f := range found {
			out = append(out, ResultOf(f))
		}
		return out, err
	})
}

// ResultOf renders a finding in English, and keeps its phrases for translation.
func ResultOf(f Finding) Result {
	return Result{
		Check:  f.Check.String(),
		Status: f.Status,
		Found:  f.Found.String(),
		Advice: f.Advice.String(),
		Paste:  f.Paste,
		Texts:  map[string]Phrase{"check": f.Check, "found": f.Found, "advice": f.Advice},
	}
}

// Say returns the phrase with the given code in messages/finding.LANGUAGE.json, with args filled
// in.
func Say(code string, args ...any) web.Phrase { return web.NewPhrase("finding."+code, args...) }

// Listed joins names with commas.
func Listed(names []string) string { return strings.Join(names, ", ") }
