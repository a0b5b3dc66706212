// Package assistant lets AI assistants read the mail and databases that a user has chosen, by the
// Model Context Protocol. DESIGN.md says where each limit is enforced.
package assistant

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/auth/oauth"
	"trivet/storage"
	"trivet/storage/identity"
)

// Choice says what an assistant may read.
type Choice struct {
	Mail      bool
	Databases []int64
}

// The words that store a [Choice] in the scope of a device. No client can ask for them.
const (
	mailScope     = oauth.MCP + ":mail"
	databaseScope = oauth.MCP + ":database:"
)

// Scope returns the stored form of the choice, or "" if nothing is chosen.
func (c Choice) Scope() string {
	var words []string
	if c.Mail {
		words = append(words, mailScope)
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(c.Databases))) {
		words = append(words, databaseScope+strconv.FormatInt(id, 10))
	}

	if words == nil {
		return ""
	}
	return oauth.MCP + " " + strings.Join(words, " ")
}

func parseChoice(scope string) Choice {
	c := Choice{Mail: oauth.Has(scope, mailScope)}
	for word := range strings.FieldsSeq(scope) {
		number, isDatabase := strings.CutPrefix(word, databaseScope)
		id, err := strconv.ParseInt(number, 10, 64)
		if isDatabase && err == nil {
			c.Databases = append(c.Databases, id)
		}
	}
	return c
}

// among returns the chosen ones of some databases.
func (c Choice) among(all []storage.Database) []storage.Database {
	return slices.DeleteFunc(slices.Clone(all), func(d storage.Database) bool { return !slices.Contains(c.Databases, d.ID) })
}

// Readable lists the databases that an account can choose.
func Readable(ctx context.Context, s *storage.Store, a storage.Account) ([]storage.Database, error) {
	granted := func(g storage.DatabaseGrant) bool { return g.Address == a.Address }
	closed := func(d storage.Database) bool {
		return !a.Admin && d.Owner != a.Address && !slices.ContainsFunc(d.Grants, granted)
	}

	all, err := s.Databases(ctx, false)
	return slices.DeleteFunc(all, closed), err
}

// Allowed reports whether an administrator has allowed assistants.
func Allowed(ctx context.Context, s *storage.Store) (bool, error) {
	c, err := s.Identities.Client(ctx, oauth.AssistantClient)
	return c.ID != 0, err
}

// Assistant describes a connected assistant.
type Assistant struct {
	ID        int64     `json:"id"`
	Name      string    `json:"name"`
	Token     bool      `json:"token"` // it has a token that its user has made, and does not use OAuth
	Hosts     []string  `json:"hosts"` // those that may have got its access; none for a token or a program on a device
	Mail      bool      `json:"mail"`
	Databases []string  `json:"databases"` // the chosen ones that the account can still read
	Remote    string    `json:"remote"`    // its last IP address; empty until a token is used
	Created   time.Time `json:"created"`
	Used      time.Time `json:"used"`
}

// Reads lists what the assistant may read.
func (a Assistant) Reads() string {
	names := a.Databases
	if a.Mail {
		names = append([]string{storage.MailDatabase}, names...)
	}
	return strings.Join(names, ", ")
}

// List returns the assistants of an account, the oldest first.
func List(ctx context.Context, s *storage.Store, account storage.Account) ([]Assistant, error) {
	devices, err := s.Identities.Devices(ctx, account.ID)
	devices = slices.DeleteFunc(devices, func(d identity.Device) bool { return !oauth.Has(d.Scope, oauth.MCP) })
	all := make([]Assistant, len(devices))
	if err != nil || len(devices) == 0 {
		return all, err
	}

	readable, err := Readable(ctx, s, account)
	for i, d := range devices {
		all[i] = fromDevice(d, readable)
	}
	return all, err
}

// fromDevice describes the assistant of an account that can read the given databases.
func fromDevice(d identity.Device, readable []storage.Database) Assistant {
	choice := parseChoice(d.Scope)
	a := Assistant{ID: d.ID, Name: d.Name, Token: d.Client == "", Hosts: hostsOf(d.Client), Mail: choice.Mail,
		Databases: []string{}, Remote: d.Remote, Created: d.Created, Used: d.Used}

	for _, database := range choice.among(readable) {
		a.Databases = append(a.Databases, database.Name)
	}
	return a
}

// hostsOf returns the hosts of a client's https redirect URIs. An assistant chooses its own name, so
// only they tell who has the access.
func hostsOf(clientID string) []string {
	self, _ := oauth.ParseClientID(clientID) // other clients have no such URI

	hosts := []string{}
	for _, uri := range self.Redirects {
		if host := oauth.HostOfRedirect(uri); host != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}
