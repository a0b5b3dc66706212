package engine

import (
	"bytes"
	"fmt"
	"slices"
)

const (
	// conditionFormat is the first byte of an entry that has a condition, in CBOR, before its command.
	conditionFormat = 2
	opCondition     = "check condition"
)

// condition refuses a command if one of certain kinds has been applied after a log index. It finds them in
// the table request, where generated IDs include the kind.
type condition struct {
	After uint64   `cbor:"1,keyasint"`
	Kinds []uint16 `cbor:"2,keyasint"`
}

// relatedKinds returns the kinds of command that may change the same values as k: its own, and those that
// share a topic with it.
func (r *registry) relatedKinds(k *Command) (kinds []uint16) {
	shared := func(t Topic) bool { return slices.Contains(k.changes, t) }
	for _, other := range r.kinds {
		if other == k || slices.ContainsFunc(other.changes, shared) {
			kinds = append(kinds, other.kind)
		}
	}

	slices.Sort(kinds)
	return kinds
}

// withCondition makes an encoded command depend on the state at a log index, unless that is 0.
func (e *Engine) withCondition(command []byte, k *Command, index uint64) ([]byte, error) {
	if index == 0 {
		return command, nil
	}
	encoded, err := commandEncoding.Marshal(condition{index, e.machine.relatedKinds(k)})
	return slices.Concat([]byte{conditionFormat}, encoded, command), err
}

// cutCondition splits an entry into its condition, which may be nil, and its command.
func cutCondition(entry []byte) (c *condition, command []byte, err error) {
	rest, found := bytes.CutPrefix(entry, []byte{conditionFormat})
	if !found {
		return nil, entry, nil
	}

	c = new(condition)
	command, err = commandDecoding.UnmarshalFirst(rest, c)
	return c, command, err
}

// check returns a refusal if the condition does not hold. A nil condition holds.
func (c *condition) check(t *Tx) error {
	if c == nil {
		return nil
	}

	applied, err := t.DB.Texts(`SELECT DISTINCT hex(substr(id, ?, 2)) FROM request WHERE "index" > ?`,
		requestKindOffset+1, int64(c.After))
	if err != nil {
		return err
	}

	for _, kind := range c.Kinds {
		if slices.Contains(applied, fmt.Sprintf("%04X", kind)) {
			return Fail(opCondition, KindUnavailable, "try again")
		}
	}
	return nil
}
