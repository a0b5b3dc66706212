package sql

import (
	"net/url"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/message"
)

// groupFields are the fields that a group of this server puts before those of a post, in their order.
var groupFields = []string{"list-id", "list-post", "list-owner", "list-unsubscribe"}

// isAutomatic reports whether a list or a program has sent the message. The fields that a team's address has added
// do not count.
func (it *viewedItem) isAutomatic() (bool, error) {
	header, err := it.header()
	if err != nil {
		return false, err
	}

	var list []message.Field
	for f := range message.Fields(header) {
		name := strings.ToLower(string(f.Name))
		if name == "auto-submitted" && !strings.EqualFold(f.Value(), "no") {
			return true, nil
		}
		if strings.HasPrefix(name, "list-") {
			list = append(list, f)
		}
	}

	for ; len(list) > 0; list = list[len(groupFields):] {
		group := groupThatAdded(list)
		if group == "" {
			return true, nil
		}
		if isTeam, err := it.of.isTeam(group); !isTeam {
			return err == nil, err
		}
	}
	return false, nil
}

// groupThatAdded returns the address for posts, if fields begin with [groupFields]. Otherwise it returns "".
func groupThatAdded(fields []message.Field) string {
	for i, name := range groupFields {
		if i >= len(fields) || !fields[i].Is(name) {
			return ""
		}
	}

	address, _ := url.PathUnescape(strings.TrimPrefix(strings.Trim(fields[1].Value(), "<>"), "mailto:")) // "" if malformed
	return strings.ToLower(address)
}

// isTeam reports whether an address is a group of this server that anyone may write to, or that its members
// answer as. Other groups are mailing lists.
func (a *accountMail) isTeam(address string) (bool, error) {
	if isTeam, known := a.teams[address]; known {
		return isTeam, nil
	}

	var isTeam bool
	err := a.v.store.engine.Read(a.ctx, func(c *engine.Conn) (err error) {
		isTeam, err = c.Row("SELECT 1 FROM mail_group WHERE address = ? AND (senders = ? OR send_as)", func(*sqlite.Stmt) {},
			address, int64(directory.SendersAnyone))
		return err
	})
	if err == nil && len(a.teams) < maxKnownTeams {
		a.teams[address] = isTeam
	}
	return isTeam, engine.ReadError("read the groups", err)
}

// maxKnownTeams limits the answers that a statement keeps, because senders choose the addresses.
const maxKnownTeams = 1000
