package upgrade

import (
	"slices"
	"strings"
	"testing"

	"trivet/node/antispam"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestTrialNamesChangesOfMail(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann, bob := f.AddAccount("ann@example.org").Address, f.AddAccount("bob@example.org").Address
	f.Must(f.SetDomainPolicy(ctx, storage.Domain{Name: "example.org", Delimiter: "+", CatchAll: bob}))
	f.Must(storagetest.ErrorOf(f.CreateAlias(ctx, "boss@example.org", []string{ann})))
	f.Must(storagetest.ErrorOf(f.CreateAlias(ctx, "support@example.org", []string{ann, bob})))
	f.Must(f.SetVacation(ctx, storage.Vacation{Address: ann, Text: "Away."}))
	f.Must(f.SetSetting(ctx, antispam.SendersSetting, []byte(`{"rspamd": "http://rspamd.example:11333"}`)))

	for name, members := range map[string][]string{
		"board": {"*@example.org"},
		"club":  {ann, "treasurer@example.org"},
		"plain": {"boss@example.org", "bob+list@example.org", "pat@far.example", "*@far.example"},
	} {
		f.Must(f.CreateGroup(ctx, storage.Group{Address: name + "@example.org", Owner: ann, Members: members}))
	}

	all := []string{"group board@example.org: the member *@example.org stands for all",
		"group club@example.org: the member treasurer@example.org exists only", "others: support@example.org;", "rspamd: "}
	for level, want := range map[int][]string{12: all, 16: all[:3], 17: nil} {
		f.SetLevel(level)
		got, err := tryStored(ctx, f.Store)
		if err != nil || !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("level %d: got %q (%v), want lines with %q", level, got, err, want)
		}
	}
}

func TestTrialNamesRightsThatAForwardGave(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann, bob := f.AddAccount("ann@example.org").Address, f.AddAccount("bob@example.org").Address
	f.Must(f.CreateGroup(ctx, storage.Group{Address: "all@example.org", Owner: bob, Members: []string{bob}, Senders: storage.SendersListed}))
	f.Must(f.CreateGroup(ctx, storage.Group{Address: "board@example.org", Owner: bob, Members: []string{ann}, SendAs: true}))
	f.Must(f.SetForward(ctx, storage.Forward{Address: ann, Targets: []string{"all@example.org"}}))
	f.SetLevel(16)

	want := []string{"board@example.org: the forward of ann@", "board@example.org: a member's forward to all@"}
	if got, err := tryStored(ctx, f.Store); err != nil || !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("got %q (%v), want lines with %q", got, err, want)
	}
}
