package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"

	"trivet/imap"
	"trivet/internal/feature/mirror"
	"trivet/internal/feature/mirror/link"
	"trivet/internal/testkit/seeds"
	"trivet/storage"
)

// mirrorPair is two accounts of one server: old is the source.
type mirrorPair struct {
	t        *testing.T
	old, new *account
	server   Server
	id       int64 // of new
	largest  int64
	wrap     func(mirror.Target) mirror.Target // optional
}

func newMirrorPair(t *testing.T) *mirrorPair { return newTrivet(t, imap.Limits{}).newMirrorPair(t) }

func (v *trivet) newMirrorPair(t *testing.T) *mirrorPair {
	p := &mirrorPair{t: t, old: v.newAccount(t), new: v.newAccount(t), largest: MaxMessage}
	who, err := v.store.AccountByAddress(t.Context(), p.new.address)
	must(t, err)
	p.server, p.id = p.old.public(), who.ID

	// The new account's own values of UIDVALIDITY must differ from the source's.
	p.old.do("DELETE Archive", "CREATE Work", "DELETE Work", "CREATE Work")
	for i := range 5 {
		p.old.add("INBOX", "", letter(fmt.Sprint("m", i+1)))
	}
	p.old.add("Work", `\Seen Later`, letter("w1"))
	p.old.expunge("INBOX", "2,5")
	return p
}

func (a *account) expunge(mailbox, uids string) {
	a.t.Helper()
	a.do("SELECT "+mailbox, `UID STORE `+uids+` +FLAGS (\Deleted)`, "EXPUNGE")
}

// try runs a pass over the link that the command uses, and checks the balance.
func (p *mirrorPair) try(o Options, mo MirrorOptions) (Imported, error) {
	p.t.Helper()
	src := &IMAP{Server: p.server, User: p.old.address, Most: MaxMailbox, Dial: new(net.Dialer).DialContext}
	must(p.t, src.Open(p.t.Context(), password))
	defer src.Close()

	near, far := net.Pipe()
	defer near.Close()
	go link.Serve(p.t.Context(), far, p.new.store.Mirror(p.id))

	var target mirror.Target = link.NewClient(near)
	if p.wrap != nil {
		target = p.wrap(target)
	}

	o.Largest = p.largest
	r, err := Mirror(p.t.Context(), target, src, o, mo, silent{})
	if r.Found != r.Messages+r.Already+len(r.Skipped)+r.SkippedMore {
		p.t.Errorf("the balance is wrong: %+v", r)
	}
	return r, err
}

func (p *mirrorPair) pass() Imported {
	p.t.Helper()
	r, err := p.try(Options{}, MirrorOptions{})
	must(p.t, err)
	return r
}

// identities lists an account's messages as "FOLDER/UIDVALIDITY/UID CONTENT FLAGS", and those folders' subscriptions.
func (a *account) identities() (lines []string) {
	a.t.Helper()
	who, err := a.store.AccountByAddress(a.t.Context(), a.address)
	must(a.t, err)

	target := a.store.Mirror(who.ID)
	state, err := target.State(a.t.Context())
	must(a.t, err)
	for _, box := range state.Mailboxes {
		items, err := target.Items(a.t.Context(), box.ID, 1)
		must(a.t, err)
		for _, it := range items {
			lines = append(lines, fmt.Sprintf("%s/%d/%d %d %d %s %d; %s, next %d, subscribed %t",
				box.Name, box.Validity, it.UID, it.Content, it.Flags, it.Keywords, it.Date, box.Use, box.Next, box.Subscribed))
		}
	}
	return lines
}

// same runs a pass, after which both sides must be the same.
func (p *mirrorPair) same() Imported {
	p.t.Helper()
	r := p.pass()
	if got, want := p.new.identities(), p.old.identities(); !slices.Equal(got, want) {
		p.t.Fatalf("the mirror has\n%s\nand the source\n%s\n%+v", strings.Join(got, "\n"), strings.Join(want, "\n"), r.Mirror)
	}
	if m := r.Mirror; !m.Complete || !m.Following || len(m.Differences) > 0 {
		p.t.Fatalf("the result is %+v", m)
	}
	return r
}

// keeps runs a pass that must leave the account as it is, and name a doubt.
func (p *mirrorPair) keeps(doubt string) {
	p.t.Helper()
	before := p.new.identities()
	r := p.pass()
	says(p.t, r.Mirror.Doubts, doubt)
	if after := p.new.identities(); !slices.Equal(after, before) || r.Mirror.Complete {
		p.t.Errorf("the mirror had %q, and has %q; %+v", before, after, r.Mirror)
	}
}

