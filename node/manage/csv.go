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
	Partial     bool `json:"partial" help:"import a row even if a further address or a field of a passwd file must be left out"`
	AsShown     bool `json:"as_shown" help:"take a workbook's cells as they are shown, where that differs from their stored values"`
}

// strictImport adds what tokens of the API cannot ask for.
type strictImport struct {
	ImportRequest
	Invite bool `json:"invite"`

	Hashes   *bool `json:"hashes"`    // nil: true
	UserList *bool `json:"user_list"` // likewise
}

func (in strictImport) readsHashes() bool   { return in.Hashes == nil || *in.Hashes }
func (in strictImport) readsUserList() bool { return in.UserList == nil || *in.UserList }

func (d *Directory) importAccounts(ctx context.Context, in strictImport) (_ Provisioned, err error) {
	if in.CSV, err = in.text(); err != nil {
		return Provisioned{}, control.Invalid(opProvision, "%v", err)
	}
	all, h, err := in.rows()
	if err != nil {
		return Provisioned{}, control.Invalid(opProvision, "%v", err)
	}
	if slices.ContainsFunc(all, func(w Wanted) bool { return w.old != nil }) {
		completeNames(all, string(d.Effective().LoginDomain))
	}
	for i := range all {
		all[i].invite, all[i].partial = in.Invite, in.Partial
		all[i].refuseDoubts()
	}
	in.NoPassword = in.NoPassword || in.Invite

	done, err := d.provision(ctx, all, in.BulkOptions, in.SkipInvalid)
	done.HeaderLine, done.Ignored = h.line, slices.Clone(h.ignored)
	done.Warnings = slices.Concat(warningsOf(all), done.Warnings)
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
var passwordHash = lazyregexp.New(`(?i)^(\{[\w.-]*(crypt|sha|md5|argon2|pbkdf2|plain|clear)[\w.-]*\}|\$([156y]|2[abxy]|apr1|argon2\w*|(bcrypt|pbkdf2)[\w-]*)\$)`)

// partialAdvice ends the refusal of a row that would lose something.
const partialAdvice = `; correct that; --partial accepts the loss; on the page, tick "Import even if details are lost"`

// refuseDoubts makes a row invalid if its author may have meant otherwise, or a part of it would be lost.
func (w *Wanted) refuseDoubts() {
	switch {
	case w.problem != nil:
	case w.hidden:
		w.problem = errors.New("the sheet hides this row; show it or delete it")
	case w.differing != nil:
		w.problem = fmt.Errorf("%s: the sheet shows something else than the stored value; "+
			"enter it as text, or take what is shown with --as-shown", strings.Join(w.differing, ", "))
	case w.hasTinyQuota():
		w.problem = fmt.Errorf("quota: hardly any mail fits into %d bytes; write a unit, as in %[1]dMB or %[1]dB", *w.QuotaBytes)
	case w.losses != nil && !w.partial:
		w.problem = errors.New(strings.Join(w.losses, "; ") + partialAdvice)
	}
}

// warningsOf returns the remarks on the rows that are applied.
func warningsOf(all []Wanted) (warnings []string) {
	for _, w := range all {
		if w.problem != nil || len(warnings) >= maxProblems {
			continue
		}

		for _, text := range slices.Concat(w.warnings, w.losses) {
			warnings = append(warnings, fmt.Sprintf("line %d: %s", w.line, text))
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
		w.bareQuota = !strings.ContainsFunc(cell, unicode.IsLetter)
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
	if in.CSV, err = in.text(); err != nil {
		return nil, err
	}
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
	r, h, err := findHeader(in.CSV)
	if err != nil {
		return in.passwdRows(err)
	}
	in.chooseColumns(&h)

	for {
		record, line, err := r.Next()
		switch wrong, isWrong := errors.AsType[*csv.ParseError](err); {
		case errors.Is(err, io.EOF):
			return all, h, in.compareWithSheet(all, h)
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
	case !in.readsHashes():
		return nil, header{}, fmt.Errorf("%w; for a passwd file of Dovecot, leave out --hashes=false", noTable)
	default:
		return all, header{}, nil
	}
}

// chooseColumns adds the columns that an option switches on or off.
func (in strictImport) chooseColumns(h *header) {
	if in.Invite {
		h.readAlso("invite_to", "inviteto")
	}
	if in.readsHashes() {
		h.readAlso("hash", hashHeadings...)
	}
	if in.readsUserList() {
		for field, headings := range userListHeadings {
			h.readAlso(field, headings...)
		}
	}
}

func (in strictImport) readRow(w *Wanted, h header, record []string) error {
	if i := slices.Index(h.fields, "password"); in.readsUserList() && i >= 0 && i < len(record) && isMask(record[i]) {
		record[i] = ""
	}
	if err := w.read(h.fields, record); err != nil {
		return err
	}

	w.takeUserList()
	return in.takeHashForPassword(w)
}

// takeHashForPassword reads a hash under the heading "password", as panels export it. Its text must never log in.
func (in strictImport) takeHashForPassword(w *Wanted) error {
	hash := strings.TrimSpace(w.Password)
	switch {
	case !passwordHash.MatchString(hash) || w.old != nil:
		return nil
	case !in.readsHashes():
		return errors.New("password: it looks like a hash; leave out --hashes=false, or empty the cell")
	}

	w.Password = ""
	if err := w.readHash(hash); err != nil {
		return fmt.Errorf("password: it looks like a hash, but %w", err)
	}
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
