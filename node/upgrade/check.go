package upgrade

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"filippo.io/age"

	"trivet/backup"
	"trivet/format/textfile"
	"trivet/internal/feature/encryption"
	"trivet/internal/storage/reserve"
	"trivet/node/backups"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/integrity"
)

// check makes the release in use and the new one restore and verify the same backup, and compares the
// results. It returns the backup's ID, and leaves the new release's copy in place.
func (u *Upgrade) check(ctx context.Context, r *Result, disk reserve.Disk) (id string, err error) {
	if u.Backup == "" {
		if err := u.copyState(ctx, disk); err != nil {
			return "", err
		}
	}

	before, err := u.openAsToday(ctx, r.Release, &id)
	if err != nil {
		return "", fmt.Errorf("this release cannot open the copy: %w", err)
	}
	if u.CheckOnly {
		u.planComparison(ctx, r)
	}

	var restoreFlags []string
	if u.queries != nil { // the copy will be served
		restoreFlags = []string{"--test"}
	}
	after, err := u.open(ctx, binary{u.Binary, r.Release}, &id, restoreFlags...)
	if err == nil {
		r.Changes = withoutKnown(after.Changes, before.Changes)
		r.Messages, r.Bytes = after.Messages, after.Octets
		r.Databases, err = compare(before, after)
	}
	if err != nil {
		return "", fmt.Errorf("do not upgrade to %v: %w", r.Release, err)
	}
	return id, nil
}

// openAsToday has the release in use open the copy, and name what fails already. If that is not possible, this
// binary opens it, and names nothing.
func (u *Upgrade) openAsToday(ctx context.Context, to control.Release, id *string) (integrity.Verification, error) {
	if old, done, err := u.oldBinary(ctx, to); err == nil {
		defer done()
		if found, err := u.open(ctx, old, id); err == nil {
			return found, nil
		}
	}

	self, err := os.Executable()
	if err != nil {
		return integrity.Verification{}, err
	}

	found, err := u.open(ctx, binary{path: self}, id)
	found.Changes = nil
	return found, err
}

// copyState backs the state up to the work directory. The node does not record this as a backup.
func (u *Upgrade) copyState(ctx context.Context, disk reserve.Disk) error {
	u.Backup = filepath.Join(u.Work, "state")
	u.say("copying the state to %s", u.Backup)
	keys, err := u.keysOfCopy()
	if err != nil {
		return err
	}
	repository, err := backups.Open(u.Backup, nil, keys)
	if err != nil {
		return err
	}
	job := &backups.Job{
		State:      backups.ControlState{Client: control.NewClient(u.Dir)},
		Repository: repository,
		Keys:       keys,
		Progress:   func(backup.Progress, int64) {},
		Disk:       disk,
		Copies:     1, // the trial restore
		Warn:       u.say,
		Finished:   func(context.Context, backup.Backup) error { return nil },

		WithoutTier: true, // it may be far larger than this disk
	}
	_, err = job.Run(ctx)
	if errors.Is(err, control.ErrNotRunning) { // the usual advice could make the new release convert the data unchecked
		return fmt.Errorf("%w on %s; start it with the release in use, or test on a backup with --backup", control.ErrNotRunning, u.Dir)
	}
	return err
}

// keysOfCopy returns the keys of the copy. It stays as the way back, so that of an encrypted node
// needs a key that the operator keeps.
func (u *Upgrade) keysOfCopy() (backup.Keys, error) {
	if !encryption.InEffect(string(u.Dir)) {
		return backup.Keys{}, nil
	}
	if u.Identity == "" {
		return backup.Keys{}, errors.New("this node is encrypted, so the copy of its state needs a key: " +
			"give --identity with a file from 'trivet backup key'")
	}
	text, err := textfile.ReadFile(u.Identity)
	if err != nil {
		return backup.Keys{}, err
	}
	identities, err := age.ParseIdentities(bytes.NewReader(text))
	if err != nil {
		return backup.Keys{}, fmt.Errorf("%s has no key from 'trivet backup key'", u.Identity)
	}
	var recipients []string
	for _, identity := range identities {
		if own, ok := identity.(*age.X25519Identity); ok {
			recipients = append(recipients, own.Recipient().String())
		}
	}
	return backup.ParseRecipients(recipients)
}

