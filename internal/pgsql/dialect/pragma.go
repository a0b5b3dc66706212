package dialect

import (
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

var falseWords = syntax.NewKeywords("OFF NO FALSE 0")

// TurnsForeignKeysOff reports whether SQLite's SQL has a pragma that turns foreign keys off. It keeps no
// tokens, so sql may have any length.
func TurnsForeignKeysOff(sql string) bool {
	var name, sign syntax.Token
	for t := range syntax.ScanIn(pgsql.SQLite, sql) {
		t.Text = t.Value() // SQLite accepts quotes around the name and the value
		if name.Is("foreign_keys") && (sign.Is("=") || sign.Is("(")) && falseWords.Has(t.Text) {
			return true
		}

		name = sign
		sign = t
	}
	return false
}
