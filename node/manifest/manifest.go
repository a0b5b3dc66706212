package manifest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"trivet/format/textfile"
	"trivet/internal/base/opening"
	"trivet/internal/base/tomlflag"
	"trivet/internal/feature"
	mailpart "trivet/internal/mail/part"
	"trivet/node/control"
	"trivet/node/internal/operator"
	"trivet/node/journal"
	"trivet/node/replica"
	"trivet/storage"
)

// Applier exports the replicated settings as text, and applies such a text.
type Applier struct {
	*replica.Replica
	journal *journal.Journal
	all     func() map[string]control.Operation // the operations that steps call

}

// New returns an applier that makes its changes through the operations that all returns.
func New(
	r *replica.Replica, changes *journal.Journal, all func() map[string]control.Operation,
) *Applier {
	return &Applier{Replica: r, journal: changes, all: all}
}

// settingsText is the document that 'trivet settings export' writes and 'apply' reads. It contains
// no secrets, so the accounts that it creates have no password.
type settingsText struct {
	Domains   map[string]settingsDomain   `toml:"domain,omitempty" comment:"Catch-all, alias domain, subaddressing and administrators."`
	Accounts  map[string]settingsAccount  `toml:"account,omitempty"`
	Aliases   map[string][]string         `toml:"alias,omitempty"`
	Groups    map[string]settingsGroup    `toml:"group,omitempty"`
	Forwards  map[string]settingsForward  `toml:"forward,omitempty"`
	Spam      map[string]settingsSpam     `toml:"spam,omitempty" comment:"For the server (*), a domain or an account: from which probability on mail goes to Junk, is deferred or refused; 0 leaves it to the wider one."`
	Senders   map[string]settingsSenders  `toml:"senders,omitempty" comment:"For the server (*), a domain or an account: the addresses and domains whose mail goes to the inbox, goes to Junk or is refused."`
	Databases map[string]settingsDatabase `toml:"database,omitempty"`

	Policies map[string]any `toml:"policy,omitempty" comment:"Rules for users on all nodes; an empty text restores the default."`

	Web  *settingsWeb  `toml:"web,omitempty"`
	ACME *settingsACME `toml:"acme,omitempty"`
}

type (
	settingsDomain struct {
		AliasOf        string   `toml:"alias_of"`
		Delimiter      string   `toml:"delimiter"`
		CatchAll       string   `toml:"catch_all"`
		Administrators []string `toml:"administrators"`
		NoDirectory    bool     `toml:"no_directory"`
	}
	settingsAccount struct {
		Name          string `toml:"name,omitempty"`
		Disabled      bool   `toml:"disabled"`
		QuotaBytes    int64  `toml:"quota_bytes"`
		QuotaMessages int64  `toml:"quota_messages"`
		Admin         bool   `toml:"admin"`
		Service       bool   `toml:"service,omitempty"`
		// Access has the level of each colleague: read, edit, send, or none to revoke it.
		Access map[string]string `toml:"access,omitempty"`

		colleagues []string // all who have access now, also to single folders
	}
	settingsGroup struct {
		Name    string   `toml:"name"`
		Owner   string   `toml:"owner"`
		Senders string   `toml:"senders"`
		SendAs  bool     `toml:"send_as"`
		Members []string `toml:"members"`
		Listed  []string `toml:"listed"`
	}
	settingsForward struct {
		Targets   []string `toml:"targets"`
		Keep      bool     `toml:"keep"`
		LocalOnly bool     `toml:"local_only,omitempty"`
	}
	settingsSpam struct {
		Mode   string  `toml:"mode"`
		Junk   float64 `toml:"junk"`
		Defer  float64 `toml:"defer"`
		Reject float64 `toml:"reject"`
	}
	settingsDatabase struct {
		Owner  string            `toml:"owner"`
		Quota  int64             `toml:"quota_bytes"`
		Grants map[string]string `toml:"grants"`

		Dialect string `toml:"dialect"`
	}
)

// Step is one change needed to make the state match the document.
type Step struct {
	Change    string          `json:"change"` // human-readable description
	Operation string          `json:"operation"`
	Input     json.RawMessage `json:"-"`
}

