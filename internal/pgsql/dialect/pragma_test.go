package dialect

import "testing"

func TestTurnsForeignKeysOff(t *testing.T) {
	for sql, want := range map[string]bool{
		"PRAGMA foreign_keys=OFF;":                              true,
		`pragma main."foreign_keys" /* for now */ ('no')`:       true,
		"PRAGMA foreign_keys = ON; PRAGMA foreign_keys = 0":     true,
		"PRAGMA foreign_keys = ON -- foreign_keys = OFF":        false,
		"PRAGMA defer_foreign_keys = OFF":                       false,
		"PRAGMA foreign_keys = '":                               false,
		"PRAGMA foreign_keys; SELECT 'foreign_keys = OFF', 'no": false,
	} {
		if got := TurnsForeignKeysOff(sql); got != want {
			t.Errorf("TurnsForeignKeysOff(%q) = %t, want %t", sql, got, want)
		}
	}
}
