package manage

import (
	"cmp"
	"context"
	"crypto/hmac"
	"errors"
	"fmt"
	"strings"

	"trivet/auth"
	"trivet/internal/auth/weak"
	accountpart "trivet/internal/feature/account/part"
	"trivet/internal/feature/invitation"
	"trivet/node/control"
	"trivet/storage"
)

// Requests and results of the operations that create and change accounts.
type (
	// Wanted is the desired state of an account. Omitted fields keep their values.
	Wanted struct {
		Address       string  `json:"address" cli:"new" help:"address of the account; the API creates an unknown one, unless the request disables it"`
		Name          *string `json:"name" help:"display name"`
		Password      string  `json:"password" cli:"stdin" help:"the password"`
		Disabled      *bool   `json:"disabled" help:"may not log in or pass mail outside; mail still arrives"`
		QuotaBytes    *int64  `json:"quota_bytes" help:"bytes of mail; 0: unlimited"`
		QuotaMessages *int64  `json:"quota_messages" help:"number of messages; 0: unlimited"`

		mustExist           bool   // an unknown address is an error
		admin               *bool  // not for the API or a CSV file
		removePassword      bool   // likewise
		firstName, lastName string // from the CSV file
		partialName         bool   // Name lacks one of the two
		invite              bool   // a new account gets a link in place of a password
		inviteTo            string // where that is mailed

		line    int   // line in the CSV file; 0: not from a file
		hidden  bool  // in a workbook
		problem error // why the row could not be parsed

		differing []string // the columns in which a workbook shows something else
		warnings  []string
		losses    []string // what the row says and cannot be imported
		partial   bool     // the row counts despite losses
		bareQuota bool     // the quota has no unit

		old     *oldPassword // from the column password_hash
		blocked bool         // in a user list
		further []string     // addresses, likewise
	}
	BulkOptions struct {
		NoPassword bool `json:"no_password" help:"generate no passwords for new accounts, for single sign-on; existing accounts keep theirs"`
		DryRun     bool `json:"dry_run" help:"only show what would change"`
	}
	AccountRequest struct {
		Wanted
		BulkOptions
	}
	// Provisioned reports the changes that were made, or that a dry run would make.
	Provisioned struct {
		Changes   []Change `json:"changes"`
		Unchanged int      `json:"unchanged"`
		DryRun    bool     `json:"dry_run"`
		Found     int      `json:"found" help:"changes + unchanged + skipped"`
		Skipped   int      `json:"skipped" help:"invalid rows, with skip_invalid"`
		Problems  []string `json:"problems" help:"the line and the reason of each skipped row"`

		HeaderLine int      `json:"header_line,omitempty" help:"the line that names the columns; those above it are not read"`
		Ignored    []string `json:"ignored_columns,omitempty" help:"the columns that were not read"`
		Warnings   []string `json:"warnings,omitempty" help:"remarks on rows that count"`
	}
	Change struct {
		Address  string   `json:"address"`
		Action   string   `json:"action" help:"create or update"`
		Fields   []string `json:"fields" help:"what differs"`
		Password string   `json:"password,omitempty" help:"generated, and shown only once"`
		Ended    []string `json:"ended,omitempty" help:"the credentials that end with a removed password"`

		Invitation *invitation.Made `json:"invitation,omitempty"`
		invite     *invitation.Request
	}
)

const (
	opProvision = "no account was changed"
	noPassword  = "password=none" // in [Change.Fields]
	maxProblems = 10_000          // most problems listed in a result
)

// plan collects the changes that bring accounts to their desired state.
type plan struct {
	BulkOptions
	store   *storage.Store
	hosted  map[string]bool
	taken   map[string]string // what already uses each address
	changes []storage.AccountChange
	leaving []storage.Account // the administrators who lose their role or their login
	result  Provisioned

	invitations *invitation.Service

	listed       map[string]bool     // the addresses of all rows
	aliasTargets map[string][]string // by alias
	further      []furtherAddress
}

// provision applies all changes atomically. An invalid account fails the whole request unless
// skipInvalid is set.
func (d *Directory) provision(
	ctx context.Context, all []Wanted, o BulkOptions, skipInvalid bool,
) (Provisioned, error) {
	p, err := d.newPlan(ctx, o)
	if err != nil {
		return Provisioned{}, err
	}
	for _, w := range all {
		p.listed[strings.ToLower(w.Address)] = true
	}

	for _, w := range all {
		err := p.add(ctx, w)
		if storage.KindOf(err) == storage.KindUnavailable || w.mustExist && storage.KindOf(err) == storage.KindNotFound {
			return Provisioned{}, err
		}
		p.result.Found++
		if err != nil {
			p.skip(w, err)
		}
		if len(p.changes) > storage.MaxAccountChanges {
			return Provisioned{}, control.Invalid(opProvision,
				"more than %d changes; split the file at line %d",
				storage.MaxAccountChanges, w.line)
		}
	}
	if p.result.Skipped > 0 && !skipInvalid {
		problems := strings.Join(p.result.Problems, "\n")
		if len(all) > 1 {
			problems += fmt.Sprintf("\n%d of %d rows are invalid; correct them, or import the others "+
				"with --skip-invalid", p.result.Skipped, len(all))
		}
		return Provisioned{}, control.Invalid(opProvision, "%s", problems)
	}
	if o.DryRun || len(p.changes) == 0 {
		return p.result, nil
	}

	if err := d.storePlan(ctx, p); err != nil {
		return p.result, err
	}
	p.addFurther(ctx)
	return p.result, nil
}

