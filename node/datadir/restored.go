package datadir

import (
	"os"
	"strconv"
)

const restoredLevelName = "restored-level"

// SetRestoredLevel records the feature level of the backup that the directory was restored from.
func (d Dir) SetRestoredLevel(level int) error {
	return WriteFile(d.Path(restoredLevelName), []byte(strconv.Itoa(level)))
}

// RestoredLevel returns what [Dir.SetRestoredLevel] has recorded, or 0.
func (d Dir) RestoredLevel() (int, error) {
	if !d.Has(restoredLevelName) {
		return 0, nil
	}

	text, err := os.ReadFile(d.Path(restoredLevelName))
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(text))
}
