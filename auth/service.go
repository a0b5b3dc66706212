package auth

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/auth/oauth"
	"trivet/storage"
)

// Service identifies the protocol or application that a client logs in to. An app password may be
// limited to one.
type Service string

// The services. Each needs a row in services.
const (
	ServiceSubmission Service = "smtp"
	ServiceIMAP       Service = "imap"
	ServiceJMAP       Service = "jmap"
	ServicePOP3       Service = "pop3"
	ServiceSieve      Service = "sieve" // ManageSieve
	ServiceSQL        Service = "sql"
	ServiceWeb        Service = "web"
	ServiceDAV        Service = "dav"   // calendars and contacts
	ServiceSite       Service = "site"  // sites behind a login
	ServiceProxy      Service = "proxy" // the forward proxy
)

// serviceRules says which credentials open a service.
type serviceRules struct {
	name Service
	// asksFactor means that the service asks for the second factor itself and refuses app
	// passwords.
	asksFactor bool
	// optOut lets an account with a second factor choose to use its main password here.
	optOut bool
	// programs admits service accounts.
	programs bool
	// alias is another name for its scope.
	alias string
	// tokens lists the OAuth scopes that open it.
	tokens []string
}

var mailScope = []string{oauth.Mail}

// services is the one list from which scopes, second-factor opt-outs, help and forms are derived.
var services = []serviceRules{
	{name: ServiceIMAP, optOut: true, tokens: mailScope},
	{name: ServiceSubmission, optOut: true, alias: "submission", tokens: mailScope},
	{name: ServicePOP3, optOut: true, tokens: mailScope},
	{name: ServiceSieve, optOut: true, tokens: mailScope},
	{name: ServiceJMAP, optOut: true, tokens: []string{oauth.Mail, oauth.Contacts}},
	{name: ServiceDAV, optOut: true, tokens: []string{oauth.Calendars, oauth.Contacts}},
	{name: ServiceSQL, optOut: true, programs: true},
	{name: ServiceSite, alias: "web"},
	{name: ServiceProxy},
	{name: ServiceWeb, asksFactor: true},
}

// Services returns all services.
func Services() []Service { return servicesWhere(func(serviceRules) bool { return true }) }

// Scopes returns the services that accept app passwords.
func Scopes() []Service { return servicesWhere(func(s serviceRules) bool { return !s.asksFactor }) }

// OptOuts returns the services for which an account may waive its second factor.
func OptOuts() []Service { return servicesWhere(func(s serviceRules) bool { return s.optOut }) }

func servicesWhere(wanted func(serviceRules) bool) (found []Service) {
	for _, s := range services {
		if wanted(s) {
			found = append(found, s.name)
		}
	}
	return found
}

// ParseScope returns the service that a scope or its alias names. The empty scope stands for all of
// [Scopes].
func ParseScope(scope string) (Service, error) {
	if scope == "" {
		return "", nil
	}
	var names []string
	for _, name := range Scopes() {
		if scope == string(name) || scope == name.rules().alias {
			return name, nil
		}
		names = append(names, string(name))
	}
	return "", fmt.Errorf("the scope must be one of %s", strings.Join(names, ", "))
}

// rules returns the service's rules, or the strictest rules if it is not listed.
func (s Service) rules() serviceRules {
	if i := slices.IndexFunc(services, func(r serviceRules) bool { return r.name == s }); i >= 0 {
		return services[i]
	}
	return serviceRules{}
}

// inScope reports whether an app password is valid for the service.
func (s Service) inScope(p storage.AppPassword) bool {
	scope, err := ParseScope(p.Scope)
	return err == nil && !s.rules().asksFactor && (scope == "" || scope == s)
}

// admits reports whether an account may use the service. singleFactor says that the client has shown
// neither a second factor nor a credential that stands in for one, such as an app password.
func (s Service) admits(account storage.Credentials, singleFactor bool) bool {
	rules := s.rules()
	needsFactor := account.Apart || account.OptedOut && !rules.optOut
	return (rules.programs || !account.Service) && (rules.asksFactor || !needsFactor || !singleFactor)
}
