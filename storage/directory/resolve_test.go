package directory_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// shown is a recipient as a line: where the mail goes and who owns the address.
func shown(f *storagetest.Fixture, r directory.Recipient) string {
	f.T.Helper()
	if !r.Local {
		return "foreign"
	}
	var parts []string
	names := func(label string, list []directory.Account) {
		var out []string
		for _, a := range list {
			out = append(out, strings.TrimSuffix(a.Address, "@example.org"))
		}
		if len(out) > 0 {
			parts = append(parts, label+strings.Join(out, ","))
		}
	}
	names("", r.Accounts)
	if len(r.Remote) > 0 {
		parts = append(parts, "remote:"+strings.Join(r.Remote, ","))
	}
	for _, g := range r.Groups {
		parts = append(parts, "group:"+g.Address)
		names("members:", g.Accounts)
		if len(g.Remote) > 0 {
			parts = append(parts, "elsewhere:"+strings.Join(g.Remote, ","))
		}
	}
	var owners []directory.Account
	for _, id := range r.Owners {
		a, err := f.Account(f.T.Context(), id)
		f.Must(err)
		owners = append(owners, a)
	}
	names("owners:", owners)
	return strings.Join(parts, " ")
}

func TestResolve(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	f.AddAccount("cat@example.org")
	f.AddAccount("jürgen@bücher.example")
	f.AddAccount("a+b@example.org")
	for _, name := range []string{"vanity.example", "plain.example", "catch.example"} {
		_, err := f.CreateDomain(ctx, name)
		f.Must(err)
	}
	f.Must(f.SetDomainPolicy(ctx,
		directory.Domain{Name: "vanity.example", AliasOf: "example.org", Delimiter: "+"}))
	f.Must(f.SetDomainPolicy(ctx,
		directory.Domain{Name: "plain.example", Delimiter: "-", CatchAll: ""}))
	f.Must(f.SetDomainPolicy(ctx,
		directory.Domain{Name: "catch.example", CatchAll: "cat@example.org"}))
	_, err := f.CreateAccount(ctx, directory.NewAccount{Address: "dan@plain.example"})
	f.Must(err)
	alias := func(address string, targets ...string) {
		t.Helper()
		_, err := f.CreateAlias(ctx, address, targets)
		f.Must(err)
	}
	alias("info@example.org", "ann@example.org", "far@elsewhere.example")
	alias("own@vanity.example", "bob@example.org")
	f.Must(
		f.CreateGroup(ctx, directory.Group{Address: "inner@example.org", Owner: "ann@example.org",
			Members: []string{"cat@example.org", "team@example.org"}}))
	f.Must(f.CreateGroup(ctx,
		directory.Group{Address: "team@example.org", Owner: "ann@example.org", SendAs: true,
			Members: []string{"bob+x@example.org", "inner@example.org", "far@elsewhere.example",
				"info@example.org", "gone@example.org"}}))
	alias("all@example.org", "team@example.org", "ann@example.org")
	check := func(address, want string) {
		t.Helper()
		for range 2 { // the second may come from memory
			r, err := f.Resolve(ctx, address)
			f.Must(err)
			if got := shown(f, r); got != want {
				t.Errorf("%s resolves to %q, want %q", address, got, want)
			}
		}
	}
	for _, test := range []struct{ address, want string }{
		{"ann@example.org", "ann owners:ann"},
		{"ANN+news@Example.ORG", "ann owners:ann"},
		{"ann+@example.org", "ann owners:ann"},
		{"+ann@example.org", ""},
		{"ann-news@example.org", ""},
		{"a+b@example.org", "a+b owners:a+b"},
		{"info+x@example.org", "ann remote:far@elsewhere.example owners:ann"},
		{"dan-x@plain.example", "dan@plain.example owners:dan@plain.example"},
		{"dan+x@plain.example", ""},
		{"ann@vanity.example", "ann owners:ann"},
		{"ann+x@vanity.example", "ann owners:ann"},
		{"own@vanity.example", "bob owners:bob"},
		{"nobody@vanity.example", ""},
		{"anything@catch.example", "cat owners:cat"},
		{"far@elsewhere.example", "foreign"},
		{"jürgen@bücher.example",
			"jürgen@xn--bcher-kva.example owners:jürgen@xn--bcher-kva.example"},
		{"JÜRGEN@xn--bcher-kva.example",
			"jürgen@xn--bcher-kva.example owners:jürgen@xn--bcher-kva.example"},
		{"jürgen@BÜCHER.example",
			"jürgen@xn--bcher-kva.example owners:jürgen@xn--bcher-kva.example"},
		{"team@example.org", "group:team@example.org members:ann,bob,cat " +
			"elsewhere:far@elsewhere.example owners:ann,bob,cat"},
		{"inner@example.org",
			"group:inner@example.org members:ann,bob,cat elsewhere:far@elsewhere.example"},
		{"all@example.org", "ann group:team@example.org members:ann,bob,cat " +
			"elsewhere:far@elsewhere.example owners:ann,ann,bob,cat"},
	} {
		check(test.address, test.want)
	}

	f.Must(
		f.SetForward(ctx, directory.Forward{Address: ann.Address,
			Targets: []string{"me@elsewhere.example", "bob@example.org"}, Keep: true}))
	check("ann@example.org", "ann,bob remote:me@elsewhere.example owners:ann")
	f.Must(f.SetForward(ctx,
		directory.Forward{Address: ann.Address, Targets: []string{"me@elsewhere.example"}}))
	check("info@example.org", "remote:far@elsewhere.example,me@elsewhere.example owners:ann")
	f.Must(f.SetForward(ctx,
		directory.Forward{Address: bob.Address, Targets: []string{"ann@example.org"}}))
	f.Must(f.SetForward(ctx,
		directory.Forward{Address: ann.Address, Targets: []string{"bob@example.org"}}))
	check("ann@example.org", "ann,bob owners:ann") // a circle leads nowhere, so its accounts keep the mail
	f.Must(f.SetForward(ctx, directory.Forward{Address: ann.Address}))
	check("bob@example.org", "ann owners:bob")
	if forwards, err := f.Forwards(ctx); err != nil || len(forwards) != 1 ||
		forwards[0].Address != bob.Address {
		t.Errorf("forwards %+v, %v", forwards, err)
	}
	f.Must(f.SetVacation(ctx, directory.Vacation{Address: ann.Address, Text: "away"}))
	if r, err := f.Resolve(ctx, ann.Address); err != nil || !slices.Equal(r.Away, []int64{ann.ID}) {
		t.Errorf("away: %+v, %v", r.Away, err)
	}
	f.Sound()
	if f.Replayed(7).Sum != f.Sound().Sum {
		t.Error("it replays differently")
	}
}

