package engine

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"math"
	"slices"

	"trivet/internal/storage/dbfiles"

	"zombiezen.com/go/sqlite"
)

// Checksum is a digest of the logical state. Nodes that have applied the same commands have the
// same checksum, whatever the layout of their files.
type Checksum struct {
	Index uint64 `json:"index"` // last command contained
	// Sum is the hexadecimal SHA-256 of the tables' digests. It is empty if this node's copy of a
	// user's database is behind.
	Sum    string            `json:"sum"`
	Tables map[string]string `json:"tables"`
	// Schema is the schema version of mail.db. Checksums of different versions are not comparable.
	Schema int `json:"schema"`
}

// Checksum computes the digest of mail.db and the users' databases at one log index. Message bodies
// are represented by their recorded hashes; [Engine.Verify] reads them.
func (e *Engine) Checksum(ctx context.Context) (Checksum, error) {
	var c *Conn
	var databases *dbfiles.View

	e.machine.mu.Lock()
	err := e.machine.reopen()
	if err == nil {
		c, databases, err = e.machine.freezeTables()
	}
	e.machine.mu.Unlock()

	if err != nil {
		return Checksum{}, ReadError("checksum", err)
	}
	defer c.close()
	defer databases.Close()

	sum, err := e.machine.checksum(ctx, c, databases)
	return sum, ReadError("checksum", err)
}

// checksum computes the digest of the state in c's transaction.
func (r *registry) checksum(
	ctx context.Context, c *Conn, databases *dbfiles.View,
) (Checksum, error) {
	sum := Checksum{Tables: map[string]string{}, Schema: versionOf(r.steps)}
	var err error
	if sum.Index, err = ReadApplied(c); err != nil {
		return sum, err
	}

	all := sha256.New()
	for _, t := range r.tables {
		h := sha256.New()
		var ctxErr error
		var row []byte
		err := c.Rows("SELECT * FROM "+t.Name+" ORDER BY "+t.Key, func(st *sqlite.Stmt) bool {
			row = appendRow(row[:0], st)
			h.Write(row)
			ctxErr = ctx.Err()
			return ctxErr == nil
		})
		if err != nil {
			return sum, err
		}
		if ctxErr != nil {
			return sum, ctxErr
		}

		digest := h.Sum(nil)
		sum.Tables[t.Name] = hex.EncodeToString(digest)
		all.Write(digest)
	}

	digests, err := databases.Digests(ctx)
	if err != nil {
		return sum, err
	}

	for _, name := range slices.Sorted(maps.Keys(digests)) {
		sum.Tables[name] = digests[name]
		all.Write([]byte(name + digests[name]))
	}

	if len(databases.Behind) == 0 {
		sum.Sum = hex.EncodeToString(all.Sum(nil))
	}
	return sum, nil
}

// appendRow appends the encoding in which a row is hashed.
func appendRow(b []byte, st *sqlite.Stmt) []byte {
	for col := range st.ColumnCount() {
		kind := st.ColumnType(col)
		b = append(b, byte(kind))
		switch kind {
		case sqlite.TypeInteger:
			b = binary.BigEndian.AppendUint64(b, uint64(st.ColumnInt64(col)))
		case sqlite.TypeFloat:
			b = binary.BigEndian.AppendUint64(b, math.Float64bits(st.ColumnFloat(col)))
		case sqlite.TypeText, sqlite.TypeBlob:
			n := st.ColumnLen(col)
			b = slices.Grow(binary.BigEndian.AppendUint64(b, uint64(n)), n)
			b = b[:len(b)+st.ColumnBytes(col, b[len(b):len(b)+n])]
		}
	}
	return b
}
