// Package membership has the SQL that says who belongs to a group. Sites, single sign-on and calendars
// grant rights by it, so they follow no alias and no forward.
package membership

// Wildcard selects the accounts that a group's member *@DOMAIN stands for. It leaves out people
// who have left, whose successors would get the group's mail. A forward with only suspended targets leads to no successor.
// An address that is really called * is
// no wildcard.
const Wildcard = `SELECT a.address, '*@' || d.name AS wildcard FROM domain d JOIN account a ON a.domain_id = d.id
	WHERE NOT a.service AND NOT (a.disabled AND a.id IN (SELECT account_id FROM forward f WHERE NOT f.local_only
		OR EXISTS (SELECT 1 FROM domain h WHERE instr(f.targets || ' ', '@' || h.name || ' '))))
	AND NOT EXISTS (SELECT 1 FROM account WHERE address = '*@' || d.name
		UNION ALL SELECT 1 FROM alias WHERE address = '*@' || d.name
		UNION ALL SELECT 1 FROM mail_group WHERE address = '*@' || d.name)`

// Within is an SQL prefix that selects the group ?1 and its nested groups.
const Within = `WITH RECURSIVE within(id) AS (
	SELECT id FROM mail_group WHERE address = ?1
	UNION SELECT g.id FROM within w JOIN mail_group_member m ON m.group_id = w.id
		JOIN mail_group g ON g.address = m.address) `

// Members is an SQL prefix that selects the addresses in the group ?1 and its nested groups, as member.
const Members = Within + `, listed(address) AS (SELECT address FROM within w JOIN mail_group_member m ON m.group_id = w.id),
	member(address) AS (SELECT address FROM listed
		UNION SELECT w.address FROM listed l CROSS JOIN (` + Wildcard + `) w ON w.wildcard = l.address
		WHERE l.address LIKE '*@%') `

// Around returns an SQL prefix that selects an address and the groups that contain it, as around. address is
// an SQL expression.
func Around(address string) string {
	return `WITH RECURSIVE around(address) AS (SELECT ` + address + `
		UNION SELECT wildcard FROM (` + Wildcard + `) WHERE address = ` + address + `
		UNION SELECT g.address FROM around a CROSS JOIN mail_group g
		CROSS JOIN mail_group_member m ON m.group_id = g.id AND m.address = a.address) `
}