func TestMirrorKeepsIdentitiesAndFollows(t *testing.T) {
	p := newMirrorPair(t)
	p.old.do("DELETE Trash", `CREATE Papierkorb (USE (\Trash))`, "CREATE a/b/c", "DELETE a/b", "DELETE a")
	p.old.add("Papierkorb", "", letter("t1"))
	p.old.add("a/b/c", "", letter("c1"))

	if r, err := p.try(Options{DryRun: true}, MirrorOptions{}); err != nil || r.Messages != 6 || p.new.identities() != nil {
		t.Fatalf("the dry run: %+v, %v, leaving %q", r, err, p.new.identities())
	}
	p.same()
	if list := p.new.do(`LIST "" *`); strings.Contains(list, `"/" Trash`) {
		t.Errorf("the default Trash stays beside Papierkorb: %s", list)
	}
	p.new.do("SELECT INBOX", "FETCH 1:* BODY.PEEK[]") // looking changes nothing

	p.old.do("SELECT INBOX", "UID MOVE 1 Work", `UID STORE 3 FLAGS (\Flagged Soon)`, "SUBSCRIBE Work", "RENAME Papierkorb Bin")
	p.old.do("SELECT a/b/c", "MOVE 1 Work", "UNSELECT", "DELETE a/b/c")
	p.old.expunge("Work", "1")
	p.old.add("INBOX", "", letter("m6"))
	if r, err := p.try(Options{DryRun: true}, MirrorOptions{}); err != nil || len(r.Mirror.Doubts) > 0 || r.Expunged != 4 {
		t.Errorf("the second dry run: %+v, %+v, %v", r, r.Mirror, err)
	}
	if r := p.same(); r.Messages != 4 || r.Flags != 1 || r.Expunged != 4 {
		t.Errorf("the second pass: %+v", r)
	}
	if r := p.same(); r.Messages+r.Flags+r.Expunged != 0 {
		t.Errorf("a pass without changes: %+v", r)
	}
}

func TestMirrorOnlyAddsOnceTheMailWasChanged(t *testing.T) {
	for name, change := range map[string][]string{
		"a flag":           {"SELECT Work", `STORE 1 -FLAGS (\Seen)`},
		"a deletion":       {"SELECT Work", `STORE 1 +FLAGS (\Deleted)`, "EXPUNGE"},
		"a renamed folder": {"RENAME Work Job"},
		"a deleted folder": {"DELETE Work"},
		"a new folder":     {"CREATE Mine", fmt.Sprintf("APPEND Mine {%d+}\r\n%s", len(letter("x")), letter("x"))},
	} {
		t.Run(name, func(t *testing.T) {
			p := newMirrorPair(t)
			p.same()
			p.new.do(change...)
			before := p.new.mail()

			p.old.expunge("INBOX", "1")
			p.old.do("SELECT INBOX", `UID STORE 3 +FLAGS (\Seen)`)
			p.old.add("INBOX", "", letter("m6"))
			r := p.pass()

			after := p.new.mail()
			if len(after["INBOX"]) != 4 || r.Messages != 1 || r.Mirror.Following || r.Mirror.Renumbered != 0 || !r.Mirror.Complete {
				t.Fatalf("the inbox has %q after %+v, %+v", after["INBOX"], r, r.Mirror)
			}
			if after["INBOX"] = slices.DeleteFunc(after["INBOX"], func(m string) bool { return strings.Contains(m, "m6") }); fmt.Sprint(after) != fmt.Sprint(before) {
				t.Errorf("the mail was %q, and is %q", before, after)
			}
			says(t, r.Mirror.Differences, "INBOX: 1 messages are only here: UID 1", "INBOX: 1 messages have other flags here: UID 3")
		})
	}
}

// subjects lists an account's mail as "FOLDER SUBJECT", with a * if a message was read.
func (a *account) subjects() string {
	var all []string
	for folder, messages := range a.mail() {
		for _, m := range messages {
			subject, _, _ := strings.Cut(m, " ")
			if strings.Contains(m, `\Seen`) {
				subject += "*"
			}
			all = append(all, folder+" "+subject)
		}
	}
	return strings.Join(slices.Sorted(slices.Values(all)), ", ")
}