func TestRefusalsOfPolicies(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	ann := f.AddAccount("ann@example.org")
	_, err := f.CreateDomain(ctx, "vanity.example")
	f.Must(err)
	group := directory.Group{Address: "team@example.org", Owner: ann.Address}
	many := make([]string, directory.MaxGroupMembers+1)
	for i := range many {
		many[i] = fmt.Sprintf("m%d@elsewhere.example", i)
	}
	f.Must(f.CreateGroup(ctx,
		directory.Group{Address: "full@example.org", Owner: ann.Address, Members: many[1:]}))
	_, err = f.CreateAlias(ctx, "all@example.org", []string{"full@example.org"})
	f.Must(err)
	f.Must(f.SetDomainPolicy(ctx, directory.Domain{Name: "vanity.example", AliasOf: "example.org"}))
	for what, c := range map[string]struct {
		err  error
		want storage.Kind
	}{
		"alias of itself": {f.SetDomainPolicy(ctx,
			directory.Domain{Name: "example.org", AliasOf: "example.org"}), storage.KindInvalid},
		"alias of a foreign one": {
			f.SetDomainPolicy(ctx, directory.Domain{Name: "example.org",
				AliasOf: "elsewhere.example"}), storage.KindNotFound},
		"unknown domain": {f.SetDomainPolicy(ctx,
			directory.Domain{Name: "elsewhere.example"}), storage.KindNotFound},
		"long delimiter": {f.SetDomainPolicy(ctx,
			directory.Domain{Name: "example.org", Delimiter: "++"}), storage.KindInvalid},
		"delimiter @": {f.SetDomainPolicy(ctx,
			directory.Domain{Name: "example.org", Delimiter: "@"}), storage.KindInvalid},
		"catch-all of nobody": {
			f.SetDomainPolicy(ctx, directory.Domain{Name: "example.org",
				CatchAll: "nobody@example.org"}), storage.KindNotFound},
		"domain with an alias": {f.RemoveDomain(ctx, "example.org"), storage.KindInvalid},
		"group of an account": {f.CreateGroup(ctx,
			directory.Group{Address: ann.Address, Owner: ann.Address}), storage.KindExists},
		"group of foreigners": {
			f.CreateGroup(ctx, directory.Group{Address: "x@elsewhere.example", Owner: ann.Address}),
			storage.KindNotFound},
		"group twice": {f.CreateGroup(ctx,
			directory.Group{Address: "full@example.org", Owner: ann.Address}), storage.KindExists},
		"account of a group": {
			storagetest.ErrorOf(f.CreateAccount(ctx,
				directory.NewAccount{Address: "full@example.org"})), storage.KindExists},
		"unknown group":         {f.SetGroup(ctx, group), storage.KindNotFound},
		"unknown group removed": {f.RemoveGroup(ctx, group.Address), storage.KindNotFound},
		"group with an alias":   {f.RemoveGroup(ctx, "full@example.org"), storage.KindInvalid},
		"too many members": {
			f.CreateGroup(ctx, directory.Group{Address: "big@example.org", Owner: ann.Address,
				Members: many}), storage.KindTooLarge},
		"bad member": {
			f.CreateGroup(ctx, directory.Group{Address: "big@example.org", Owner: ann.Address,
				Members: []string{"x"}}), storage.KindInvalid},
		"no owner": {f.CreateGroup(ctx, directory.Group{Address: "big@example.org"}),
			storage.KindInvalid},
		"header in a name": {
			f.CreateGroup(ctx, directory.Group{Address: "big@example.org", Owner: ann.Address,
				Name: "x\r\nBcc: y"}), storage.KindInvalid},
		"forward of nobody": {f.SetForward(ctx,
			directory.Forward{Address: "n@example.org", Targets: many[:1]}), storage.KindNotFound},
		"forward to nobody": {
			f.SetForward(ctx, directory.Forward{Address: ann.Address,
				Targets: []string{"n@example.org"}}), storage.KindNotFound},
		"too many forwards": {
			f.SetForward(ctx, directory.Forward{Address: ann.Address,
				Targets: many[:directory.MaxForwards+1]}), storage.KindTooLarge},
		"notice that ends before it begins": {f.SetVacation(ctx, directory.Vacation{Address: ann.Address, Text: "x",
			From: time.Unix(2e9, 0), Until: time.Unix(1e9, 0)}), storage.KindInvalid},
		"notice of nobody": {f.SetVacation(ctx,
			directory.Vacation{Address: "n@example.org", Text: "x"}), storage.KindNotFound},
		"notice too often": {
			f.SetVacation(ctx, directory.Vacation{Address: ann.Address, Text: "x",
				Every: directory.MinVacationEvery - 1}), storage.KindInvalid},
		"header in a subject": {
			f.SetVacation(ctx, directory.Vacation{Address: ann.Address, Text: "x",
				Subject: "x\r\ny"}), storage.KindInvalid},
		"limit below any": {f.SetSubmissionLimit(ctx, ann.Address,
			storage.SubmissionLimit{Messages: -2, Recipients: 0}), storage.KindInvalid},
		"limit of nobody": {f.SetSubmissionLimit(ctx, "n@example.org",
			storage.SubmissionLimit{}), storage.KindNotFound},
	} {
		if c.err == nil || storage.KindOf(c.err) != c.want {
			t.Errorf("%s: %v, want %v", what, c.err, c.want)
		}
	}
	f.Must(f.SetForward(ctx,
		directory.Forward{Address: ann.Address, Targets: many[:directory.MaxForwards]}))
	f.Must(f.SetVacation(ctx,
		directory.Vacation{Address: ann.Address, Text: "x", Every: directory.MinVacationEvery}))
	f.Must(f.RemoveAlias(ctx, "all@example.org"))
	f.Must(f.RemoveGroup(ctx, "full@example.org"))
	f.Must(f.RemoveAccount(ctx, ann.Address))
	for _, table := range []string{"forward", "vacation", "mail_group_member"} {
		f.Must(f.Engine().Read(ctx, func(c *engine.Conn) error {
			if found, err := c.Row("SELECT 1 FROM "+table, nil); found || err != nil {
				t.Errorf("rows are left in %s (%v)", table, err)
			}
			return nil
		}))
	}
}

