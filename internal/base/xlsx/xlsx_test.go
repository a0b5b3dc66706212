package xlsx

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
)

// parts holds the XML within the parts of a workbook that has one sheet.
type parts struct{ rows, texts, styles, properties string }

func (p parts) pack(t *testing.T) *bytes.Reader {
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)

	for name, content := range map[string]string{
		"_rels/.rels": `<r><Relationship Type="x/officeDocument" Target="xl/book.xml"/></r>`,
		"xl/_rels/book.xml.rels": `<r><Relationship Id="1" Type="x/worksheet" Target="/xl/sheet.xml"/>
			<Relationship Type="x/styles" Target="styles.xml"/><Relationship Type="x/sharedStrings" Target="texts.xml"/></r>`,
		"xl/book.xml":   `<workbook>` + p.properties + `<sheets><sheet name="a" r:id="1"/></sheets></workbook>`,
		"xl/sheet.xml":  `<worksheet><sheetData>` + p.rows + `</sheetData></worksheet>`,
		"xl/texts.xml":  `<sst>` + p.texts + `</sst>`,
		"xl/styles.xml": `<styleSheet>` + p.styles + `</styleSheet>`,
	} {
		w, err := archive.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(w, content) // Close reports a failure
	}

	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return bytes.NewReader(packed.Bytes())
}

// read returns the cells of all rows.
func (p parts) read(t *testing.T) (all []Cell, _ error) {
	file := p.pack(t)
	book, err := Open(file, file.Size())
	if err != nil {
		return nil, err
	}

	rows, err := book.Rows(book.sheets[0])
	if err != nil {
		return nil, err
	}

	for {
		cells, _, err := rows.Next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, err
		}
		all = append(all, cells...)
	}
}

func row(cells string) string { return "<row>" + cells + "</row>" }

func formatted(number, code string) parts {
	return parts{rows: row("<c><v>" + number + "</v></c>"),
		styles: `<numFmts><numFmt numFmtId="200" formatCode='` + code + `'/></numFmts><cellXfs><xf numFmtId="200"/></cellXfs>`}
}

func TestCellsKeepTheirTypes(t *testing.T) {
	fromMac := formatted("1", "d/m/yy")
	fromMac.properties = `<workbookPr date1904="1"/>`

	for p, want := range map[parts]Value{
		formatted("0.10000000000000001", "0%"): {Number, "0.1"},
		formatted("46095", `[Red]0 "days"`):    {Number, "46095"},
		formatted("46095", "dd.mm.yyyy"):       {Time, "2026-03-14"},
		formatted("46095.75", "mmm"):           {Time, "2026-03-14 18:00:00"},
		formatted("1.5", "[h]:mm"):             {Text, "36:00:00"},
		formatted("1067", "00000"):             {Text, "01067"},
		fromMac:                                {Time, "1904-01-02"},

		{rows: row(`<c t="b"><v>1</v></c>`)}:     {Boolean, "true"},
		{rows: row(`<c><f>1+1</f><v>2</v></c>`)}: {Number, "2"},
		{rows: row(`<c t="s"><v>0</v></c>`),
			texts: `<si><r><t>a</t></r><r><t>_x000D_b</t></r><rPh><t>sound</t></rPh></si>`}: {Text, "a\rb"},
	} {
		if got, err := p.read(t); len(got) != 1 || got[0].Stored != want {
			t.Errorf("%v: got %v, %v; want %v", p, got, err, want)
		}
	}
}

func TestFormatsThatCarryMeaning(t *testing.T) {
	const phone = `[&lt;=9999999]###\-####;\(###\)\ ###\-####`

	for p, want := range map[parts]string{
		formatted("0.07", "0.0%"):                                       "7%",
		formatted("42", `"INV-"0`):                                      "INV-42",
		formatted("4930123456", `\+0`):                                  "+4930123456",
		formatted("5", `\+0;\-0`):                                       "5",
		formatted("5551234", phone):                                     "555-1234",
		formatted("2125551234", phone):                                  "(212) 555-1234",
		formatted("1234567", `#\ ###\ ##0`):                             "1234567",
		formatted("-1.234", `#,##0.0\ [$€-407];\(#,##0.0\ [$€-407]\)`):  "-1.234€",
		formatted("5000", `0,"k"`):                                      "5000",
		formatted("0", `0;-0;"nil"`):                                    "0",
		formatted("0", `"yes";;"no"`):                                   "no",
		formatted("-0.5", "[h]:mm"):                                     "-12:00:00",
		{rows: row(`<c t="inlineStr"><v>12</v><is><t>12</t></is></c>`)}: "12",
	} {
		if got, err := p.read(t); len(got) != 1 || got[0].Shown.Text+got[0].Unit != want {
			t.Errorf("%v: got %v, %v; want %v", p, got, err, want)
		}
	}
}

func TestBadWorkbooksAreRefused(t *testing.T) {
	const shared = `<c t="s"><v>0</v></c>`
	long := "<si><t>" + strings.Repeat("x", maxToken/2) + "</t></si>"

	for p, want := range map[parts]string{
		{rows: row(`<c><f>1+1</f></c>`)}:                 "has no result",
		{rows: row(`<c t="str"><f>1+1</f></c>`)}:         "has no result",
		{rows: `<row><c><v>1</v></c>`}:                   "damaged",
		{rows: row(shared)}:                              "no text number",
		{rows: row(`<c r="B1"><v>1</v></c><c r="A1"/>`)}: "out of order",

		{styles: strings.Repeat("<a>", 2*maxDepth)}:           "nested too deeply",
		{rows: strings.Repeat(" ", 2*maxToken)}:               "exceed",
		{rows: strings.Repeat(" ", 2*maxElement)}:             "unpacks to more than",
		{rows: row(strings.Repeat(shared, 100)), texts: long}: "exceed",
		{rows: strings.Repeat(row(shared), 100), texts: long}: "MiB of values",
	} {
		if _, err := p.read(t); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: got the error %v, want %q", p, err, want)
		}
	}
}

func FuzzWorkbook(f *testing.F) {
	f.Add(row(`<c r="B1" t="s"><v>0</v></c><c s="0"><v>61.5</v></c>`), "<si><t>_x0041_</t></si>", formatted("", "d h").styles)

	f.Fuzz(func(t *testing.T, rows, texts, styles string) {
		cells, _ := parts{rows: rows, texts: texts, styles: styles}.read(t) // most are refused
		for _, c := range cells {
			if c.Shown.Kind == Number && strings.Trim(c.Shown.Text, "0123456789.e+-") != "" {
				t.Errorf("got the number %q, want one in SQL's notation", c.Shown.Text)
			}
		}
	})
}