// follows runs passes with Follow. The first must leave this mail, and the second nothing to do.
func (p *mirrorPair) follows(want string) Imported {
	p.t.Helper()
	r, err := p.try(Options{}, MirrorOptions{Follow: true})
	must(p.t, err)
	if got := p.new.subjects(); got != want || !r.Mirror.Complete || !r.Mirror.Following {
		p.t.Fatalf("the account has %q, and should have %q; %+v", got, want, r.Mirror)
	}

	again, err := p.try(Options{}, MirrorOptions{Follow: true})
	if err != nil || again.Messages+again.Flags+again.Expunged != 0 {
		p.t.Fatalf("another pass: %+v, %v", again, err)
	}
	return r
}

func TestMirrorFollowsInATriedAccount(t *testing.T) {
	appendTo := func(folder string) string {
		return fmt.Sprintf("APPEND %s {%d+}\r\n%s", folder, len(letter("x")), letter("x"))
	}
	const source = "INBOX m3, INBOX m6, Job m1, Job w1*"

	for name, c := range map[string]struct {
		trial []string
		want  string
	}{
		"nothing":            {nil, source},
		"a read message":     {[]string{"SELECT INBOX", "UID FETCH 3 BODY[]"}, source},
		"a deleted message":  {[]string{"SELECT INBOX", `UID STORE 3 +FLAGS (\Deleted)`, "EXPUNGE"}, source},
		"a deleted folder":   {[]string{"DELETE Work"}, source},
		"a renamed folder":   {[]string{"RENAME Work Mine"}, source},
		"a test message":     {[]string{appendTo("INBOX")}, "INBOX m3, INBOX m6, INBOX x, Job m1, Job w1*"},
		"mail in the folder": {[]string{appendTo("Work")}, source + ", Work x"},
		"a filed message":    {[]string{"SELECT INBOX", "UID MOVE 3 Work"}, source + ", Work m3"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newMirrorPair(t)
			p.same()
			p.new.do(c.trial...)

			p.old.do("SELECT INBOX", "UID MOVE 1 Work", "RENAME Work Job")
			p.old.expunge("INBOX", "4")
			p.old.add("INBOX", "", letter("m6"))
			p.follows(c.want)

			if p.pass(); p.new.subjects() != c.want {
				t.Errorf("a plain pass then leaves %q", p.new.subjects())
			}
		})
	}
}

func TestMirrorFollowsRenumberedMessages(t *testing.T) {
	p := newMirrorPair(t)
	p.same()
	p.new.add("INBOX", "", letter("x"))
	p.old.add("INBOX", "", letter("m6"))
	p.old.add("INBOX", "", letter("m7"))
	if r := p.pass(); r.Mirror.Renumbered != 2 {
		t.Fatalf("%+v", r.Mirror)
	}

	p.old.do("SELECT INBOX", "UID MOVE 6 Work", `UID STORE 7 +FLAGS (\Seen)`)
	p.follows("INBOX m1, INBOX m3, INBOX m4, INBOX m7*, INBOX x, Work m6, Work w1*")
}

// The source's UIDs may be as high as those of mail that arrives here.
func TestMirrorFollowsHighUIDs(t *testing.T) {
	first := newMirrorPair(t)
	first.same()
	first.new.add("INBOX", "", letter("high1"))
	first.new.add("INBOX", "", letter("high2"))

	p := first.old.trivet.newMirrorPair(t)
	p.old = first.new
	p.same()
	p.new.add("INBOX", "", letter("x"))

	p.old.do("SELECT INBOX", "MOVE 4 Work")
	p.follows("INBOX high2, INBOX m1, INBOX m3, INBOX m4, INBOX x, Work high1, Work w1*")
}

// unrecorded hides the origin of renumbered messages, as if release 0.6.0 had brought them.
type unrecorded struct{ mirror.Target }

func (u unrecorded) Items(ctx context.Context, mailbox int64, from uint32) ([]mirror.Item, error) {
	items, err := u.Target.Items(ctx, mailbox, from)
	for i, it := range items {
		if it.Origin != it.UID {
			items[i].Origin = 0
		}
	}
	return items, err
}

