package ldap

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/go-ldap/ldap/v3"
)

// maxGroups limits the groups of one person. Active Directory's own limit is about 1,000.
const maxGroups = 10_000

var groupAttributes = []string{"cn"}

// groups returns the DN and the cn of each group of a person. It searches for groups by their
// members, and so never meets Active Directory's ranges of a long member attribute.
func (c *Conn) groups(person *ldap.Entry) (names []string, err error) {
	found, err := c.directGroups(person)
	seen := map[string]bool{}
	for ; err == nil && len(found) > 0; found = found[1:] {
		group := found[0]
		if seen[group.DN] {
			continue
		}
		seen[group.DN] = true
		if len(seen) > maxGroups {
			return nil, fmt.Errorf("%s is in more than %d groups; narrow the group filter",
				person.DN, maxGroups)
		}
		names = append(names, group.DN)
		// A cn must not pass for the DN of another group.
		if cn := group.GetEqualFoldAttributeValue("cn"); !strings.Contains(cn, "=") {
			names = append(names, cn)
		}
		if c.settings.NestedGroups {
			var outer []*ldap.Entry
			outer, err = c.searchOnce(c.groupFilter(group.DN, group.DN))
			found = append(found, outer...)
		}
	}
	return names, err
}

// directGroups includes the primary group of Active Directory, which does not list its members.
func (c *Conn) directGroups(person *ldap.Entry) ([]*ldap.Entry, error) {
	uid := cmp.Or(person.GetEqualFoldAttributeValue("uid"), person.DN)
	found, err := c.search(c.groupFilter(person.DN, uid), groupAttributes)
	if sid := primaryGroup(person); sid != "" && err == nil {
		primary, err := c.searchOnce("(objectSid=" + ldap.EscapeFilter(sid) + ")")
		return append(found, primary...), err
	}
	return found, err
}

// primaryGroup returns the binary SID of a user's primary group, or "". It differs from the user's
// SID in the last four bytes.
func primaryGroup(person *ldap.Entry) string {
	sid, rid := person.GetEqualFoldAttributeValue("objectSid"), number(person, "primaryGroupID")
	if len(sid) < 4 || rid == 0 {
		return ""
	}
	return string(binary.LittleEndian.AppendUint32([]byte(sid[:len(sid)-4]), uint32(rid)))
}

func (c *Conn) groupFilter(dn, uid string) string {
	return strings.NewReplacer("{dn}", ldap.EscapeFilter(dn), "{uid}", ldap.EscapeFilter(uid)).
		Replace(c.settings.GroupFilter)
}

// searchOnce searches for groups, unless the connection has the result already.
func (c *Conn) searchOnce(filter string) ([]*ldap.Entry, error) {
	if found, known := c.known[filter]; known {
		return found, nil
	}
	found, err := c.search(filter, groupAttributes)
	if err == nil {
		c.known[filter] = found
	}
	return found, err
}
