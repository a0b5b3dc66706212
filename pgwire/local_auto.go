package pgwire

import (
	"trivet/pgsql/types"
	"trivet/storage"
)

// autoSession is a [local] session on an auto database. It hides the method of [dialect.Translating], because
// that database has SQLite's catalogue and stored forms.
type autoSession struct{ storage.SQLSession }

// showsStored reports whether values of a type are returned as SQLite has them. A SQLite table may hold any
// value in any spelling, and the console finds a row by its values.
func (l *local) showsStored(t types.Type) bool {
	isZoned := t.Is(types.Timestamptz) && l.session.zone() != nil
	return l.auto && (!t.Known() || t.Is(types.Any) || t.Rigor != types.Strict && !isZoned)
}

// takesUnchanged reports whether an argument reaches SQLite as it is, and not converted to its parameter's type.
func (l *local) takesUnchanged(arg storage.SQLValue, t types.Type) bool {
	_, isText := arg.(string)
	return l.auto && t.IsText() || l.showsStored(t) && (!isText || t.Is(types.Any))
}