func TestMirrorKeepsMessagesOfUnrecordedOrigin(t *testing.T) {
	p := newMirrorPair(t)
	p.same()
	p.new.add("INBOX", "", letter("x"))
	p.old.add("INBOX", "", letter("m6"))
	p.old.add("INBOX", "", letter("m7"))
	p.pass()

	p.wrap = func(to mirror.Target) mirror.Target { return unrecorded{to} }
	p.old.expunge("INBOX", "1,6")
	p.follows("INBOX m3, INBOX m4, INBOX m6, INBOX m7, INBOX x, Work w1*")
}

func TestMirrorThatFollowsHasDoubts(t *testing.T) {
	for doubt, mishap := range map[string]func(*account){
		"INBOX at the source was emptied of its 3 messages": func(a *account) { a.expunge("INBOX", "1:*") },
		"Work is no longer listed":                          func(a *account) { a.do("DELETE Work") },
		"Work at the source was renumbered":                 func(a *account) { a.do("DELETE Work", "CREATE Work"); a.expunge("INBOX", "1") },
	} {
		p := newMirrorPair(t)
		p.same()
		p.new.add("INBOX", "", letter("x"))
		before := p.new.subjects()
		mishap(p.old)

		r, err := p.try(Options{}, MirrorOptions{Follow: true})
		must(t, err)
		says(t, r.Mirror.Doubts, doubt)
		if _, err = p.try(Options{}, MirrorOptions{Force: true}); err != nil || p.new.subjects() != before {
			t.Errorf("%s: without both flags, %q became %q; %v", doubt, before, p.new.subjects(), err)
		}

		_, err = p.try(Options{}, MirrorOptions{Follow: true, Force: true})
		if after := p.new.subjects(); err != nil || after == before || !strings.Contains(after, "INBOX x") {
			t.Errorf("%s: with both flags, %q became %q; %v", doubt, before, after, err)
		}
	}
}

// Whatever a pass asks for, the state lets it touch only the source's messages.
func TestFollowingSparesMailThatArrivedHere(t *testing.T) {
	p := newMirrorPair(t)
	p.same()
	p.new.add("Work", "", letter("x"))

	target := p.new.store.Mirror(p.id)
	state, err := target.State(t.Context())
	must(t, err)
	work := state.Mailboxes[slices.IndexFunc(state.Mailboxes, func(box mirror.Mailbox) bool { return box.Name == "Work" })]

	all := []uint32{1, work.Next - 1}
	for _, c := range []mirror.Changes{{Delete: true}, {Flags: []mirror.Flags{{UIDs: all, Flags: uint8(storage.FlagSeen)}}}, {Gone: all}} {
		c.Mailbox, c.InUse = work.ID, true
		_, err := target.Follow(t.Context(), c)
		must(t, err)
	}
	if got := p.new.subjects(); got != "INBOX m1, INBOX m3, INBOX m4, Work x" {
		t.Errorf("the account has %q", got)
	}
}

// changingTarget changes the account just before the first deletion.
type changingTarget struct {
	mirror.Target
	change func()
}

func (c changingTarget) Follow(ctx context.Context, changes mirror.Changes) (bool, error) {
	c.change()
	return c.Target.Follow(ctx, changes)
}

func TestMirrorNoticesAChangeDuringThePass(t *testing.T) {
	p := newMirrorPair(t)
	p.same()
	p.old.expunge("INBOX", "1")

	p.wrap = func(to mirror.Target) mirror.Target {
		return changingTarget{to, func() { p.new.add("Drafts", "", letter("draft")) }}
	}
	if r := p.pass(); r.Expunged != 0 || r.Mirror.Following || len(p.new.mail()["INBOX"]) != 3 {
		t.Errorf("%+v leaves %q", r, p.new.mail())
	}
}

func TestMirrorDeletesNothingForADoubtfulSource(t *testing.T) {
	for name, c := range map[string]struct {
		mishap func(*account)
		doubt  string
	}{
		"emptied":          {func(a *account) { a.expunge("INBOX", "1:*"); a.do("DELETE Work") }, "the source was emptied"},
		"an emptied inbox": {func(a *account) { a.expunge("INBOX", "1:*") }, "INBOX at the source was emptied of its 3 messages"},
		"a hidden folder":  {func(a *account) { a.do("DELETE Work") }, "Work is no longer listed at the source, with 1 messages"},
		"renumbered": {func(a *account) {
			a.do("DELETE Work", "CREATE Work")
			a.add("Work", "", letter("other"))
			a.expunge("INBOX", "1")
		}, "Work at the source was renumbered"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newMirrorPair(t)
			p.same()
			c.mishap(p.old)
			p.keeps(c.doubt)
			p.keeps(c.doubt)

			_, err := p.try(Options{}, MirrorOptions{Force: true})
			must(t, err)
			p.same()
		})
	}
}