type (
	Request struct {
		Text       string `json:"text"`
		KeepClosed *bool  `json:"keep_closed,omitempty"`
	}
	Applied struct {
		Changes []Step `json:"changes"`
		DryRun  bool   `json:"dry_run"`
		// Unapplied names the differences that no step removes.
		Unapplied []string `json:"unapplied,omitempty"`
		opening.Result
	}
	Exported struct {
		Text string `json:"text"`
	}
)

// Operations returns the operations that export, dry-run and apply the settings.
func (a *Applier) Operations() map[string]control.Operation {
	return map[string]control.Operation{
		"settings.list":  control.Op(a.exportSettings),
		"settings.try":   control.Op(a.trySettings),
		"settings.apply": control.Op(a.applySettings),
	}
}

func (a *Applier) exportSettings(ctx context.Context, _ control.Nothing) (Exported, error) {
	now, err := a.settingsNow(ctx)
	if err != nil {
		return Exported{}, err
	}
	var b bytes.Buffer
	b.WriteString("# Trivet's settings. 'trivet settings apply FILE' brings them to " +
		"what is said here; what is left out stays as it is.\n\n")
	err = toml.NewEncoder(&b).Encode(now)
	return Exported{b.String()}, err
}

// settingsNow reads the current settings from the store.
func (a *Applier) settingsNow(ctx context.Context) (s settingsText, err error) {
	s = settingsText{
		Domains:   map[string]settingsDomain{},
		Accounts:  map[string]settingsAccount{},
		Aliases:   map[string][]string{},
		Groups:    map[string]settingsGroup{},
		Forwards:  map[string]settingsForward{},
		Spam:      map[string]settingsSpam{},
		Senders:   map[string]settingsSenders{},
		Databases: map[string]settingsDatabase{},
	}
	if err := a.serverNow(ctx, &s); err != nil {
		return s, err
	}

	domains, err := a.Store.Domains(ctx)
	if err != nil {
		return s, err
	}
	for _, d := range domains {
		who, err := a.Store.DomainAdministrators(ctx, d.Name)
		if err != nil {
			return s, err
		}
		s.Domains[d.Name] = settingsDomain{d.AliasOf, d.Delimiter, d.CatchAll,
			append([]string{}, who...), d.NoDirectory}
	}
	accounts, err := a.Store.Accounts(ctx)
	if err != nil {
		return s, err
	}
	for _, account := range accounts {
		access, accessErr := mailpart.Levels(ctx, a.Store, account.ID)
		colleagues, err := mailpart.Colleagues(ctx, a.Store, account.ID)
		if err := cmp.Or(accessErr, err); err != nil {
			return s, err
		}

		s.Accounts[account.Address] = settingsAccount{account.Name, account.Disabled,
			account.QuotaBytes, account.QuotaMessages, account.Admin, account.Service, access, colleagues}
	}
	return s, a.addressesNow(ctx, s)
}

func (a *Applier) addressesNow(ctx context.Context, s settingsText) error {
	aliases, err := a.Store.Aliases(ctx)
	if err != nil {
		return err
	}
	for _, alias := range aliases {
		s.Aliases[alias.Address] = alias.Targets
	}
	groups, err := a.Store.Groups(ctx)
	if err != nil {
		return err
	}
	for _, g := range groups {
		s.Groups[g.Address] = settingsGroup{g.Name, g.Owner, g.Senders.String(), g.SendAs,
			append([]string{}, g.Members...), append([]string{}, g.Listed...)}
	}
	forwards, err := a.Store.Forwards(ctx)
	if err != nil {
		return err
	}
	for _, f := range forwards {
		s.Forwards[f.Address] = settingsForward{f.Targets, f.Keep, f.LocalOnly}
	}
	policies, err := a.Store.SpamPolicies(ctx)
	if err != nil {
		return err
	}
	for _, p := range policies {
		s.Spam[p.Scope] = settingsSpam{p.Mode, p.Junk, p.Defer, p.Reject}
	}
	if err := a.sendersNow(ctx, s); err != nil {
		return err
	}
	databases, err := a.Store.Databases(ctx, false)
	for _, d := range databases {
		text := settingsDatabase{d.Owner, d.Quota, map[string]string{}, d.Dialect}
		for _, g := range d.Grants {
			text.Grants[g.Address] = g.Privilege
		}
		s.Databases[d.Name] = text
	}
	return err
}

