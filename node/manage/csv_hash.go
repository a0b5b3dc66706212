package manage

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/auth"
	"trivet/format/textfile"
	"trivet/internal/auth/passhash"
	"trivet/internal/base/lazyregexp"
	"trivet/storage"
)

// hashHeadings name the column of hashes.
var hashHeadings = []string{"passwordhash", "hash"}

// maxSCRAMIterations bounds the time of each login with an imported SCRAM key.
const maxSCRAMIterations = 100_000

// oldPassword is an account's password at another server, in one of two forms.
type oldPassword struct {
	hash     string
	verifier *storage.Verifier
	plain    string // if the file has the password itself, and the verifier is made of that
}

// readHash reads a cell of the column password_hash.
func (w *Wanted) readHash(cell string) (err error) {
	w.old = &oldPassword{}
	switch scheme, rest := passhash.CutScheme(cell); {
	case strings.IndexAny(rest, "!*") == 0 && !strings.Contains(scheme, "PLAIN"):
		w.warn("the login is locked in the file, so the account gets no password")
	case scheme == "PLAIN" || scheme == "CLEAR" || scheme == "CLEARTEXT":
		w.old.plain = rest
		w.old.verifier = new(storage.Verifier)
		*w.old.verifier, err = auth.NewVerifier(rest)
	case scheme == "SCRAM-SHA-256":
		w.old.verifier, err = parseSCRAM(rest)
	default:
		w.old.hash = cell
		_, err = passhash.Parse(cell)
	}
	return err
}

// readActive reads the column "active" of PostfixAdmin and mailcow. The latter's 2 allows no login, and PostgreSQL
// writes t and f.
func (w *Wanted) readActive(cell string) error {
	cell = strings.ToLower(cell)
	switch i := slices.Index(noAndYes, cell); {
	case cell == "2" || cell == "f" || i%2 == 0:
		w.Disabled = new(true)
	case cell != "t" && i < 0:
		return errors.New("write 1 or 0")
	}
	return nil
}

// parseSCRAM reads Dovecot's "ITERATIONS,SALT,STORED-KEY,SERVER-KEY".
func parseSCRAM(text string) (*storage.Verifier, error) {
	damaged := errors.New("the hash is damaged or cut short; copy it again")
	fields := strings.Split(text, ",")
	if len(fields) != 4 {
		return nil, damaged
	}

	iterations, err := strconv.Atoi(fields[0])
	salt, saltErr := base64.StdEncoding.DecodeString(fields[1])
	stored, storedErr := base64.StdEncoding.DecodeString(fields[2])
	server, serverErr := base64.StdEncoding.DecodeString(fields[3])

	switch {
	case cmp.Or(err, saltErr, storedErr, serverErr) != nil, len(salt) == 0, len(salt) > 64, len(stored) != sha256.Size, len(server) != sha256.Size:
		return nil, damaged
	case iterations < auth.Iterations || iterations > maxSCRAMIterations:
		return nil, fmt.Errorf("the hash's iterations must be from %d to %d; empty it, and give the account a new password",
			auth.Iterations, maxSCRAMIterations)
	}
	return &storage.Verifier{Salt: salt, Iterations: iterations, StoredKey: stored, ServerKey: server}, nil
}

// planOldPassword gives an account its password from another server, unless it has or had one here.
func (p *plan) planOldPassword(ctx context.Context, c *Change, change *storage.AccountChange, w Wanted) error {
	old := w.old
	if w.Password != "" {
		return errors.New("give either a password or a hash")
	}

	if change.Create {
		change.Verifier = new(auth.NoPassword())
	} else if takes, err := p.takesOldPassword(ctx, c.Address, w); !takes {
		return err
	}

	switch {
	case old.hash != "":
		change.ImportedHash = old.hash
	case old.verifier != nil:
		change.Verifier = old.verifier
	default:
		return nil
	}
	c.Fields = append(c.Fields, "password_hash")
	return nil
}

// takesOldPassword reports whether a row changes the password of an account that exists.
func (p *plan) takesOldPassword(ctx context.Context, address string, w Wanted) (bool, error) {
	now, err := p.store.Credentials(ctx, address)
	if err != nil {
		return false, err
	}
	former, err := p.store.FormerPasswords(ctx, now.AccountID)
	if err != nil || w.old.isThatOf(now) {
		return false, err
	}

	if w.old.hash == "" && w.old.verifier == nil {
		if now.ImportedHash != "" && auth.IsNoPassword(now.Verifier) { // nothing was done here that could outrank the file
			return false, p.lose(w, "the file has no password for %s, whose imported hash still logs in "+
				"('trivet account set %[1]s --remove-password' ends that)", address)
		}
		p.warn(w, "%s keeps its password; remove that with 'trivet account set %[1]s --remove-password'", address)
		return false, nil
	}
	if !auth.IsNoPassword(now.Verifier) || len(former) > 0 {
		p.warn(w, "%s has logged in here, or its password was set or removed here, so the hash is not used", address)
		return false, nil
	}
	return true, nil
}

