package apps

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"trivet/format/textfile"
	"trivet/hosting"
	"trivet/internal/app/d1"
	"trivet/internal/base/lazyregexp"
	"trivet/internal/pgsql/dialect"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/node/sites"
	"trivet/pgsql"
	"trivet/storage"
	"trivet/storage/database"
)

const (
	// MigrationFolder is the folder of a deployment that holds its migrations.
	MigrationFolder = "migrations/"
	maxMigrations   = 8 << 20 // total bytes
	migrationTime   = time.Minute
)

// Applied migrations are recorded in the database itself, so the record commits and is restored
// with them. Its primary key makes the second of two concurrent deployments fail.
const (
	createRecord = `CREATE TABLE IF NOT EXISTS _migrations (name TEXT PRIMARY KEY,
		sha256 TEXT NOT NULL, deployment INTEGER NOT NULL, applied TEXT NOT NULL)`
	addRecord = `INSERT INTO _migrations VALUES (?, ?, ?, CURRENT_TIMESTAMP)`
)

var number = lazyregexp.New(`\d+`)

// inOrder compares file names with numbers in numeric order, so that 9.sql precedes 10.sql.
func inOrder(a, b string) int {
	padded := func(name string) string {
		return number.ReplaceAllStringFunc(name, func(n string) string {
			return fmt.Sprintf("%020s", n)
		})
	}
	return cmp.Or(strings.Compare(padded(a), padded(b)), strings.Compare(a, b))
}

func migrationsOf(d *hosting.Deployment) (names []string, size int64) {
	for file, stored := range d.Stored {
		name, within := strings.CutPrefix(file, MigrationFolder)
		if within && strings.EqualFold(path.Ext(name), ".sql") && !undoes(file, d) {
			names, size = append(names, name), size+stored.Size
		}
	}
	slices.SortFunc(names, inOrder)
	return names, size
}

var (
	downFile = lazyregexp.New(`(?i)[./]down\.sql$`)
	// upFiles maps the suffix of a down migration to that of its up migration. Without its
	// counterpart, a file such as 2-scale-down.sql is an ordinary migration.
	upFiles = map[string]string{"-down.sql": "-up.sql", "_down.sql": "_up.sql", ".undo.sql": ".do.sql"}
)

// undoes reports whether a file is a down migration.
func undoes(file string, d *hosting.Deployment) bool {
	for down, up := range upFiles {
		if stem, ok := strings.CutSuffix(file, down); ok {
			_, paired := d.Stored[stem+up]
			return paired
		}
	}
	return downFile.MatchString(file)
}

// record is a row of _migrations.
type record struct {
	hash       string
	deployment int64
}

// applied returns the migrations that have run, by name.
func (e *environment) applied(
	ctx context.Context, consistency storage.Consistency,
) (map[string]record, error) {
	session, err := e.openSQL(ctx, consistency)
	if err != nil {
		return nil, err
	}
	defer session.Close()
	query := func(sql string) ([][]any, error) {
		return session.Inspect(ctx, storage.SQLStatement{SQL: sql})
	}
	rows, err := query("SELECT name, type FROM sqlite_schema WHERE name = '_migrations'")
	if len(rows) > 0 { // the application can write to it
		rows, err = query(`SELECT substr(name, 1, 1024), substr(sha256, 1, 64),
			CAST(deployment AS INTEGER) FROM _migrations LIMIT 20000`)
	}
	records := map[string]record{}
	for _, row := range rows {
		deployment, _ := row[2].(int64)
		records[fmt.Sprint(row[0])] = record{fmt.Sprint(row[1]), deployment}
	}
	return records, err
}

// migrationsKept returns a note for each migration that the database has but the deployment lacks.
func (e *environment) migrationsKept(ctx context.Context, to sites.Switch) []string {
	if to.Environment.Database == "" {
		return nil
	}
	done, err := e.applied(ctx, storage.ConsistencyLinearizable)
	if err != nil {
		return []string{"migrations are not undone, and their list cannot be read: " + err.Error()}
	}
	known, _ := migrationsOf(to.Deployment)
	for _, name := range known {
		delete(done, name)
	}
	var notes []string
	for _, name := range slices.SortedFunc(maps.Keys(done), inOrder) {
		notes = append(notes, fmt.Sprintf("migration %q is not undone", name))
	}
	return notes
}