// submit delivers a message that ann submitted, to so many recipients.
func submit(
	f *storagetest.Fixture, a directory.Account, n int, limit storage.SubmissionLimit,
) error {
	f.T.Helper()
	subject := fmt.Appendf(nil, "Subject: %d\r\n\r\nx\r\n", f.Clock.Now().UnixNano())
	_, err := f.Deliver(f.T.Context(), storage.Delivery{Transaction: transaction(subject),
		Content: f.Content(subject), Received: f.Clock.Now(),
		Recipients: []int64{a.ID},
		Submission: &storage.Submission{Account: a.ID, Recipients: int64(n), Limit: limit}})
	return err
}

func transaction(raw []byte) (id [32]byte) {
	copy(id[:], raw)
	return id
}

func TestSubmissionLimit(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	limit := storage.SubmissionLimit{Messages: 3, Recipients: 10}
	f.Must(submit(f, ann, 4, limit))
	f.Must(submit(f, ann, 6, limit))
	if err := submit(f, ann, 1, limit); storage.KindOf(err) != storage.KindLimited ||
		!strings.Contains(err.Error(), "after 13:00 UTC") {
		t.Errorf("recipients over the limit: %v", err)
	}
	state, err := f.Submitted(ctx, ann.ID, limit)
	f.Must(err)
	if m, r := state.Left(); m != 1 || r != 0 ||
		state.Used != (storage.SubmissionLimit{Messages: 2, Recipients: 10}) {
		t.Errorf("state %+v", state)
	}
	f.Must(submit(f, bob, 10, limit)) // everybody counts alone
	f.Must(submit(f, ann, 1, storage.SubmissionLimit{Messages: 3}))
	if err := submit(f, ann, 1, storage.SubmissionLimit{Messages: 3}); storage.KindOf(
		err) != storage.KindLimited {
		t.Errorf("messages over the limit: %v", err)
	}
	f.Must(f.SetSubmissionLimit(ctx, ann.Address,
		storage.SubmissionLimit{Messages: -1, Recipients: 0}))
	if err := submit(f, ann, 1, limit); storage.KindOf(err) != storage.KindLimited {
		t.Errorf("the account's own limit is for recipients only: %v", err)
	}
	f.Must(f.SetSubmissionLimit(ctx, ann.Address, storage.SubmissionLimit{}))
	f.Must(submit(f, ann, 5000, limit))
	f.Must(f.SetSubmissionLimit(ctx, ann.Address,
		storage.SubmissionLimit{Messages: -1, Recipients: -1}))
	if err := submit(f, ann, 1, limit); storage.KindOf(err) != storage.KindLimited {
		t.Errorf("without a limit of its own: %v", err)
	}
	f.Clock.Advance(time.Hour)
	f.Must(submit(f, ann, 10, limit))
	if f.Replayed(3).Sum != f.Sound().Sum {
		t.Error("counts replay differently")
	}
}

