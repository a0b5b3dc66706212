package engine

import (
	"cmp"
	"reflect"
)

// Command describes a kind of log command. Its body type may add behaviour by implementing
// [Layered], [Carrier] or [Replayer].
type Command struct {
	kind    uint16
	levels  []int // the feature level required for each layout of the body
	changes []Topic
	// frees is the first layout that is accepted on a full disk, or 0 for none.
	frees uint8
	after func(m *Machine, index uint64) // runs on the state right after this command

	name    string
	newBody func() any // returns a pointer
	apply   func(t *Tx, encoded []byte) (answer any, err error)
}

// Commands lists the kinds of command of one [Part].
type Commands []*Command

// Declare adds a kind of command to list. The number kind is part of the log format and must never
// be reused. apply returns the answer, or an [Error] that refuses the command. Any other error is a
// fault that stops the machine.
func Declare[B any](list *Commands, kind uint16, apply func(*Tx, B) (any, error)) *Command {
	of := reflect.TypeFor[B]()
	c := &Command{kind: kind, name: cmp.Or(of.Name(), of.String()), newBody: func() any { return new(B) }}
	c.apply = func(t *Tx, encoded []byte) (any, error) {
		var body B
		if commandDecoding.Unmarshal(encoded, &body) != nil {
			return nil, Fail("apply command", KindInvalid, "the body is malformed")
		}
		return apply(t, body)
	}

	*list = append(*list, c)
	return c
}

// Since sets the feature level required for each layout of the body, and returns c.
func (c *Command) Since(levels ...int) *Command {
	c.levels = levels
	return c
}

// Changing sets the topics that the command changes, and returns c.
func (c *Command) Changing(topics ...Topic) *Command {
	c.changes = topics
	return c
}

// Freeing marks a command as accepted on a full disk, and returns c. Use it for commands that free
// space or that users need for doing so: logging in, creating a trash mailbox, disabling an account
// that fills the disk.
func (c *Command) Freeing() *Command { return c.FreeingFrom(1) }

// FreeingFrom is like Freeing, for the given layout and later ones.
func (c *Command) FreeingFrom(layout uint8) *Command {
	c.frees = layout
	return c
}

// followedBy makes the command end its batch on every node, and then call f.
func (c *Command) followedBy(f func(*Machine, uint64)) *Command {
	c.after = f
	return c
}

// String returns the name of the command's body type.
func (c *Command) String() string { return c.name }

// level returns the feature level that a layout requires.
func (c *Command) level(layout uint8) int {
	if layout < 1 || int(layout) > len(c.levels) {
		return Level + 1
	}
	return c.levels[layout-1]
}

// command returns the kind of an entry, or nil if this release does not know the kind or its
// layout.
func (r *registry) command(h head) *Command {
	if c := r.kinds[h.kind]; c != nil && c.level(h.layout) <= Level {
		return c
	}
	return nil
}

// Command returns the declaration of a kind, or nil. With it, tests propose the commands of old logs.
func (e *Engine) Command(kind uint16) *Command { return e.machine.kinds[kind] }

// FreesRoom reports whether an entry is accepted on a full disk.
func (e *Engine) FreesRoom(entry []byte) bool {
	h, err := decodeCommand(entry)
	c := e.machine.command(h)
	return err == nil && c != nil && c.frees > 0 && h.layout >= c.frees
}
