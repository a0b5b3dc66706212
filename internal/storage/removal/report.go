package removal

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// nouns holds the users' terms for the rows of tables whose names do not explain themselves.
var nouns = map[string]string{
	"acl": "folder share", "mailbox": "folder", "domain_policy": "catch-all",
	"collection": "calendar or address book", "collection_share": "calendar or address book share",
	"mail_group": "group", "mail_group_member": "group membership",
	"mail_group_sender": "right to send to a group", "mail_filter": "mail rule",
	"site_setting": "rules of the forward proxy", "identity_link": "link to the identity provider",
}

func noun(table string) string { return cmp.Or(nouns[table], strings.ReplaceAll(table, "_", " ")) }

// nameColumn returns an expression for the name by which reports call a parent row. People and their
// folders stay unnamed, so that an erasure need not search for them.
func nameColumn(table string) string {
	switch table {
	case Domain, Site, "database":
		return "name"
	case "mail_group":
		return "address"
	}
	return "''"
}

// describe returns the kind of a changed row, with its name if it has one.
func (c *Change) describe() string {
	text := noun(c.Table)
	switch c.Table {
	case Site:
		text = "entry in site rules"
	case "mail_group":
		text = "group ownership"
	}
	name := cmp.Or(c.Parents["group_id"].Name, c.Before.Text("address"), c.Before.Text("identifier"),
		c.Before.Text("network"), c.Before.Text("name"), c.Parents["domain_id"].Name)
	if name == "" {
		return text
	}
	return text + " (" + name + ")"
}

// reason explains why a change was not undone.
func reason(c *Change, absent, keeper Subject) string {
	switch {
	case c.row() == nil:
		return "it concerned an account that has been erased"
	case keeper.Kind == Account && absent.ID == 0:
		return "it returns when the account " + keeper.Name + " is restored; otherwise add it by hand"
	case keeper.ID != 0:
		return "it returns when the " + keeper.Kind + " " + keeper.Name + " is restored"
	case absent.ID != 0:
		return strings.TrimSpace("the "+noun(absent.Kind)+" "+absent.Name) + " no longer exists"
	case c.After == nil:
		return "it has been replaced since"
	}
	return "it has been changed or deleted since"
}

// maxReported limits the lines of a report.
const maxReported = 200

// summarize sorts the lines of a report and counts equal ones.
func summarize(lines []string) (summary []string) {
	counts := map[string]int{}
	for _, line := range lines {
		counts[strings.ToValidUTF8(line, "?")]++
	}
	for i, line := range slices.Sorted(maps.Keys(counts)) {
		if i == maxReported {
			return append(summary, fmt.Sprintf("and %d more", len(counts)-i))
		}
		if n := counts[line]; n > 1 {
			line += fmt.Sprintf(" (%d times)", n)
		}
		summary = append(summary, line)
	}
	return summary
}