func TestVacationAnswer(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	answer := func(sender string) error {
		raw := fmt.Appendf(nil, "Subject: %d\r\n\r\naway\r\n", f.Clock.Now().UnixNano())
		_, err := f.Deliver(ctx, storage.Delivery{Transaction: transaction(raw),
			Content: f.Content(raw), Received: f.Clock.Now(),
			Recipients: []int64{bob.ID}, Answer: &directory.VacationAnswer{ann.ID, sender}})
		return err
	}
	if err := answer("bob@example.org"); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("without a notice: %v", err)
	}
	f.Must(f.SetVacation(ctx,
		directory.Vacation{Address: ann.Address, Subject: "Away", Text: "Back soon"}))
	v, err := f.Vacation(ctx, ann.ID)
	if err != nil || v.Text != "Back soon" || v.Every != directory.DefaultVacationEvery ||
		v.Address != ann.Address {
		t.Errorf("notice %+v, %v", v, err)
	}
	f.Must(answer("bob@example.org"))
	if err := answer("bob@example.org"); storage.KindOf(err) != storage.KindExists {
		t.Errorf("twice: %v", err)
	}
	f.Must(answer("cat@elsewhere.example"))
	f.Clock.Advance(directory.DefaultVacationEvery)
	f.Must(answer("bob@example.org"))
	had, err := f.Answered(ctx, ann.ID, "bob@example.org", f.Clock.Now().Add(-time.Hour))
	if err != nil || !had {
		t.Errorf("answered: %v, %v", had, err)
	}
	f.Must(f.SetVacation(ctx, directory.Vacation{Address: ann.Address, Text: "Still away"}))
	f.Must(answer("bob@example.org")) // a new notice is news
	f.Must(f.SetVacation(ctx, directory.Vacation{Address: ann.Address}))
	if v, err := f.Vacation(ctx, ann.ID); err != nil || v.Active(f.Clock.Now()) {
		t.Errorf("after it was taken back: %+v, %v", v, err)
	}
	if f.Replayed(3).Sum != f.Sound().Sum {
		t.Error("answers replay differently")
	}
}

