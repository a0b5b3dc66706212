package backups

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"trivet/backup"
	"trivet/node/cluster"
)

// settingBackupAhead records a backup of this cluster that contains changes which the state lacks,
// which proves that the state was rolled back. It applies until a restore or 'cluster recover'
// starts a new history.
const settingBackupAhead = "backup.ahead"

// lineage returns the identifier of the state's history. It derives from the cluster's certificate
// authority, which a restore and 'cluster recover' replace. ahead is the ID of a backup that proves
// a rollback by other means, or empty.
func (s *Scheduler) lineage(ctx context.Context) (lineage, ahead string, err error) {
	authority, err := s.Store.Setting(ctx, cluster.SettingAuthority)
	if err != nil {
		return "", "", err
	}
	hash := sha256.Sum256(authority)
	lineage = hex.EncodeToString(hash[:8])
	var b backup.Backup
	if err = s.LoadSetting(ctx, settingBackupAhead, &b); b.Lineage == lineage {
		// New files may have the names of files of the lost history, so none may be reused.
		return lineage + "-" + b.ID, b.ID, err
	}
	return lineage, "", err
}

// noticeRollback looks for a backup that is ahead of the state, which is the only trace that
// restoring a disk snapshot leaves.
func (s *Scheduler) noticeRollback(ctx context.Context) error {
	known, _ := s.Known(ctx) // unreadable backups prove nothing
	if len(known) == 0 {
		return nil
	}
	if err := s.ReadBarrier(ctx); err != nil { // ensure that the state is at least as new as any valid backup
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
	s.Log.Error("the state is older than its backup: a disk snapshot was restored, and UIDs are reused",
		"backup", known[i].ID, "hint", "see 'trivet doctor'")
	return s.SaveSetting(ctx, settingBackupAhead, known[i])
}
