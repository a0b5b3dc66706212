package sqlfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestForeignDumps: a dump of another database is refused by whose it is, with what to do.
func TestForeignDumps(t *testing.T) {
	for dump, want := range map[string]string{
		"--\n-- PostgreSQL database dump\n--\nSET a = 0;": "of PostgreSQL: load it with 'psql",
		"PGDMP\x01\x0e": "pg_restore",
		"-- MySQL dump 10.13\nLOCK TABLES `a` WRITE;":                                                                          "of MySQL",
		"CREATE TABLE `a` (\n  `id` int\n) ENGINE=InnoDB;":                                                                     "of MySQL",
		"CREATE TABLE `a` (b);\nINSERT INTO `a` VALUES ('C:\\\\temp');":                                                        `line 2: MySQL and SQLite read \\`,
		"CREATE TABLE `a` (b);\nINSERT INTO `a` VALUES (0x4142);":                                                              "of MySQL",
		"/*!40101 SET NAMES utf8 */;\nCREATE TABLE a (b);" + strings.Repeat("\n", 3*dumpRead) + `INSERT INTO a VALUES ('\n');`: "line 196610: MySQL",
		"CREATE TABLE a (b);\nINSERT INTO a VALUES ('J\xf6rg');":                                                               "line 2 is not UTF-8",
		"SELECT 1;\nSET a = 1;": "line 2",
	} {
		path := filepath.Join(t.TempDir(), "dump.sql")
		if err := os.WriteFile(path, []byte(dump), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Open(t.Context(), File{Path: path, Format: "sql"})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.100q: %v", dump, err)
		}
	}
}

func TestBackslashesInDumpsOfSQLite(t *testing.T) {
	for _, dump := range []string{
		"PRAGMA foreign_keys=OFF;\nCREATE TABLE `a` (b);\nINSERT INTO `a` VALUES ('C:\\temp');",
		"CREATE TABLE a (b);\nINSERT INTO a VALUES ('`C:\\temp`');",
		"CREATE TABLE `a` (b);\nINSERT INTO `a` VALUES ('plain');",
	} {
		if err := refuseMySQLValues(strings.NewReader(dump)); err != nil {
			t.Errorf("%q: %v", dump, err)
		}
	}
}
