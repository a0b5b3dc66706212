package submit

import (
	"testing"

	"trivet/internal/mail/held"
	"trivet/spam"
	"trivet/storage"
)

func TestFullHoldStopsNobodyElsesMail(t *testing.T) {
	f := newFixture(t)
	f.Must(f.SetForward(t.Context(), storage.Forward{Address: f.ann.Address, Targets: []string{"ann@far.example"}}))
	junkForAnn := func(forBob spam.Action) arrival {
		return arrival{to: "ann bob", screen: func(m *Message) {
			m.Spam.Verdicts = []spam.Verdict{
				{Recipient: spam.Recipient{Address: f.ann.Address}, Action: spam.Junk, HoldJunk: true},
				{Recipient: spam.Recipient{Account: f.bob.ID}, Action: forBob},
			}
		}}
	}
	f.receive(junkForAnn(spam.Junk))
	f.Exec("UPDATE held_copy SET size = ?", held.MaxBytes)

	alone := junkForAnn(spam.Junk)
	alone.to = "ann"
	if err := f.try(alone); err == nil {
		t.Error("junk for ann alone was accepted, want a refusal")
	}
	f.receive(junkForAnn(spam.Junk))
	f.receive(junkForAnn(spam.Accept))

	f.want("bob:INBOX bob:Junk bob:Junk")
	if got, err := f.HeldCopies(t.Context(), held.Filter{}); len(got) != 3 {
		t.Errorf("got %+v, %v; want three held copies", got, err)
	}
}
