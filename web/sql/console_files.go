package sql

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"trivet/format/sheet"
	"trivet/internal/base/crypt"
	"trivet/internal/base/csvfile"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/namespace"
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
	Path   string // its directory is private to this job and may hold temporary files
	Format string // sqlite, sql, csv or xlsx
	Table  string // the table, for csv and xlsx
	Parts  bool   // commit an import in parts, so that the same file can resume it
	// Layout describes how to read an imported CSV file.
	Layout *sheet.Layout
	// Spreadsheet, if set, exports CSV for spreadsheets in that language. Otherwise values are
	// exported as COPY does.
	Spreadsheet string
	// Lossless selects the form of CSV that keeps every value.
	Lossless bool
}

// oneTable reports whether the file's format holds a single table.
func (f File) oneTable() bool { return f.Format == "csv" || f.Format == "xlsx" }

// FileFormat returns the format that a file name's extension implies, or "".
func FileFormat(name string) string {
	return map[string]string{".csv": "csv", ".tsv": "csv", ".txt": "csv", ".xlsx": "xlsx",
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
	PGDump   bool // the database has the dialect postgresql, whose SQL only pg_dump writes
	Limit    int64
	Copied   *Copied            // what was imported
	Skipped  []sheet.SkippedRow // rows that were skipped
	Suspects []sheet.Cell       // rows that were imported, though they may be totals
	At       string             // distinguishes successive imports
	File     File               // as entered in the form
	Form     url.Values         // its other fields
	Review   *review
	Sheets   []string // of a workbook, if the user must choose one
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

	session, err := c.open(r.Context(), v, name, storage.ConsistencyLocal)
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
	err := inspectEach(r.Context(), session, `SELECT name FROM pragma_table_list WHERE schema = 'main' AND name NOT GLOB 'trivet_*' AND type IN ('table', 'view', 'virtual') AND name NOT LIKE 'sqlite\_%' ESCAPE '\' ORDER BY name`,
		func(row []storage.SQLValue) { p.Tables = append(p.Tables, namespace.Label(text(row[0]))) })
	if err != nil {
		return consoleError(err)
	}

	return c.shell.Render(w, r, v, web.View{Title: v.T("sql.files-of", p.Name), Page: c.transfer,
		Data: p, Narrow: true, Status: status, Styles: []string{"sql.css"}, Modules: []string{"sql-import.js"}})
}

// export sends a database, or one of its tables, as a file.
func (c *Console) export(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	f := File{Format: r.URL.Query().Get("format"), Table: r.URL.Query().Get("table")}
	if r.URL.Query().Has("xlsx") { // the button of a form whose format is csv
		f.Format = "xlsx"
	}

	f.Lossless = f.Format == "csv" && r.URL.Query().Has("lossless")
	if r.URL.Query().Has("spreadsheet") {
		f.Spreadsheet = v.Language
	}

	session, d, err := c.openFiles(r, v)
	if err != nil {
		return err
	}
	defer session.Close()

	if fileTypes[f.Format] == "" || f.oneTable() != (f.Table != "") {
		return &storage.Error{Op: "export", Kind: storage.KindInvalid, Hint: "the formats are sqlite and sql, and csv and xlsx of a table"}
	}
	return c.sendExport(w, r, v.Account.ID, session, d, f)
}

// sendExport makes the file and sends it.
func (c *Console) sendExport(w http.ResponseWriter, r *http.Request, account int64,
	session storage.SQLSession, d databaseEntry, f File) error {
	done, err := c.copies.begin(account)
	if err != nil {
		return err
	}
	defer done()

	out, err := c.writeExport(r.Context(), session, d, f)
	if err != nil {
		return consoleError(err)
	}
	defer out.Close()

	session.Close() // release its resources before the download
	size, err := out.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if _, err := out.Seek(0, io.SeekStart); err != nil {
		return err
	}

	name := d.Name
	if f.Table != "" {
		name = f.Table
	}

	suffix := "." + f.Format
	if f.Lossless {
		suffix = csvfile.LosslessSuffix
	}

	w.Header().Set("Content-Type", fileTypes[f.Format])
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name + suffix}))
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	w.Header().Set("Cache-Control", "no-store")
	_, _ = io.Copy(w, out) // on failure, Content-Length lets the client detect truncation
	return nil
}

