package sqlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
)

// foreignDumps recognises the dumps of other database systems by their first lines.
var foreignDumps = []struct {
	sign   *regexp.Regexp
	advice string
}{
	{regexp.MustCompile(`\APGDMP`), "this is an archive of PostgreSQL's pg_dump: make SQL of it " +
		"with 'pg_restore --no-privileges -f dump.sql', and " + psqlAdvice},
	{regexp.MustCompile(`(?m)^(-- PostgreSQL database|SET client_encoding|COPY .* FROM stdin;)`),
		"this is a dump of PostgreSQL: " + psqlAdvice},
	{mysqlSign, mysqlAdvice},
}

const mysqlAdvice = "this is a dump of MySQL or MariaDB, whose dialect is not read: " +
	"export its tables as CSV, and import each with --table"

var (
	mysqlSign = regexp.MustCompile(
		`(?m)^(-- (MySQL|MariaDB|phpMyAdmin SQL) [dD]ump|/\*M?!\d{5,6}|\) ENGINE=)`)
	// backticks are how MySQL quotes names; SQLite accepts them too.
	backticks  = regexp.MustCompile("(?i)\\b(INTO|TABLE|EXISTS)\\s+`")
	sqliteSign = regexp.MustCompile(`(?im)^\W*(PRAGMA |BEGIN TRANSACTION)`)
	// mysqlValue matches an escape or a binary string, which SQLite would silently read as a
	// different value.
	mysqlValue = regexp.MustCompile(`\\[0'"bnrtZ\\]|[(,] ?0x[[:xdigit:]]`)
)

// refuseMySQLValues fails for a dump that looks like MySQL's and has a value that means something
// else in SQLite.
func refuseMySQLValues(dump io.ReaderAt) error {
	head := headOf(dump)
	if sqliteSign.Match(head) || !mysqlSign.Match(head) && !backticks.Match(head) {
		return nil
	}
	const overlap = 4 // one byte less than the longest match
	piece := make([]byte, dumpRead+overlap)
	for at, line := int64(0), 1; ; at += dumpRead {
		n, err := dump.ReadAt(piece, at)
		if found := mysqlValue.FindIndex(piece[:n]); found != nil {
			return fmt.Errorf("line %d: MySQL and SQLite read %s differently; it seems that %s; "+
				"if it is SQLite's, begin it with 'PRAGMA foreign_keys=OFF;'",
				line+bytes.Count(piece[:found[0]], []byte("\n")),
				bytes.TrimLeft(piece[found[0]:found[1]], "(, "), mysqlAdvice)
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		line += bytes.Count(piece[:dumpRead], []byte("\n"))
	}
}

const headSize = 16 << 10

func headOf(dump io.ReaderAt) []byte {
	head := make([]byte, headSize)
	n, _ := dump.ReadAt(head, 0) // an unreadable file matches no signature
	return head[:n]
}

const psqlAdvice = "load it with 'psql -1 -v ON_ERROR_STOP=1 -f FILE', connected to this database"

// explainForeign adds advice to err if the dump that SQLite could not run is from another database
// system.
func explainForeign(dump io.ReaderAt, err error) error {
	head := headOf(dump)
	for _, foreign := range foreignDumps {
		if err != nil && foreign.sign.Match(head) {
			return fmt.Errorf("%s (%w)", foreign.advice, err)
		}
	}
	return err
}
