package backups

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/backup"
	"trivet/internal/feature/encryption"
	"trivet/node/config"
	"trivet/node/datadir"
)

// This file has the refusals that keep encrypted data encrypted. --plain overrules each.

var (
	errPlainBackup = config.Usagef("this node is encrypted, and the backup would not be: " +
		"give --recipient with a key from 'trivet backup key', or --plain")
	errPlainBucket = config.Usagef("whoever can read the bucket would get all mail and keys: " +
		"give --recipient with a key from 'trivet backup key', or --plain")
	errPlainPart = config.Usagef("the backed-up node was encrypted, and this one is not: " +
		"run 'trivet encryption enable' first, or give --plain")

	// ErrPlainNode refuses to restore an encrypted node without a master key.
	ErrPlainNode = config.Usagef("the backed-up node was encrypted, and this one would not be: "+
		"give --%s with a key from 'trivet encryption key', or --plain", encryption.KeyFileSetting)
)

// RefusePlain fails if the last backup in repository is encrypted, or if this is the first one in a bucket. It
// prevents a forgotten --recipient from producing an unencrypted backup.
func RefusePlain(ctx context.Context, repository *backup.Repository) error {
	all, _, err := repository.List(ctx) // a damaged backup must not prevent the next one
	switch {
	case err != nil:
		return err
	case len(all) > 0:
		return refuseAfter("the backups there are", all[len(all)-1].Recipients)
	case backup.Remote(repository.String()):
		return errPlainBucket
	}
	return nil
}

func refuseAfter(subject string, recipients []string) error {
	if len(recipients) == 0 {
		return nil
	}
	return config.Usagef("%s encrypted: give --recipient %s, or --plain", subject, strings.Join(recipients, " --recipient "))
}

// refusePlainSchedule is [RefusePlain] for a schedule without recipients that follows former.
func refusePlainSchedule(ctx context.Context, former Schedule, repository *backup.Repository) error {
	err := RefusePlain(ctx, repository)
	if err == errPlainBucket && former.Where == repository.String() { // its first backup is still to come
		err = nil
	}
	if err != nil {
		return err
	}
	return refuseAfter("the scheduled backups are", former.Recipients)
}

// refusePlain fails if a part of an encrypted node's backup would be restored into a node that is not encrypted.
func (p *Part) refusePlain(notes []byte) error {
	var metadata Metadata
	if err := json.Unmarshal(notes, &metadata); err != nil {
		return fmt.Errorf("read the settings of the node: %w", err)
	}

	if metadata.Encrypted && !p.Plain && !encryption.InEffect(string(p.Dir)) {
		return errPlainPart
	}
	return nil
}

// RefuseEncrypting fails if encrypting a stopped node would stop its scheduled backups.
func RefuseEncrypting(dir datadir.Dir) error {
	s, err := stoppedSchedule(dir)
	if err != nil || s.Where == "" || len(s.Recipients) > 0 || s.Plain {
		return nil // a damaged state is converted as it is
	}
	return fmt.Errorf("nothing was converted, because the scheduled backups to %s are not encrypted, and would stop; "+
		"start the node, and run 'trivet backup schedule' with --recipient and a key from 'trivet backup key', or with --plain", s.Where)
}

// stoppedSchedule reads the schedule of a plain node. It opens no store, which would migrate the files.
func stoppedSchedule(dir datadir.Dir) (s Schedule, _ error) {
	c, err := sqlite.OpenConn(dir.Path("state/mail.db"), sqlite.OpenReadOnly)
	if err != nil {
		return s, err
	}
	defer c.Close()

	err = sqlitex.ExecuteTransient(c, "SELECT value FROM setting WHERE name = ?", &sqlitex.ExecOptions{
		Args:       []any{settingBackupSchedule},
		ResultFunc: func(st *sqlite.Stmt) error { return json.NewDecoder(st.ColumnReader(0)).Decode(&s) },
	})
	return s, err
}
