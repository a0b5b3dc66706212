package message

import (
	"archive/zip"
	"bytes"
	"io"
	"path"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"trivet/internal/base/htmltext"
)

// Documents extracts searchable text from the office documents of one message: Office Open XML
// (docx, xlsx, pptx) and OpenDocument (odt, ods, odp). The zero value is ready for use. All
// documents share the limit [MaxDocumentXML], so callers must visit parts in the order of
// [Part.Walk] to get the same text each time.
type Documents struct {
	inflated int64 // bytes
}

// Text returns the text of the document p, whose still encoded body is read from r. White space is
// collapsed, and paragraphs and cells start new lines. The text is empty if p is not a supported
// document, is encrypted or exceeds a limit, and it stops at any damage. Errors come only from r.
func (d *Documents) Text(p *Part, r io.Reader) (string, error) {
	if !p.IsDocument() || d.inflated >= MaxDocumentXML {
		return "", nil
	}
	decoded, err := DecodeBody(p, r)
	if err != nil {
		return "", nil // unknown transfer encoding
	}
	var raw bytes.Buffer
	raw.Grow(int(min(p.BodySize, MaxDocument)) + bytes.MinRead)
	if n, err := raw.ReadFrom(io.LimitReader(decoded, MaxDocument+1)); err != nil || n > MaxDocument {
		return "", err
	}
	return d.unzip(raw.Bytes()), nil
}

// IsDocument reports whether [Documents] supports p, judging by its media type or, for other
// application types, its file name.
func (p *Part) IsDocument() bool {
	switch {
	case p.Type != "application":
		return false
	case strings.HasPrefix(p.Subtype, "vnd.openxmlformats-officedocument."), strings.HasPrefix(p.Subtype, "vnd.oasis.opendocument."):
		return true
	}
	switch strings.ToLower(path.Ext(p.Filename())) {
	case ".docx", ".docm", ".xlsx", ".xlsm", ".pptx", ".pptm", ".odt", ".ods", ".odp":
		return true
	}
	return false
}

// documentTexts lists the files inside a document that hold its text. The main ones come first, in
// case a limit is reached.
var documentTexts = [...]string{
	"word/document.xml", "word/footnotes.xml", "word/endnotes.xml", "word/comments.xml", "word/header*.xml", "word/footer*.xml",
	"xl/sharedStrings.xml", "xl/worksheets/*.xml", "xl/comments*.xml",
	"ppt/slides/*.xml", "ppt/notesSlides/*.xml",
	"content.xml", "styles.xml", // OpenDocument; the latter has headers and footers
}

// zipEntrySignature begins each entry of a zip's directory.
var zipEntrySignature = []byte("PK\x01\x02")

// unzip extracts the text of a document. Package zip reads the whole directory into memory and
// checks the declared entry count only modulo 2^16, so the entries are counted first.
func (d *Documents) unzip(raw []byte) string {
	if bytes.Count(raw, zipEntrySignature) > MaxDocumentEntries {
		return ""
	}
	z, err := zip.NewReader(bytes.NewReader(raw), int64(len(raw)))
	if err != nil {
		return ""
	}
	w := documentWriter{Writer: htmltext.NewWriter(MaxDocumentText)}
	packed := uint64(len(raw)) // budget for all entries, which defeats overlapping entries
	for _, pattern := range documentTexts {
		for _, f := range z.File {
			if ok, _ := path.Match(pattern, f.Name); !ok {
				continue
			}
			if f.CompressedSize64 > packed {
				return w.String()
			}
			packed -= f.CompressedSize64
			d.entry(f, &w)
		}
	}
	return w.String()
}

// entry adds the text of one file of a document, as far as it can be read.
func (d *Documents) entry(f *zip.File, w *documentWriter) {
	const encrypted = 1
	if f.Flags&encrypted != 0 || d.inflated >= MaxDocumentXML {
		return
	}
	r, err := f.Open()
	if err != nil {
		return // unsupported compression method
	}
	defer r.Close()
	bounded := &io.LimitedReader{R: r, N: MaxDocumentXML - d.inflated}
	w.xml(bounded, !strings.Contains(f.Name, "/"))
	d.inflated = MaxDocumentXML - bounded.N
}

// documentWriter collects the text of XML. It uses the HTML tokenizer, which yields the same tokens
// for well-formed XML, has bounded memory even for a million attributes, and does not allocate per
// token.
type documentWriter struct {
	*htmltext.Writer
	open      bool // OpenDocument, with text in paragraphs; otherwise text is in t and v elements
	within    int  // number of open text elements
	reference bool // the cell's value is the number of a shared string
}

func (w *documentWriter) xml(r io.Reader, open bool) {
	z := html.NewTokenizer(r)
	z.SetMaxBuf(MaxHTMLToken)
	z.AllowCDATA(true)
	w.open, w.within = open, 0
	w.Newline()
	for !w.Full() {
		switch z.Next() {
		case html.ErrorToken:
			return
		case html.TextToken:
			if w.within > 0 {
				w.Text(z.Text())
			}
		case html.StartTagToken:
			w.start(z)
		case html.SelfClosingTagToken:
			name, _ := z.TagName()
			w.empty(localName(name))
		case html.EndTagToken:
			name, _ := z.TagName()
			w.end(localName(name))
		}
	}
}

// localName returns an element name without its namespace prefix. The tokenizer has made it lower
// case.
func localName(name []byte) string {
	return string(name[bytes.LastIndexByte(name, ':')+1:])
}

func (w *documentWriter) start(z *html.Tokenizer) {
	tag, more := z.TagName()
	name := localName(tag)
	if name == "c" && !w.open {
		w.reference = false
		for more {
			var key, value []byte
			key, value, more = z.TagAttr()
			w.reference = w.reference || string(key) == "t" && string(value) == "s"
		}
	}
	if w.holds(name) {
		w.within++
	}
	w.empty(name)
}

func (w *documentWriter) end(name string) {
	if w.holds(name) {
		w.within = max(w.within-1, 0)
	}
	w.empty(name)
}

// holds reports whether the characters of an element are text of the document.
func (w *documentWriter) holds(name string) bool {
	switch name {
	case "p", "h":
		return w.open
	case "t":
		return !w.open
	case "v":
		return !w.open && !w.reference
	}
	return false
}

// documentBreaks lists the elements that break lines. Runs inside a paragraph are not among them,
// since they may split words.
var documentBreaks = []string{"p", "h", "br", "cr", "line-break", "si", "c", "rph", "comment", "annotation", "note"}

// empty records the line break or space that an element implies.
func (w *documentWriter) empty(name string) {
	switch {
	case slices.Contains(documentBreaks, name):
		w.Newline()
	case name == "tab", name == "s" && w.open:
		w.Space()
	}
}
