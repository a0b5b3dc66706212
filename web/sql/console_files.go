package sql

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"trivet/format/sheet"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/storage/importtrial"
	"trivet/internal/storage/question"
	"trivet/internal/storage/tablefile"
	"trivet/storage"
	"trivet/web"
)

// Limits of imports and exports.
const (
	MaxImport    = 256 << 20        // bytes in an imported file
	FileTime     = time.Hour        // for an upload or download
	CopyTime     = 10 * time.Minute // to copy between file and database
	MaxCopies    = 8                // concurrent imports and exports on a node
	MaxOwnCopies = 2                // concurrent imports and exports of one account
)

// File describes the file of an import or export.
type File struct {
	Path    string // its directory is private to this job and may hold temporary files
	Format  string // sqlite, sql, csv, xlsx or, for an import, json
	Charset string // of an SQL file that is not UTF-8
	Table   string // the table, for csv, xlsx and json
	Parts   bool   // commit an import in parts, so that the same file can resume it
	// Layout describes how to read an imported CSV file.
	Layout *sheet.Layout
	// Spreadsheet, if set, exports CSV for spreadsheets in that language. Otherwise values are
	// exported as COPY does.
	Spreadsheet string
	// Lossless selects the form of CSV that keeps every value.
	Lossless bool
	// Replace deletes the rows of the table in the transaction of the import.
	Replace bool
	// Existing says what becomes of the rows that the table has already.
	Existing importtrial.Existing
	// Zone is the time zone in which a table is exported, or empty for UTC.
	Zone string
}

// oneTable reports whether the file's format holds a single table.
func (f File) oneTable() bool { return f.Format == "csv" || f.Format == "xlsx" || f.Format == "json" }

// FileFormat returns the format that a file name's extension implies, or "".
func FileFormat(name string) string {
	return map[string]string{".csv": "csv", ".tsv": "csv", ".txt": "csv", ".xlsx": "xlsx",
		".json": "json", ".jsonl": "json", ".ndjson": "json",
		".sql": "sql", ".sqlite": "sqlite", ".sqlite3": "sqlite",
		".db": "sqlite"}[strings.ToLower(path.Ext(name))]
}

// fileTypes are the media types of the formats.
var fileTypes = map[string]string{"sqlite": "application/vnd.sqlite3", "sql": "application/sql", "csv": "text/csv; charset=utf-8",
	"xlsx": tablefile.MediaType}

// Copied is the result of an import.
type Copied struct {
	Tables int
	Rows   int64
	// Already counts those of Rows that existed before.
	Already int64
}

// Count returns Rows as an int, for plural forms.
func (c Copied) Count() int { return int(c.Rows) }

// Files imports and exports databases, like 'trivet database import' and 'export'.
type Files interface {
	// Folder creates an empty directory, which the caller must remove. It fails with KindDiskFull
	// if fewer than room bytes are free.
	Folder(room int64) (string, error)
	// Import copies a file into the session's database, atomically or in parts. It fails with
	// KindInvalid if the file is malformed.
	Import(ctx context.Context, session storage.SQLSession, f File) (Copied, error)
	// Export writes a consistent snapshot of the database to a new file. Afterwards the session can
	// only be closed.
	Export(ctx context.Context, session storage.SQLSession, f File) error
	// Try runs an import without keeping anything.
	Try(ctx context.Context, session storage.SQLSession, f File) (*importtrial.Report, error)
}

// transferSlots counts the imports and exports that run. It is safe for concurrent use.
type transferSlots struct {
	mu  sync.Mutex    // protects own and all
	own map[int64]int // by account
	all int
}

// begin reserves a slot for an import or export until done is called.
func (c *transferSlots) begin(account int64) (done func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.all >= MaxCopies || c.own[account] >= MaxOwnCopies {
		return nil, &storage.Error{Op: "copy the database", Kind: storage.KindUnavailable, Hint: "wait until another import or export has ended, and try again", Err: errors.New("too many are running")}
	}

	c.all++
	c.own[account]++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.all--
		if c.own[account]--; c.own[account] == 0 {
			delete(c.own, account)
		}
	}, nil
}

