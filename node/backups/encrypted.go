package backups

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"trivet/backup"
	"trivet/internal/feature/encryption"
	"trivet/node/config"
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
