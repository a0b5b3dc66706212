package alerts

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"sync"

	"trivet/internal/base/crypt"
)

const fileName = "alerts.json"

// ledgerFile tracks the saved ledger, which keeps a restarted node from repeating alerts.
type ledgerFile struct {
	sync.Mutex
	saved []byte
}

func (m *Monitor) load() {
	var stored ledger
	text, err := crypt.ReadFile(m.Dir.Path(fileName))
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.Log.Warn("earlier alerts cannot be read, and may be sent again", "error", err)
	}
	m.learn(stored)
}

// save writes the ledger if it has changed. If the write fails, or an earlier one hangs, a later round
// retries it.
func (m *Monitor) save() {
	if !m.file.TryLock() {
		return
	}
	defer m.file.Unlock()
	current := m.view().Ledger
	text, err := json.Marshal(current)
	if err == nil && len(current) > 0 && !bytes.Equal(text, m.file.saved) &&
		crypt.WriteFile(m.Dir.Path(fileName), text) == nil {
		m.file.saved = text
	}
}
