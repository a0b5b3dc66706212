package admin

import (
	"cmp"
	"slices"
	"time"

	"trivet/auth"
	"trivet/paging"
	"trivet/storage"
	"trivet/web"
)

// accountActions are the forms that change accounts.
var accountActions = map[string]action{
	"account-add": {op: "account.add", subject: by("address"), scoped: true, input: func(c *call, f form) (any, error) {
		v, verifierErr := c.verifier(f, storage.Verifier{})
		account, err := c.newAccount(f)
		account.Verifier = v
		return account, cmp.Or(verifierErr, err)
	}},
	"account-add-invite": {op: "account.add", subject: by("address"), scoped: true, show: true, input: invitedAccount},
	"account-add-shared": {op: "account.shared.add", subject: by("address"), scoped: true, input: sharedMailbox},
	"account-invite":     {op: "account.invite", subject: by("address"), scoped: true, show: true, input: texts("address", "to")},
	"account-password": {op: "account.password", subject: by("address"), scoped: true, input: func(c *call, f form) (any, error) {
		v, err := c.verifierWithSalt(f)
		in := object{"address": f.text("address"), "verifier": v}
		if networks := f.text("cram_networks"); networks != "" {
			in["cram_networks"] = networks
		}
		if err == nil && f.on("cram") {
			in["cram"], err = auth.NewCRAMSecret(cmp.Or(c.Secret, f.Get("password")))
		}
		return in, err
	}},
	"account-name": {op: "account.set", subject: by("address"), scoped: true,
		input: func(c *call, f form) (any, error) { return c.changedAccount(f, "name", f.text("name")) }},
	"account-admin": {op: "account.set", subject: by("address"),
		input: func(c *call, f form) (any, error) { return c.changedAccount(f, "admin", f.on("admin")) }},
	"account-disable": {op: "account.disable", subject: by("address"), scoped: true, input: func(_ *call, f form) (any, error) {
		return object{"address": f.text("address"), "disabled": f.on("disabled")}, nil
	}},
	"account-lock": {op: "account.lock", subject: by("address"), scoped: true, input: named("address"), sure: "lock.sure", show: true},
	"account-quota": {op: "account.quota", subject: by("address"), scoped: true, input: func(_ *call, f form) (any, error) {
		bytes, err := f.sizeInBytes("quota")
		messages, messagesErr := f.whole("messages")
		return object{"address": f.text("address"), "bytes": bytes, "messages": messages}, cmp.Or(err, messagesErr)
	}},
	"account-limit": {op: "account.limit", subject: by("address"), scoped: true, input: func(_ *call, f form) (any, error) {
		messages, err := f.limit("messages")
		recipients, recipientsErr := f.limit("recipients")
		return object{"address": f.text("address"), "change": storage.SubmissionLimit{Messages: messages, Recipients: recipients}}, cmp.Or(err, recipientsErr)
	}},
	"account-remove": {op: "account.remove", subject: by("address"), scoped: true, input: accountRemoval,
		sure: "admin.sure-account", effects: fateOfAliases, restorable: true, gone: "/admin/accounts"},
	"factor-remove":  {op: "factor.remove", subject: by("address"), scoped: true, input: named("address"), sure: "admin.sure-factors"},
	"session-end":    {op: "session.end", subject: by("address"), scoped: true, input: sessionEnd},
	"oauth-revoke":   {op: "oauth.device.revoke", subject: by("address"), scoped: true, input: texts("address", "id"), sure: "oauth.revoke-sure", asksOf: "name"},
	"connection-end": {op: "connection.end", subject: by("address"), scoped: true, input: texts("address", "id")},
	"password-add": {op: "password.add", subject: by("address"), scoped: true, input: func(c *call, f form) (any, error) {
		v, err := c.verifierWithSalt(f)
		return object{"address": f.text("address"), "name": f.text("name"), "scope": f.text("scope"), "verifier": v}, err
	}},
	"password-remove": {op: "password.remove", subject: by("address"), scoped: true, input: texts("address", "name"), sure: "admin.sure", asksOf: "name"},
	"token-add": {op: "token.add", subject: by("address"), scoped: true, show: true, input: func(_ *call, f form) (any, error) {
		valid, err := f.hours("hours")
		return object{"address": f.text("address"), "name": f.text("name"), "valid": valid}, err
	}},
	"token-remove": {op: "token.remove", subject: by("address"), scoped: true, input: texts("address", "name"), sure: "admin.sure", asksOf: "name"},
	"vacation-set": {op: "vacation.set", subject: by("address"), scoped: true, input: vacation},
	"spam-choice": {op: "spam.choice", subject: by("address"), scoped: true, input: func(_ *call, f form) (any, error) {
		return object{"address": f.text("address"), "challenge": f.text("challenge"), "digest": f.on("digest")}, nil
	}},
	"spam-digest": {op: "spam.digest", subject: by("address"), scoped: true, input: named("address")},
}

