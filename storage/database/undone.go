package database

import (
	"maps"
	"slices"
	"strings"
)

// A successful INSERT shows that its keys were free. Their locks keep that true, so a serializable transaction
// does not validate it. Undoing the INSERT releases those locks, and its table then counts as read.

// savepointStack tells which statements of a [readLog] ROLLBACK TO undoes. They are numbered from 1.
type savepointStack struct {
	count      int
	savepoints []savepointMark
	lastLocked map[string]int // for each table, the last statement that relies on locks there and is not kept
}

// savepointMark is a savepoint, with the number of statements before it.
type savepointMark struct {
	name  string
	count int
}

// followSavepoint follows a successful SAVEPOINT, RELEASE or ROLLBACK TO. l may be nil.
func (l *readLog) followSavepoint(kind StatementKind) {
	if l == nil {
		return
	}

	if kind.Savepoint != "BEGIN" {
		mark := l.popSavepoint(kind.savepointName)
		if kind.Savepoint == "RELEASE" {
			return
		}
		l.undoAfter(mark.count)
	}
	l.savepoints = append(l.savepoints, savepointMark{kind.savepointName, l.count})
}

// popSavepoint removes a savepoint and all later ones. An unknown one is older than the [readLog].
func (s *savepointStack) popSavepoint(name string) savepointMark {
	for i, mark := range slices.Backward(s.savepoints) {
		if strings.EqualFold(mark.name, name) {
			s.savepoints = s.savepoints[:i]
			return mark
		}
	}

	s.savepoints = nil
	return savepointMark{}
}

// undoAfter counts as read what the statements after the first count have locked.
func (l *readLog) undoAfter(count int) {
	for _, o := range slices.Backward(l.kept) {
		if o.number <= count {
			break
		}
		maps.Copy(o.tables, o.locked)
	}

	for table, number := range l.lastLocked {
		if number > count {
			l.byTable[table] = true
		}
	}
}

// undoable calls f, a function's block whose changes are undone if it fails.
func (v *observer) undoable(f func() error) error {
	if v == nil || v.trial {
		return f()
	}

	outer := v.locked
	v.locked = map[int64]bool{}
	err := f()

	if err != nil {
		maps.Copy(v.roots, v.locked)
	} else if outer != nil {
		maps.Copy(outer, v.locked)
	}
	v.locked = outer
	return err
}
