package founding

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// A Record is the durable state of a newcomer.
type Record struct {
	Incarnation string `json:"incarnation"`
	Promised    string `json:"promised,omitempty"` // the incarnation of the founder that it has agreed with
}

// A Newcomer is a machine with an empty directory. Answer may be called concurrently, also with Round.
type Newcomer struct {
	Description *Description
	Send        Transport
	Record      Record             // must be durable already
	Save        func(Record) error // returns once the record is durable

	promising sync.Mutex // guards Record.Promised
}

// A Decision tells a newcomer how to set up its directory.
type Decision struct {
	Found      bool   // as the first node
	Invitation string // or else by joining with this
}

// ErrRemoved reports that the secret does not admit this machine.
var ErrRemoved = errors.New("an administrator has removed this name from the cluster; " +
	"to bring it back, run 'trivet cluster invite' on a member, and give this node the token as its invitation-file")

// Round makes one attempt at a decision. An error says what the newcomer waits for.
func (n *Newcomer) Round(ctx context.Context) (Decision, error) {
	var obstacles []error
	empty := map[string]string{} // incarnations by name

	for _, name := range n.Description.others() {
		found, err := n.ask(ctx, name, request{Kind: kindSurvey})
		switch {
		case err != nil:
			obstacles = append(obstacles, err)
		case found.Member:
			invitation, err := n.askForAdmission(ctx, name)
			if err == nil || errors.Is(err, ErrRemoved) {
				return Decision{Invitation: invitation}, err
			}
			obstacles = append(obstacles, err)
		default:
			empty[name] = found.Incarnation
		}
	}
	if len(obstacles) > 0 {
		return Decision{}, errors.Join(obstacles...)
	}

	err := n.collectPromises(ctx, empty)
	return Decision{Found: err == nil}, err
}

func (n *Newcomer) ask(ctx context.Context, name string, in request) (answer, error) {
	in.Incarnation = n.Record.Incarnation
	return n.Description.ask(ctx, n.Send, name, in)
}

func (n *Newcomer) askForAdmission(ctx context.Context, member string) (invitation string, err error) {
	out, err := n.ask(ctx, member, request{Kind: kindAdmit})
	if out.Removed {
		return "", ErrRemoved
	}
	return out.Invitation, err
}

// collectPromises returns nil if this machine is the founder, and the surveyed incarnations agree.
func (n *Newcomer) collectPromises(ctx context.Context, surveyed map[string]string) error {
	d := n.Description
	if d.self != d.founder() {
		return fmt.Errorf("all three are empty, and %s is to found the cluster", d.founder())
	}

	for _, name := range d.others() {
		if _, err := n.ask(ctx, name, request{Kind: kindPromise, Surveyed: surveyed[name]}); err != nil {
			return err
		}
	}
	return nil
}

// Answer handles a request of another machine.
func (n *Newcomer) Answer(_ context.Context, sealed []byte) ([]byte, error) {
	return n.Description.serve(sealed, func(in request) (answer, error) {
		switch in.Kind {
		case kindSurvey:
			return answer{Incarnation: n.Record.Incarnation}, nil
		case kindPromise:
			return answer{}, n.promise(in)
		}
		return answer{}, errors.New("it is not a member of a cluster")
	})
}

func (n *Newcomer) promise(in request) error {
	n.promising.Lock()
	defer n.promising.Unlock()

	switch {
	case in.Surveyed != n.Record.Incarnation:
		return errors.New("it has just been emptied")
	case n.Record.Promised == in.Incarnation:
		return nil
	case n.Record.Promised != "":
		return fmt.Errorf("it has agreed to a cluster that %s may have founded in another data directory; "+
			"bring that directory back, or empty all three to start anew", in.From)
	}

	if err := n.Save(Record{Incarnation: n.Record.Incarnation, Promised: in.Incarnation}); err != nil {
		return err
	}
	n.Record.Promised = in.Incarnation
	return nil
}
