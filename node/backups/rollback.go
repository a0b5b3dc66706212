package backups

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"

	"trivet/backup"
	"trivet/node/cluster"
	"trivet/storage"
)

// settingBackupAhead records a backup of this cluster that contains changes which the state lacks,
// which proves that the state was rolled back. It applies until a restore or 'cluster recover'
// starts a new history.
const settingBackupAhead = "backup.ahead"

// lineage returns the identifier of the state's history. It derives from the cluster's certificate
// authority, which a restore and 'cluster recover' replace. ahead is the ID of a backup that proves
// a rollback by other means, or empty.
func (s *Scheduler) lineage(ctx context.Context) (lineage, ahead string, err error) {
	if lineage, err = s.authorityHash(ctx); err != nil {
		return "", "", err
	}
	var b backup.Backup
	var branch string
	err = errors.Join(s.LoadSetting(ctx, settingBackupAhead, &b), s.LoadSetting(ctx, settingBranch, &branch))
	if b.Lineage == lineage {
		// New files may have the names of files of the lost history, so none may be reused.
		return lineage + "-" + b.ID + branch, b.ID, err
	}
	return lineage + branch, "", err
}

func (s *Scheduler) authorityHash(ctx context.Context) (string, error) {
	authority, err := s.Store.Setting(ctx, cluster.SettingAuthority)
	hash := sha256.Sum256(authority)
	return hex.EncodeToString(hash[:8]), err
}

// Lineage returns the lineage that a backup made now would have.
func (s *Scheduler) Lineage(ctx context.Context) (string, error) {
	lineage, _, err := s.lineage(ctx)
	return lineage, err
}

// settingBackupOrigin holds the cluster's first lineage, once that has ended.
const settingBackupOrigin = "backup.origin"

// origin returns the identifier that the cluster keeps across restores.
func (s *Scheduler) origin(ctx context.Context) (origin string, err error) {
	if err := s.LoadSetting(ctx, settingBackupOrigin, &origin); err != nil || origin != "" {
		return origin, err
	}
	return s.authorityHash(ctx)
}

// BeginLineage replaces the certificate authority after a restore or a recovery. It first records
// the origin, by which later backups supersede those from before.
func (s *Scheduler) BeginLineage(ctx context.Context) error {
	origin, err := s.origin(ctx)
	if err == nil {
		err = s.SaveSetting(ctx, settingBackupOrigin, origin)
	}
	if err != nil && storage.KindOf(err) != storage.KindNotFound { // no authority, so no backups
		return err
	}
	if err := s.beginEpoch(ctx); err != nil {
		return err
	}
	return s.cluster.ResetAuthority(ctx)
}

// beginEpoch lets a restored or recovered cluster replace the tokens of its predecessor. A copied
// directory gets no such right, because nobody has said that its original is gone.
func (s *Scheduler) beginEpoch(ctx context.Context) error {
	var epoch uint64
	if err := s.LoadSetting(ctx, settingEpoch, &epoch); err != nil {
		return err
	}
	if !s.Dir.IsCopy() {
		epoch = max(epoch+1, uint64(s.Now().UnixMilli()))
	}
	return errors.Join(s.SaveSetting(ctx, settingEpoch, epoch), s.SaveSetting(ctx, settingBranch, ""),
		s.SaveSetting(ctx, settingRivals, struct{}{}))
}

// dismissRollback withdraws the suspicion of a rollback: the administrator has said that what was
// ahead is a copy's.
func (s *Scheduler) dismissRollback(ctx context.Context) error {
	if _, ahead, err := s.lineage(ctx); err != nil || ahead == "" {
		return err
	}
	if _, err := s.branch(ctx); err != nil {
		return err
	}
	return s.SaveSetting(ctx, settingBackupAhead, struct{}{})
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
	i := firstAhead(known, lineage, s.Store.Machine().Applied())
	if err != nil || i < 0 {
		return err
	}
	return s.noteAhead(ctx, known[i])
}

// firstAhead returns the position of the first backup of a lineage with changes after applied, or -1.
func firstAhead(known []backup.Backup, lineage string, applied uint64) int {
	return slices.IndexFunc(known, func(b backup.Backup) bool {
		return b.Lineage == lineage && max(b.Applied, b.Newest) > applied
	})
}

// noteLogAhead records that the shipped log has entries which the state lacks.
func (s *Scheduler) noteLogAhead(ctx context.Context) error {
	return s.noteAhead(ctx, backup.Backup{ID: s.Now().UTC().Format("log-20060102-150405")})
}

func (s *Scheduler) noteAhead(ctx context.Context, b backup.Backup) (err error) {
	if b.Lineage, err = s.authorityHash(ctx); err != nil {
		return err
	}
	s.Log.Error("the state is older than its backup: a disk snapshot was restored",
		"backup", b.ID, "hint", "see 'trivet doctor'")

	if err := s.Store.Gate.Leap(ctx, 0); err != nil { // a snapshot with the machine's memory resumes in its epoch
		return err
	}
	return s.SaveSetting(ctx, settingBackupAhead, b)
}
