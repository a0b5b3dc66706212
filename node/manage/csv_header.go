package manage

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"trivet/format/sheet"
	"trivet/internal/base/match"
)

// columnNames lists the headings of each column, in the form that [plainHeading] gives. If a file
// has several, the earliest is read: beside "Email", "Address" is a postal one.
var columnNames = map[string]string{
	"address": "primaryemail primarysmtpaddress workemail email emailaddress mail mailaddress emailadresse " +
		"mailadresse adresseemail adressemail courriel correo correoelectronico البريدالالكتروني " +
		"userprincipalname address adresse username login",
	"name":           "fullname displayname anzeigename vollstandigername nomcomplet nombrecompleto name nom nombre الاسم",
	"first_name":     "firstname givenname forename vorname prenom",
	"last_name":      "lastname surname familyname nachname familienname nomdefamille apellidos apellido",
	"password":       "password initialpassword passwort kennwort motdepasse contrasena",
	"password_hash":  "passwordhashfunction",
	"disabled":       "disabled suspended deaktiviert gesperrt desactive desactivado",
	"quota":          "quota quotabytes kontingent cuota",
	"quota_messages": "quotamessages",
}

const (
	ignoredColumn = "-"
	maxHeaderLine = 20
)

// header describes the columns of a file of accounts.
type header struct {
	line    int
	fields  []string // keys of columns; empty where the heading is
	ignored []string // headings
}

// readAlso makes an import read the first ignored column with one of some plain headings.
func (h *header) readAlso(field string, headings ...string) {
	n := 0
	for i := range h.fields {
		if h.fields[i] != ignoredColumn {
			continue
		}
		if slices.Contains(headings, plainHeading(h.ignored[n])) {
			h.fields[i], h.ignored = field, slices.Delete(h.ignored, n, n+1)
			return
		}
		n++
	}
}

// findHeader finds the first line that names a column of addresses, and returns a reader of the rest.
func findHeader(file []byte) (*sheet.Reader, header, error) {
	for from := 1; from <= maxHeaderLine; from++ {
		r, err := sheet.NewReader(bytes.NewReader(file), sheet.Dialect{HeaderLine: from})
		if err != nil && from == 1 {
			return nil, header{}, err
		}
		if err != nil {
			break
		}
		record, line, err := r.Next()
		if err != nil || strings.Contains(strings.Join(record, ""), "@") {
			continue // a title, or data, whose cells must not be reported as headings
		}
		if h, err := readHeader(record, line); err != nil || slices.Contains(h.fields, "address") {
			return r, h, cmp.Or(err, h.checkSpelling())
		}
	}
	return nil, header{}, errors.New("no line names the columns; begin the file with one such as: email,name")
}

func readHeader(record []string, line int) (header, error) {
	h := header{line: line, fields: make([]string, len(record))}
	headings := make([]string, len(record))
	for i, heading := range record {
		headings[i] = plainHeading(heading)
	}
	for field, names := range columnNames {
		for name := range strings.FieldsSeq(names) {
			if i := slices.Index(headings, name); i >= 0 {
				h.fields[i] = field
				break
			}
		}
	}
	for i, heading := range record {
		heading = strings.TrimSpace(heading)
		switch {
		case h.fields[i] != "" && slices.Contains(headings[i+1:], headings[i]):
			return h, fmt.Errorf("line %d: two columns are called %s; remove one", line, heading)
		case h.fields[i] == "" && heading != "":
			h.fields[i] = ignoredColumn
			h.ignored = append(h.ignored, heading)
		}
	}
	return h, nil
}

// checkSpelling refuses an ignored heading that is close to one of a column which the file lacks.
func (h header) checkSpelling() error {
	for _, heading := range h.ignored {
		meant := resembledColumns(plainHeading(heading))
		isRead := func(field string) bool { return slices.Contains(h.fields, field) }
		if meant != nil && !slices.ContainsFunc(meant, isRead) {
			return fmt.Errorf("line %d: the column %.40q seems misspelt; call it %s, or remove it", h.line, heading, meant[0])
		}
	}
	return nil
}

// otherWords are close to a known heading, but are headings of their own.
var otherWords = strings.Fields("passport passeport pronom pronoms game quote kontinent aktiviert unsuspended")

// resembledColumns returns the columns of which a plain heading may be a misspelling.
func resembledColumns(heading string) (fields []string) {
	if slices.Contains(otherWords, heading) {
		return nil
	}

	for _, field := range slices.Sorted(maps.Keys(columnNames)) {
		if slices.ContainsFunc(strings.Fields(columnNames[field]), func(name string) bool { return isClose(heading, name) }) {
			fields = append(fields, field)
		}
	}
	return fields
}

// isClose reports whether a heading is a name with two neighbours swapped, or with one wrong letter in
// four, but at most two.
func isClose(heading, name string) bool {
	letters := []rune(name)
	for i := 1; i < len(letters); i++ {
		swapped := slices.Clone(letters)
		slices.Reverse(swapped[i-1 : i+1])
		if len(letters) > 3 && string(swapped) == heading {
			return true
		}
	}

	allowed := min(len(letters)/4, 2)
	if strings.HasSuffix(name, "name") { // "hostname" is no "lastname", and "fulltime" no "fullname"
		allowed = min(allowed, 1)
	}
	return len(heading) <= 2*len(name) && levenshtein.ComputeDistance(heading, name) <= allowed
}

// headingNoise keeps units: "Quota (MB)" must not be read as bytes.
var headingNoise = regexp.MustCompile(`\[(required|upload only)\]|[^\pL\pN]`)

// plainHeading removes case, accents, spaces and punctuation.
func plainHeading(text string) string { return headingNoise.ReplaceAllString(match.Fold(text), "") }
