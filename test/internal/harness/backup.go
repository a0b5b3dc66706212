package harness

import (
	"encoding/json"
	"time"
)

// KeptBackup is what `trivet backup --json` prints, as far as tests look.
type KeptBackup struct {
	ID      string `json:"id"`
	Node    string `json:"node"`
	Lineage string `json:"lineage"`
	New     int64  `json:"new"`
}

func (n *Node) BackUp(to string, flags ...string) (b KeptBackup) {
	n.T.Helper()
	if err := json.Unmarshal(n.Command("", append([]string{"backup", to}, flags...)...), &b); err != nil {
		n.T.Fatal(err)
	}
	return b
}

// RestorableUntil returns the end of the range that the node reports, or the zero time.
func (n Office) RestorableUntil() time.Time {
	var status struct{ Restorable struct{ Until time.Time } }
	n.Must(json.Unmarshal([]byte(n.Run("backup schedule")), &status))
	return status.Restorable.Until
}

// ShippedSecond returns the current second, once it is over and the leader n reports it as restorable.
func (n Office) ShippedSecond() time.Time {
	n.T.Helper()
	n.Wait("shipping", func() bool { return !n.RestorableUntil().IsZero() })
	now := time.Now().UTC().Truncate(time.Second)
	n.Wait("past this second", func() bool { return !n.RestorableUntil().Before(now) })
	return now
}
