package compat

import (
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

var (
	tableText    = regexp.MustCompile(`^[^%\n]*[,;\t].*\n.`)
	accountsText = regexp.MustCompile(`(?i)^.*\baddress\b`)
)

func importPrograms(t *testing.T, in inputs) (programs []program) {
	for _, text := range literalsIn(in.goFile(t, `storage/sqlfile/csv_test\.go`)) {
		if tableText.MatchString(text) {
			programs = append(programs, databaseImports(strconv.Quote(text), writeInput(t, "t.csv", text), "--table", "t")...)
		}
	}

	for _, name := range in.find(t, `cmd/trivet/testdata/.+\.sql`, `cmd/.+\.csv`, `.+\.(csv|ics|vcf|mbox)`) {
		file := writeInput(t, name, in[name])
		switch extension := path.Ext(name); {
		case extension == ".sql":
			programs = append(programs, databaseImports(name, file)...)
		case extension == ".ics":
			programs = append(programs, personalImport(name, file, "calendar import ACCOUNT", "calendar_event", "summary, starts, ends"))
		case extension == ".vcf":
			programs = append(programs, personalImport(name, file, "addressbook import ACCOUNT", "contact", "name, address, phone, birthday"))
		case extension == ".mbox":
			programs = append(programs, personalImport(name, file, "import mbox --account ACCOUNT", "message", "mailbox, subject, size"))
		case accountsText.MatchString(in[name]):
			programs = append(programs, accountImport(name, in[name]))
		default:
			programs = append(programs, databaseImports(name, file, "--table", "t")...)
		}
	}
	return programs
}

// writeInput returns the path of a new file with the last part of name.
func writeInput(t testing.TB, name, text string) string {
	name = path.Base(name)
	return path.Join(harness.SiteFiles{name: text}.Folder(t), name)
}

// databaseImports import a file into an empty database, and into one that the earlier release has
// imported it into.
func databaseImports(name, file string, flags ...string) (programs []program) {
	load := func(s *session, database string) {
		s.observeImport(append([]string{"database", "import", database, file}, flags...))
		s.observeTables(database)
	}

	for _, dialect := range []string{"auto", "postgresql"} {
		store := func(s *session) {
			s.Command("", "database", "add", s.id, "--dialect", dialect)
			load(s, s.id)
		}
		run := func(s *session) {
			s.Command("", "database", "add", s.id+"_new", "--dialect", dialect)
			load(s, s.id+"_new")
			load(s, s.id)
		}
		programs = append(programs, program{name + " into " + dialect, store, run})
	}
	return programs
}

// personalImport imports a file into an account, and reads the view that shows the result.
func personalImport(name, file, command, view, columns string) program {
	run := func(s *session) {
		args := strings.Fields(strings.Replace(command, "ACCOUNT", s.address(), 1))
		s.observeImport(append(args, file))
		s.observeMail(view, columns)
	}
	return program{name, (*session).addAccount, run}
}

// accountImport imports a list of accounts into a domain of its own.
func accountImport(name, text string) program {
	type account struct {
		Address, Name string
		Disabled      bool
		Quota         int64 `json:"quota_bytes"`
	}

	run := func(s *session) {
		list := strings.ReplaceAll(text, "example.org", s.host())
		s.observeImport([]string{"account", "import", writeInput(s.T, name, list)})

		var named []account
		for _, a := range decode[[]account](s.T, s.Command("", "account", "list")) {
			if strings.HasSuffix(a.Address, s.host()) {
				named = append(named, a)
			}
		}
		s.observe("accounts", fmt.Sprintf("%+v", named))
	}
	store := func(s *session) { s.Command("", "domain", "add", s.host()) }
	return program{name, store, run}
}

// observeImport runs an import, and records its exit status and its balance.
func (s *session) observeImport(args []string) {
	out, answer := s.try("", args...)
	if len(out) > 0 {
		answer += fmt.Sprintf(" %+v", decode[struct{ Found, Imported, Already any }](s.T, out))
	}
	s.observe("import", answer)
}
