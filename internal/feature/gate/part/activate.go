package part

import (
	"context"
	"fmt"

	"trivet/internal/feature/gate"
	"trivet/internal/feature/gate/state"
	"trivet/node/control"
)

// Activation is the request of `trivet activate`.
type Activation struct {
	Release bool `json:"release" help:"also send what the original may have sent; see 'trivet waiting'"`
	Discard bool `json:"discard" help:"give that up instead"`
}

// Activated is the JSON output of `trivet activate`.
type Activated struct {
	Was     state.Mode     `json:"was"`
	Waiting []gate.Waiting `json:"waiting"` // what still waits
}

func (a Activation) decision() state.Decision {
	switch {
	case a.Release:
		return state.Release
	case a.Discard:
		return state.Discard
	}
	return state.Keep
}

func (p *part) activate(ctx context.Context, in Activation) (result Activated, err error) {
	if in.Release && in.Discard {
		return result, control.Invalid("activate", "give either --release or --discard")
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	if err := p.ReadBarrier(ctx); err != nil {
		return result, err
	}

	result.Was = p.Gate.Mode()
	if err := p.becomeActive(ctx); err != nil {
		return result, err
	}

	if err := p.Gate.Activate(ctx, in.decision()); err != nil {
		return result, fmt.Errorf("the server is active, but some work still waits; fix this, and repeat the command: %w", err)
	}

	result.Waiting, err = p.Gate.Waiting(ctx)
	return result, err
}

// becomeActive sets the mode. A cluster that has yet to notice that it is a copy first pauses its work.
func (p *part) becomeActive(ctx context.Context) error {
	mode, err := p.Store.Gate.Mode()
	if err != nil {
		return err
	}

	if mode == state.Active && p.Gate.HoldsQueue() {
		voters, err := p.askVoters(ctx)
		if err == nil && voters.originals == 0 {
			err = p.declareCopy(ctx)
		}
		if err != nil {
			return err
		}
	}

	if err := p.Store.Gate.SetMode(ctx, state.Active); err != nil {
		return err
	}
	return p.unmark()
}