// migrate runs the environment's pending migrations in one transaction.
func (e *environment) migrate(ctx context.Context, d *hosting.Deployment) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, migrationTime)
	defer cancel()
	if names, _ := migrationsOf(d); len(names) == 0 {
		return nil, nil
	}
	session, err := e.openSQL(ctx, "")
	if err != nil {
		return nil, err
	}
	defer session.Close()
	p, err := e.plan(ctx, d, dialect.Translates(session))
	if err != nil || len(p.notes) == 0 {
		return nil, err
	}
	apps := e.service.store.Apps
	if err := apps.Announce(ctx, e.key, d.Number, journal.Actor(ctx)); err != nil {
		return nil, err
	}
	_, err = session.Transaction(ctx, p.statements)
	if d1.IsQuotedString(err) && e.usesD1(d.Manifest) && !p.postgreSQL {
		d1.Requote(ctx, session, p.statements)
		_, err = session.Transaction(ctx, p.statements)
	}
	if err == nil {
		return p.notes, nil
	}
	s := database.StateOf(err)
	if s == database.StateUnavailable || s == database.StateUnknown || ctx.Err() != nil {
		return nil, &storage.Error{Op: "migrate", Kind: storage.KindUnavailable, Err: err,
			Hint: "it was deployed with all migrations or not at all; see 'trivet site show'"}
	}
	return nil, control.Invalid("nothing was deployed or migrated",
		"%s: %s", p.locate(ctx, session), err)
}

// locate returns the source position of the failing statement by replaying the plan in a
// transaction that is never committed.
func (p *plan) locate(ctx context.Context, session storage.SQLSession) string {
	ctx, cancel := context.WithTimeout(ctx, database.DefaultWriteTime)
	defer cancel()
	if _, _, err := session.Run(ctx, storage.SQLStatement{SQL: "BEGIN"}, discard{}); err != nil {
		return MigrationFolder
	}
	for i, s := range p.statements {
		d, err := session.Describe(ctx, s.SQL)
		if err != nil || d.Kind.Transaction+d.Kind.Savepoint != "" {
			return p.places[i]
		}
		if _, _, err := session.Run(ctx, s, discard{}); err != nil {
			return p.places[i]
		}
	}
	return MigrationFolder
}

type discard struct{}

func (discard) Columns([]storage.SQLColumn) error { return nil }
func (discard) Row([]storage.SQLValue) error      { return nil }

// plan holds the statements to run and their source positions.
type plan struct {
	statements []storage.SQLStatement
	places     []string
	notes      []string
	postgreSQL bool // the database has that dialect
}

func (p *plan) add(place, sql string, args ...any) {
	p.statements = append(p.statements, storage.SQLStatement{SQL: sql, Args: args})
	p.places = append(p.places, MigrationFolder+place)
}

func (e *environment) plan(ctx context.Context, d *hosting.Deployment, postgreSQL bool) (p plan, err error) {
	names, size := migrationsOf(d)
	p.postgreSQL = postgreSQL
	if size > maxMigrations {
		return p, notDeployed(fmt.Errorf("the migrations exceed %d MiB; "+
			"load data with 'trivet database import'", maxMigrations>>20))
	}
	done, err := e.applied(ctx, storage.ConsistencyLinearizable)
	p.add("", createRecord)
	for i := 0; err == nil && i < len(names); i++ {
		var script []byte
		if script, err = e.service.readFile(ctx, d, MigrationFolder+names[i]); err == nil {
			err = p.addMigration(ctx, names[i], string(script), done[names[i]].hash, d.Number)
		}
	}
	return p, err
}

func (p *plan) addMigration(ctx context.Context, name, script, done string, deployment int) error {
	_, ambiguous := textfile.Decode([]byte(script)) // which must not stop a site whose migration has run
	script = strings.ReplaceAll(string(textfile.Unmark([]byte(script))), "\r\n", "\n")
	switch hash := fmt.Sprintf("%x", sha256.Sum256([]byte(script))); {
	case done == hash:
		return nil
	case done != "":
		return notDeployed(fmt.Errorf("%s%s has changed since it ran here; "+
			"restore it, and put the change into a new file", MigrationFolder, name))
	case ambiguous != nil || strings.ContainsRune(script, 0):
		return notDeployed(fmt.Errorf("%s%s: %w", MigrationFolder, name, cmp.Or(ambiguous, textfile.ErrBinary)))
	default:
		p.add(name, addRecord, name, hash, int64(deployment))
	}
	p.notes = append(p.notes, fmt.Sprintf("migration %q has run", name))
	if p.postgreSQL {
		for line, statement := range split(ctx, pgsql.PostgreSQL, upSection(pgsql.PostgreSQL, script)) {
			p.add(fmt.Sprint(name, ":", line), statement)
		}
		return ctx.Err()
	}
	p.add(name, database.RestrictDrops) // which also ends the PRAGMA foreign_keys of the last file
	first := len(p.statements)
	for line, statement := range statementsOf(ctx, upSection(pgsql.SQLite, script)) {
		p.add(fmt.Sprint(name, ":", line), statement)
	}
	database.PrepareRebuild(p.statements[first:])
	return ctx.Err()
}
