package claim

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"
)

// State is the replicated state of a writer.
type State interface {
	ReadBarrier(ctx context.Context) error
	LoadSetting(ctx context.Context, name string, value any) error
	SaveSetting(ctx context.Context, name string, value any) error
}

// Ledger records the tokens that a cluster has issued. Each node issues its own series, so that a
// deposed leader cannot overwrite its successor's record. Calls for one series must not overlap.
type Ledger struct {
	state  State
	series string
}

// NewLedger returns a node's ledger for one purpose, which is a word.
func NewLedger(state State, purpose, node string) Ledger {
	return Ledger{state, purpose + "-" + digest(node)} // a node's name may not suit an object
}

const (
	settingPrefix = "claim."
	// remembered is the number of tokens that a series keeps.
	remembered = 32
)

// series is the record of the latest tokens of a series.
type series struct {
	Forgotten uint64   `json:"forgotten"` // the number of tokens before Recent
	Recent    []string `json:"recent"`
}

// Sort sorts the tokens that w has found.
//
// A token that is older than the record, or of an earlier epoch, proves no second writer: the disk
// may have been away for a week. But if it lies beside a recent own token, then it has come since,
// or it was a rival's already.
func (l Ledger) Sort(ctx context.Context, w Writer, found []Token) (v Verdict, _ error) {
	if err := l.state.ReadBarrier(ctx); err != nil {
		return v, err
	}
	for _, t := range found {
		var s series
		if err := l.state.LoadSetting(ctx, settingPrefix+t.Series, &s); err != nil {
			return v, err
		}
		switch {
		case t.Epoch < w.Epoch, t.Epoch == w.Epoch && t.Serial < s.Forgotten:
			v.Former = append(v.Former, t)
		case slices.Contains(s.Recent, t.Random):
			v.Own = append(v.Own, t)
		default:
			v.Rivals = append(v.Rivals, t)
		}
	}
	if len(v.Own) > 0 {
		v.Rivals = append(v.Rivals, v.Former...)
		v.Former = nil
	}
	return v, nil
}

// Issue adds the next token to a verdict, unless mode allows the current one to stay.
func (l Ledger) Issue(ctx context.Context, w Writer, v Verdict, mode Mode) (Verdict, error) {
	outdated := func(t Token) bool { return t.Writer != w }
	if mode == Look && len(v.Own) > 0 && !slices.ContainsFunc(v.Own, outdated) {
		return v, nil
	}
	var s series
	if err := l.state.LoadSetting(ctx, settingPrefix+l.series, &s); err != nil {
		return v, err
	}
	v.Next = Token{w, s.Forgotten + uint64(len(s.Recent)), Nonce(), l.series}
	s.Recent = append(s.Recent, v.Next.Random)
	if len(s.Recent) > remembered {
		s.Recent = s.Recent[1:]
		s.Forgotten++
	}
	return v, l.state.SaveSetting(ctx, settingPrefix+l.series, s)
}

// Nonce returns a random word. It mixes in the time, because the clones of a running machine may
// share the state of their random number generator.
func Nonce() string {
	return digest(rand.Text() + time.Now().String())
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:6])
}
