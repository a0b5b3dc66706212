package settings_test

import (
	"fmt"
	"strings"
	"testing"

	"trivet/internal/mail"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/internal/protocol/jmap/mailtest"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// commands adds what the webmail, ManageSieve and administrators do with Ann's settings.
func commands(f *mailtest.Fixture) jmaptest.Commands {
	all, ctx, ann := f.Commands(), f.T.Context(), f.Ann.Account
	identities := func() (*mail.User, mail.Identities) {
		current, err := f.Account(ctx, ann.ID)
		f.Must(err)
		list, err := f.Mail.For(current).Identities(ctx)
		f.Must(err)
		return f.Mail.For(current), list
	}
	for name, change := range map[string]func(string) error{
		"signature": func(text string) error {
			user, list := identities()
			list[0].Signature = text
			return user.UpdateIdentities(ctx, list[0])
		},
		"alias":    func(text string) error { return storagetest.ErrorOf(f.CreateAlias(ctx, text, []string{ann.Address})) },
		"vacation": func(text string) error { return f.SetVacation(ctx, storage.Vacation{Address: ann.Address, Text: text}) },
		"quota":    func(string) error { return f.SetQuota(ctx, ann.Address, 1000, 5) },
		"rename": func(text string) error {
			from, to, _ := strings.Cut(text, " ")
			return f.Sieve.Rename(ctx, ann.ID, from, to)
		},
	} {
		all[name] = func(_ *jmaptest.Client, text string) {
			watch := f.Watch(ann.ID, 0)
			defer watch.Close()
			f.Must(change(text))
			if len(watch.C) == 0 {
				f.T.Errorf("%s causes no push", name)
			}
		}
	}
	all["using"] = func(c *jmaptest.Client, text string) { c.Using = strings.Fields(text) }
	all["deliver"] = func(*jmaptest.Client, string) { f.MustDeliver(storagetest.RawMessage(len(f.Log.Entries), 500), ann) }
	all["webmail"] = func(_ *jmaptest.Client, want string) {
		var got []string
		_, list := identities()
		for _, i := range list {
			got = append(got, new(i.From()).String()+" "+i.Signature)
		}
		if strings.Join(got, ", ") != want {
			f.T.Errorf("the webmail has %q, want %s", got, want)
		}
	}
	return all
}

func TestTranscripts(t *testing.T) {
	jmaptest.Transcripts(t, func(t *testing.T) (*jmaptest.Fixture, jmaptest.Commands) {
		f := mailtest.New(t)
		return f.Fixture, commands(f)
	})
}

func TestScriptOfAnEarlierReleaseKeepsItsID(t *testing.T) {
	f := mailtest.New(t)
	f.SetLevel(9)
	f.Must(f.Sieve.Put(t.Context(), f.Ann.Account.ID, "a", "keep;"))
	f.SetLevel(10)
	const get = `SieveScript/get {"accountId": "{{ann}}"}`
	f.Ann.Call(get).Want(`{"list": [{"id": "{{old}}"}]}`)
	f.Play("rename a b", commands(f))
	f.Must(f.Sieve.Put(t.Context(), f.Ann.Account.ID, "a", "keep;"))
	f.Ann.Call(get).Want(`{"list": [{"id": "!{{old}}"}, {"id": "{{old}}", "name": "b"}]}`)
}

func TestRenamedScriptKeepsItsLevel(t *testing.T) {
	f, ctx := mailtest.New(t), t.Context()
	f.SetLevel(10)
	f.Must(f.Sieve.Put(ctx, f.Ann.Account.ID, "a", "keep;"))
	f.Must(f.RaiseLevel(ctx, storage.Level))

	f.Ann.Call(`SieveScript/get {"accountId": "{{ann}}"}`).Want(`{"list": [{"id": "{{a}}"}]}`)
	f.Ann.Call(`SieveScript/set {"accountId": "{{ann}}", "update": {"{{a}}": {"name": "b"}}}`).Want(`{"notUpdated": null}`)

	got, err := f.Levels.List(ctx, "sieve-script")
	if len(got) != 1 || got[0].Label != "b" || got[0].Level != 10 {
		t.Errorf("scripts = %+v, %v; want b at level 10", got, err)
	}
}

func TestStateOfManyRecordsIsShort(t *testing.T) {
	f := mailtest.New(t)
	for i := range 40 {
		f.Play(fmt.Sprintf("alias a%d@example.org", i), commands(f))
	}
	f.Ann.Call(`Identity/get {"accountId": "{{ann}}"}`).Want(`{"state": "{{s}}"}`)
	const changes = `Identity/changes {"accountId": "{{ann}}", "sinceState": "{{s}}"}`
	f.Ann.Call(changes).Want(`{"updated": []}`)
	if len(f.Vars["s"]) > 16 {
		t.Error(f.Vars["s"])
	}
	f.Play("signature new", commands(f))
	f.Ann.Call(changes).Want(`{"type": "cannotCalculateChanges"}`)
}

func TestIdentitySurvivesRenaming(t *testing.T) {
	const options = `"replyTo": [{"email": "a@x.org"}], "bcc": [{"email": "b@x.org"}], "htmlSignature": "<b>Ann</b>"`
	f := mailtest.New(t)
	f.Ann.Call(`Identity/get {"accountId": "{{ann}}"}`).Want(`{"list": [{"id": "{{i}}"}]}`)
	f.Ann.Call(`Identity/set {"accountId": "{{ann}}", "update": {"{{i}}": {` + options + `}}}`).Want(`{"notUpdated": null}`)
	f.Must(storagetest.ErrorOf(f.People.RenameAccount(t.Context(), "ann@example.org", "lee@example.org")))
	f.Must(storagetest.ErrorOf(f.People.RenameDomain(t.Context(), "example.org", "example.com")))
	f.Ann.Call(`Identity/get {"accountId": "{{ann}}"}`).Want(`{"list": ["~", {"email": "lee@example.com", ` + options + `}, "*"]}`)
}