func (c *call) newAccount(f form) (storage.NewAccount, error) {
	quota, err := f.sizeInBytes("quota")
	switch invited := f.text("do") == "account-add-invite"; {
	case f.on("admin") && !c.scope.all:
		err = denied()
	case invited && f.Get("password") != "", !invited && f.address("invite_to") != "":
		err = invalid("invite.either")
	}
	return storage.NewAccount{Address: f.text("address"), Name: f.text("name"), Admin: f.on("admin"), Service: f.on("service"), QuotaBytes: quota}, err
}

func invitedAccount(c *call, f form) (any, error) {
	account, err := c.newAccount(f)
	return struct {
		storage.NewAccount
		Invite bool   `json:"invite"`
		To     string `json:"invite_to"`
	}{account, true, f.address("invite_to")}, err
}

func sharedMailbox(c *call, f form) (any, error) {
	for _, colleague := range f.addresses("colleagues") {
		if err := c.mayName(colleague); err != nil {
			return nil, err
		}
	}
	return object{"address": f.text("address"), "name": f.text("name"), "colleagues": f.addresses("colleagues"), "level": f.text("level")}, nil
}

// changedAccount builds the input that changes one field of an existing account.
func (c *call) changedAccount(f form, field string, value any) (any, error) {
	a, err := c.store.AccountByAddress(c.req.Context(), f.text("address"))
	if err == nil && a.Address != f.text("address") { // account.set would create the account
		err = web.ErrNotFound
	}
	return object{"address": f.text("address"), field: value}, err
}

func vacation(c *call, f form) (any, error) {
	var before storage.Vacation
	if err := c.ask("vacation.show", object{"name": f.text("address")}, &before); err != nil {
		return nil, err
	}
	from, err := f.moment("from", before.From)
	until, untilErr := f.moment("until", before.Until)
	days, daysErr := f.number("days")
	every := time.Duration(days * float64(day)).Round(time.Millisecond)
	return object{"address": f.text("address"), "subject": f.text("subject"), "text": f.Get("text"),
		"from": from, "until": until, "every": every}, cmp.Or(err, untilErr, daysErr)
}

// sessionEnd builds the input that ends one session, or all if the form names none.
func sessionEnd(_ *call, f form) (any, error) {
	id, err := f.whole("id")
	return object{"address": f.text("address"), "id": id}, err
}

// verifierWithSalt derives a verifier for an existing account, reusing its salt.
func (c *call) verifierWithSalt(f form) (v storage.Verifier, err error) {
	if err := c.ask("account.salt", object{"name": f.text("address")}, &v); err != nil {
		return v, err
	}
	return c.verifier(f, v)
}

type listedAccount struct {
	storage.Account
	LastLogin    time.Time `json:"last_login"`
	SecondFactor bool      `json:"second_factor"`
}

type accountsPage struct {
	Accounts []listedAccount
	Totals   storage.ListTotals
	Domains  []storage.Domain
	Query    string
	Domain   string
}

