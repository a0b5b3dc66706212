package backups

import (
	"os"
	"testing"

	"trivet/node/health"
)

func (f *shipping) acceptNewDisk() {
	f.t.Helper()

	_, err := f.scheduleBackups(f.t.Context(), Plan{Schedule: f.schedule, NewDisk: true})
	f.must(err)
}

func TestNewDiskBeginsWithoutBackups(t *testing.T) {
	f := newShipping(t)
	f.must(os.RemoveAll(f.schedule.Where))
	f.finds(health.Fail, "backup-absent")

	f.acceptNewDisk()
	if got := f.status(); got.Last.Where != "" || got.Kept.Count > 0 || got.Next.After(f.Now()) {
		t.Errorf("status = %+v, want no backups, and one due", got)
	}

	f.flush()
	f.must(f.backUp(t.Context()))
	f.isWell()
}

func TestPresentDiskKeepsItsDamage(t *testing.T) {
	f := newShipping(t)
	d := damage{At: f.Now(), Problem: "a bad sector", Fatal: true, Backup: f.status().Last.Backup.ID}
	f.must(f.noteDamage(t.Context(), f.status(), f.schedule.Where, d))

	f.acceptNewDisk()
	f.finds(health.Fail, "backup-unrestorable")

	_, err := f.scheduleBackups(t.Context(), Plan{NewDisk: true})
	f.must(err)
	status := f.status()
	if got := status.damageAt(f.schedule.Where); got.Problem != d.Problem {
		t.Errorf("damage without a schedule = %+v, want %+v", got, d)
	}
}

func TestNewDiskKeepsDamageElsewhere(t *testing.T) {
	f := newShipping(t)
	other := t.TempDir()
	d := damage{Problem: "a bad sector", Lasting: true}
	f.must(f.SaveSetting(t.Context(), settingDamage, map[string]damage{f.schedule.Where: d, other: d}))
	f.must(os.RemoveAll(f.schedule.Where))

	f.acceptNewDisk()
	if got := f.status().damage; len(got) != 1 || got[other].Problem != d.Problem {
		t.Errorf("damage = %+v, want only that of %s", got, other)
	}
}
