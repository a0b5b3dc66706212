package scripts_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) || storage.KindOf(got) == storage.KindInternal {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestScriptsAreStoredExactly(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann, bob, s := f.AddAccount("ann@example.org").ID, f.AddAccount("bob@example.org").ID, f.Sieve
	const source = "\ufeff# rule:[Grüße]  \r\n\tkeep;\n/* no line end */"
	f.Must(s.Put(ctx, ann, "a", "stop;"))
	f.Must(s.Put(ctx, ann, "b", ""))
	f.Must(s.Activate(ctx, ann, "b"))
	f.Must(s.Activate(ctx, ann, "a"))
	f.Must(s.Put(ctx, ann, "a", source))
	f.Must(s.Rename(ctx, ann, "a", "../ü"))
	if e, ok := errors.AsType[*sieve.Error](s.Put(ctx, ann, "../ü", "\nkept;")); !ok || e.Line != 2 {
		t.Errorf("an invalid script gave %v", e)
	}
	wantError(t, s.Rename(ctx, ann, "b", "../ü"), scripts.ErrExists)
	wantError(t, s.Delete(ctx, ann, "../ü"), scripts.ErrActive)
	for _, err := range []error{s.Activate(ctx, ann, "a"), s.Delete(ctx, bob, "b"),
		s.Rename(ctx, bob, "b", "c"), storagetest.ErrorOf(s.Get(ctx, bob, "b"))} {
		wantError(t, err, scripts.ErrNotFound)
	}
	f.Must(s.Delete(ctx, ann, "b"))
	f.Reload()
	if got, err := f.Sieve.Get(ctx, ann, "../ü"); got.Source != source || !got.Active {
		t.Errorf("got %+v, %v", got, err)
	}
	data, err := f.Engine().AccountData(ctx, ann)
	f.Must(err)
	if files := data.Files; len(files) != 1 || files[0].Path != "sieve/..%2Fü.sieve" ||
		string(files[0].Data) != source {
		t.Errorf("exported %v", files)
	}
	f.Sound()
}

func TestLimits(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann, s := f.AddAccount("ann@example.org").ID, f.Sieve
	for _, name := range []string{"", "a\n", "\xff", "\u2028", strings.Repeat("ü", scripts.MaxName+1)} {
		wantError(t, s.Put(ctx, ann, name, "keep;"), scripts.ErrName)
	}
	largest := strings.Repeat("#", sieve.MaxScriptBytes)
	wantError(t, s.Put(ctx, ann, "a", largest+"#"), scripts.ErrTooLarge)
	for i := range 5 {
		f.Must(s.Put(ctx, ann, fmt.Sprint(i%4), largest))
	}
	wantError(t, s.HaveSpace(ctx, ann, "a", 1), scripts.ErrQuota)
	wantError(t, s.Put(ctx, ann, "a", "#"), scripts.ErrQuota)
	for i := range scripts.MaxScripts {
		f.Must(s.Put(ctx, ann, fmt.Sprint(i), "keep;"))
	}
	wantError(t, s.Put(ctx, ann, "a", "keep;"), scripts.ErrTooMany)
	f.SetLevel(8)
	if err := s.Activate(ctx, ann, "1"); storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("at level 8: %v", err)
	}
}

func TestTryChangesNothing(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org").ID
	entries := len(f.Log.Entries)
	text := strings.NewReader("Return-Path: <cat@far.example>\nReceived: by mx for <ann+x@example.org>; now\n" +
		"X-Spam-Status: Yes, probability=0.950\nMessage-ID: <1@far.example>\n\nhello\n")
	for source, want := range map[string]string{
		`if allof(envelope "from" "cat@far.example", envelope "to" "ann+x@example.org", spamtest "10",
			not duplicate) { fileinto "INBOX.Junk"; }`: `[fileinto "Junk"]`,
		`fileinto :create "New";`: `[fileinto "New"]`,
		`fileinto "New";`:         `line 1: there is no folder "New"`,
	} {
		o, err := f.Sieve.Try(t.Context(), ann, scripts.Trial{Message: text, Size: text.Size(),
			Source: `require ["fileinto", "mailbox", "envelope", "spamtest", "duplicate"];` + source})
		if got := fmt.Sprint(o.Actions, err); !strings.Contains(got, want) || len(f.Log.Entries) != entries {
			t.Errorf("%s: got %s, want %s", source, got, want)
		}
	}
}