func loadAccounts(c *call) (_ any, err error) {
	p := accountsPage{Query: c.query("q"), Domain: c.query("domain")}
	if p.Domains, err = c.domains(paging.Request{}); err != nil {
		return nil, err
	}
	page, in := c.window("accounts"), inDomains(c.scope.domains...)
	if p.Domain != "" {
		if !c.scope.has(p.Domain) {
			return p, nil
		}
		in = inDomains(p.Domain)
	}
	in["logins"] = true
	err = cmp.Or(c.askPage("account.list", page, in, &p.Accounts),
		c.askPage("directory.totals", page, in, &p.Totals), c.loadRemoved("account"))
	p.Accounts = slices.DeleteFunc(p.Accounts,
		func(a listedAccount) bool { return !c.scope.has(a.Address) })
	return p, err
}

// The parts of account operations' results that the pages show.
type (
	factors struct {
		Factors []struct {
			Name, Kind    string
			Created, Used time.Time
		}
		RecoveryCodes int `json:"recovery_codes"`
	}
	session struct {
		ID             int64
		Remote, Client string
		Created, Used  time.Time
	}
	sending struct {
		Own                  storage.SubmissionLimit // -1: the default
		Messages, Recipients int64
		UsedMessages         int64 `json:"used_messages"`
		UsedRecipients       int64 `json:"used_recipients"`
	}
)

type oauthDevice struct {
	ID           int64
	Name, Remote string
	Used         time.Time
}

type accountPage struct {
	storage.Account
	Closed    bool // the visitor may not change the account, so its credentials are not listed
	View      accountView
	Passwords []storage.AppPassword
	Factors   factors
	Sending   sending
	Sessions  []session
	Open      struct {
		Connections []auth.ConnectionInfo
		Silent      []string
	}
	OAuth    struct{ Devices []oauthDevice }
	Tokens   []storage.Token
	Vacation storage.Vacation
	Replying bool // the automatic reply is sent today
	Choice   storage.SpamChoice
	Forward  storage.Forward
}

// Scopes returns the services that an app password can be limited to.
func (accountPage) Scopes() []auth.Service { return auth.Scopes() }

// QuotaMB returns the quota in megabytes, for the form.
func (p accountPage) QuotaMB() string { return megabytes(p.QuotaBytes) }

const day = 24 * time.Hour

// AnsweredAgain returns the number of days between automatic replies to one sender.
func (p accountPage) AnsweredAgain() float64 {
	return float64(cmp.Or(p.Vacation.Every, storage.DefaultVacationEvery)) / float64(day)
}

// Challenges returns the modes for challenging unknown senders.
func (accountPage) Challenges() []string { return []string{"off", "refuse", "defer"} }

func loadAccount(c *call) (any, error) {
	name := c.req.PathValue("name")
	if !c.scope.has(name) {
		return nil, &storage.Error{Op: "show " + name, Kind: storage.KindNotFound}
	}
	account, err := c.store.AccountByAddress(c.req.Context(), name)
	if err != nil {
		return nil, err
	}
	p := accountPage{Account: account, Closed: c.mayTouch(name) != nil}
	if p.Closed {
		return p, nil
	}

	p.View, err = c.accountView(account.Address)
	if err != nil {
		return nil, err
	}

	about := object{"name": account.Address}
	if err := c.askAll([]question{{"password.list", about, &p.Passwords}, {"factor.list", about, &p.Factors}, {"token.list", object{"address": account.Address}, &p.Tokens},
		{"session.list", about, &p.Sessions}, {"connection.list", about, &p.Open}, {"oauth.device.list", about, &p.OAuth}}); err != nil || account.Service {
		return p, err
	}
	var forwards []forwarding
	var choices []storage.SpamChoice
	if err := c.askAll([]question{{"account.limit.show", about, &p.Sending}, {"vacation.show", about, &p.Vacation},
		{"spam.choices", object{}, &choices}, {"forward.list", about, &forwards}}); err != nil {
		return nil, err
	}
	p.Replying = p.Vacation.Active(c.now)
	if i := slices.IndexFunc(forwards, func(f forwarding) bool { return f.Kind == "forward" }); i >= 0 {
		p.Forward = forwards[i].Forward
	}
	if i := slices.IndexFunc(choices, func(s storage.SpamChoice) bool { return s.Account == account.ID }); i >= 0 {
		p.Choice = choices[i]
	}
	return p, nil
}
