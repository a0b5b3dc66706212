package encryption

import (
	"context"
	"fmt"
	"os"
	"time"

	"trivet/internal/base/crypt"
)

// keyTimeout limits a running node's wait for a key command.
const keyTimeout = 20 * time.Second

// repeatable reports whether this process can read the source again as the next start would. A pipe
// has been emptied, and systemd copies a credential only at a start.
func (s Source) repeatable() bool {
	s = s.effective()
	if s.File == "" {
		return s.Command != ""
	}

	info, err := os.Stat(s.File)
	return !isDescriptor(s.File) && (err != nil || info.Mode().IsRegular())
}

// Check returns the error that the next start of this encrypted node would have. tried is false if
// only the keyring could be checked, and not the master key.
func Check(ctx context.Context, dir string, s Source) (tried bool, _ error) {
	k, err := loadKeyring(dir)
	if err != nil || !s.repeatable() {
		return false, err
	}

	ctx, cancel := context.WithTimeout(ctx, keyTimeout)
	defer cancel()

	_, err = k.dataKey(ctx, dir, s)
	return true, err
}

// NewKey carries a new master key from a command to the running node.
type NewKey struct {
	Source Source // empty for a pipe
	Secret [crypt.KeySize]byte
}

// ReadNewKey reads a master key for [Adopt].
func ReadNewKey(ctx context.Context, dir string, s Source) (NewKey, error) {
	master, err := s.readNew(ctx, dir)
	if err != nil {
		return NewKey{}, err
	}
	return NewKey{s.Lasting(), master.Secret()}, nil
}

// Adopt wraps the data key that this process uses with a new master key, so it needs neither the old
// one nor an intact keyring. It first makes sure that this process can read the new key's source.
func Adopt(ctx context.Context, dir string, to NewKey) error {
	used := inUse.Load()
	if used == nil {
		return fmt.Errorf("%s is not encrypted; run 'trivet encryption enable'", dir)
	}

	if err := to.try(ctx, dir); err != nil {
		return fmt.Errorf("the running node cannot use the new key, so the old one stays: %w", err)
	}

	unlock, err := lockKeyring(dir)
	if err != nil {
		return err
	}
	defer unlock()

	k := *used
	k.Wrapped = crypt.KeyOf(to.Secret).Wrap(crypt.Current())
	return k.save(dir)
}

func (n NewKey) try(ctx context.Context, dir string) error {
	if !n.Source.repeatable() {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, keyTimeout)
	defer cancel()

	own, err := n.Source.read(ctx, dir)
	if err == nil && own.Secret() != n.Secret {
		return fmt.Errorf("it finds another key in %v", n.Source)
	}
	return err
}
