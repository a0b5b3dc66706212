package manage

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"trivet/format/textfile"
	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/xlsx"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/journal"
)

// ImportRequest is the request of `account import`: a CSV file of accounts.
type ImportRequest struct {
	CSV     []byte `json:"csv" cli:"file" help:"address, name, password, disabled, quota, …"`
	Charset string `json:"charset" help:"for a file that is not UTF-8: such as windows-1252"`
	BulkOptions
	SkipInvalid bool `json:"skip_invalid" help:"import the valid rows even if others are invalid"`
}

// strictImport adds what tokens of the API cannot ask for.
type strictImport struct {
	ImportRequest
	Strict bool `json:"strict"` // take the cells of a workbook as they are shown
	Invite bool `json:"invite"`

	Hashes   bool `json:"hashes"`
	UserList bool `json:"user_list"`
}

func (d *Directory) importAccounts(ctx context.Context, in strictImport) (Provisioned, error) {
	all, h, err := in.rows()
	if err != nil {
		return Provisioned{}, control.Invalid(opProvision, "%v", err)
	}
	if err := in.compareWithSheet(all, h); err != nil {
		return Provisioned{}, control.Invalid(opProvision, "%v", err)
	}
	if in.Hashes {
		completeNames(all, string(d.Effective().LoginDomain))
	}
	for i := range all {
		all[i].invite = in.Invite
	}
	in.NoPassword = in.NoPassword || in.Invite

	done, err := d.provision(ctx, all, in.BulkOptions, in.SkipInvalid)
	done.HeaderLine, done.Ignored = h.line, slices.Clone(h.ignored)
	done.Warnings = slices.Concat(warningsOf(all), done.Warnings)
	if h.readAlso("", hashHeadings...) >= 0 && !in.Hashes {
		done.Warnings = append(done.Warnings, "the column of hashes was not read, so nobody keeps a password; --hashes reads it")
	}
	if err == nil && !done.DryRun {
		audit := journal.New(d.Replica)
		for i, c := range done.Changes {
			audit.NoteChange(journal.Actor(ctx), SetAccount.Name, c.Address, nil)
			if c.invite != nil {
				done.Changes[i].Invitation = d.Invitations.InviteNew(ctx, *c.invite)
			}
		}
	}
	return done, err
}

// leastQuota is the size in bytes below which a quota was probably meant in a larger unit.
const leastQuota = 1_000_000

// passwordHash matches the beginning of a hash in the forms of crypt(3), Dovecot and LDAP.
var passwordHash = lazyregexp.New(`(?i)^(\{[\w.-]*(crypt|sha|md5|argon2|pbkdf2)[\w.-]*\}|\$([156y]|2[abxy]|apr1|argon2\w*|(bcrypt|pbkdf2)[\w-]*)\$)`)

// warningsOf points out the rows that are applied, though the file's author may have meant otherwise.
func warningsOf(all []Wanted) (warnings []string) {
	for _, w := range all {
		if w.problem != nil || len(warnings) >= maxProblems {
			continue
		}

		for _, text := range w.warnings {
			warnings = append(warnings, fmt.Sprintf("line %d: %s", w.line, text))
		}
		if w.hidden {
			warnings = append(warnings, fmt.Sprintf("line %d: the sheet hides this row, but it counts; delete it to leave it out", w.line))
		}
		if w.differing != nil {
			warnings = append(warnings, fmt.Sprintf("line %d: %s: the sheet shows something else than the stored value, which counts; "+
				"unmerge the cell or enter it as text", w.line, strings.Join(w.differing, ", ")))
		}
		if passwordHash.MatchString(w.Password) {
			warnings = append(warnings, fmt.Sprintf("line %d: the password looks like a hash; under this heading, this text "+
				"itself is the password; set another with 'trivet account password'; for hashes, call the column password_hash, and add --hashes", w.line))
		}
		if w.hasTinyQuota() {
			warnings = append(warnings, fmt.Sprintf("line %d: hardly any mail fits a quota of %d bytes; write a unit, as in %[2]dMB or 2GB", w.line, *w.QuotaBytes))
		}
	}
	return warnings
}

