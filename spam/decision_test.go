package spam

import (
	"context"
	"math"
	"testing"

	"trivet/internal/spam/note"
)

// correcting is a personal check that gives a correction and one other reason.
type correcting struct {
	correction string
	other      Reason
	err        error
}

func (c correcting) CheckFor(context.Context, *Message, Recipient) ([]Reason, error) {
	return []Reason{{Name: c.correction, Text: "by the user"}, c.other}, c.err
}

func TestCorrectionDecides(t *testing.T) {
	for _, test := range []struct {
		correcting
		quarantined bool
		want        Action
	}{
		{correcting{ReasonAllowed, Reason{Name: "list.x", Points: 19}, nil}, false, Accept},
		{correcting{ReasonAllowed, Reason{Name: "list.x", Points: 19}, ErrTemporary}, false, Defer},
		{correcting{ReasonAllowed, Reason{Name: "virus", Points: 20}, nil}, false, Reject},
		{correcting{ReasonAllowed, Reason{Name: "attachment.disguised", Points: 5}, nil}, false, Junk},
		{correcting{ReasonAllowed, Reason{}, nil}, true, Junk},
		{correcting{ReasonBlocked, Reason{Name: "sender.known", Points: -19}, nil}, false, Junk},
		{correcting{ReasonBlocked, Reason{Name: "list.x", Points: 6}, nil}, false, Junk},
	} {
		f := Filter{Personal: []Personal{test.correcting}}
		v := f.Judge(t.Context(), &Message{Recipients: []Recipient{{Account: 1}}, Quarantined: test.quarantined})[0]
		sum := 0.0
		for _, r := range v.Reasons {
			sum += r.Points
		}

		if v.Action != test.want || math.Abs(sum-v.Points) > 1e-9 || v.Action == Accept && v.Probability > 0.5 {
			t.Errorf("%+v: %+v, want the case's action, and reasons that add up to the points", test, v)
		}
	}
}

func TestOnlyOthersReputationIsBounded(t *testing.T) {
	for _, c := range []struct {
		personal checkFunc
		want     float64
	}{
		{says(note.OwnReputation, 0), MaxShared},
		{says(note.OwnReputation, 0.5), MaxShared + 0.5},
		{says(note.OwnReputation, 9), 2.5},
		{says(note.Familiar, 0), 0},
	} {
		f := Filter{Checks: []Check{says("reputation.address", 2.5)}, Personal: []Personal{c.personal}}
		if v := f.Judge(t.Context(), &Message{Recipients: []Recipient{bob}})[0]; math.Abs(v.Points-c.want) > 1e-9 {
			t.Errorf("got %v points for %v, want %v", v.Points, v.Reasons, c.want)
		}
	}
}

func TestPersonalBlockYieldsToAPolicyThatNeverJunks(t *testing.T) {
	f := Filter{
		Personal: []Personal{correcting{correction: ReasonBlocked}},
		Policies: func(context.Context, Recipient) (Policy, error) { return Policy{Junk: 1, Defer: 1, Reject: 1}, nil },
	}

	if v := f.Judge(t.Context(), &Message{Recipients: []Recipient{bob}})[0]; v.Action != Accept {
		t.Errorf("got %v, want %v", v.Action, Accept)
	}
}
