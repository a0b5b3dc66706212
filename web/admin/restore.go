package admin

import (
	"slices"
	"time"

	"trivet/internal/storage/restore"
	"trivet/storage"
	"trivet/web"
)

// unusedFields lists the fields of the form that restores from a backup which do not apply to a database or a site.
var unusedFields = map[string][]string{
	"database": {"folder", "calendar", "address_book"},
	"site":     {"folder", "calendar", "address_book", "into", "to"},
}

// restoreInput builds the input of backup.restore.
func restoreInput(c *call, f form) (any, error) {
	identity, err := f.backupKey()
	if err != nil {
		return nil, err
	}
	in := object{"backup": f.text("backup"), "into": f.text("into"), "identity": identity}

	var at time.Time
	if f.text("at") != "" {
		if at, err = restore.ParseLocal(f.text("at"), c.Zone); err != nil {
			return nil, invalid("continuous.outside")
		}
		in["backup"] = at.Format(time.RFC3339)
	}

	what := f.text("what")
	for _, field := range unusedFields[what] {
		if f.text(field) != "" {
			return nil, invalid("restore.unused", f.text(field))
		}
	}
	for _, field := range []string{"folder", "calendar", "address_book", "to"} {
		if f.text(field) != "" {
			in[field] = f.text(field)
		}
	}

	switch {
	case f.text("name") == "":
		return nil, invalid("admin.form-restore")
	case what == "database":
		in["name"] = f.text("name")
	case what == "site":
		in["site"] = f.text("name")
	case what == "missing":
		in["address"], in["missing"] = f.text("name"), true
		return in, c.checkReceiver(f, at)
	default:
		in["address"] = f.text("name")
		return in, c.checkReceiver(f, at)
	}
	return in, nil
}

// checkReceiver refuses to restore into an account that is newer than the backup, and so may be another person's.
// It enters that account as the receiving one, so that sending the form again agrees. at is zero unless the form
// names a time.
func (c *call) checkReceiver(f form, at time.Time) error {
	account, err := c.store.AccountByAddress(c.req.Context(), f.text("name"))
	if err != nil || f.text("to") != "" {
		return nil // the restore brings a removed account back, and reports all else
	}

	if at.IsZero() {
		var list struct{ Backups []backupInfo }
		if err := c.ask("backup.list", object{}, &list); err != nil {
			return err
		}
		if i := slices.IndexFunc(list.Backups, func(b backupInfo) bool { return b.ID == f.text("backup") }); i >= 0 {
			at = list.Backups[i].Time
		}
	}
	if at.IsZero() || !account.Created.After(at) {
		return nil
	}

	f.Set("to", account.Address)
	return web.Refusal(storage.KindExists, "restore.newer", account.Address)
}
