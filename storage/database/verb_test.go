package database

import "testing"

func TestEnding(t *testing.T) {
	for sql, want := range map[string]string{
		"commit":                       "COMMIT",
		"-- first\n; End":              "COMMIT",
		"ROLLBACK /* to */":            "ROLLBACK",
		"ROLLBACK; ROLLBACK TO s":      "ROLLBACK",
		"rollback work to savepoint s": "",
		"/* COMMIT */ SELECT 'COMMIT'": "",
		"COMMITTED":                    "",
	} {
		if got := (Statement{SQL: sql}).ending(); got != want {
			t.Errorf("%q: got %q, want %q", sql, got, want)
		}
	}
}
