package submit

import (
	"testing"

	"trivet/internal/feature/level"
	"trivet/internal/testkit/need"
	"trivet/storage"
)

func TestScriptKeepsTheMeaningOfItsLevel(t *testing.T) {
	need.FullRun(t)
	const (
		word    = `if header :regex "subject" "\\<offer\\>" `
		bracket = `if header :regex "message-id" "^\\<1@far\\.example\\>$" `
		relayed = `if anyof (exists "delivered-to", header :contains "x-original-to" "@") `
		told    = "ann:INBOX ann:INBOX" // the message, and a notice
	)
	for name, c := range map[string]struct {
		made         int
		script, want string
	}{
		"old word":         {10, word + `{ discard; }`, "ann:INBOX"},
		"old bracket":      {10, bracket + `{ fileinto :create "Work"; }`, "ann:Work"},
		"old repetition":   {10, `if header :regex "subject" "of{,2}er" { discard; }`, "ann:INBOX"},
		"old fields":       {10, relayed + `{ discard; }`, "ann:INBOX"},
		"unknown fields":   {12, relayed + `{ discard; }`, ""},
		"new word":         {13, word + `{ discard; }`, ""},
		"unknown discard":  {12, word + `{ discard; }`, told},
		"unknown reject":   {12, bracket + `{ reject "no"; }`, told},
		"unknown redirect": {12, word + `{ redirect "bob@example.org"; }`, told},
		"unknown folder":   {12, bracket + `{ fileinto :create "Work"; }`, told + " ann:Work"},
		"unknown variable": {12, `set "w" "\\<offer"; if header :regex "subject" "${w}" { discard; }`, told},
		"unknown, agreed":  {12, word + "{ discard; stop; }\ndiscard;", ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.SetLevel(c.made)
			f.script(f.ann, c.script)
			f.Must(f.RaiseLevel(t.Context(), storage.Level))

			f.receive(arrival{})
			f.want(c.want)
		})
	}
}

func TestIncludedScriptHasItsOwnLevel(t *testing.T) {
	f := newFixture(t)
	ctx := t.Context()
	const source = `require "regex"; if header :regex "subject" "\\<offer\\>" { discard; }`
	key := level.Key{Kind: "sieve-script", Account: f.ann.ID, Label: "old"}
	f.Must(f.Sieve.Put(ctx, f.ann.ID, "old", source))
	f.script(f.ann, `include "old";`)
	f.receive(arrival{})
	f.want("")

	f.Must(f.Levels.Restore(ctx, key, level.Unknown))
	f.receive(arrival{})
	f.want("ann:INBOX ann:INBOX")

	f.Must(f.Sieve.Put(ctx, f.ann.ID, "old", source))
	f.receive(arrival{})
	f.want("ann:INBOX ann:INBOX")
}

func TestOldScriptHidesTheAddresseeOnlyFromItself(t *testing.T) {
	f := newFixture(t)
	f.SetLevel(10)
	f.script(f.ann, `if exists "delivered-to" { fileinto :create "Before"; }
		include "new";
		if exists "delivered-to" { fileinto :create "After"; }`)

	f.Must(f.RaiseLevel(t.Context(), storage.Level))
	f.Must(f.Sieve.Put(t.Context(), f.ann.ID, "new",
		`require ["fileinto", "mailbox"]; if exists "delivered-to" { fileinto :create "New"; }`))

	f.receive(arrival{})
	f.want("ann:New")
}

func TestOlderScriptAnswersForASharedAlias(t *testing.T) {
	for made, answers := range map[int]bool{10: true, 12: true, 16: false} {
		f := newFixture(t)
		_, err := f.CreateAlias(t.Context(), "support@example.org", []string{f.ann.Address, f.bob.Address})
		f.Must(err)

		f.SetLevel(made)
		f.script(f.bob, `vacation "Thank you.";`)
		f.Must(f.RaiseLevel(t.Context(), storage.Level))

		f.receive(arrival{to: "support", fields: "Cc: support@example.org\r\n"})
		if answers {
			f.want("ann:INBOX bob:INBOX cat@far.example")
			f.wantText(f.queuedText(), "support@example.org", "!bob@")
		} else {
			f.want("ann:INBOX bob:INBOX")
		}
	}
}