// filesPage holds the data of the import and export page.
type filesPage struct {
	databaseEntry
	Tables   []string
	PGDump   bool     // the database has the dialect postgresql, whose SQL only pg_dump writes
	Zones    []string // that the forms offer, the browser's first
	Limit    int64
	Copied   *Copied            // what was imported
	Skipped  []sheet.SkippedRow // rows that were skipped
	Table    string             // into which they went, if there is one
	At       string             // distinguishes successive imports
	File     File               // as entered in the form
	Form     url.Values         // its other fields
	Review   *review
	Sheets   []string           // of a workbook, if the user must choose one
	Charsets *web.CharsetChoice // for a file that is not UTF-8
	Problem  *fileProblem
}

// Found returns the number of rows in the imported file.
func (p *filesPage) Found() int64 { return p.Copied.Rows + int64(len(p.Skipped)) }

// Imported returns the number of rows that this import added.
func (p *filesPage) Imported() int64 { return p.Copied.Rows - p.Copied.Already }

// WhySkipped exposes [WhySkipped] to the template.
func (*filesPage) WhySkipped(row sheet.SkippedRow) web.Phrase { return WhySkipped(row) }

// fileProblem explains why a file was not imported.
type fileProblem struct {
	Text   string // a key of the catalogue
	Detail string
	After  string // catalogue key that describes the database's resulting state
}

// openFiles opens a session on the request's database for import or export, which the mail database
// does not support.
func (c *Console) openFiles(r *http.Request, v *web.Visit) (storage.SQLSession, databaseEntry, error) {
	name := r.PathValue("database")
	if name == storage.MailDatabase {
		return nil, databaseEntry{}, web.ErrNotFound
	}

	session, err := c.openNewest(r.Context(), v, name)
	if err != nil {
		return nil, databaseEntry{}, err
	}

	d, err := c.databaseEntry(r.Context(), v, name)
	if err != nil {
		session.Close()
	}
	return session, d, err
}

func (c *Console) showFiles(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	session, d, err := c.openFiles(r, v)
	if err != nil {
		return err
	}
	defer session.Close()

	p := &filesPage{databaseEntry: d}
	form := r.URL.Query()
	tables, err := strconv.Atoi(form.Get("tables"))
	rows, rowsErr := strconv.ParseInt(form.Get("rows"), 10, 64)
	if err == nil && rowsErr == nil {
		already, _ := strconv.ParseInt(form.Get("already"), 10, 64) // 0 if there is none
		p.Copied = &Copied{tables, rows, already}
		p.At = form.Get("at")
	}

	return c.renderFiles(w, r, v, session, p, http.StatusOK)
}

func (c *Console) renderFiles(w http.ResponseWriter, r *http.Request, v *web.Visit, session storage.SQLSession, p *filesPage, status int) error {
	p.Limit = c.maxImport
	p.PGDump = dialect.Translates(session)
	p.Zones = query{Reading: question.Reading{Dialect: p.Dialect, Zone: browserZone(v)}, postgreSQL: p.PGDump}.zones(v)
	err := inspectEach(r.Context(), session, `SELECT name FROM pragma_table_list WHERE schema = 'main' AND name NOT GLOB 'trivet_*' AND type IN ('table', 'view', 'virtual') AND name NOT LIKE 'sqlite\_%' ESCAPE '\' ORDER BY name`,
		func(row []storage.SQLValue) { p.Tables = append(p.Tables, namespace.Label(text(row[0]))) })
	if err != nil {
		return consoleError(err)
	}

	return c.shell.Render(w, r, v, web.View{Title: v.T("sql.files-of", p.Name), Page: c.transfer,
		Data: p, Narrow: true, Status: status, Styles: []string{"sql.css"}, Modules: []string{"sql-import.js"}})
}
