package datadir

import (
	"errors"
	"os"
	"strings"
	"time"
)

const (
	copiedName = "copied"       // exists from the first start of a copy until its cluster knows of it
	timeName   = "trusted-time" // in RFC 3339
)

// MarkedAsCopy reports what [Dir.MarkAsCopy] recorded last.
func (d Dir) MarkedAsCopy() bool { return d.Has(copiedName) }

// MarkAsCopy records whether the directory is a copy. Unlike [Dir.IsCopy], this outlasts a new stamp.
func (d Dir) MarkAsCopy(copied bool) error {
	if copied {
		return WriteFile(d.Path(copiedName), nil)
	}
	return errors.Join(os.RemoveAll(d.Path(copiedName)), SyncDir(string(d)))
}

// TrustedTime returns the time that [Dir.SetTrustedTime] recorded last.
func (d Dir) TrustedTime() (time.Time, error) {
	text, err := os.ReadFile(d.Path(timeName))
	if err != nil {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339, strings.TrimSpace(string(text)))
}

// SetTrustedTime records a time with which the next start compares the system clock.
func (d Dir) SetTrustedTime(t time.Time) error {
	return WriteFile(d.Path(timeName), []byte(t.UTC().Format(time.RFC3339)+"\n"))
}