// isThatOf reports whether an account is known to have the password already.
func (old *oldPassword) isThatOf(now storage.Credentials) bool {
	switch {
	case old.plain != "":
		v, err := auth.NewVerifierLike(old.plain, now.Verifier)
		return err == nil && hmac.Equal(v.StoredKey, now.Verifier.StoredKey)
	case old.verifier != nil:
		return hmac.Equal(old.verifier.StoredKey, now.Verifier.StoredKey)
	}
	return old.hash == now.ImportedHash && auth.IsNoPassword(now.Verifier)
}

// passwdLine matches "USER:PASSWORD…" of Dovecot's passwd-file, and "USER|HASH" of docker-mailserver. No table begins
// like that: a title has a space after its colon, and a heading is no hash.
var passwdLine = lazyregexp.New(`^[^\s:|,;"]+(:[^\s]|\|[{$])`)

// shadowLine matches a line of /etc/shadow. Its days of warning stand where a passwd-file has the home directory.
var shadowLine = lazyregexp.New(`^[^:]+:[^:]*:\d*:\d*:\d+:\d+(:-?\d*){3}$`)

var errShadow = errors.New("this is a shadow file of Unix, which does not tell people from system accounts; " +
	"the script of 'trivet switch script' collects a list that does")

// readPasswd reads a passwd file, and returns nil for any other.
func readPasswd(file []byte) (all []Wanted, _ error) {
	text, err := textfile.NewReader(bytes.NewReader(file), "")
	if err != nil {
		return nil, nil // it may be a workbook
	}

	lines := bufio.NewScanner(text)
	lines.Buffer(nil, 2*len(file)+2)
	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == '#' {
			continue
		}
		if all == nil && !passwdLine.MatchString(line) {
			return nil, nil
		}

		if shadowLine.MatchString(line) {
			return nil, errShadow
		}

		w := Wanted{line: n}
		w.problem = w.readPasswdLine(line)
		all = append(all, w)
	}
	return all, lines.Err()
}

// readPasswdLine reads USER:PASSWORD:UID:GID:NAME:HOME:SHELL:EXTRA.
func (w *Wanted) readPasswdLine(line string) error {
	end := strings.IndexAny(line, ":|")
	if end < 0 {
		return errors.New("expected USER:HASH")
	}

	separator := line[end : end+1]
	fields := strings.SplitN(line, separator, 8)
	if separator == "|" { // its third field has the extras
		fields = slices.Insert(strings.SplitN(line, separator, 3), 2, make([]string, 5)...)
	}
	fields = append(fields, make([]string, 8)...)

	w.Address = fields[0]
	if name, _, _ := strings.Cut(fields[4], ","); name != "" {
		w.Name = &name
	}
	if err := w.readPasswdExtras(fields[7]); err != nil {
		return err
	}

	if fields[1] == "" || fields[1] == "x" {
		w.old = &oldPassword{}
		w.warn("the file has no hash, so the account gets no password")
		return nil
	}
	return w.readHash(fields[1])
}

// quotaRule matches the quota of all folders. Dovecot's units are powers of 1024, and "storage" has KiB by default.
var quotaRule = lazyregexp.New(`(?i)^userdb_quota_rule=\*:(storage|bytes)=(\d{1,12})(?:([kmgt])i?b?|(b))?$`)

func (w *Wanted) readPasswdExtras(extras string) error {
	for field := range strings.FieldsSeq(strings.Trim(extras, ":")) {
		name, _, _ := strings.Cut(field, "=")
		rule := quotaRule.FindStringSubmatch(strings.ToLower(field))

		switch {
		case name == "nologin":
			w.Disabled = new(true)
		case rule != nil:
			unit := strings.ToUpper(rule[3])
			if rule[1] == "storage" && rule[4] == "" {
				unit = cmp.Or(unit, "K")
			}
			if unit != "" {
				unit += "i"
			}
			if err := columns["quota"](w, rule[2]+unit+"B"); err != nil {
				return fmt.Errorf("userdb_quota_rule: %w", err)
			}
		case name != "userdb_mail" && name != "userdb_home" && name != "userdb_uid" && name != "userdb_gid":
			w.losses = append(w.losses, fmt.Sprintf("the field %.40q is not imported", name))
		}
	}
	return nil
}

// completeNames adds the policy login-domain to user names.
func completeNames(all []Wanted, domain string) {
	for i, w := range all {
		switch {
		case w.problem != nil || w.Address == "" || strings.Contains(w.Address, "@"):
		case domain == "":
			all[i].problem = errors.New("the user has no domain; name it with 'trivet policy set login-domain DOMAIN'")
		default:
			all[i].Address += "@" + domain
		}
	}
}
