package dialect

import "trivet/pgsql/syntax"

// TurnsForeignKeysOff reports whether SQLite's SQL has a pragma that turns foreign keys off.
func TurnsForeignKeysOff(sql string) bool {
	c := syntax.Cursor{Tokens: syntax.Tokens(sql)}
	for i, t := range c.Tokens { // SQLite accepts quotes around the name and the value
		c.Tokens[i].Text = t.Value()
	}

	for ; !c.Done(); c.At++ {
		if c.Accept("foreign_keys", "=") || c.Accept("foreign_keys", "(") {
			if c.SeesAny("off", "no", "false", "0") {
				return true
			}
		}
	}
	return false
}