func TestVacationActive(t *testing.T) {
	now := time.Date(2026, 8, 1, 0, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		v    directory.Vacation
		want bool
	}{
		{directory.Vacation{}, false},
		{directory.Vacation{Text: "x"}, true},
		{directory.Vacation{Text: "x", From: now}, true},
		{directory.Vacation{Text: "x", From: now.Add(1)}, false},
		{directory.Vacation{Text: "x", Until: now.Add(1)}, true},
		{directory.Vacation{Text: "x", Until: now}, false},
	} {
		if got := test.v.Active(now); got != test.want {
			t.Errorf("%+v: %v", test.v, got)
		}
	}
}

// A member leaves a group for good: also the groups in it, and nobody else does.
func TestLeaveGroup(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	_, err := f.CreateDomain(ctx, "example.org")
	f.Must(err)
	const a, b, outer, inner, other = "a@x.example", "b@x.example", "outer@example.org",
		"inner@example.org", "other@example.org"
	for address, members := range map[string][]string{inner: {a, b, outer}, outer: {inner, a},
		other: {a}} {
		f.Must(f.CreateGroup(ctx,
			directory.Group{Address: address, Owner: "me@x.example", Members: members}))
	}
	r, err := f.Resolve(ctx, outer)
	f.Must(err)
	if got := fmt.Sprint(r.Groups[0].Subscribed); got != "[a@x.example b@x.example]" {
		t.Errorf("members elsewhere: %s", got)
	}
	who := func() (all []string) {
		t.Helper()
		for _, m := range [][2]string{{outer, a}, {outer, b}, {inner, a}, {other, a}, {other, b},
			{"no@example.org", a}} {
			g, err := f.MemberOf(ctx, m[0], m[1])
			if err == nil && g.Address == m[0] && g.Owner == "me@x.example" {
				all = append(all, m[0][:2]+m[1][:1])
			} else if storage.KindOf(err) != storage.KindNotFound {
				t.Fatal(g, err)
			}
		}
		return all
	}
	if got := fmt.Sprint(who()); got != "[oua oub ina ota]" {
		t.Error("members:", got)
	}
	for range 2 {
		f.Must(f.LeaveGroup(ctx, outer, a))
	}
	if got := fmt.Sprint(who()); got != "[oub ota]" {
		t.Error("after one has left:", got)
	}
}
