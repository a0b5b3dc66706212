package founding

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Transport takes a request to the Answer method of the machine with a name, and returns its
// answer. It need not protect either.
type Transport func(ctx context.Context, name string, request []byte) ([]byte, error)

// The kinds of request.
const (
	kindSurvey  = "survey"
	kindPromise = "promise"
	kindAdmit   = "admit"
)

type request struct {
	Kind  string   `json:"kind"`
	Names []string `json:"names"`
	From  string   `json:"from"`
	To    string   `json:"to"`

	Incarnation string `json:"incarnation,omitempty"` // of the sender
	Surveyed    string `json:"surveyed,omitempty"`    // the incarnation that is asked to promise
}

type answer struct {
	Refusal string `json:"refusal,omitempty"`

	Member      bool   `json:"member,omitempty"`
	Incarnation string `json:"incarnation,omitempty"` // of a newcomer

	Invitation string `json:"invitation,omitempty"`
	Removed    bool   `json:"removed,omitempty"` // the name gets no invitation
}

var errOtherSecret = errors.New("the secrets differ; give all members the same cluster-secret-file")

// ask sends a request to another machine. A refusal is an error.
func (d *Description) ask(ctx context.Context, send Transport, to string, in request) (answer, error) {
	in.Names = d.names
	in.From = d.self
	in.To = to
	sealed := d.seal(in, nil)

	var out answer
	reply, err := send(ctx, to, sealed)
	if err == nil {
		err = d.open(reply, sealed, &out)
	}

	switch {
	case err != nil:
		return answer{}, fmt.Errorf("%s: %w", to, err)
	case out.Refusal != "":
		return answer{}, fmt.Errorf("%s: %s", to, out.Refusal)
	}
	return out, nil
}

// serve passes an authentic request for this machine to handle, and seals the result.
func (d *Description) serve(sealed []byte, handle func(request) (answer, error)) ([]byte, error) {
	var in request
	if err := d.open(sealed, nil, &in); err != nil {
		return nil, err
	}

	var out answer
	err := d.check(in)
	if err == nil {
		out, err = handle(in)
	}
	if err != nil {
		out = answer{Refusal: err.Error()}
	}
	return d.seal(out, sealed), nil
}

func (d *Description) check(in request) error {
	switch {
	case !slices.Equal(in.Names, d.names):
		return fmt.Errorf("its members are %s; give all the same three", strings.Join(d.names, ", "))
	case in.To != d.self || !slices.Contains(d.others(), in.From):
		return fmt.Errorf("that machine calls itself %s; check its hostname and the DNS", d.self)
	}
	return nil
}

// seal encrypts a message. inReplyTo is the sealed request of an answer, and nil for a request.
func (d *Description) seal(message any, inReplyTo []byte) []byte {
	plain, _ := json.Marshal(message) // strings and booleans always encode
	return d.cipher.Seal(nil, nil, plain, inReplyTo)
}

func (d *Description) open(sealed, inReplyTo []byte, message any) error {
	plain, err := d.cipher.Open(nil, nil, sealed, inReplyTo)
	if err != nil {
		return errOtherSecret
	}
	return json.Unmarshal(plain, message)
}