// storePlan checks again for the last administrator, because the others may have left while a file was read.
func (d *Directory) storePlan(ctx context.Context, p *plan) error {
	if len(p.leaving) == 0 {
		return d.Store.People.Provision(ctx, p.changes...)
	}

	return d.Dispatcher.Edit(ctx, func(ctx context.Context) error {
		if err := accountpart.KeepAdministrator(ctx, d.Store, p.leaving...); err != nil {
			return err
		}
		return d.Store.People.Provision(ctx, p.changes...)
	})
}

func (p *plan) warn(w Wanted, format string, args ...any) {
	if len(p.result.Warnings) < maxProblems {
		p.result.Warnings = append(p.result.Warnings, fmt.Sprintf("line %d: ", w.line)+fmt.Sprintf(format, args...))
	}
}

func (p *plan) skip(w Wanted, problem error) {
	if w.line > 0 {
		problem = fmt.Errorf("line %d: %w", w.line, problem)
	}
	if p.result.Skipped++; p.result.Skipped <= maxProblems {
		p.result.Problems = append(p.result.Problems, problem.Error())
	}
}

func (d *Directory) newPlan(ctx context.Context, o BulkOptions) (*plan, error) {
	p := &plan{BulkOptions: o, store: d.Store, invitations: d.Invitations, hosted: map[string]bool{},
		listed: map[string]bool{}, aliasTargets: map[string][]string{}, taken: map[string]string{}, result: Provisioned{DryRun: o.DryRun}}
	domains, err := d.Store.Domains(ctx)
	for _, domain := range domains {
		p.hosted[domain.Name] = true
	}
	aliases, aliasErr := d.Store.Aliases(ctx)
	for _, alias := range aliases {
		p.taken[alias.Address] = "an alias"
		p.aliasTargets[alias.Address] = alias.Targets
	}
	groups, groupErr := d.Store.Groups(ctx)
	for _, group := range groups {
		p.taken[group.Address] = "a group"
	}
	return p, cmp.Or(err, aliasErr, groupErr)
}

// check validates w and returns its canonical address.
func (p *plan) check(w Wanted) (string, error) {
	if w.problem != nil {
		return "", w.problem
	}
	written, err := storage.WrittenAddress(w.Address)
	if err != nil {
		return "", err
	}
	local, domain, err := storage.CanonicalAddress(written)
	address := local + "@" + domain
	switch {
	case !p.hosted[domain]:
		err = fmt.Errorf("%s is not hosted here", domain)
	case p.taken[address] == "an alias":
		err = fmt.Errorf("%s is an alias; to make it an account, first run 'trivet alias remove %[1]s'", address)
	case p.taken[address] != "":
		err = fmt.Errorf("%s is %s", address, p.taken[address])
	case w.Name != nil && !storage.ValidDisplayName(*w.Name):
		err = fmt.Errorf("a name has at most %d bytes, on one line", storage.MaxDisplayName)
	case w.QuotaBytes != nil && *w.QuotaBytes < 0, w.QuotaMessages != nil && *w.QuotaMessages < 0:
		err = errors.New("a quota is 0 (none) or more")
	}
	p.taken[address] = fmt.Sprintf("in line %d too", w.line)
	return address, err
}

