package backups

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"trivet/backup"
	"trivet/node/cluster"
)

// settingBackupAhead is a backup that has changes which this state lacks, though it is of the same
// lineage: the state was put back to an earlier one. It counts until the lineage changes.
const settingBackupAhead = "backup.ahead"

// lineage names the history of the state. Another authority begins wherever a state goes on without
// its past: after a restore, after 'cluster recover'. ahead is the ID of a backup that shows that
// it has gone on so without either; empty: none is known.
func (s *Scheduler) lineage(ctx context.Context) (lineage, ahead string, err error) {
	authority, err := s.Store.Setting(ctx, cluster.SettingAuthority)
	if err != nil {
		return "", "", err
	}
	hash := sha256.Sum256(authority)
	lineage = hex.EncodeToString(hash[:8])
	var b backup.Backup
	if err = s.LoadSetting(ctx, settingBackupAhead, &b); b.Lineage == lineage {
		// Files of the lost history may have the names of new ones, so none is taken over.
		return lineage + "-" + b.ID, b.ID, err
	}
	return lineage, "", err
}

// noticeRollback looks for a backup that is ahead of the state. A snapshot of the disk that was put
// back leaves no other trace.
func (s *Scheduler) noticeRollback(ctx context.Context) error {
	known, _ := s.Known(ctx) // those that cannot be read prove nothing
	if len(known) == 0 {
		return nil
	}
	if err := s.ReadBarrier(ctx); err != nil { // now the state has all that these could have
		return err
	}
	lineage, _, err := s.lineage(ctx)
	applied := s.Store.Machine().Applied()
	i := slices.IndexFunc(known, func(b backup.Backup) bool {
		return b.Lineage == lineage && b.Applied > applied
	})
	if err != nil || i < 0 {
		return err
	}
	s.Log.Error("the state is older than its backup: a snapshot was put back, and UIDs are reused",
		"backup", known[i].ID, "hint", "see 'trivet doctor'")
	return s.SaveSetting(ctx, settingBackupAhead, known[i])
}
