package sieve

import (
	"strings"
	"testing"

	"trivet/internal/mail/sieve"
	"trivet/storage"
	"trivet/storage/storagetest"
	"trivet/web"
)

func TestOnlySavingTheTextChangesALevel(t *testing.T) {
	const source = "keep;"
	for name, c := range map[string]struct {
		form editor
		want int
	}{
		"renamed":            {editor{Name: "b", Source: source}, 10},
		"activated":          {editor{Name: "a", Source: source, Active: true}, 10},
		"saved again":        {editor{Name: "a", Source: source}, storage.Level},
		"renamed and edited": {editor{Name: "b", Source: "stop;"}, storage.Level},
	} {
		t.Run(name, func(t *testing.T) {
			f, ctx := storagetest.NewFixture(t), t.Context()
			f.SetLevel(10)
			ann := f.AddAccount("ann@example.org")
			f.Must(f.Sieve.Put(ctx, ann.ID, "a", source))
			f.Must(f.RaiseLevel(ctx, storage.Level))

			cfg := &Config{NoteChange: func(string, string, string, error) {}}
			p := &page{cfg: cfg, ctx: ctx, visit: &web.Visit{Account: ann}, store: f.Sieve, account: ann.ID}
			c.form.Stored = "a"
			c.form.Version = sieve.Digest(source)
			f.Must(p.save(&c.form))

			got, err := f.Levels.List(ctx, "sieve-script")
			if len(got) != 1 || got[0].Label != c.form.Name || got[0].Level != c.want {
				t.Errorf("scripts = %+v, %v; want %s at level %d", got, err, c.form.Name, c.want)
			}
		})
	}
}

func TestRefusedSaveKeepsTheName(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann := f.AddAccount("ann@example.org")
	f.Must(f.Sieve.Put(ctx, ann.ID, "a", "keep;"))

	cfg := &Config{NoteChange: func(string, string, string, error) {}}
	p := &page{cfg: cfg, ctx: ctx, visit: &web.Visit{Account: ann}, store: f.Sieve, account: ann.ID}
	tooLong := "keep;" + strings.Repeat(" ", sieve.MaxScriptBytes)
	if p.save(&editor{Name: "b", Stored: "a", Source: tooLong, Version: sieve.Digest("keep;")}) == nil {
		t.Fatal("a script above the limit was saved")
	}
	if _, err := f.Sieve.Get(ctx, ann.ID, "a"); err != nil {
		t.Errorf("the script under its name: got %v, want it unchanged", err)
	}
}
