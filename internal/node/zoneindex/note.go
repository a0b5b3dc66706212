package zoneindex

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"time"

	"trivet/internal/base/crypt"
	"trivet/internal/base/tz"
)

// noteEvery limits how often the note is written, since each write to a database outdates it.
const noteEvery = time.Minute

// note lists the databases that need nothing under some rules, so that a start need not open them. Losing it
// costs only that time.
type note struct {
	Rules   string           `json:"rules"`
	Settled map[int64]uint64 `json:"settled"` // the version, by the database's ID

	written time.Time
}

// readNote returns the note in a file, or an empty one unless that is about this node's rules.
func readNote(path string) (n note) {
	data, err := crypt.ReadFile(path)
	if err != nil || json.Unmarshal(data, &n) != nil || n.Rules != tz.InUse().Release {
		return note{}
	}
	return n
}

// update writes the note for all databases, if it has changed and is due.
func (n *note) update(path string, all []state) error {
	settled := map[int64]uint64{}
	for _, d := range all {
		if d.Version > 0 && !d.outdated() && len(d.foreign) == 0 {
			settled[d.ID] = d.Version
		}
	}
	if maps.Equal(settled, n.Settled) || time.Since(n.written) < noteEvery {
		return nil
	}

	*n = note{tz.InUse().Release, settled, time.Now()}
	data, err := json.Marshal(n)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return crypt.WriteFile(path, data)
}
