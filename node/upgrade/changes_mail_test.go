package upgrade

import (
	"net/netip"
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
		got, err := tryStored(ctx, f.Store, f.Store.Level())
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
	if got, err := tryStored(ctx, f.Store, f.Store.Level()); err != nil || !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("got %q (%v), want lines with %q", got, err, want)
	}
}

func TestTrialNamesAffectedData(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	f.SetLevel(16)
	info, ann, bob := f.AddAccount("info@example.org"), f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	f.Must(f.ShareAccount(ctx, info.ID, ann.Address, "lr"))
	f.Must(f.SetMailDelegate(ctx, info.ID, ann.ID, true))
	f.Must(f.SetMailDelegate(ctx, info.ID, bob.ID, true))
	f.Must(f.AddBan(ctx, storage.Ban{Network: netip.MustParsePrefix("192.0.2.0/24"), Reason: "by hand"}, true))
	f.Must(f.AddBan(ctx, storage.Ban{Network: netip.MustParsePrefix("198.51.100.7/32"), Reason: "guesses", Node: "a"}, true))
	for _, leaver := range []string{"kim@example.org", "lee@example.org"} {
		f.Must(f.SetDisabled(ctx, f.AddAccount(leaver).Address, true))
	}
	f.Must(f.SetForward(ctx, storage.Forward{Address: "lee@example.org", Targets: []string{"lee@far.example"}}))

	all := []string{"too: 192.0.2.0/24;", "password: info@example.org;", "mail for: kim@example.org;", "outside: lee@example.org;",
		"calendar: ann@example.org for info@example.org;", "folders: bob@example.org for info@example.org;"}
	for level, want := range map[int][]string{16: all, 18: nil} {
		f.SetLevel(level)
		if got, err := tryStored(ctx, f.Store, f.Store.Level()); err != nil || !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("level %d: got %q (%v), want lines with %q", level, got, err, want)
		}
	}
}

func TestTrialNamesChainedRules(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	f.SetLevel(16)
	info, bob := f.AddAccount("info@example.org"), f.AddAccount("bob@example.org")
	f.Must(storagetest.ErrorOf(f.CreateAlias(ctx, "bills@example.org", []string{info.Address, bob.Address})))
	f.Must(f.SetFilters(ctx, info.ID, []storage.Filter{{Subject: "invoice", Forward: "bills@example.org"}}))
	f.Must(f.SetFilters(ctx, bob.ID, []storage.Filter{{Subject: "invoice", Forward: "books@far.example"}}))

	want := []string{"has sent them: bob@example.org;", "will now also forward"}
	if got, err := tryStored(ctx, f.Store, f.Store.Level()); err != nil || !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("got %q (%v), want lines with %q", got, err, want)
	}
}
