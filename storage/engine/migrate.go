package engine

import (
	"fmt"

	"zombiezen.com/go/sqlite"
)

// packMigrations is the schema of packs/N.db.
var packMigrations = []Step{{Version: 1, SQL: []string{
	`CREATE TABLE applied (id INTEGER PRIMARY KEY CHECK (id = 1), "index" INTEGER NOT NULL) STRICT`,
	`INSERT INTO applied VALUES (1, 0)`,
	// data is at most [ChunkSize] bytes of a body, in one or two zstd frames.
	`CREATE TABLE chunk (id INTEGER PRIMARY KEY, data BLOB NOT NULL) STRICT`,
}}}

// versionOf returns the user_version after all steps.
func versionOf(steps []Step) int { return steps[len(steps)-1].Version }

// migrate runs the missing steps in one transaction. It refuses a file from a newer release, whose
// additions would be lost.
func migrate(c *Conn, steps []Step) (err error) {
	var version int
	if _, err := c.Row("PRAGMA user_version",
		func(st *sqlite.Stmt) { version = st.ColumnInt(0) }); err != nil {
		return err
	}
	if version > versionOf(steps) {
		return fmt.Errorf(
			"schema version %d is newer than this release knows (%d); run the newer release",
			version, versionOf(steps))
	}

	if version == versionOf(steps) {
		return nil
	}
	if _, err := c.Exec("BEGIN IMMEDIATE"); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = fmt.Errorf("migrate: %w", err)
			c.script("ROLLBACK")
		}
	}()

	for _, step := range steps {
		if step.Version <= version {
			continue
		}
		for _, sql := range step.SQL {
			if err := c.script(sql); err != nil {
				return err
			}
		}
	}

	if err := c.script(fmt.Sprintf("PRAGMA user_version=%d", versionOf(steps))); err != nil {
		return err
	}
	return c.script("COMMIT")
}
