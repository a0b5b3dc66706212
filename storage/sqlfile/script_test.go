package sqlfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestScriptThatIsNotText(t *testing.T) {
	path := filepath.Join(t.TempDir(), "dump.sql")
	for contents, want := range map[string]string{
		"--\r-- dump\rSELECT 1;\r":               "LF",
		"PGDMP\x01\x00":                          "pg_restore",
		"\x1f\x8b\x08":                           "gunzip",
		"-\x00-\x00":                             "not a text file",
		"SET client_encoding = 'UTF8';\n-- \xf6": "line 2 is not UTF-8",
	} {
		if err := os.WriteFile(path, []byte(contents), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readScript(path, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gave %v, want %s", contents, err, want)
		}
	}
}

func TestScriptDeclaresItsCharset(t *testing.T) {
	const dump = "--\n-- PostgreSQL database dump\n--\n\n\\restrict x\nSET lock_timeout = 0;\nSET client_encoding = '%s';\nSELECT '%s';"
	want := fmt.Sprintf(dump, "UTF8", "Łódź")
	for declared, word := range map[string]string{"WIN1250": "\xa3\xf3d\x9f", "LATIN2": "\xa3\xf3d\xbc", "LATIN1": "Łódź", "SQL_ASCII": "Łódź"} {
		if got, err := scriptText(fmt.Appendf(nil, dump, declared, word), "windows-1251"); got != want {
			t.Errorf("%s: got %q, %v; want %q", declared, got, err, want)
		}
	}
}

func TestDumpOfSQLiteKeepsItsBytes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "dump.sql")
	dump := "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE a (b CHECK (hex(b) = 'C3BCF6'));\nINSERT INTO a VALUES ('ü\xf6');\nCOMMIT;"
	if err := os.WriteFile(path, []byte(dump), 0o600); err != nil {
		t.Fatal(err)
	}
	in, err := Open(t.Context(), File{Path: path, Format: "sql"})
	if err != nil {
		t.Fatal(err)
	}
	in.Close()
}
