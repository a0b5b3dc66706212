package admin

import (
	"maps"
	"strings"

	"trivet/auth"
	"trivet/internal/auth/weak"
	"trivet/storage"
	"trivet/web"
)

// action describes a form: the operation that it runs, and how its fields become the operation's
// input. Actions are defined in the file of their page.
type action struct {
	op string
	// subject returns the address or domain that the action affects. If it is nil, only system
	// administrators may run the action, unless narrowed is set.
	subject func(f form) string
	// scoped allows domain administrators to run the action on subjects in their domains. within
	// names further fields whose values must also be in those domains.
	scoped bool
	within []string
	// narrowed allows domain administrators to run the action, because input restricts the
	// operation to their domains.
	narrowed bool
	input    func(c *call, f form) (any, error)
	// sure is the catalogue key of a confirmation question. The subject, if any, is its argument.
	sure string
	// asksOf names the field that is the question's argument in place of the subject.
	asksOf string
	// deletes tells whether a form needs the question, if not all do.
	deletes func(f form) bool
	// effects returns further sentences for the question about a subject.
	effects func(c *call, f form, subject string) ([]string, error)
	// restorable adds to the question that the removal can be undone.
	restorable bool
	show       bool   // show the operation's result
	gone       string // redirect target if the page's subject no longer exists afterwards
	// created names the field with a new domain. The response is that domain's page, with the DNS
	// records to publish.
	created string
}

// allActions returns all actions, keyed by the value of the form field "do".
func allActions() map[string]action {
	all := map[string]action{}
	for _, some := range []map[string]action{domainActions, accountActions, entryActions, addressActions,
		queueActions, routeActions, relayActions, restoreActions, spamActions, senderActions, verdictActions,
		clusterActions, databaseActions, certificateActions, backupActions, storageActions, banActions,
		provisioningActions, ssoActions, complianceActions, publishActions,
		settingsActions, jobActions, alertActions, moveActions, failoverActions} {
		maps.Copy(all, some)
	}
	return all
}

// confirm returns the question to ask before the action, unless there is none or it is answered.
func (act action) confirm(c *call, f form) error {
	if act.sure == "" || web.IsAnswer(c.req) || act.deletes != nil && !act.deletes(f) {
		return nil
	}

	var args []any
	if act.asksOf != "" {
		args = []any{f.text(act.asksOf)}
	} else if act.subject != nil {
		args = []any{act.subject(f)}
	}

	sentences := []string{c.T(act.sure, args...)}
	if act.effects != nil {
		effects, err := act.effects(c, f, act.subject(f))
		if err != nil {
			return err
		}
		sentences = append(sentences, effects...)
	}
	if act.restorable {
		sentences = append(sentences, c.T("removed.undo"))
	}
	return web.Ask(c.req, web.Question{Text: strings.Join(sentences, " "), Back: c.req.URL.EscapedPath()})
}

// filled and empty return conditions on a form's field.
func filled(field string) func(form) bool { return func(f form) bool { return f.on(field) } }
func empty(field string) func(form) bool  { return func(f form) bool { return !f.on(field) } }

// object is the JSON input of an operation.
type object map[string]any

// named returns an input function that passes one form field as "name".
func named(field string) func(*call, form) (any, error) {
	return func(_ *call, f form) (any, error) { return object{"name": f.text(field)}, nil }
}

// texts returns an input function that passes the given form fields under their own names.
func texts(fields ...string) func(*call, form) (any, error) {
	return func(_ *call, f form) (any, error) {
		in := object{}
		for _, name := range fields {
			in[name] = f.text(name)
		}
		return in, nil
	}
}

func by(field string) func(f form) string { return func(f form) string { return f.text(field) } }

// verifier derives the verifier of the form's password. If the field is empty, it generates a
// password, which the response shows once. An existing account keeps its salt, so that its other
// passwords still work with SCRAM.
func (c *call) verifier(f form, like storage.Verifier) (storage.Verifier, error) {
	password := f.Get("password")
	if password == "" {
		password = auth.NewPassword()
		c.Secret = password
	}
	v, err := auth.NewVerifier(password)
	if like.Iterations > 0 {
		v, err = auth.NewVerifierLike(password, like)
	}
	if err != nil {
		return v, invalid("admin.form-password")
	}
	if weak.Password(password, f.text("address")) {
		return v, invalid("account.password-weak")
	}
	return v, nil
}