func TestMirrorFollowsAnInboxThatWasFiledAndAnEmptiedTrash(t *testing.T) {
	p := newMirrorPair(t)
	p.old.do("CREATE Trash/Old")
	p.old.add("Trash", "", letter("t1"))
	p.old.add("Trash/Old", "", letter("t2"))
	p.same()

	p.old.do("SELECT INBOX", "MOVE 1:* Work", "DELETE Trash/Old")
	p.old.expunge("Trash", "1:*")
	p.same()
}

// otherBytes pretends that the messages here have other contents, as if the source had given their UIDs out again.
type otherBytes struct{ mirror.Target }

func (o otherBytes) Items(ctx context.Context, mailbox int64, from uint32) ([]mirror.Item, error) {
	items, err := o.Target.Items(ctx, mailbox, from)
	for i := range items {
		items[i].Size, items[i].Content = items[i].Size+1, items[0].Content
	}
	return items, err
}

func TestMirrorNoticesReusedUIDs(t *testing.T) {
	p := newMirrorPair(t)
	p.same()
	p.old.expunge("INBOX", "4")

	p.wrap = func(to mirror.Target) mirror.Target { return otherBytes{to} }
	p.keeps("INBOX at the source was renumbered: it has other messages under the same UIDs")
}

func TestMirrorBringsASkippedMessageLater(t *testing.T) {
	for _, changed := range []bool{false, true} {
		p := newMirrorPair(t)
		p.old.add("INBOX", "", letter("large")+strings.Repeat("x", 100))
		p.old.add("INBOX", "", letter("m7"))
		p.largest = 100
		says(t, p.pass().Skipped, "6 of INBOX: the message is larger")

		p.largest = MaxMessage
		p.old.add("INBOX", "", letter("m8"))
		if !changed {
			p.same()
			continue
		}

		p.new.do("SELECT Work", `STORE 1 +FLAGS (\Flagged)`)
		r := p.pass()
		if r.Messages != 2 || r.Mirror.Renumbered != 1 || p.pass().Messages != 0 {
			t.Errorf("after a change here: %+v, %+v", r, r.Mirror)
		}
		says(t, r.Mirror.Differences, "INBOX: 1 messages have other UIDs here: UID 6")
	}
}

func TestMirrorAddsWhatARenumberedFolderHasNew(t *testing.T) {
	p := newMirrorPair(t)
	p.same()
	p.new.add("Drafts", "", letter("draft"))

	p.old.do("DELETE Work", "CREATE Work")
	p.old.add("Work", "", letter("w2"))
	p.old.add("Work", "", letter("w1"))
	r := p.pass()
	if work := p.new.mail()["Work"]; len(work) != 2 || r.Mirror.Renumbered != 1 || p.pass().Messages != 0 {
		t.Errorf("Work has %q after %+v", work, r)
	}
	says(t, r.Notes, "Work was renumbered at the source")
}

func TestMirrorRefusesAnotherAccountsMail(t *testing.T) {
	p := newMirrorPair(t)
	p.same()
	before := p.new.identities()

	p.old = p.old.trivet.newAccount(t)
	if _, err := p.try(Options{}, MirrorOptions{Force: true}); storage.KindOf(err) != storage.KindExists || !slices.Equal(before, p.new.identities()) {
		t.Errorf("another source: %v, leaving %q", err, p.new.identities())
	}

	p = newMirrorPair(t)
	p.new.add("Sent", "", letter("mine"))
	if _, err := p.try(Options{}, MirrorOptions{}); err == nil || !strings.Contains(err.Error(), "has, or once had, messages") || len(p.new.identities()) != 1 {
		t.Errorf("a used account: %v, leaving %q", err, p.new.identities())
	}
}

// cutTarget ends a pass at one of its writes, whose last body is cut short.
type cutTarget struct {
	mirror.Target
	left *int
}

var errCut = errors.New("interrupted")

func (c cutTarget) Append(ctx context.Context, b mirror.Batch) (mirror.Appended, error) {
	if *c.left--; *c.left >= 0 {
		return c.Target.Append(ctx, b)
	}
	if n := len(b.Messages); n > 0 && *c.left%2 == 0 {
		b.Messages[n-1].Body = io.LimitReader(b.Messages[n-1].Body, 3)
	}
	_, _ = c.Target.Append(ctx, b) // as if the answer were lost
	return mirror.Appended{}, errCut
}