// writeExport writes the export and returns it as an open, already unlinked file.
func (c *Console) writeExport(ctx context.Context, session storage.SQLSession, d databaseEntry, f File) (crypt.File, error) {
	folder, err := c.files.Folder(3 * d.Bytes) // a dump needs a copy of the database, and doubles the size of BLOBs
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder)

	f.Path = filepath.Join(folder, "whole")
	ctx, cancel := context.WithTimeout(ctx, CopyTime)
	defer cancel()

	if err := c.files.Export(ctx, session, f); err != nil {
		return nil, err
	}
	return crypt.Open(f.Path)
}

// importFile imports a file into a database.
func (c *Console) importFile(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	session, d, err := c.openFiles(r, v)
	if err != nil {
		return err
	}
	defer session.Close()

	p := &filesPage{databaseEntry: d}
	done, err := c.admit(v, p)
	if err != nil {
		return c.refuse(w, r, v, session, p, err)
	}
	defer done()

	copied, err := c.receiveAndImport(w, r, session, p)
	if errors.Is(err, errReview) {
		p.At = p.Form.Get("review") // keeps the form in place, with its chosen file
		return c.renderFiles(w, r, v, session, p, http.StatusOK)
	}

	if err == nil || p.File.Parts { // else nothing was changed
		c.noteImport(v, d.Name, err)
	}

	if err != nil {
		return c.refuse(w, r, v, session, p, err)
	}

	at := strconv.FormatInt(c.now().UnixMilli(), 36)
	if l := p.File.Layout; l != nil && len(l.Skipped)+len(l.Suspects) > 0 { // too much for a redirect's URL
		done := &filesPage{databaseEntry: d, Copied: &copied, Skipped: l.Skipped, Suspects: l.Suspects, At: at}
		return c.renderFiles(w, r, v, session, done, http.StatusOK)
	}

	back := url.Values{"already": {strconv.FormatInt(copied.Already, 10)}, "tables": {strconv.Itoa(copied.Tables)}, "rows": {strconv.FormatInt(copied.Rows, 10)}, "at": {at}}
	http.Redirect(w, r, "/sql/"+d.Name+"/files?"+back.Encode(), http.StatusSeeOther)
	return nil
}

// noteImport records an import in the journal.
func (c *Console) noteImport(v *web.Visit, database string, err error) {
	outcome := "done"
	if err != nil {
		outcome = "cut"
	}
	c.audit(v, "database.import", database, outcome)
}

// admit rejects an import early, before its file is read. The session enforces the actual rights.
func (c *Console) admit(v *web.Visit, p *filesPage) (done func(), err error) {
	switch {
	case !p.Writes():
		return nil, &storage.SQLError{State: "42501", Message: "permission denied"}
	case v.Problem != "":
		return nil, &storage.Error{Op: "import", Kind: storage.KindNoQuorum}
	}
	return c.copies.begin(v.Account.ID)
}

// receiveAndImport receives a file and copies it into the database.
func (c *Console) receiveAndImport(w http.ResponseWriter, r *http.Request, session storage.SQLSession, p *filesPage) (Copied, error) {
	folder, err := c.files.Folder(max(r.ContentLength, 0))
	if err != nil {
		return Copied{}, err
	}
	defer os.RemoveAll(folder)

	p.File.Path = filepath.Join(folder, "file")
	p.Form = url.Values{}

	name, err := c.receive(r, &p.File, p.Form)
	if err != nil {
		return Copied{}, err
	}

	f := p.File // the form keeps what was typed
	f.Lossless = csvfile.IsLossless(name)
	if f.oneTable() && f.Table == "" {
		f.Table, _, _ = strings.Cut(strings.TrimSuffix(name, path.Ext(name)), ".lossless")
	}

	// Extend the deadlines, since the upload has used some time. If that fails, they stay.
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(CopyTime + web.WriteTimeout))
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(CopyTime + web.WriteTimeout))
	ctx, cancel := context.WithTimeout(r.Context(), CopyTime)
	defer cancel()

	if f.oneTable() {
		if f.Layout, err = p.layout(ctx, session, f); err != nil {
			return Copied{}, err
		}
		p.File.Layout = f.Layout
	} else if p.Form.Has("preview") {
		return Copied{}, errNoPreview
	}
	return c.files.Import(ctx, session, f)
}

// maxField limits a text field of the upload form, in bytes.
const maxField = 1000

