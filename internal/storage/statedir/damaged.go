package statedir

import (
	"os"
	"path/filepath"
	"time"

	"trivet/internal/base/crypt"
)

const (
	// Damaged is the directory, beside DATA/state, that keeps the last state which another node's has replaced.
	Damaged = "state.damaged"
	// causeName is the file in it that says why.
	causeName = "cause.txt"
)

// Incident describes the replacement of a state.
type Incident struct {
	Time  time.Time
	Cause string
}

// BeginIncident empties [Damaged] in a data directory, records the cause there, and returns its path.
func BeginIncident(data string, cause error) (string, error) {
	dir := filepath.Join(data, Damaged)
	if err := os.RemoveAll(dir); err != nil {
		return "", err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	return dir, crypt.WriteFile(filepath.Join(dir, causeName), []byte(cause.Error()))
}

// LastIncident returns what BeginIncident has recorded, unless that was deleted.
func LastIncident(data string) (_ Incident, found bool) {
	path := filepath.Join(data, Damaged, causeName)
	info, err := os.Stat(path)
	if err != nil {
		return Incident{}, false
	}

	cause, err := crypt.ReadFile(path)
	if err != nil {
		cause = []byte(err.Error())
	}
	return Incident{info.ModTime(), string(cause)}, true
}
