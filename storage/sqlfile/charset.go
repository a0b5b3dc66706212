package sqlfile

import (
	"cmp"
	"errors"
	"io"
	"strings"

	"trivet/format/textfile"
	"trivet/internal/base/crypt"
	"trivet/internal/base/lazyregexp"
)

// exactDump matches the beginning of what Trivet and the shell of SQLite write. Such a dump has the bytes that were
// in the database, so they need not be UTF-8.
var exactDump = lazyregexp.New(`^(/\*[^\n]*\*/\r?\n)?PRAGMA foreign_keys=OFF;\r?\nBEGIN TRANSACTION;`)

// withDumpText calls use with a file of SQLite's SQL in UTF-8, which is a copy if the file must be converted.
func (f File) withDumpText(dump crypt.File, use func(crypt.File) error) error {
	if f.Charset == "" && exactDump.MatchString(string(headOf(dump))) {
		return use(dump)
	}
	if err := textfile.Check(dump, f.Charset); err != nil {
		return explainForeign(dump, err)
	}

	text, applied, err := textfile.Stream(dump, f.Charset)
	if err != nil {
		return err
	}
	if applied != "" {
		if dump, err = crypt.Spool(f.Scratch, "text-*"); err != nil {
			return err
		}
		defer dump.Close()
		if _, err := io.Copy(dump, text); err != nil {
			return err
		}
	}

	if _, err := dump.Seek(0, io.SeekStart); err != nil {
		return err
	}
	return use(dump)
}

// clientEncoding matches the line by which pg_dump declares the charset, among the comments and settings at the top.
var clientEncoding = lazyregexp.New(`^(?:(?:--|\\|SET ).*\n|\r?\n)*?SET client_encoding = '(\w+)';`)

// charsetNames turns PostgreSQL's names of charsets into the usual ones.
var charsetNames = strings.NewReplacer("SQL_ASCII", "", "WIN866", "ibm866", "WIN", "windows-", "LATIN9", "iso-8859-15",
	"KOI8", "koi8-", "UHC", "euc-kr", "EUC_CN", "gbk", "_", "-")

// scriptText returns the text of a file in PostgreSQL's SQL. The charset that the file declares outranks the given one.
func scriptText(file []byte, charset string) (string, error) {
	head := string(textfile.Unmark(file[:min(len(file), headSize)]))
	switch {
	case strings.HasPrefix(head, "PGDMP"):
		return "", errors.New("this is an archive of pg_dump; convert it with 'pg_restore --no-owner --no-privileges --file dump.sql'")
	case strings.HasPrefix(head, "\x1f\x8b"):
		return "", errors.New("this file is packed; unpack it with gunzip")
	}

	declared := "UTF8"
	if match := clientEncoding.FindStringSubmatch(head); match != nil {
		declared = match[1]
	}
	if declared != "UTF8" {
		charset = cmp.Or(charsetNames.Replace(declared), charset)
	}

	converted, err := textfile.Convert(file, charset)
	text := string(converted)
	switch {
	case err != nil:
		return "", err
	case strings.ContainsRune(text, 0):
		return "", textfile.ErrBinary
	case declared == "UTF8":
		return text, nil
	}
	return strings.Replace(text, "client_encoding = '"+declared+"'", "client_encoding = 'UTF8'", 1), nil
}
