package admin

import (
	"cmp"
	"slices"
	"time"

	"trivet/web"
)

// backupActions are the forms for backups. The leader makes and verifies backups asynchronously.
var backupActions = map[string]action{
	"backup-now":     {op: "backup.order", input: func(*call, form) (any, error) { return object{"backup": true}, nil }},
	"backup-check":   {op: "backup.order", input: func(*call, form) (any, error) { return object{"check": true}, nil }},
	"backup-key":     {op: "backup.key", show: true, input: func(*call, form) (any, error) { return object{}, nil }},
	"backup-off":     {op: "backup.set", sure: "admin.sure-backup-off", input: func(*call, form) (any, error) { return object{}, nil }},
	"backup-claim":   {op: "backup.claim", sure: "backup.sure-claim", input: func(*call, form) (any, error) { return object{}, nil }},
	"backup-restore": {op: "backup.restore", input: restoreInput},
	"backup-set": {op: "backup.set", show: true, input: func(_ *call, f form) (any, error) {
		every, err := f.hours("hours")
		days, daysErr := f.whole("days")
		weeks, weeksErr := f.whole("weeks")
		months, monthsErr := f.whole("months")
		rate, rateErr := f.sizeInBytes("rate")
		in := object{"where": f.text("where"), "every": every, "keep": object{"days": days, "weeks": weeks, "months": months}, "recipients": f.list("recipients"),
			"plain": f.on("plain"), "rate": rate}
		if f.on("continuous") {
			in["continuous"] = true
		}
		if f.text("key") != "" {
			in["access"] = f.s3Access()
		}
		if f.text("where") == "" {
			return nil, invalid("admin.form-where")
		}
		return in, cmp.Or(err, daysErr, weeksErr, monthsErr, rateErr)
	}},
}

// secretKey is the prefix of an age secret key.
const secretKey = "AGE-SECRET-KEY-"

type (
	// backupInfo describes one backup.
	backupInfo struct {
		ID, Node   string
		Time       time.Time
		Size, New  int64
		Lacks      []string // databases missing from it
		Recipients []string // public keys that it is encrypted to; none: unencrypted
	}
	backupSchedule struct {
		Where      string
		Every      time.Duration
		Keep       struct{ Days, Weeks, Months int64 }
		Recipients []string
		Rate       int64
		Continuous bool
	}
	// backups is the result of the operation backup.status.
	backups struct {
		Schedule   backupSchedule
		Paused     struct{ Schedule backupSchedule }
		Restorable struct{ From, Until time.Time }
		Last       struct {
			Where  string
			Backup backupInfo // zero Time: there is no backup yet
		}
		Failure struct {
			Error string
			At    time.Time // zero: the last attempt succeeded
		}
		Next    time.Time
		Finding finding // health check result
		Order   struct{ Backup, Check bool }
		Rivals  map[string][]string // other writers, by destination
		Drilled struct {
			At      time.Time
			Seconds float64
			Error   string
		}
		Checked struct {
			At    time.Time
			Error string
			Found struct {
				Backups, Objects int
				Octets           int64
				Problems         []string
				Damaged          []string
			}
		}
	}
)

type backupsPage struct {
	backups
	List struct {
		Backups  []backupInfo
		Problems []string
	}
	Unseen   string // why the destination cannot be listed
	Restored job[restored]
}

// restored describes the result of restoring an account's data, a database or a site.
type restored struct {
	Messages  int
	Mailboxes []struct{ Mailbox string }
	Database  string
	Rows      int
	Objects   int
	Account   string
	Revived   string // "undone" or "created", if the account had been removed
	Site      string
	Notes     []string
}

// Encrypted reports whether any listed backup is encrypted.
func (p backupsPage) Encrypted() bool {
	return slices.ContainsFunc(p.List.Backups, func(b backupInfo) bool { return len(b.Recipients) > 0 })
}

// Planned returns the values for the form: those of the schedule, or else of the paused one.
func (p backupsPage) Planned() backupSchedule {
	if p.Schedule.Where == "" && p.Paused.Schedule.Where != "" {
		return p.Paused.Schedule
	}
	return p.Schedule
}

// Hours returns the interval between backups, for the form.
func (p backupsPage) Hours() float64 { return cmp.Or(p.Planned().Every, day).Hours() }

// DrillTime returns how long the restore of the last drill took.
func (p backupsPage) DrillTime() time.Duration {
	return time.Duration(max(p.Drilled.Seconds, 1)) * time.Second
}

// RateMB returns the rate limit in MB/s, for the form.
func (p backupsPage) RateMB() string { return megabytes(p.Planned().Rate) }

func loadBackups(c *call) (any, error) {
	var p backupsPage
	if err := c.ask("backup.status", object{}, &p.backups); err != nil {
		return nil, err
	}
	if p.Schedule.Where == "" {
		p.Schedule.Keep.Days, p.Schedule.Keep.Weeks, p.Schedule.Keep.Months = 7, 4, 12
		return p, nil
	}
	if err := c.ask("backup.list", object{}, &p.List); err != nil {
		p.Unseen = web.PlainError(err)
	}
	return p, c.ask("errand.show", object{"name": "restore"}, &p.Restored)
}