// noAndYes holds pairs of words for false and true.
var noAndYes = strings.Fields("no yes  false true  0 1  n y  nein ja  falsch wahr  non oui  faux vrai  no sí  falso verdadero")

// columns maps each column name to the function that parses a non-empty cell.
var columns = map[string]func(w *Wanted, cell string) error{
	"address":     func(w *Wanted, cell string) error { w.Address = cell; return nil },
	"name":        func(w *Wanted, cell string) error { w.Name = &cell; return nil },
	"first_name":  func(w *Wanted, cell string) error { w.firstName = cell; return nil },
	"last_name":   func(w *Wanted, cell string) error { w.lastName = cell; return nil },
	"invite_to":   func(w *Wanted, cell string) error { w.inviteTo = cell; return nil },
	ignoredColumn: func(*Wanted, string) error { return nil },
	"password": func(w *Wanted, cell string) error {
		if isMask(cell) {
			return errMask
		}
		w.Password = cell
		return nil
	},
	"hash":   (*Wanted).readHash,
	"active": (*Wanted).readActive,
	"password_hash": func(*Wanted, string) error {
		return errors.New("hashes cannot be imported in this form; remove the columns of the password")
	},
	"blocked": (*Wanted).readBlocked,
	"status":  (*Wanted).readStatus,
	"further": (*Wanted).readFurther,
	"disabled": func(w *Wanted, cell string) error {
		i := slices.Index(noAndYes, strings.ToLower(cell))
		w.Disabled = new(i%2 == 1)
		if i < 0 {
			return errors.New("write yes or no")
		}
		return nil
	},
	"quota": func(w *Wanted, cell string) error {
		if w.QuotaBytes = new(int64); (*config.Size)(w.QuotaBytes).Set(cell) != nil {
			return errors.New("write a size such as 2GiB")
		}
		return nil
	},
	"quota_messages": func(w *Wanted, cell string) error {
		n, err := strconv.ParseInt(cell, 10, 64)
		w.QuotaMessages = &n
		if err != nil {
			return errors.New("write a whole number")
		}
		return nil
	},
}

func isMask(cell string) bool { return strings.Trim(cell, "*•● ") == "" }

// Accounts returns the rows that can be parsed; an import changes no other accounts. Unless
// SkipInvalid is set, it also returns an error for the first invalid row.
func (in ImportRequest) Accounts() (readable []Wanted, err error) {
	all, _, err := strictImport{ImportRequest: in}.rows()
	for _, w := range all {
		if w.problem == nil {
			readable = append(readable, w)
		} else if err == nil && !in.SkipInvalid {
			err = fmt.Errorf("line %d: %w", w.line, w.problem)
		}
	}
	return readable, err
}

// rows parses the CSV file. Errors never quote a cell, because a misplaced one may be a password.
func (in strictImport) rows() (all []Wanted, h header, err error) {
	if in.CSV, err = in.text(); err != nil {
		return nil, h, err
	}
	r, h, err := findHeader(in.CSV)
	if err != nil {
		return in.passwdRows(err)
	}
	if err := in.chooseColumns(&h); err != nil {
		return nil, h, err
	}

	for {
		record, line, err := r.Next()
		switch wrong, isWrong := errors.AsType[*csv.ParseError](err); {
		case errors.Is(err, io.EOF):
			return all, h, nil
		case isWrong: // an unclosed quote spans several lines
			for line := wrong.StartLine; line <= wrong.Line; line++ {
				all = append(all, Wanted{line: line, problem: wrong})
			}
		case err != nil:
			return nil, h, err
		case strings.TrimSpace(strings.Join(record, "")) != "":
			w := Wanted{line: line, hidden: r.Hidden()}
			w.problem = in.readRow(&w, h, record)
			all = append(all, w)
		}
	}
}

// text returns the file in UTF-8, unless it is a workbook. Its error quotes no line, which may have a password.
func (in ImportRequest) text() ([]byte, error) {
	if bytes.HasPrefix(in.CSV, []byte(xlsx.Signature)) {
		return in.CSV, nil
	}

	text, err := textfile.Convert(in.CSV, in.Charset)
	if errors.Is(err, textfile.ErrBinary) {
		return in.CSV, nil // the reader of tables says what to do
	}
	return text, textfile.Conceal(err)
}