// newestBackup selects the newest backup without the log after it, which grows between two restores.
const newestBackup = "9999-12-31"

// copy returns the directory of the restored copy.
func (u *Upgrade) copy() datadir.Dir { return datadir.Dir(filepath.Join(u.Work, "copy")) }

// restore makes a binary replace the copy with a backup, which migrates it. If *id is empty, it is set to the ID
// of the newest backup.
func (u *Upgrade) restore(ctx context.Context, binary string, id *string, flags ...string) error {
	dir := string(u.copy())
	if err := os.RemoveAll(dir); err != nil {
		return err
	}

	args := []string{"restore", u.Backup, "--at=" + cmp.Or(*id, newestBackup), "--identity=" + u.Identity, "--data", dir}
	var moved struct{ Messages int64 }
	if control.NewClient(u.Dir).Ask(ctx, "tier.status", control.Nothing{}, &moved) == nil && moved.Messages > 0 {
		args = append(args, "--tier=keep")
	}

	var restored struct{ Backup backup.Backup }
	if err := u.ask(ctx, binary, &restored, append(args, flags...)...); err != nil {
		return err
	}
	*id = restored.Backup.ID
	return restored.Backup.Incomplete() // an incomplete backup cannot be rolled back to
}

// open makes a binary restore the copy, and then verify all of it.
func (u *Upgrade) open(
	ctx context.Context, b binary, id *string, restoreFlags ...string,
) (found integrity.Verification, err error) {
	u.say("%s opens the copy", cmp.Or(b.Version, b.path))
	if err := u.restore(ctx, b.path, id, restoreFlags...); err != nil {
		return found, err
	}

	err = u.ask(ctx, b.path, &found, "verify", "--changes", "--data", string(u.copy()))
	if len(found.Problems) > 0 {
		err = errors.New(strings.Join(found.Problems, "; "))
	}
	return found, err
}

// compare fails unless message counts, sizes and user databases are the same. A migration may
// change the tables of mail.db, whose counters verify has checked.
func compare(before, after integrity.Verification) (databases int, err error) {
	if before.Messages != after.Messages || before.Octets != after.Octets {
		return 0, fmt.Errorf("it finds %d messages of %d bytes, not %d of %d", after.Messages,
			after.Octets, before.Messages, before.Octets)
	}
	for name, digest := range before.Tables {
		if !strings.HasPrefix(name, "databases/") {
			continue
		}
		databases++
		if after.Tables[name] != digest {
			return 0, fmt.Errorf("it finds other content in %s", name)
		}
	}
	return databases, nil
}

// command prepares a command of a binary. All but version open the copy, and get its key.
func (u *Upgrade) command(ctx context.Context, binary string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, binary, args...)
	if u.trialKey != nil && args[0] != "version" {
		cmd.Args = append(cmd.Args, "--"+encryption.KeyFileSetting+"=/dev/stdin")
		cmd.Stdin = bytes.NewReader(u.trialKey)
	}

	cmd.Env = append(cmd.Environ(), "TRIVET_DATA="+string(u.Dir)) // so that a restore respects this node's disk reserve
	cmd.Env = append(cmd.Env, "NOTIFY_SOCKET=")                   // a copy is not systemd's service
	cmd.SysProcAttr = endWithParent()
	return cmd
}

// ask runs a command of a binary and decodes its JSON output, even if the command fails.
func (u *Upgrade) ask(ctx context.Context, binary string, into any, args ...string) error {
	var stderr bytes.Buffer
	cmd := u.command(ctx, binary, append(args, "--json")...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	malformed := json.Unmarshal(out, into)
	if err == nil {
		return malformed
	}
	return fmt.Errorf("%s: %w: %s", args[0], err, bytes.TrimSpace(stderr.Bytes()))
}
