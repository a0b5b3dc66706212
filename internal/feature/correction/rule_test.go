package correction

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"trivet/internal/feature/correction/state"
	"trivet/internal/mail/recorded"
	"trivet/spam"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestRulesDecide(t *testing.T) {
	const (
		proven   = "192.0.2.1 dmarc=pass"
		bySPF    = "192.0.2.1 spf=pass smtp.mailfrom=b@out.app.example; dmarc=none"
		unproven = "192.0.2.1 spf=pass smtp.mailfrom=b@evil.example; dmarc=none"
		rejected = spam.ReasonRejected
	)
	for _, c := range []struct{ rules, movedTo, author, origin, want string }{
		{"* allow App.Example", "", robot, proven, allowed},
		{"* allow app.example", "", robot, bySPF, allowed},
		{"* allow app.example", "", robot, unproven, "sender.unconfirmed"},
		{"* allow evil.example", "", robot, unproven, ""},
		{"* allow app.example", "", robot + ", eve@evil.example", proven, ""},
		{"* block *@app.example", "", "a@news.app.example", forger, blocked},
		{"* block app.example", "", "a@myapp.example", proven, ""},
		{"* block bücher.example", "", "a@xn--bcher-kva.example", proven, blocked},
		{"* reject Robot@app.example", "", "ROBOT+7@app.example", proven, rejected},
		{"* block evil.example", "", robot, forger, blocked},
		{"* block app.example, * allow " + robot, "", robot, proven, allowed},
		{"* block app.example, * allow " + robot, "", robot, forger, blocked},
		{"* reject app.example, example.org allow app.example", "", robot, proven, allowed},
		{"example.org block app.example, ann@example.org allow app.example", "", robot, proven, allowed},
		{"example.org reject app.example, ann@example.org allow app.example", "", robot, proven, rejected},
		{"* block app.example", "INBOX", robot, proven, blocked},
		{"* allow app.example", "Junk", robot, bySPF, blocked},
		{"ann@example.org allow app.example", "Junk", robot, bySPF, allowed},
	} {
		u := newUser(t)
		for rule := range strings.SplitSeq(c.rules, ", ") {
			words := strings.Fields(rule)
			u.Must(storagetest.ErrorOf(u.service.Set(t.Context(), state.Rule{Scope: words[0], Action: state.Action(words[1]), Sender: words[2]})))
		}
		if c.movedTo != "" {
			u.move(map[string]string{"INBOX": "Junk", "Junk": "INBOX"}[c.movedTo], c.movedTo)
		}

		reasons, err := u.service.Decide(t.Context(), recorded.Read(mailFrom(c.author, c.origin, 0)),
			spam.Recipient{Account: u.account.ID, Address: u.account.Address}, spam.DefaultPolicy())
		if got := cmp.Or(reasons...).Name; got != c.want || err != nil {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestBlockingColleagueIsRefused(t *testing.T) {
	u := newUser(t)
	u.Must(storagetest.ErrorOf(u.service.Store.CreateAccount(t.Context(), storage.NewAccount{Address: "cy@example.org"})))
	for rule, want := range map[string]error{
		"ann@example.org block Cy@example.org":     ErrLocalSender,
		"ann@example.org reject example.org":       ErrLocalSender,
		"example.org block cy@example.org":         ErrLocalSender,
		"ann@example.org allow cy@example.org":     nil,
		"ann@example.org block forged@example.org": nil,
		"* reject example.org":                     nil,
	} {
		words := strings.Fields(rule)
		_, err := u.service.Set(t.Context(), state.Rule{Scope: words[0], Action: state.Action(words[1]), Sender: words[2]})
		if err != want {
			t.Errorf("%s: got %v, want %v", rule, err, want)
		}
	}
}

func TestRulesAndCorrectionsAreOneList(t *testing.T) {
	u := newUser(t)
	ann := u.account.Address
	u.move("INBOX", "Junk")
	u.Must(storagetest.ErrorOf(u.service.Set(t.Context(), state.Rule{Scope: ann, Sender: robot, Action: state.Reject})))

	got, err := u.service.Senders(t.Context(), ann)
	if err != nil || len(got) != 2 || got[0].Action != state.Reject || got[1].Action != state.Block || got[1].Origins == nil {
		t.Errorf("the list is %+v, %v; want the rule, and the correction with its origins", got, err)
	}

	u.Must(u.service.Remove(t.Context(), ann, robot, ""))
	if err := u.service.Remove(t.Context(), ann, robot, ""); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("removing it again gave %v, want not found", err)
	}
}

func TestMoveMeansTheSameForLessonsAndCorrections(t *testing.T) {
	for _, c := range []struct{ from, to, want string }{
		{"Junk", "INBOX", allowed},
		{"Junk", "Archive/2026", allowed},
		{"Junk", "Deleted Items", ""},
		{"Junk", "Posta eliminata", ""},
		{"Junk", "INBOX/Deleted", ""},
		{"Junk", "Trash/Archive", ""},
		{"Junk", "Junk E-mail", ""},
		{"INBOX", "Junk E-mail", blocked},
		{"INBOX", "Research/Spam", ""},
	} {
		t.Run(c.from+" to "+c.to, func(t *testing.T) {
			u := newUser(t)
			if c.to != "INBOX" {
				u.create(c.to)
			}
			u.move(c.from, c.to)
			u.expect(robot, usualOrigin, c.want)

			lessons, err := u.Lessons(t.Context(), 1)
			if err != nil || (len(lessons) == 0) != (c.want == "") || len(lessons) > 0 && lessons[0].Unwanted != (c.want == blocked) {
				t.Errorf("the lessons are %+v, %v; want them to agree with %q", lessons, err, c.want)
			}
		})
	}
}

// The message arrived while its sender was allowed, which says nothing about the time of the move.
func TestUndoRestoresWhatTheMoveReplaced(t *testing.T) {
	for want, before := range map[string]func(*user){
		"":      func(*user) {},
		allowed: func(u *user) { u.move("Junk", "INBOX") },
		blocked: func(u *user) { u.move("INBOX", "Junk") },
	} {
		u := newUser(t)
		inbox, junk := u.box("INBOX").ID, u.box("Junk").ID
		done, err := u.Deliver(t.Context(), storage.Delivery{Content: u.Content(mailFrom(robot, usualOrigin, 99)), Recipients: []int64{u.account.ID},
			Verdicts: []storage.SpamVerdict{{Account: u.account.ID, Reasons: []storage.SpamReason{{Name: allowed}}}}})
		u.Must(err)
		before(u)
		u.Clock.Advance(time.Second)

		moved, err := u.Move(t.Context(), inbox, []storage.Range{{First: 1, Last: 1}}, junk)
		u.Must(err)
		back := []storage.Range{{First: moved.Dest[0], Last: moved.Dest[0]}}
		u.Must(u.service.Retract(t.Context(), Retraction{User: u.account, From: junk, To: inbox,
			Messages: func() ([]int64, error) { return []int64{done.MessageID}, nil },
			Move:     func() error { return storagetest.ErrorOf(u.Move(t.Context(), junk, back, inbox)) }}))
		u.expect(robot, usualOrigin, want)
	}
}

func TestCorrectionsHoldForForwards(t *testing.T) {
	u := newUser(t)
	u.move("Junk", "INBOX")

	for address, want := range map[string]string{u.account.Address: allowed, "other@example.org": ""} {
		reasons, err := u.service.Decide(t.Context(), recorded.Read(mailFrom(robot, usualOrigin, 0)),
			spam.Recipient{Address: address}, spam.DefaultPolicy())
		if got := cmp.Or(reasons...).Name; got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", address, got, err, want)
		}
	}
}

func TestRemovingAnotherCauseLeavesARule(t *testing.T) {
	u := newUser(t)
	u.Must(storagetest.ErrorOf(u.service.Set(t.Context(), state.Rule{Scope: state.Server, Sender: robot, Action: state.Block})))

	if err := u.service.Remove(t.Context(), state.Server, robot, state.Junk); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("got %v, want not found", err)
	}
}
