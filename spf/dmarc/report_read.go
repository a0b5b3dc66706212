package dmarc

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"

	"golang.org/x/net/html/charset"

	"trivet/internal/base/printable"
)

// Limits of a received report.
const (
	MaxReportBytes = 10 << 20 // as received, compressed or not
	maxReportXML   = 16 << 20 // unpacked
	MaxReportRows  = 10_000   // further rows are skipped
	maxReportText  = 253      // bytes kept of each text
	maxReportLists = 10       // results and reasons kept per row
)

var (
	errReportLarge = errors.New("DMARC report: too large")
	errReportNone  = errors.New("DMARC report: neither XML, gzip nor zip")
)

// ReadReport parses an XML report, plain or compressed with gzip or zip. The result is bounded in
// size, and its texts are printable ASCII.
func ReadReport(r io.Reader) (*Report, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxReportBytes+1))
	if err != nil {
		return nil, fmt.Errorf("DMARC report: %w", err)
	}
	if len(data) > MaxReportBytes {
		return nil, errReportLarge
	}
	switch {
	case bytes.HasPrefix(data, []byte("\x1f\x8b")):
		unpacked, err := gzip.NewReader(bytes.NewReader(data))
		if err != nil {
			return nil, fmt.Errorf("DMARC report: %w", err)
		}
		return decode(unpacked)
	case bytes.HasPrefix(data, []byte("PK\x03\x04")):
		return readZip(data)
	case bytes.IndexByte(data[:min(len(data), 100)], '<') >= 0:
		return decode(bytes.NewReader(data))
	}
	return nil, errReportNone
}

// readZip parses the first XML file in a zip archive.
func readZip(data []byte) (*Report, error) {
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return nil, fmt.Errorf("DMARC report: %w", err)
	}
	for _, f := range archive.File {
		if !strings.HasSuffix(strings.ToLower(f.Name), ".xml") {
			continue
		}
		unpacked, err := f.Open()
		if err != nil {
			return nil, fmt.Errorf("DMARC report: %w", err)
		}
		defer unpacked.Close()
		return decode(unpacked)
	}
	return nil, errReportNone
}

// limited is like [io.LimitedReader], but returns an error instead of EOF at the limit.
type limited struct {
	r    io.Reader
	left int64
}

func (l *limited) Read(p []byte) (int, error) {
	if l.left <= 0 {
		return 0, errReportLarge
	}
	n, err := l.r.Read(p[:min(int64(len(p)), l.left)])
	l.left -= int64(n)
	return n, err
}

// decode reads XML element by element, so that no more than [MaxReportRows] are held.
func decode(r io.Reader) (*Report, error) {
	decoder := xml.NewDecoder(&limited{r, maxReportXML})
	decoder.CharsetReader = charset.NewReaderLabel
	report, depth := &Report{}, 0
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("DMARC report: %w", err)
		}
		switch token := token.(type) {
		case xml.StartElement:
			if depth++; depth == 1 {
				if token.Name.Local != "feedback" {
					return nil, errors.New("DMARC report: the root element is not feedback")
				}
				continue
			}
			if err := report.element(decoder, token); err != nil {
				return nil, fmt.Errorf("DMARC report: %w", err)
			}
			depth--
		case xml.EndElement:
			depth--
		}
	}
	return report, report.check()
}

// element decodes one child element of the report's root.
func (r *Report) element(decoder *xml.Decoder, start xml.StartElement) error {
	switch start.Name.Local {
	case "report_metadata":
		return decoder.DecodeElement(&r.Metadata, &start)
	case "policy_published":
		return decoder.DecodeElement(&r.Published, &start)
	case "record":
		if len(r.Records) == MaxReportRows {
			return decoder.Skip()
		}
		var row Row
		err := decoder.DecodeElement(&row, &start)
		row.clean()
		r.Records = append(r.Records, row)
		return err
	}
	return decoder.Skip()
}

// check sanitises the report's metadata, and checks that the required fields are present.
func (r *Report) check() error {
	for _, text := range []*string{&r.Metadata.Organization, &r.Metadata.Email, &r.Metadata.ID, &r.Published.Domain, &r.Published.DKIM, &r.Published.SPF,
		(*string)(&r.Published.Policy), (*string)(&r.Published.Subdomains)} {
		clean(text)
	}
	r.Published.Domain = strings.ToLower(strings.TrimSuffix(r.Published.Domain, "."))
	switch {
	case r.Published.Domain == "" || r.Metadata.Organization == "" || r.Metadata.ID == "":
		return errors.New("DMARC report: domain, org_name or report_id is missing")
	case r.Metadata.Begin <= 0 || r.Metadata.End < r.Metadata.Begin || r.Metadata.End > maxReportTime:
		return errors.New("DMARC report: date_range is missing or invalid")
	}
	return nil
}

// maxReportTime is the start of the year 2200. Later times are rejected.
const maxReportTime = 7258118400

// clean sanitises and truncates a row. It clears an invalid source address and a negative count.
func (r *Row) clean() {
	if ip, err := netip.ParseAddr(strings.TrimSpace(r.Source)); err == nil {
		r.Source = ip.WithZone("").String()
	} else {
		r.Source = ""
	}
	r.Count = max(0, r.Count)
	for _, text := range []*string{(*string)(&r.Disposition), &r.DKIM, &r.SPF, &r.HeaderFrom, &r.Sender} {
		clean(text)
	}
	r.Overrides = r.Overrides[:min(len(r.Overrides), maxReportLists)]
	for i := range r.Overrides {
		clean(&r.Overrides[i].Type)
		clean(&r.Overrides[i].Comment)
	}
	for _, list := range []*[]Checked{&r.Signatures, &r.Hosts} {
		*list = (*list)[:min(len(*list), maxReportLists)]
		for i := range *list {
			c := &(*list)[i]
			for _, text := range []*string{&c.Domain, &c.Selector, &c.Scope, &c.Result} {
				clean(text)
			}
		}
	}
}

func clean(text *string) {
	s := strings.TrimSpace(*text)
	*text = printable.ASCII(s[:min(len(s), maxReportText)])
}