// trySettings returns the steps that applySettings would perform.
func (a *Applier) trySettings(ctx context.Context, in Request) (Applied, error) {
	plan, err := a.plan(ctx, in.Text)
	if err != nil {
		return plan, err
	}

	ctx, log := opening.Collect(opening.KeepClosed(ctx, in.KeepClosed))
	opens, err := a.opensOf(ctx, plan.Changes)
	opening.Record(ctx, opens, opening.KeepsClosed(ctx))

	plan.DryRun, plan.Result = true, log.Result()
	return plan, err
}

// applySettings performs the steps in dependency order and journals each one. If one fails although the
// plan has checked it, the others are left out, and the document can be applied again.
func (a *Applier) applySettings(ctx context.Context, in Request) (Applied, error) {
	// The dispatcher goes on without a leader, and a plan from an outdated state would omit steps.
	if err := a.ReadBarrier(ctx); err != nil {
		return Applied{}, err
	}

	plan, err := a.plan(ctx, in.Text)
	out := Applied{Changes: []Step{}, Unapplied: plan.Unapplied}
	if err != nil {
		return out, err
	}

	ctx, log := opening.Collect(opening.KeepClosed(ctx, in.KeepClosed))
	operations := a.all()
	for _, s := range plan.Changes {
		_, err := operations[s.Operation](ctx, s.Input)
		a.journal.NoteChange(journal.Actor(ctx), control.AuditName(s.Operation, s.Input), control.SubjectOf(s.Input), err)
		if err != nil {
			return out, &storage.Error{
				Op:   "apply settings",
				Kind: storage.KindOf(err),
				Err:  fmt.Errorf("after %d changes, %s: %w", len(out.Changes), s.Change, err),
				Hint: "correct the text and apply it again",
			}
		}
		out.Changes = append(out.Changes, s)
	}

	out.Result = log.Result()
	return out, nil
}

// plan parses a document and returns the steps that make the state match it.
func (a *Applier) plan(ctx context.Context, text string) (Applied, error) {
	var wanted settingsText
	var keys given
	decoded, err := textfile.DecodeSecret([]byte(text))
	if err != nil {
		return Applied{}, &storage.Error{Op: "apply settings", Kind: storage.KindInvalid, Err: err}
	}
	text = string(decoded)
	d := toml.NewDecoder(strings.NewReader(text)).DisallowUnknownFields()
	if err := cmp.Or(d.Decode(&wanted), toml.Unmarshal([]byte(text), &keys)); err != nil {
		return Applied{}, &storage.Error{
			Op:   "apply settings",
			Kind: storage.KindInvalid,
			Err:  settingsProblem(err, text),
			Hint: "see 'trivet settings export' for the valid sections and keys",
		}
	}
	if err := keys.checkNames(); err != nil {
		return Applied{}, &storage.Error{Op: "apply settings", Kind: storage.KindInvalid, Err: err}
	}
	now, err := a.settingsNow(ctx)
	if err != nil {
		return Applied{}, err
	}
	wanted.complete(now, keys)
	accounts, err := a.Store.Accounts(ctx)
	if err != nil {
		return Applied{}, err
	}

	steps, err := stepsBetween(now, wanted, operator.Target(accounts))
	if err != nil {
		return Applied{}, err
	}

	err = cmp.Or(a.keepAdministrator(ctx, accounts, wanted), a.checkSteps(ctx, now, steps))
	return Applied{Changes: steps, Unapplied: unapplied(now, wanted)}, err
}

// settingsProblem rewrites a TOML error to show its position in the document.
func settingsProblem(err error, text string) error {
	switch e := err.(type) {
	case *toml.DecodeError:
		row, column := e.Position()
		what, _, field := strings.Cut(tomlflag.Describe(e, []byte(text)), " into struct field") // drop the Go field name
		if field {
			what += " into " + strings.Join(e.Key(), ".")
		}
		return fmt.Errorf("line %d, column %d: %s", row, column, what)
	case *toml.StrictMissingError:
		return fmt.Errorf("unknown sections or keys:\n%s", e.String())
	}
	return err
}

// Feature declares the export and import of settings.
func (a *Applier) Feature() feature.Part {
	return feature.Part{
		Name:       "settings",
		Operations: a.Operations(),
		Reads:      []string{"settings.list", "settings.try"},
		Changes:    []string{"settings.apply"},
		Once:       []string{"settings.apply"}, // its steps are dispatched
		None:       feature.Pages | feature.Findings | feature.Jobs,
	}
}
