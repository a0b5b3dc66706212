package web

import (
	"bytes"
	"encoding/base64"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/text/language"

	"trivet/format/textfile"
	"trivet/internal/base/textutil"
	"trivet/storage"
)

type offeredCharset struct{ name, languages string }

// charsets lists what a page offers for a file that is not UTF-8, each with the languages in which Windows saves so.
// The first is proposed for all other languages.
var charsets = []offeredCharset{
	{"windows-1252", ""},
	{"windows-1250", "pl cs sk hu sl hr bs ro sq sr-Latn"},
	{"windows-1251", "ru uk be bg mk sr kk ky mn"},
	{"windows-1253", "el"},
	{"windows-1254", "tr az"},
	{"windows-1255", "he"},
	{"windows-1256", "ar fa ur"},
	{"windows-1257", "et lv lt"},
	{"windows-1258", "vi"},
	{"windows-874", "th"},
	{"shift_jis", "ja"},
	{"gbk", "zh"},
	{"big5", "zh-Hant"},
	{"euc-kr", "ko"},
	{"iso-8859-2", ""},
	{"iso-8859-15", ""},
	{"koi8-r", ""},
	{"macintosh", ""},
	{"ibm850", ""},
}

// proposedCharset returns the charset of the browser's first language, or else that of the pages' language.
func proposedCharset(r *http.Request) string {
	tags, _, _ := language.ParseAcceptLanguage(r.Header.Get("Accept-Language")) // an invalid field has none
	var names []string
	if len(tags) > 0 {
		base, _ := tags[0].Base()
		script, _ := tags[0].Script()
		names = []string{base.String() + "-" + script.String(), base.String()}
	}

	for _, name := range append(names, languageOfRequest(r)) {
		for _, c := range charsets {
			if slices.Contains(strings.Fields(c.languages), name) {
				return c.name
			}
		}
	}
	return charsets[0].name
}

// CharsetChoice is the data of the template "charsets". It shows what each charset makes of a file, so that the
// user sees the result before the import.
type CharsetChoice struct {
	Line     int // the first that is not UTF-8
	Proposed CharsetSample
	Others   []CharsetSample
	Refused  string // the charset that was chosen, and does not fit
	Form     string // the ID of the form, if the choice stands outside of it
}

// CharsetSample is some text of a file, read in one charset.
type CharsetSample struct{ Charset, Text string }

// CharsetRefusal words an error of [textfile] that no choice of a charset settles, and returns any other as it is.
func CharsetRefusal(err error) error {
	switch ambiguous, ok := errors.AsType[*textfile.Error](err); {
	case ok && ambiguous.UTF8Line > 0:
		return Refusal(storage.KindInvalid, "charset.mixed", ambiguous.UTF8Line, ambiguous.Lines[0].Number)
	case ok && ambiguous.Final:
		return Refusal(storage.KindInvalid, "charset.save", ambiguous.Lines[0].Number)
	}
	return err
}

// ChooseCharset returns the choice that settles an error of [textfile], or nil. It proposes the charset that was
// chosen before, if any.
func ChooseCharset(r *http.Request, err error, chosen string) *CharsetChoice {
	ambiguous, ok := errors.AsType[*textfile.Error](err)
	if !ok || ambiguous.Final {
		return nil
	}

	choice := &CharsetChoice{Line: ambiguous.Lines[0].Number, Refused: ambiguous.Charset}
	sample, proposed := sampleOf(ambiguous.Lines), proposedCharset(r)
	if slices.ContainsFunc(charsets, func(c offeredCharset) bool { return c.name == chosen }) {
		proposed = chosen
	}
	for _, c := range charsets {
		text, _ := textfile.Declared(c.name, sample) // what does not fit is shown as U+FFFD
		if c.name == proposed {
			choice.Proposed = CharsetSample{c.name, text}
		} else {
			choice.Others = append(choice.Others, CharsetSample{c.name, text})
		}
	}
	return choice
}

// sampleOf returns the first fields that differ between charsets. So it leaves out most of a line, with its passwords.
func sampleOf(lines []textfile.Line) []byte {
	const most = 4

	var fields [][]byte
	for _, line := range lines {
		for field := range bytes.FieldsFuncSeq(line.Text, func(r rune) bool { return strings.ContainsRune(",;:\t\"'", r) }) {
			isNew := !slices.ContainsFunc(fields, func(f []byte) bool { return bytes.Equal(f, field) })
			if len(fields) < most && isNew && !textutil.IsASCII(string(field)) {
				fields = append(fields, field)
			}
		}
	}
	return bytes.Join(fields, []byte(", "))
}

// maxKept is the size in bytes up to which the question for its charset carries a file. A larger one is chosen again.
const maxKept = 4 << 20

// Upload is a form whose last field is a file that a person has saved.
type Upload struct {
	Fields url.Values
	File   io.Reader // [http.NoBody] if there is none

	kept keptFile
}

// keptFile holds the beginning of a file, up to a byte more than maxKept.
type keptFile []byte

func (k *keptFile) Write(p []byte) (int, error) {
	*k = append(*k, p[:min(len(p), maxKept+1-len(*k))]...)
	return len(p), nil
}

// NewUpload returns the upload of a form that has been parsed.
func NewUpload(fields url.Values, file io.Reader) *Upload {
	u := &Upload{Fields: fields}
	u.File = io.TeeReader(file, &u.kept)
	return u
}

// ReadUpload reads a form up to its file, which may be too large for memory.
func ReadUpload(r *http.Request) (*Upload, error) {
	const maxFields, maxField = 10, 64 << 10

	parts, err := r.MultipartReader()
	if err != nil {
		r.Body = http.MaxBytesReader(nil, r.Body, DefaultBody)
		err = r.ParseForm()
		return &Upload{Fields: r.PostForm, File: http.NoBody}, err
	}

	fields := url.Values{}
	for range maxFields {
		part, err := parts.NextPart()
		switch {
		case errors.Is(err, io.EOF):
			return &Upload{Fields: fields, File: http.NoBody}, nil
		case err != nil:
			return nil, err
		case part.FormName() == "file":
			return NewUpload(fields, part), nil
		case part.FormName() == "kept":
			return NewUpload(fields, base64.NewDecoder(base64.StdEncoding, part)), nil
		}

		value, err := io.ReadAll(io.LimitReader(part, maxField))
		if err != nil {
			return nil, err
		}
		fields.Set(part.FormName(), string(value))
	}
	return &Upload{Fields: fields, File: http.NoBody}, nil
}

// Charset returns the answer to [Upload.AskCharset], or "".
func (u *Upload) Charset() string { return u.Fields.Get("charset") }

// AskCharset returns a [Question] if the import has failed because the file is not UTF-8, and otherwise the error.
// Cancel leads to the path back.
func (u *Upload) AskCharset(r *http.Request, back string, err error) error {
	choice := ChooseCharset(r, err, u.Charset())
	if choice == nil {
		return CharsetRefusal(err)
	}
	if _, err := io.Copy(io.Discard, u.File); err != nil {
		return err
	}

	q := &Question{Text: "the file is not UTF-8", Button: "charset.go-on", Back: back, form: maps.Clone(u.Fields), charsets: choice}
	q.form.Del("charset")
	q.form.Del("kept")
	if len(u.kept) <= maxKept {
		q.kept = base64.StdEncoding.EncodeToString(u.kept)
	}
	return q
}
