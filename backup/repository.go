package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Repository is a Store with backups in it.
type Repository struct {
	store Store
	codec codec
	keys  Keys
	now   func() time.Time
}

// NewRepository returns the backups in store. With keys it writes for their recipients and reads what their identities can.
func NewRepository(store Store, keys Keys, now func() time.Time) (*Repository, error) {
	c, err := newCodec()
	return &Repository{store: store, codec: c, keys: keys, now: now}, err
}

// List returns the backups, the oldest first, and what is wrong with those that cannot be read.
func (r *Repository) List(ctx context.Context) (backups []Backup, problems []error, err error) {
	err = r.store.List(ctx, backupPrefix, func(o Object) error {
		data, err := r.store.Get(ctx, o.Name, maxBackupObject)
		if missing(err) {
			return nil // pruned meanwhile
		}
		if err != nil {
			return err
		}
		b, err := decodeBackup(data)
		if err != nil {
			problems = append(problems, &damagedBackup{o.Name, err})
			return nil
		}
		backups = append(backups, b)
		return nil
	})
	slices.SortFunc(backups, func(a, b Backup) int { return cmp.Or(a.Time.Compare(b.Time), strings.Compare(a.ID, b.ID)) })
	return backups, problems, err
}

// damagedBackup is a backup whose own object cannot be read.
type damagedBackup struct {
	name string
	err  error
}

func (d *damagedBackup) Error() string { return fmt.Sprintf("%s is damaged: %v", d.name, d.err) }
func (d *damagedBackup) Unwrap() error { return d.err }

// idTime is how an ID begins, in UTC.
const idTime = "20060102-150405-"

// unlessPassingOver returns b, unless a damaged backup is newer and not after until (zero: any time): that one was asked for.
func unlessPassingOver(b Backup, problems []error, until time.Time) (Backup, error) {
	for _, problem := range problems {
		id := strings.TrimPrefix(problem.(*damagedBackup).name, backupPrefix)
		made, err := time.Parse(idTime, id[:min(len(id), len(idTime))])
		if err == nil && id > b.ID && (until.IsZero() || !made.After(until)) {
			return Backup{}, fmt.Errorf("%w; the last backup before it is %s: ask for that by its ID", problem, b.ID)
		}
	}
	return b, nil
}

// ErrNone is a store without the backup that was asked for.
var ErrNone = errors.New("there is no such backup")

// Find returns a backup: by its ID, or the last one that is not after a time (2006-01-02, with 15:04 or 15:04:05 behind it, or as RFC 3339
// has it; without a zone it is local), or with "" the newest.
func (r *Repository) Find(ctx context.Context, which string) (Backup, error) {
	backups, problems, err := r.List(ctx)
	if err != nil {
		return Backup{}, err
	}
	if len(backups) == 0 {
		return Backup{}, errors.Join(append(problems, fmt.Errorf("%w in %s", ErrNone, r.store))...)
	}
	if which == "" {
		return unlessPassingOver(backups[len(backups)-1], problems, time.Time{})
	}
	if i := slices.IndexFunc(backups, func(b Backup) bool { return b.ID == which }); i >= 0 {
		return backups[i], nil
	}
	until, ok := parseTime(which)
	if !ok {
		return Backup{}, fmt.Errorf("%w: %q is neither one in %s nor a time like 2006-01-02 15:04", ErrNone, which, r.store)
	}
	for _, b := range slices.Backward(backups) {
		if !b.Time.After(until) {
			return unlessPassingOver(b, problems, until)
		}
	}
	return Backup{}, fmt.Errorf("%w: the oldest in %s is of %s", ErrNone, r.store, backups[0].Time.Format(time.RFC3339))
}

// parseTime reads a time; a day or a minute is meant to its end.
func parseTime(text string) (time.Time, bool) {
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t.Add(time.Second - 1), true
	}
	for _, f := range []struct {
		layout string
		unit   func(time.Time) time.Time
	}{
		{time.DateOnly, func(t time.Time) time.Time { return t.AddDate(0, 0, 1) }},
		{"2006-01-02 15:04", func(t time.Time) time.Time { return t.Add(time.Minute) }},
		{time.DateTime, func(t time.Time) time.Time { return t.Add(time.Second) }},
	} {
		if t, err := time.ParseInLocation(f.layout, text, time.Local); err == nil {
			return f.unit(t).Add(-1), true
		}
	}
	return time.Time{}, false
}

// Open reads what a backup consists of. ErrKey: it is for somebody else.
func (r *Repository) open(ctx context.Context, b Backup) (*index, error) {
	x, err := readIndex(ctx, r.store, b)
	if err == nil {
		if err = x.open(r.codec, r.keys); err != nil {
			err = fmt.Errorf("backup %s: %w", b.ID, err)
		}
	}
	return x, err
}
