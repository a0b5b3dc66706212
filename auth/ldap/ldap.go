package ldap

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/go-ldap/ldap/v3"

	"trivet/auth"
)

// Settings configures the connection to an LDAP server and its searches.
type Settings struct {
	URL          string `json:"url" help:"ldaps://HOST, or ldap://HOST with StartTLS"`
	Base         string `json:"base" help:"DN below which people and groups are"`
	BindDN       string `json:"bind_dn" help:"DN that searches; empty: anonymous"`
	BindPassword string `json:"bind_password,omitempty" cli:"stdin" help:"its password"`
	Filter       string `json:"filter" help:"finds a person by {address} or {user}"`
	GroupFilter  string `json:"group_filter" help:"finds their groups by {dn} or {uid}"`
	CA           string `json:"ca" cli:"file" help:"certificate authority, in PEM"`
}

const (
	defaultFilter      = "(mail={address})"
	defaultGroupFilter = "(|(member={dn})(uniqueMember={dn})(memberUid={uid}))"
	timeout            = 5 * time.Second // limit for each LDAP operation
)

// idAttributes lists the stable entry IDs of RFC 4530, Active Directory and 389 Directory Server.
var idAttributes = []string{"entryUUID", "objectGUID", "nsUniqueId"}

// Conn is an LDAP connection. It is not safe for concurrent use.
type Conn struct {
	settings Settings
	conn     *ldap.Conn
}

// Dial connects, and binds for searching.
func Dial(s Settings) (*Conn, error) {
	u, err := url.Parse(s.URL)
	if err != nil || u.Hostname() == "" || u.Scheme != "ldap" && u.Scheme != "ldaps" {
		return nil, errors.New("the URL is not ldaps://HOST or ldap://HOST")
	}
	s.Filter = cmp.Or(s.Filter, defaultFilter)
	s.GroupFilter = cmp.Or(s.GroupFilter, defaultGroupFilter)
	if !strings.Contains(s.Filter, "{address}") && !strings.Contains(s.Filter, "{user}") {
		return nil, errors.New("the filter has neither {address} nor {user}")
	}
	config, err := auth.ClientTLS(s.CA)
	if err != nil {
		return nil, err
	}
	config.ServerName = u.Hostname()
	conn, err := ldap.DialURL(s.URL, ldap.DialWithTLSConfig(config),
		ldap.DialWithDialer(&net.Dialer{Timeout: timeout}))
	if err != nil {
		return nil, err
	}
	conn.SetTimeout(timeout)
	defer time.AfterFunc(2*timeout, func() { conn.Close() }).Stop() // the handshake has no limit
	if u.Scheme == "ldap" && (s.CA != "" || !auth.LoopbackHost(u)) {
		err = conn.StartTLS(config)
	}
	if err == nil && s.BindDN != "" {
		err = conn.Bind(s.BindDN, s.BindPassword)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &Conn{s, conn}, nil
}

// Close ends the connection.
func (c *Conn) Close() { c.conn.Close() }

// Entry is a user in the directory. Groups holds both the DN and the cn of each group.
type Entry struct {
	auth.Person
	dn string
}

// ByAddress finds a user by address. It fails with [auth.ErrCredentials] unless exactly one
// matches.
func (c *Conn) ByAddress(address string) (Entry, error) {
	user := address[:max(strings.LastIndexByte(address, '@'), 0)]
	e, err := c.find(c.filter(ldap.EscapeFilter(address), ldap.EscapeFilter(user)))
	e.Address = address
	return e, err
}

// BySubject finds a user by stable ID, regardless of address, if the filter still matches.
func (c *Conn) BySubject(subject string) (Entry, error) {
	return c.find("(&" + subject + c.filter("*", "*") + ")")
}

func (c *Conn) filter(address, user string) string {
	return strings.NewReplacer("{address}", address, "{user}", user).Replace(c.settings.Filter)
}

func (c *Conn) find(filter string) (Entry, error) {
	found, err := c.search(filter, append([]string{"cn", "displayName", "uid"}, idAttributes...))
	if err != nil || len(found) != 1 {
		return Entry{}, cmp.Or(err, auth.ErrCredentials)
	}
	e, value := Entry{dn: found[0].DN}, found[0].GetEqualFoldAttributeValue
	e.Name = cmp.Or(value("displayName"), value("cn"))
	for _, name := range idAttributes {
		if e.Subject == "" && value(name) != "" {
			e.Subject = "(" + name + "=" + ldap.EscapeFilter(value(name)) + ")"
		}
	}
	if e.Subject == "" {
		return e, fmt.Errorf("%s has none of the ID attributes %v", e.dn, idAttributes)
	}
	e.Groups, err = c.groups(e.dn, cmp.Or(value("uid"), e.dn))
	return e, err
}

func (c *Conn) groups(dn, uid string) (names []string, err error) {
	fill := strings.NewReplacer("{dn}", ldap.EscapeFilter(dn), "{uid}", ldap.EscapeFilter(uid))
	found, err := c.search(fill.Replace(c.settings.GroupFilter), []string{"cn"})
	for _, group := range found {
		names = append(names, group.DN)
		// A cn must not pass for the DN of another group.
		if cn := group.GetEqualFoldAttributeValue("cn"); !strings.Contains(cn, "=") {
			names = append(names, cn)
		}
	}
	return names, err
}

func (c *Conn) search(filter string, attributes []string) ([]*ldap.Entry, error) {
	result, err := c.conn.Search(&ldap.SearchRequest{BaseDN: c.settings.Base,
		Scope: ldap.ScopeWholeSubtree, Filter: filter, Attributes: attributes})
	if err != nil {
		return nil, err
	}
	return result.Entries, nil
}

// Check tests the base DN and both filters.
func (c *Conn) Check() error {
	_, err := c.search(c.filter("-", "-"), idAttributes)
	if err == nil {
		_, err = c.groups(c.settings.Base, "-")
	}
	return err
}

// Bind checks a user's password. Afterwards the connection is bound as that user.
func (c *Conn) Bind(e Entry, password string) error {
	err := c.conn.Bind(e.dn, password)
	if ldap.IsErrorAnyOf(err, ldap.LDAPResultInvalidCredentials, ldap.ErrorEmptyPassword,
		ldap.LDAPResultInappropriateAuthentication, ldap.LDAPResultUnwillingToPerform,
		ldap.LDAPResultConstraintViolation) {
		return auth.ErrCredentials
	}
	return err
}
