// Package claim notices a second writer at a destination, even an exact clone of the first.
//
// A writer keeps one token at the destination, and replaces it regularly. It records each token in
// its own state before it stores it. Two clones share the tokens from before they parted, but no
// later one, so each finds a token that it has not issued. This needs no conditional write, no
// clock, and no lock that a killed process could leave behind.
package claim

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Place holds the tokens at a destination.
type Place interface {
	List(ctx context.Context) ([]Token, error)
	Put(ctx context.Context, t Token) error
	Delete(ctx context.Context, t Token) error
}

// Mode says what [Assert] changes.
type Mode int

// The modes.
const (
	Look  Mode = iota // stores a token only if the writer has none there
	Renew             // replaces the writer's token
	Evict             // also deletes the tokens of other writers; those that still run store new ones
)

// ModeFor returns the mode for a writer that looks at some interval, and last renewed its token at
// the given time.
func ModeFor(renewed time.Time, interval time.Duration) Mode {
	if time.Since(renewed) >= 5*interval {
		return Renew
	}
	return Look
}

// Verdict sorts the tokens of a place.
type Verdict struct {
	Own    []Token
	Former []Token // presumably the writer's own, or those of the server that it replaces
	Rivals []Token
	Next   Token // the token to store, if not zero
}

// Judge sorts tokens and issues the next one, usually with a [Ledger].
type Judge func(ctx context.Context, found []Token, mode Mode) (Verdict, error)

// maxRounds limits how often Assert lists the place.
const maxRounds = 4

// Assert makes sure that the place has a token of the writer. The verdict has the own and rival
// tokens of a listing after that, so of two concurrent writers at least one sees the other. Former
// has the tokens that were replaced on a presumption.
func Assert(ctx context.Context, p Place, judge Judge, mode Mode) (Verdict, error) {
	var former []Token
	for range maxRounds {
		found, err := p.List(ctx)
		if err != nil {
			return Verdict{}, fmt.Errorf("look for other writers: %w", err)
		}
		v, err := judge(ctx, found, mode)
		if err != nil || v.Next == (Token{}) {
			v.Former = former
			return v, err
		}
		if mode == Evict {
			v.Former = append(v.Former, v.Rivals...)
		}
		if err := replace(ctx, p, v); err != nil {
			return Verdict{}, fmt.Errorf("claim the destination: %w", err)
		}
		former = append(former, v.Former...)
		mode = Look
	}
	return Verdict{}, errors.New("the destination does not list a file that was just written to it")
}

// replace stores the next token. Former tokens go first: beside an own one they would be rivals.
func replace(ctx context.Context, p Place, v Verdict) error {
	if err := deleteAll(ctx, p, v.Former); err != nil {
		return err
	}
	if err := p.Put(ctx, v.Next); err != nil {
		return err
	}
	return deleteAll(ctx, p, v.Own)
}

func deleteAll(ctx context.Context, p Place, tokens []Token) error {
	for _, t := range tokens {
		if err := p.Delete(ctx, t); err != nil {
			return err
		}
	}
	return nil
}
