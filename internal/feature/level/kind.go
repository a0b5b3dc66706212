// Package level records the feature level at which a script, a site or another stored program was
// made, so that a later release can keep its meaning. See DESIGN.md.
package level

import (
	"cmp"
	"fmt"

	"trivet/storage/engine"
)

const (
	// Recorded is the feature level from which levels are recorded.
	Recorded = 13
	// Unknown is the level of a program that any release before [Recorded] may have made.
	Unknown = 0
	// firstChange is the first feature level that changed the meaning of a program.
	firstChange = 12
)

// Kind declares a kind of program. Each program is a row of a table.
type Kind struct {
	Name string // for accounts' data, the same as in its feature.Data

	Table  string
	Column string       // holds the level; empty: "level"
	Added  engine.Step  // the position of the schema step that adds the column
	Topic  engine.Topic // of the caches that depend on the level, if any

	// Where, Account and Label are SQL expressions for a row: whether it is a program, the ID of its
	// account, and its name. Each may be empty.
	Where, Account, Label string

	Changes []Change
}

// Change is a new meaning, which programs have from a feature level on.
type Change struct {
	Level int    `json:"level"`
	Text  string `json:"text"`
}

var kinds []*Kind

// Declare registers a kind and returns it. Call it in the initializer of a package variable.
func Declare(k Kind) *Kind {
	k.Column = cmp.Or(k.Column, "level")
	k.Where = cmp.Or(k.Where, "true")
	k.Account = cmp.Or(k.Account, "0")
	k.Label = cmp.Or(k.Label, "''")
	k.Added.SQL = []string{fmt.Sprintf("ALTER TABLE %s ADD COLUMN %s INTEGER NOT NULL DEFAULT 0", k.Table, k.Column)}

	kinds = append(kinds, &k)
	return &k
}

// Now returns the value of the column for a program that a command makes.
func Now(t *engine.Tx) int {
	if t.Level < Recorded {
		return Unknown
	}
	return t.Level
}

// Of returns the level of a program, given its column and the feature level of the state. In a state
// that has seen no change of meaning, all programs mean what they do at the state's level.
func Of(column, state int) int {
	if column == Unknown && state < firstChange {
		return state
	}
	return column
}

// recordEarlier stores the levels that are known only until the state's level is raised.
func recordEarlier(t *engine.Tx, e engine.LevelRaised) error {
	if e.Level != Recorded {
		return nil
	}

	for _, k := range kinds {
		t.Changes(k.Topic)
		if _, err := t.DB.Exec("UPDATE "+k.Table+" SET "+k.Column+" = ?", Of(Unknown, e.From)); err != nil {
			return err
		}
	}
	return nil
}