func (p *plan) add(ctx context.Context, w Wanted) error {
	address, err := p.check(w)
	if err != nil {
		return err
	}
	if current, err := p.store.People.CurrentName(ctx, address); current != address {
		return cmp.Or(err, fmt.Errorf("%s is now %s", address, current))
	}
	now, err := p.store.AccountByAddress(ctx, address)
	create := storage.KindOf(err) == storage.KindNotFound
	if err != nil && !create {
		return err
	}
	if create && w.mustExist {
		return &storage.Error{Op: "change " + address, Kind: storage.KindNotFound,
			Hint: "there is no such account; check the address, or create it with 'trivet account add'"}
	}
	if err := checkRole(now, w.admin); err != nil {
		return err
	}
	if now.Disabled && w.Disabled != nil && *w.Disabled {
		// Disabling a suspended account is a change: its directory can no longer enable it.
		suspended, err := p.store.Identities.Suspended(ctx, now.ID)
		if err != nil {
			return err
		}
		now.Disabled = !suspended
	}
	name, err := w.nameAfter(now.Name)
	if err != nil {
		return err
	}
	c := Change{Address: address, Action: "update"}
	change := storage.AccountChange{Address: address, Create: create,
		Name:          differing(&c, "name", name, now.Name),
		Disabled:      differing(&c, "disabled", w.Disabled, now.Disabled),
		Admin:         differing(&c, "admin", w.admin, now.Admin),
		QuotaBytes:    differing(&c, "quota_bytes", w.QuotaBytes, now.QuotaBytes),
		QuotaMessages: differing(&c, "quota_messages", w.QuotaMessages, now.QuotaMessages),
	}
	if create {
		c.Action = "create"
	}
	if w.old != nil {
		err = p.planOldPassword(ctx, &c, &change, w)
	} else if create {
		change.Verifier, err = p.firstVerifier(&c, w.Password)
	} else if w.Password != "" {
		change.Verifier, err = p.nextVerifier(ctx, &c, w.Password)
	} else if w.removePassword {
		change.Verifier, err = p.voidVerifier(ctx, &c)
	}
	if err == nil && create && w.invite {
		err = p.planInvitation(ctx, &c, w)
	}
	if err != nil {
		return err
	}

	if change.Verifier != nil && w.Password != "" {
		if err := weak.Check(w.Password, address); err != nil {
			return err
		}
	}

	if err := p.keepAdministrator(ctx, now, change, w); err != nil {
		return err
	}
	if err := p.planFurther(ctx, &c, w); err != nil {
		return err
	}

	if create || len(c.Fields) > 0 {
		p.changes, p.result.Changes = append(p.changes, change), append(p.result.Changes, c)
	} else {
		p.result.Unchanged++
	}
	return nil
}

// checkRole refuses a role for a program.
func checkRole(a storage.Account, admin *bool) error {
	if admin != nil && *admin && a.Service {
		return fmt.Errorf("%s is a program's account, and cannot administer", a.Address)
	}
	return nil
}

// keepAdministrator refuses a change that, together with those before it, leaves no administrator who can log in.
func (p *plan) keepAdministrator(ctx context.Context, a storage.Account, c storage.AccountChange, w Wanted) error {
	if !a.Admin {
		return nil
	}

	signsOn, err := accountpart.SignsOn(ctx, p.store, a)
	losesLogin := c.Disabled != nil && *c.Disabled || w.removePassword && c.Verifier != nil && !signsOn
	if err != nil || c.Admin == nil && !losesLogin {
		return err
	}

	leaving := append(p.leaving, a)
	if err := accountpart.KeepAdministrator(ctx, p.store, leaving...); err != nil {
		return err
	}
	p.leaving = leaving
	return nil
}

// differing returns wanted and records the field in c if the value differs from now. Otherwise it
// returns nil.
func differing[T comparable](c *Change, field string, wanted *T, now T) *T {
	if wanted == nil || *wanted == now {
		return nil
	}
	c.Fields = append(c.Fields, fmt.Sprintf("%s=%v", field, *wanted))
	return wanted
}

func (p *plan) firstVerifier(c *Change, password string) (*storage.Verifier, error) {
	if password == "" && (p.NoPassword || p.DryRun) {
		return new(auth.NoPassword()), nil
	}
	if password == "" {
		c.Password = auth.NewPassword()
	}
	v, err := auth.NewVerifier(cmp.Or(password, c.Password))
	return &v, err
}

// nextVerifier returns the verifier for password, or nil if the account already has that password,
// so that its sessions stay valid.
func (p *plan) nextVerifier(
	ctx context.Context, c *Change, password string,
) (*storage.Verifier, error) {
	now, err := p.store.Credentials(ctx, c.Address)
	if err != nil {
		return nil, err
	}
	v, err := auth.NewVerifierLike(password, now.Verifier)
	if err != nil || hmac.Equal(v.StoredKey, now.Verifier.StoredKey) {
		return nil, err
	}
	c.Fields = append(c.Fields, "password")
	return &v, nil
}

// voidVerifier returns a verifier that ends an account's password, or nil if it has none.
func (p *plan) voidVerifier(ctx context.Context, c *Change) (*storage.Verifier, error) {
	has, err := accountpart.HasPassword(ctx, p.store, c.Address) // a new verifier ends an invitation too
	if err != nil || !has {
		return nil, err
	}

	now, err := p.store.Credentials(ctx, c.Address)
	if err != nil {
		return nil, err
	}

	c.Fields = append(c.Fields, noPassword)
	return new(accountpart.VoidPassword(now.Verifier)), nil
}
