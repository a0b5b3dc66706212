// Package appstore keeps the KV namespaces and R2 buckets of an application in two tables of its
// environment's database. They so share its replication, quota, backups and restores.
//
// Both kinds are stores of objects; kv.js and r2.js in the child add what differs. The application
// can also write to the tables, so nothing read from them is trusted.
package appstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"trivet/internal/pgsql/dialect"
	"trivet/storage"
	"trivet/storage/database"
)

// schema is valid in both dialects, with the type of blobs for %s. Migration tools for D1 leave
// tables with the prefix _cf_ alone. Each write of an object has a random version, which owns its
// chunks; expires is in Unix seconds, and info is JSON.
const schema = `CREATE TABLE IF NOT EXISTS _cf_object (store text NOT NULL, name text NOT NULL,
	version text NOT NULL, size bigint NOT NULL, expires bigint, info text NOT NULL, PRIMARY KEY (store, name));
CREATE INDEX IF NOT EXISTS _cf_object_expires ON _cf_object (expires) WHERE expires IS NOT NULL;
CREATE TABLE IF NOT EXISTS _cf_chunk (version text NOT NULL, part bigint NOT NULL, number bigint NOT NULL,
	data %s NOT NULL, PRIMARY KEY (version, part, number))`

const (
	stateNoTable = "42P01"
	stateNotNull = "23502"
	maxResult    = 4 << 20 // bytes of one query
)

// errChanged means that an object no longer has the version that a write or a read needs.
var errChanged = errors.New("the object was replaced or deleted meanwhile")

// Database holds the stores of one environment.
type Database struct {
	Open    func(context.Context, storage.Consistency) (storage.SQLSession, error)
	Yield   func(context.Context) context.Context // lowers a statement's priority
	Readers *semaphore.Weighted                   // limits concurrent reads
	Now     func() time.Time
}

type statement = storage.SQLStatement

func sql(text string, args ...any) statement { return statement{SQL: text, Args: args} }

// query returns no rows while the tables do not exist.
func (d *Database) query(ctx context.Context, consistency storage.Consistency, s statement) ([][]any, error) {
	if err := d.Readers.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer d.Readers.Release(1)
	session, err := d.Open(ctx, consistency)
	if err != nil {
		return nil, err
	}
	defer session.Close()
	var r result
	if _, _, err = session.Run(d.Yield(ctx), s, &r); err != nil && database.StateOf(err) != stateNoTable {
		return nil, err
	}
	return r.rows, nil
}

// write runs statements in one transaction, and creates the tables if they are missing.
func (d *Database) write(ctx context.Context, statements ...[]statement) error {
	session, err := d.Open(ctx, "")
	if err != nil {
		return err
	}
	defer session.Close()
	ctx = d.Yield(ctx)
	all, postgres := slices.Concat(statements...), dialect.Translates(session)
	if postgres { // its transactions would otherwise interleave
		all = slices.Insert(all, 0, sql("LOCK TABLE _cf_object IN EXCLUSIVE MODE"))
	}
	if _, err = session.Transaction(ctx, all); err != nil && database.StateOf(err) == stateNoTable {
		_, notCreated := session.Transaction(ctx, createTables(postgres)) // another may be first
		if _, err = session.Transaction(ctx, all); err != nil && database.StateOf(err) == stateNoTable {
			return cmp.Or(notCreated, err)
		}
	}
	if err != nil && database.StateOf(err) == stateNotNull {
		return errChanged
	}
	return err
}

func createTables(postgres bool) (all []statement) {
	blob := "blob"
	if postgres {
		blob = "bytea"
	}
	for text := range strings.SplitSeq(fmt.Sprintf(schema, blob), ";\n") {
		all = append(all, sql(text))
	}
	return all
}

// require returns a statement that fails its transaction unless an object has a version. The empty
// version stands for no object.
func require(store, name, version string) []statement {
	return []statement{sql(`INSERT INTO _cf_chunk (part) SELECT 0
		WHERE coalesce((SELECT version FROM _cf_object WHERE store = $1 AND name = $2), '') <> $3`,
		store, name, version)}
}

// result collects the rows of a query.
type result struct {
	rows [][]any
	size int
}

func (*result) Columns([]storage.SQLColumn) error { return nil }

func (r *result) Row(row []any) error {
	row = slices.Clone(row)
	for i, value := range row {
		if r.size += len(as[string](value)) + len(as[[]byte](value)); r.size > maxResult {
			return errDamaged
		}
		if data, ok := value.([]byte); ok {
			row[i] = bytes.Clone(data)
		}
	}
	r.rows = append(r.rows, row)
	return nil
}

var errDamaged = errors.New("the tables _cf_object and _cf_chunk were changed by SQL; " +
	"delete the key, or restore the database")

// as returns a value, or the zero value if it has another type.
func as[T any](value any) T {
	typed, _ := value.(T)
	return typed
}