// Whatever happens on both sides and between passes, a folder's UIDVALIDITY and a UID name one message, and each
// message that the source has at a complete pass has been here.
func TestMirrorNeverGivesOneUIDToTwoMessages(t *testing.T) {
	server := newTrivet(t, imap.Limits{})
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seeds.First()+seed, 0))
		p := server.newMirrorPair(t)
		p.same()

		named, arrived := map[string]string{}, map[string]bool{}
		observe := func() {
			for _, a := range []*account{p.old, p.new} {
				for _, line := range a.identities() {
					words := strings.Fields(line)
					if earlier, seen := named[words[0]]; seen && earlier != words[1] {
						t.Fatalf("seed %d: %s names the contents %s and %s", seed, words[0], earlier, words[1])
					}
					named[words[0]], arrived[words[1]] = words[1], arrived[words[1]] || a == p.new
				}
			}
		}

		for step := range 30 {
			side, folder := p.old, []string{"INBOX", "Work"}[random.IntN(2)]
			if step > int(seed) && random.IntN(3) == 0 {
				side = p.new
			}

			switch random.IntN(6) {
			case 0, 1, 2:
				side.add(folder, "", letter(fmt.Sprint("s", seed, "-", step)))
			case 3:
				side.do("SELECT "+folder, "UID MOVE * Sent")
			default:
				left := random.IntN(4) - 2 + random.IntN(2)*100
				p.wrap = func(to mirror.Target) mirror.Target { return cutTarget{to, &left} }
				if _, err := p.try(Options{}, MirrorOptions{}); err != nil && !errors.Is(err, errCut) {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
			observe()
		}

		p.wrap = nil
		p.pass()
		observe()
		for _, line := range p.old.identities() {
			if !arrived[strings.Fields(line)[1]] {
				t.Errorf("seed %d: %s never arrived", seed, line)
			}
		}
	}
}

func TestImportNamesWhatStaysWithoutDelete(t *testing.T) {
	p := newMirrorPair(t)
	run := func() Imported {
		src := &IMAP{Server: p.server, User: p.old.address, Most: MaxMailbox, Dial: new(net.Dialer).DialContext}
		must(t, src.Open(t.Context(), password))
		r, err := p.new.try(src, Options{})
		must(t, err)
		return r
	}
	run()

	colleague := p.old.trivet.newAccount(t)
	colleague.do("SETACL INBOX " + p.old.address + " lr")
	p.old.expunge("INBOX", "1,3")
	says(t, run().Notes, "INBOX: 2 messages were moved or deleted at the source, and stay here; --delete", "becomes a private copy")
}

func TestImportOfAHomeDirectory(t *testing.T) {
	home := writeFiles(t, map[string]string{"Maildir/cur/1700000000.1.host:2,S": letter("m1")})
	says(t, newAccount(t).run(openMaildir(t, home), Options{}, 1, 0, 0).Notes, "the inbox of a home directory")

	home = writeFiles(t, map[string]string{"sdbox/mailboxes/INBOX/dbox-Mails/u.1": "2 M1e C0\n"})
	if _, err := OpenMaildir(home); err == nil || !strings.Contains(err.Error(), "trivet import imap") {
		t.Errorf("sdbox gives %v", err)
	}
}

func TestExportGivesForwardedAKeywordLetter(t *testing.T) {
	target := maildirTarget{keywords: map[rune]string{}}
	if got := target.letters(&State{Keywords: []string{forwarded}}); got != "Pa" || target.keywords['a'] != forwarded {
		t.Errorf("the letters are %q, with %q", got, target.keywords)
	}
}

func TestMirrorFollowsAfterStarts(t *testing.T) {
	p := newMirrorPair(t)
	start := func() {
		_, err := storage.NewInstantLog(p.new.store.Machine()).Propose(t.Context(), p.new.store.BeginEpoch())
		must(t, err)
	}

	start()
	p.same()

	start()
	p.old.add("INBOX", "", letter("m6"))
	p.same()

	start()
	p.old.do("SELECT INBOX", `UID STORE 1 +FLAGS (\Flagged)`)
	p.old.expunge("INBOX", "3")
	p.same()

	p.old.expunge("INBOX", "4")
	p.same()
}
