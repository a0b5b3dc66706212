package sqlfile

import (
	"fmt"
	"regexp"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/storage"
)

// This file handles what pg_dump writes to prepare psql's session.

var (
	// harmlessCommand matches the commands that protect psql from a hostile dump or an odd name.
	harmlessCommand = regexp.MustCompile(`^\\((un)?restrict |set ON_ERROR_STOP\b|encoding SQL_ASCII\b)`)
	connectCommand  = regexp.MustCompile(`^\\c(?:onnect)? +(?:-reuse-previous=on "dbname='(.*)'"|"(.*)"|([^\s;]+))[\s;]*$`)
)

var errOtherDatabase = &storage.SQLError{State: "0A000", Message: "an import cannot switch to another database",
	Hint: "dump and import each database separately, or remove this line"}

// command runs a command of psql.
func (s *script) command(line string) error {
	if name := connectCommand.FindStringSubmatch(line); name != nil {
		if s.database == "" || strings.Join(name[1:], "") != s.database {
			return errOtherDatabase
		}
		return nil
	}
	if !harmlessCommand.MatchString(line) {
		return refusedInScript(fmt.Sprintf("%.20q is a command of psql", line))
	}
	return nil
}

// redirect runs CREATE or ALTER DATABASE. The import's database takes the place of the one that a
// dump made with --create begins with.
func (s *script) redirect(statement *syntax.Statement) error {
	switch words := statement.Tokens(); {
	case len(words) > 2 && words[0].Is("CREATE"):
		if s.database != "" {
			return errOtherDatabase
		}
		if err := s.requireNoTables(); err != nil {
			return err
		}
		s.database = words[2].Folded()
		return s.warn(fmt.Sprintf("the database %q is not created: its contents go into the database of the import, "+
			"which keeps its owner and locale", s.database))
	case len(words) > 3 && words[2].Folded() == s.database && words[3].Is("OWNER"):
		return nil
	}
	return s.exec(statement.Text)
}

// requireNoTables keeps statements that are meant for a new database away from existing tables.
func (s *script) requireNoTables() error {
	return s.exec(`DO $$ BEGIN
		IF EXISTS (SELECT 1 FROM pg_catalog.pg_tables WHERE schemaname NOT IN ('pg_catalog', 'information_schema')) THEN
			RAISE 'the file creates a database, but that of the import has tables'
				USING ERRCODE = '0A000', HINT = 'import it into an empty database';
		END IF;
	END $$`)
}

// warn has the peer send a warning, so that it reaches the user as those of statements do.
func (s *script) warn(message string) error {
	return s.exec("DO " + syntax.QuoteText("BEGIN RAISE WARNING '%', "+syntax.QuoteText(message)+"; END"))
}

// setStrings notes a SET of standard_conforming_strings, and reports whether the statement is one.
func (s *script) setStrings(tokens []syntax.Token) bool {
	c := syntax.Cursor{Tokens: tokens}
	if !c.Accept("SET", "standard_conforming_strings") || !c.AcceptAny("=", "TO") || c.At != len(tokens)-1 {
		return false
	}

	value := strings.ToLower(c.Peek(0).Value())
	if value != "on" && value != "off" {
		return false
	}

	s.escapes = value == "off"
	return true
}

// checkBackslashes refuses a statement whose meaning depends on standard_conforming_strings.
func checkBackslashes(tokens []syntax.Token) error {
	for _, t := range tokens {
		if strings.Contains(t.Text, `\`) && !strings.EqualFold(t.Text[:1], "E") {
			return &storage.SQLError{State: "0A000",
				Message: "a backslash outside E'…' is not supported while standard_conforming_strings is off",
				Hint:    "make the dump again with PGOPTIONS='-c standard_conforming_strings=on'"}
		}
	}
	return nil
}