// passwdRows reads a file that is no table. noTable is the reason.
func (in strictImport) passwdRows(noTable error) ([]Wanted, header, error) {
	switch all, err := readPasswd(in.CSV); {
	case errors.Is(err, errShadow):
		return nil, header{}, err
	case err != nil || all == nil:
		return nil, header{}, noTable
	case !in.Hashes:
		return nil, header{}, fmt.Errorf("%w; for a passwd file of Dovecot, add --hashes", noTable)
	default:
		return all, header{}, nil
	}
}

// chooseColumns adds the columns that are read on request. Those of a user list are otherwise read for warnings, but
// still count as ignored.
func (in strictImport) chooseColumns(h *header) error {
	if in.Invite {
		h.readAlso("invite_to", "inviteto")
	}
	if in.Hashes && h.readAlso("hash", hashHeadings...) < 0 {
		return errors.New("no column is called password_hash; give that heading to the column of hashes")
	}
	if in.Hashes {
		h.readAlso("active", "active")
	}

	list := h
	if !in.UserList {
		list = &header{fields: slices.Clone(h.fields), ignored: slices.Clone(h.ignored)}
	}

	h.listColumns = map[string]int{}
	for field, headings := range userListHeadings {
		if i := list.readAlso(field, headings...); i >= 0 && !in.UserList {
			h.listColumns[field] = i
		}
	}
	return nil
}

func (in strictImport) readRow(w *Wanted, h header, record []string) error {
	if i := slices.Index(h.fields, "password"); in.UserList && i >= 0 && i < len(record) && isMask(record[i]) {
		record[i] = ""
	}
	if err := w.read(h.fields, record); err != nil {
		return err
	}

	for field, i := range h.listColumns {
		if i < len(record) {
			_ = columns[field](w, strings.TrimSpace(record[i])) // a column that was not asked for refuses no row
		}
	}
	w.takeUserList(in.UserList)
	return nil
}

func (w *Wanted) warn(format string, args ...any) {
	w.warnings = append(w.warnings, fmt.Sprintf(format, args...))
}

func (w *Wanted) read(header, record []string) error {
	for i, cell := range record {
		switch {
		case strings.TrimSpace(cell) == "":
			continue
		case i >= len(header) || header[i] == "":
			return fmt.Errorf("column %d: it has no name", i+1)
		case header[i] != "password":
			cell = strings.TrimSpace(cell)
		}
		if err := columns[header[i]](w, cell); err != nil {
			return fmt.Errorf("%s: %w", header[i], err)
		}
	}
	w.joinNames(header)
	return nil
}

// joinNames makes the display name from its parts. Beside just one part, "name" is the other one,
// unless it contains that part.
func (w *Wanted) joinNames(header []string) {
	first, last := w.firstName, w.lastName
	switch {
	case w.Name == nil:
	case slices.Contains(header, "first_name") == slices.Contains(header, "last_name"), containsWords(*w.Name, first+last):
		return
	case first == "":
		first = *w.Name
	default:
		last = *w.Name
	}
	if name := strings.TrimSpace(first + " " + last); name != "" {
		w.Name = &name
		w.partialName = first == "" || last == ""
	}
}

// containsWords reports whether part consists of whole words of name.
func containsWords(name, part string) bool {
	if strings.ContainsFunc(part, isUnspaced) {
		return strings.Contains(name, part)
	}
	spaced := func(s string) string { return " " + strings.ReplaceAll(s, ",", " ") + " " }
	return part != "" && strings.Contains(spaced(name), spaced(part))
}

// isUnspaced reports whether r belongs to a script whose names are written without spaces.
func isUnspaced(r rune) bool {
	return unicode.In(r, unicode.Han, unicode.Hangul, unicode.Hiragana, unicode.Katakana)
}

// nameAfter returns the wanted name of an account that is now called current, or nil to keep that.
// A first or last name alone never replaces a full name.
func (w *Wanted) nameAfter(current string) (*string, error) {
	switch {
	case !w.partialName:
	case containsWords(current, *w.Name):
		return nil, nil
	case strings.Contains(current, " "):
		return nil, errors.New("give both the first and the last name to change the account's name")
	}
	return w.Name, nil
}
