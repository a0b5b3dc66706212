// Package xlsx reads the cells of an Excel workbook (ECMA-376) as a stream, with their types.
//
// Workbooks are written with excelize. Its reader does not suit imports: it streams cells without their
// types, takes malformed XML for the end of the sheet, and unpacks large sheets into temporary files that
// encryption at rest does not cover.
package xlsx

import (
	"archive/zip"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
)

// Signature begins every workbook, as it does any ZIP archive.
const Signature = "PK\x03\x04"

// Limits of a workbook, in bytes.
const (
	maxUnpacked  = 2 << 30
	maxExpansion = 100      // times the size of the file, above maxElement
	maxTexts     = 96 << 20 // the shared texts, which stay in memory
	maxElement   = 16 << 20 // of XML for one row, one text, or the styles
	maxToken     = 1 << 20
	maxDirectory = 1 << 20
)

// maxDepth limits the nesting of XML, for which the decoder keeps a stack.
const maxDepth = 100

// unpackedLimit returns how many bytes a file of some size may unpack to.
func unpackedLimit(size int64) int64 { return min(maxElement+maxExpansion*size, maxUnpacked) }

// Trivet is the Application of the workbooks that Trivet exports. A spreadsheet that saves one writes its own name.
const Trivet = "Trivet"

// Workbook is an open file.
type Workbook struct {
	Application string // that has saved it; may be empty

	sheets   []Sheet
	archive  *zip.Reader
	texts    []string
	formats  []format // by the index of a cell's style
	from1904 bool
	limit    int64 // of a sheet's values, in bytes
}

// Sheet is a worksheet.
type Sheet struct {
	Name   string
	hidden bool
	part   string
}

// Open reads all of a workbook except its sheets.
func Open(file io.ReaderAt, size int64) (*Workbook, error) {
	archive, err := openArchive(file, size)
	if err != nil {
		return nil, err
	}
	w := &Workbook{archive: archive, limit: unpackedLimit(size)}

	top, err := w.relationships("")
	main := top.target("officeDocument")
	if err != nil || !strings.HasSuffix(main, ".xml") {
		return nil, errNoWorkbook
	}

	var properties struct{ Application string }
	if w.decode(top.target("extended-properties"), &properties) == nil { // they are optional
		w.Application = properties.Application
	}

	parts, err := w.relationships(main)
	if err != nil {
		return nil, err
	}
	if err := w.readSheets(main, parts); err != nil {
		return nil, err
	}
	if err := w.readFormats(parts.target("styles")); err != nil {
		return nil, err
	}
	return w, w.readTexts(parts.target("sharedStrings"))
}

// IsPackage reports whether a ZIP archive is one document, such as a workbook, and not a collection of files.
func IsPackage(archive *zip.Reader) bool {
	return slices.ContainsFunc(archive.File, func(f *zip.File) bool { return f.Name == "_rels/.rels" })
}

var errNoWorkbook = errors.New("this is not a text file or an Excel workbook: save the spreadsheet as .xlsx or as 'CSV UTF-8'")

// damaged does not wrap err, which may be io.EOF.
func damaged(err error) error { return fmt.Errorf("the workbook is damaged (%v); save it again", err) }

// openArchive reads the directory, and checks the sizes in it. archive/zip holds each part to its size.
func openArchive(file io.ReaderAt, size int64) (*zip.Reader, error) {
	directory := &directoryReader{ReaderAt: file}
	archive, err := zip.NewReader(directory, size)
	if err != nil {
		return nil, errNoWorkbook
	}
	directory.done = true

	limit := uint64(unpackedLimit(size))
	left := limit
	for _, f := range archive.File {
		if f.UncompressedSize64 > left {
			return nil, fmt.Errorf("the workbook unpacks to more than %d MiB; split it, or save it as CSV", limit>>20)
		}
		left -= f.UncompressedSize64
	}
	return archive, nil
}

// directoryReader reads at most maxDirectory until it is done, because each entry takes memory.
type directoryReader struct {
	io.ReaderAt
	read int
	done bool
}

func (d *directoryReader) ReadAt(into []byte, at int64) (int, error) {
	d.read += len(into)
	if d.read > maxDirectory && !d.done {
		return 0, zip.ErrFormat
	}
	return d.ReaderAt.ReadAt(into, at)
}

// decode reads a small part into v.
func (w *Workbook) decode(name string, v any) error {
	p, err := w.openPart(name)
	if err != nil {
		return err
	}
	return xml.NewTokenDecoder(p).Decode(v)
}

// relationships are the links from one part to others.
type relationships []struct {
	ID     string `xml:"Id,attr"`
	Type   string `xml:",attr"`
	Target string `xml:",attr"`
}

// relationships returns the links of a part, or of the package if name is empty, with whole paths.
func (w *Workbook) relationships(name string) (relationships, error) {
	folder, file := path.Split(name)
	var list struct{ Relationship relationships }
	err := w.decode(folder+"_rels/"+file+".rels", &list)

	for i, r := range list.Relationship {
		target, absolute := strings.CutPrefix(r.Target, "/")
		if !absolute {
			target = path.Join(folder, target)
		}
		list.Relationship[i].Target = target
	}
	return list.Relationship, err
}

// target returns the first part of a type, or "".
func (rs relationships) target(kind string) string {
	for _, r := range rs {
		if path.Base(r.Type) == kind {
			return r.Target
		}
	}
	return ""
}

func (w *Workbook) readSheets(main string, parts relationships) error {
	var book struct {
		Properties struct {
			From1904 bool `xml:"date1904,attr"`
		} `xml:"workbookPr"`
		Sheets []struct {
			Name  string `xml:"name,attr"`
			State string `xml:"state,attr"`
			ID    string `xml:"id,attr"`
		} `xml:"sheets>sheet"`
	}
	if err := w.decode(main, &book); err != nil {
		return err
	}
	w.from1904 = book.Properties.From1904

	worksheets := map[string]string{} // without charts
	for _, r := range parts {
		if path.Base(r.Type) == "worksheet" {
			worksheets[r.ID] = r.Target
		}
	}

	taken := map[string]bool{"": true}
	for _, s := range book.Sheets {
		if part := worksheets[s.ID]; !taken[part] {
			taken[part] = true
			w.sheets = append(w.sheets, Sheet{s.Name, s.State != "" && s.State != "visible", part})
		}
	}

	if w.sheets == nil {
		return errNoWorkbook
	}
	return nil
}

// readTexts reads the texts to which cells refer by number. name may be empty.
func (w *Workbook) readTexts(name string) error {
	if name == "" {
		return nil
	}
	p, err := w.openPart(name)
	if err != nil {
		return err
	}

	const overhead = 24
	for size := 0; size <= maxTexts; {
		_, found, err := p.find("si", "sst")
		if err != nil {
			return err
		}
		if !found {
			return p.finish()
		}

		p.renew()
		item, err := p.content("si")
		if err != nil {
			return err
		}
		w.texts = append(w.texts, item.text)
		size += len(item.text) + overhead
	}
	return fmt.Errorf("the workbook has more than %d MiB of different texts; split it, or save it as CSV", maxTexts>>20)
}

func attribute(element xml.StartElement, name string) string {
	for _, a := range element.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}
