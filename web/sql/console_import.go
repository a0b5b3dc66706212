package sql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"trivet/format/sheet"
	"trivet/internal/base/crypt"
	"trivet/internal/base/csvfile"
	"trivet/internal/storage/importtrial"
	"trivet/storage"
	"trivet/web"
)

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

	return c.reportImport(w, r, v, session, p, copied)
}

// reportImport shows the table if all went as previewed, and otherwise what became of the file's rows.
func (c *Console) reportImport(w http.ResponseWriter, r *http.Request, v *web.Visit, session storage.SQLSession, p *filesPage, copied Copied) error {
	l := cmp.Or(p.File.Layout, &sheet.Layout{})
	previewed := p.Form.Has("review") && p.File.oneTable()
	if previewed && l.Invalid() == 0 && copied.Already == 0 {
		http.Redirect(w, r, fmt.Sprintf("%s&%s=%d", tableURL(v, p.Name, p.Table), keyImported, copied.Rows), http.StatusSeeOther)
		return nil
	}

	done := &filesPage{databaseEntry: p.databaseEntry, Table: p.Table, Copied: &copied, Skipped: l.Skipped,
		At: strconv.FormatInt(c.now().UnixMilli(), 36)}
	back := url.Values{"already": {strconv.FormatInt(copied.Already, 10)}, "tables": {strconv.Itoa(copied.Tables)},
		"rows": {strconv.FormatInt(copied.Rows, 10)}, "at": {done.At}}

	if previewed || len(l.Skipped) > 0 { // too much for a redirect's URL
		return c.renderFiles(w, r, v, session, done, http.StatusOK)
	}
	http.Redirect(w, r, "/sql/"+p.Name+"/files?"+back.Encode(), http.StatusSeeOther)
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

// admit rejects an import early, before its file is read. The session enforces the actual rights. An
// admitted import holds a transfer slot until done is called.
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
func (c *Console) receiveAndImport(w http.ResponseWriter, r *http.Request, session storage.SQLSession, p *filesPage) (copied Copied, _ error) {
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
	f.Lossless = csvfile.IsLossless(name) && f.Format != "json"
	if f.oneTable() && f.Table == "" {
		f.Table, _, _ = strings.Cut(strings.TrimSuffix(name, path.Ext(name)), ".lossless")
	}

	// Extend the deadlines, since the upload has used some time. If that fails, they stay.
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(CopyTime + web.WriteTimeout))
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(CopyTime + web.WriteTimeout))
	ctx, cancel := context.WithTimeout(r.Context(), CopyTime)
	defer cancel()

	switch {
	case f.oneTable():
		copied, err = c.importTable(ctx, session, p, f)
	case p.Form.Has("preview"):
		err = errNoPreview
	default:
		f.Charset = p.Form.Get("charset")
		copied, err = c.files.Import(ctx, session, f)
	}
	return copied, p.askCharset(r, err)
}

// importTable imports the file of one table, or tries that for a review.
func (c *Console) importTable(ctx context.Context, session storage.SQLSession, p *filesPage, f File) (_ Copied, err error) {
	field := "existing"
	if p.Form.Has("review") { // there that field asks about all rows of the table
		field = "existing-rows"
	}
	if err := f.Existing.UnmarshalText([]byte(p.Form.Get(field))); err != nil {
		return Copied{}, &storage.Error{Op: "read the form", Kind: storage.KindInvalid, Err: fmt.Errorf("%s: %w", field, err)}
	}

	f.Layout, err = p.layout(ctx, session, f)
	if errors.Is(err, errReview) && p.Review != nil {
		return Copied{}, cmp.Or(c.try(ctx, session, p, f), err)
	}
	if err != nil {
		return Copied{}, err
	}

	p.File.Layout = f.Layout
	if p.Review != nil {
		f = p.Review.imported(f)
	}

	copied, err := c.files.Import(ctx, session, f)
	switch e, asks := errors.AsType[*importtrial.ExistingError](err); {
	case asks && p.Review != nil:
		return Copied{}, cmp.Or(c.try(ctx, session, p, f), errReview)
	case asks: // a program has sent the file
		err = &storage.Error{Op: "import", Kind: storage.KindInvalid, Err: errors.New(e.Explain("the field existing="))}
	}
	return copied, err
}

// maxField limits a text field of the upload form, in bytes.
const maxField = 1000

// receive reads the form, writes the upload to f.Path, and returns its original name. It stores the
// format and the fields table and parts in f, and the other fields in form.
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
			case "column", "omit", "widen", "century": // they may be repeated
				if len(form[part.FormName()]) < sheet.MaxColumns {
					form.Add(part.FormName(), string(value))
				}
			default:
				if len(form) < 6*sheet.MaxColumns && len(part.FormName()) < maxField {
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
	p.Review = nil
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
	"2BP01": "sql.file-not-replaced", "42501": "sql.file-denied", "42P07": "sql.file-exists", "40001": "sql.file-conflict", "40003": "sql.file-unknown", "53100": "sql.file-full",
	"54000": "sql.file-much", "25P03": "sql.file-much", "57014": "sql.file-much", "57": "sql.file-unavailable", "23": "sql.file-constraint",
}

// explain fills in p for err and returns the HTTP status.
func (p *fileProblem) explain(err error) (status int) {
	if questions, areOpen := errors.AsType[sheet.Questions](err); areOpen {
		p.Text = "sql.file-questions"
		p.Detail = questions.Explain(sheet.Answer.Field)
		return http.StatusBadRequest
	}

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
