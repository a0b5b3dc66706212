package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"sync"

	"trivet/internal/base/crypt"
	"trivet/internal/storage/disk"
)

// Blocked describes a command that fails to apply for a reason other than a full disk. No later
// command is applied until it succeeds or an operator skips it.
type Blocked struct {
	Index  uint64 `json:"index"`
	What   string `json:"what"` // the kind of command
	Reason string `json:"reason"`
}

// blockedError is the error of a command that cannot be applied.
type blockedError struct {
	entry Entry
	kind  *Command
	cause error
}

func (e *blockedError) Error() string {
	return fmt.Sprintf("entry %d of the log (%s) cannot be applied: %v; if no node can, "+
		"'trivet cluster skip %[1]d' leaves it out",
		e.entry.Index, e.kind, e.cause)
}

func (e *blockedError) Unwrap() error { return e.cause }

// attempt calls a command's apply function, and turns a panic into an error. A panic would
// otherwise crash every node at every restart.
func (b *batch) attempt(t *Tx, c *Command, body []byte) (value any, err error) {
	defer func() {
		if r := recover(); r != nil {
			b.m.log.Error("command panicked", "index", t.Index, "kind", c.String(), "panic", r,
				"stack", string(debug.Stack()))
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	return c.apply(t, body)
}

// skips holds the commands that an operator has skipped. Each is saved in a file named after its
// index. It is safe for concurrent use.
type skips struct {
	dir string

	mu      sync.RWMutex // protects the fields below
	skipped map[uint64]bool
	blocked *blockedError
}

func openSkips(dir string) (*skips, error) {
	s := &skips{dir: dir, skipped: map[uint64]bool{}}
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}

	for _, f := range files {
		if index, err := strconv.ParseUint(f.Name(), 10, 64); err == nil {
			s.skipped[index] = true
		}
	}
	return s, err
}

func (s *skips) has(index uint64) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.skipped[index]
}

// recordOutcome records the outcome of a batch: the command that blocked it, or none.
func (s *skips) recordOutcome(err error) {
	var blocked *blockedError
	if errors.As(err, &blocked) && IsDiskFull(err) {
		blocked = nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.blocked = blocked
}

// Blocked returns the command that blocks this machine, if there is one.
func (m *Machine) Blocked() (Blocked, bool) {
	m.skips.mu.RLock()
	defer m.skips.mu.RUnlock()

	b := m.skips.blocked
	if b == nil {
		return Blocked{}, false
	}
	return Blocked{b.entry.Index, b.kind.String(), b.cause.Error()}, true
}

// Skipped reports whether this node has skipped the command at index.
func (m *Machine) Skipped(index uint64) bool { return m.skips.has(index) }

// Skip makes the next attempt skip the command that blocks this machine. It must be called on all
// nodes, or their states diverge. The command is saved in a file, which makes the decision survive
// a restart.
func (m *Machine) Skip(index uint64) error {
	s := m.skips
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.skipped[index] {
		return nil
	}
	if s.blocked == nil || s.blocked.entry.Index != index {
		return Fail("skip entry "+strconv.FormatUint(index, 10), KindInvalid,
			"this node is not blocked by that entry")
	}
	if err := s.save(m.disk, s.blocked.entry); err != nil {
		return &Error{Op: "skip an entry", Kind: openKind(err), Err: err}
	}

	s.skipped[index] = true
	return nil
}

// save saves a command durably in its file.
func (s *skips) save(d *disk.Disk, e Entry) error {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}

	path := filepath.Join(s.dir, strconv.FormatUint(e.Index, 10))
	if err := crypt.WriteFile(path, e.Data); err != nil {
		return err
	}
	return d.Sync(filepath.Dir(s.dir))
}
