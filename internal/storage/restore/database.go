package restore

import (
	"context"
	"time"
)

// Databases makes copies of databases as they were at an earlier time. Its methods fail with
// KindNotFound unless the account is an administrator or owns the database.
type Databases interface {
	// History returns what can be restored, and the account's last attempt on this node.
	History(ctx context.Context, account int64, database string) (History, error)
	// CopyAsOf starts a copy in the background. key is the secret key of encrypted backups.
	CopyAsOf(ctx context.Context, account int64, database string, at time.Time, key string) error
}

// History describes the restorable past of a database.
type History struct {
	From, Until time.Time // zero without continuous backup
	Encrypted   bool

	Copy    string // name of the last copy; empty if none was started
	Running bool
	Error   string
}

// ParseLocal parses the value of a datetime-local field, from which browsers omit zero seconds.
func ParseLocal(text string, zone *time.Location) (time.Time, error) {
	if t, err := time.ParseInLocation("2006-01-02T15:04", text, zone); err == nil {
		return t, nil
	}
	return time.ParseInLocation("2006-01-02T15:04:05", text, zone)
}