// receive reads the form, writes the upload to f.Path, and returns its original name.
func (c *Console) receive(r *http.Request, f *File, form url.Values) (name string, err error) {
	parts, err := r.MultipartReader()
	if err != nil {
		return "", &storage.Error{Op: "read the form", Kind: storage.KindInvalid, Err: err}
	}

	for {
		part, err := parts.NextPart()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return "", errTruncatedForm(err)
		}

		if part.FormName() == "file" {
			name = part.FileName()
			err = c.spool(part, f.Path)
		} else {
			var value []byte
			value, err = io.ReadAll(io.LimitReader(part, maxField))
			switch part.FormName() {
			case "table":
				f.Table = strings.TrimSpace(string(value))
			case "parts":
				f.Parts = len(value) > 0
			default:
				if len(form) < 2*sheet.MaxColumns && len(part.FormName()) < maxField {
					form.Set(part.FormName(), strings.TrimSpace(string(value)))
				}
			}
		}

		if err != nil {
			return "", err
		}
	}

	_, _ = io.Copy(io.Discard, r.Body) // net/http detects a disconnect only after the whole body is read
	if name == "" {
		return "", errNoFile
	}
	if f.Format = FileFormat(name); f.Format == "" {
		return "", errNoFormat
	}
	return name, nil
}

// errTruncatedForm returns the error for a truncated upload.
func errTruncatedForm(err error) error {
	return &storage.Error{Op: "receive the file", Kind: storage.KindInvalid, Hint: "send it again", Err: err}
}

var (
	errNoFile    = errors.New("no file was chosen")
	errNoFormat  = errors.New("the name of the file does not say what it is")
	errNoPreview = errors.New("only CSV has a preview")
	errLongFile  = errors.New("the file is too large")
)

// spool writes an upload to path.
func (c *Console) spool(part *multipart.Part, path string) (err error) {
	f, err := crypt.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	n, err := io.Copy(f, io.LimitReader(part, c.maxImport+1))
	var write *os.PathError
	switch {
	case errors.As(err, &write):
		return &storage.Error{Op: "receive the file", Kind: storage.KindDiskFull, Err: err}
	case err != nil:
		return errTruncatedForm(err)
	case n > c.maxImport:
		return errLongFile
	}
	return nil
}

// refuse shows the form again, with the reason why the import failed.
func (c *Console) refuse(w http.ResponseWriter, r *http.Request, v *web.Visit, session storage.SQLSession, p *filesPage, err error) error {
	status := http.StatusBadRequest
	p.Problem = &fileProblem{After: "sql.file-nothing"}
	switch {
	case errors.Is(err, errNoFile):
		p.Problem.Text = "sql.file-missing"
	case errors.Is(err, errNoFormat):
		p.Problem.Text = "sql.file-format"
	case errors.Is(err, errNoPreview):
		p.Problem.Text = "sql.file-no-preview"
	case errors.Is(err, errLongFile):
		p.Problem.Text = "sql.file-large"
		status = http.StatusRequestEntityTooLarge
	default:
		if p.File.Parts {
			p.Problem.After = "sql.file-goes-on"
		}
		status = p.Problem.explain(err)
	}

	if status == http.StatusInternalServerError {
		return err
	}

	_, _ = io.Copy(io.Discard, r.Body) // browsers read the response only after sending the whole body
	return c.renderFiles(w, r, v, session, p, status)
}

// fileTexts maps an import's SQLSTATE, or its class, to the catalogue key of the advice.
var fileTexts = map[string]string{
	"42501": "sql.file-denied", "42P07": "sql.file-exists", "40001": "sql.file-conflict", "40003": "sql.file-unknown", "53100": "sql.file-full",
	"54000": "sql.file-much", "25P03": "sql.file-much", "57014": "sql.file-much", "57": "sql.file-unavailable", "23": "sql.file-constraint",
}

// explain fills in p for err and returns the HTTP status.
func (p *fileProblem) explain(err error) (status int) {
	var typed *storage.Error
	if errors.As(err, &typed) && typed.Kind == storage.KindInvalid {
		p.Text = "sql.file-bad"
		p.Detail = fmt.Sprint(typed.Err)
		return http.StatusBadRequest
	}

	problem, status := problemOf(err)
	p.Detail = err.Error()
	if p.Text = fileTexts[problem.State]; p.Text == "" {
		p.Text = fileTexts[problem.State[:2]]
	}
	if p.Text == "" {
		p.Text = "sql.file-refused"
	}
	if problem.State == "40003" {
		p.After = ""
	}
	return status
}
