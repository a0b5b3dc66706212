package upgrade

import (
	"context"
	"encoding/json"
	"time"

	"trivet/backup"
	"trivet/node/backups"
	"trivet/node/config"
)

// keptScheduleLevel is the feature level of the first release whose restore prints all values of the former schedule.
const keptScheduleLevel = 19

// storedSchedule selects the schedule of the backups, which the check's own restore has paused.
const storedSchedule = `SELECT json FROM (
	SELECT CAST(value AS TEXT) AS json FROM setting WHERE name = 'backup.schedule'
	UNION ALL SELECT CAST(value AS TEXT) -> 'schedule' FROM setting WHERE name = 'backup.paused'
) WHERE json ->> 'where' <> ''`

// backupOfRestored selects a row if the last backup is of a restored or recovered cluster.
const backupOfRestored = `SELECT name FROM (SELECT name, CAST(value AS TEXT) AS json FROM setting WHERE name = 'backup.last')
	WHERE instr(json ->> '$.backup.lineage', json ->> '$.backup.origin') = 0`

// backupSchedule names a schedule that the step which an earlier restore prints would reset, or may have reset.
func (t *trial) backupSchedule(ctx context.Context) error {
	if t.level >= keptScheduleLevel {
		return nil
	}

	stored, err := t.selecting(storedSchedule)(ctx)
	if err != nil || len(stored) == 0 {
		return err
	}
	var schedule backups.Schedule
	if err := json.Unmarshal([]byte(stored[0]), &schedule); err != nil {
		return err
	}

	reset := backups.Schedule{Where: schedule.Where, Every: config.Duration(24 * time.Hour),
		Keep: backup.Keep{Days: 7, Weeks: 4, Months: 12}}
	if schedule.Command() != reset.Command() {
		t.lines = append(t.lines, "if you go back to the earlier release, the 'backup schedule' that its restore prints "+
			"sets the defaults, and can delete older backups; use this instead: "+schedule.Command())
	}
	if schedule.Keep != reset.Keep {
		return nil
	}

	restored, err := t.selecting(backupOfRestored)(ctx)
	if len(restored) > 0 {
		t.lines = append(t.lines, "the backups to "+schedule.Where+" have the default retention, to which an earlier restore "+
			"may have reset it; if you kept them longer before, set --days, --weeks and --months with 'trivet backup schedule'")
	}
	return err
}
