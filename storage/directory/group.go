package directory

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/printable"
	"trivet/internal/storage/membership"
	"trivet/storage/engine"
)

// Limits of groups.
const (
	MaxGroupMembers = 1000
	MaxGroupSenders = 1000
	MaxGroupName    = 200 // bytes
)

// GroupSenders is the policy on who may send to a group. Listed senders always may.
type GroupSenders uint8

// The policies.
const (
	SendersAnyone  GroupSenders = iota
	SendersDomain               // authenticated local accounts
	SendersMembers              // the group's members may post
	SendersListed               // only listed senders
)

var groupSenders = [...]string{"anyone", "local", "members", "listed"}

func (p GroupSenders) String() string {
	if int(p) < len(groupSenders) {
		return groupSenders[p]
	}
	return "unknown"
}

// MarshalText implements encoding.TextMarshaler.
func (p GroupSenders) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *GroupSenders) UnmarshalText(text []byte) error {
	i := slices.Index(groupSenders[:], string(text))
	if i < 0 {
		return engine.Fail("read senders "+engine.Quote(string(text)), engine.KindInvalid,
			"the policies are "+strings.Join(groupSenders[:], ", "))
	}
	*p = GroupSenders(i)
	return nil
}

// Group is a mailing list: an address whose mail goes to its members.
type Group struct {
	ID      int64        `json:"-"`
	Address string       `json:"address"`
	Name    string       `json:"name,omitempty"`
	Owner   string       `json:"owner"` // address that receives bounces
	Senders GroupSenders `json:"senders"`
	SendAs  bool         `json:"send_as"` // members may send from the group's address
	Members []string     `json:"members"` // addresses here or elsewhere
	Listed  []string     `json:"listed"`  // allowed senders in addition to Senders
	Created time.Time    `json:"created"`

	// Accounts and Remote are the members' destinations, filled in by [Store.Resolve].
	Accounts []Account `json:"-"`
	Remote   []string  `json:"-"`
	// Subscribed lists the Remote addresses that are members of the group or a nested group, as
	// opposed to targets of a member's alias or forward.
	Subscribed []string `json:"-"`
	// Missing lists members in hosted domains that do not exist.
	Missing []string `json:"-"`
}

const groupColumns = "id, address, name, owner, senders, send_as, created"

func scanGroup(st *sqlite.Stmt) Group {
	return Group{ID: st.ColumnInt64(0), Address: st.ColumnText(1), Name: st.ColumnText(2),
		Owner:   st.ColumnText(3),
		Senders: GroupSenders(st.ColumnInt(4)), SendAs: st.ColumnBool(5),
		Created: engine.Millis(st.ColumnInt64(6))}
}

func (g *Group) readAddresses(c *engine.Conn) (err error) {
	if g.Members, err = c.Texts(
		"SELECT address FROM mail_group_member WHERE group_id = ? ORDER BY address",
		g.ID); err != nil {
		return err
	}
	g.Listed, err = c.Texts(
		"SELECT address FROM mail_group_sender WHERE group_id = ? ORDER BY address", g.ID)
	return err
}

type (
	setGroup struct {
		Address string       `cbor:"1,keyasint"`
		Name    string       `cbor:"2,keyasint,omitempty"`
		Owner   string       `cbor:"3,keyasint"`
		Senders GroupSenders `cbor:"4,keyasint"`
		SendAs  bool         `cbor:"5,keyasint"`
		New     bool         `cbor:"6,keyasint"`
		Members []string     `cbor:"7,keyasint"`
		Listed  []string     `cbor:"8,keyasint"`
	}
)

// Groups lists the groups by address.
func (s *Store) Groups(ctx context.Context) ([]Group, error) {
	groups := []Group{}
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		err := c.Rows("SELECT "+groupColumns+" FROM mail_group ORDER BY address",
			func(st *sqlite.Stmt) bool {
				groups = append(groups, scanGroup(st))
				return true
			})
		for i := range groups {
			if err == nil {
				err = groups[i].readAddresses(c)
			}
		}
		return err
	})
	return groups, engine.ReadError("list groups", err)
}

// Group returns the group of an address, or KindNotFound.
func (s *Store) Group(ctx context.Context, address string) (Group, error) {
	var g Group
	address, err := Canonical(address)
	if err != nil {
		return g, err
	}
	err = s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		found, err := c.Row("SELECT "+groupColumns+" FROM mail_group WHERE address = ?",
			func(st *sqlite.Stmt) { g = scanGroup(st) }, address)
		if err == nil && !found {
			err = engine.Fail("find group "+address, engine.KindNotFound, "see 'trivet group list'")
		}
		if err == nil {
			err = g.readAddresses(c)
		}
		return err
	})
	return g, engine.ReadError("find group", err)
}

// CreateGroup creates a group. It fails with KindExists if the address is in use.
func (s *Store) CreateGroup(ctx context.Context, g Group) error { return s.setGroup(ctx, g, true) }

// SetGroup replaces the settings and members of an existing group.
func (s *Store) SetGroup(ctx context.Context, g Group) error { return s.setGroup(ctx, g, false) }

func (s *Store) setGroup(ctx context.Context, g Group, isNew bool) error {
	address, err := NewAddress(g.Address)
	if err != nil {
		return err
	}
	op := "set group " + address
	if len(g.Name) > MaxGroupName || !printable.IsLine(g.Name) {
		return engine.Fail(op, engine.KindInvalid,
			fmt.Sprintf("the name can have at most %d printable characters", MaxGroupName))
	}
	if len(g.Members) > MaxGroupMembers || len(g.Listed) > MaxGroupSenders {
		return engine.Fail(op, engine.KindTooLarge,
			fmt.Sprintf("a group can have at most %d members and as many listed senders",
				MaxGroupMembers))
	}
	body := setGroup{Address: address, Name: g.Name, Senders: g.Senders,
		SendAs: g.SendAs, New: isNew}
	if body.Owner, err = NewRecipient(g.Owner); err != nil {
		return err
	}
	if body.Members, err = newRecipients(g.Members); err != nil {
		return err
	}
	if body.Listed, err = newRecipients(g.Listed); err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindSetGroup, body)
}

// RemoveGroup removes a group.
func (s *Store) RemoveGroup(ctx context.Context, address string) error {
	return DecideFor(ctx, s.engine, kindRemoveGroup, address, func(a string) any {
		return Named{a}
	})
}

func applySetGroup(t *engine.Tx, b setGroup) (any, error) {
	op := "set group " + b.Address
	domain, err := DomainID(t, op, DomainOf(b.Address))
	if err != nil {
		return nil, err
	}
	var id int64
	found, err := t.DB.Row("SELECT id FROM mail_group WHERE address = ?", func(st *sqlite.Stmt) {
		id = st.ColumnInt64(0)
	}, b.Address)
	if err != nil {
		return nil, err
	}
	switch {
	case b.New:
		if err := addressFree(t, op, b.Address); err != nil {
			return nil, err
		}
		id = t.NewID()
		_, err = t.DB.Exec(`INSERT INTO mail_group (id, address, domain_id, name, owner, senders,
			send_as, created) VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
			id, b.Address, domain, b.Name, b.Owner, int64(b.Senders), b.SendAs, t.At)
	case !found:
		err = engine.Fail(op, engine.KindNotFound, "see 'trivet group list'")
	default:
		_, err = t.DB.Exec(
			"UPDATE mail_group SET name = ?, owner = ?, senders = ?, send_as = ? WHERE id = ?",
			b.Name, b.Owner, int64(b.Senders), b.SendAs, id)
	}
	if err != nil {
		return nil, err
	}
	if err := setAddresses(t, "mail_group_member", id, b.Members); err != nil {
		return nil, err
	}
	return nil, setAddresses(t, "mail_group_sender", id, b.Listed)
}

// setAddresses replaces the addresses that one of the tables has for a group.
func setAddresses(t *engine.Tx, table string, group int64, addresses []string) error {
	if _, err := t.DB.Exec("DELETE FROM "+table+" WHERE group_id = ?", group); err != nil {
		return err
	}
	for _, a := range addresses {
		if _, err := t.DB.Exec("INSERT INTO "+table+" (group_id, address) VALUES (?, ?)", group,
			a); err != nil {
			return err
		}
	}
	return nil
}

func applyRemoveGroup(t *engine.Tx, b Named) (any, error) {
	op := "remove group " + b.Name
	var id int64
	found, err := t.DB.Row("SELECT id FROM mail_group WHERE address = ?", func(st *sqlite.Stmt) {
		id = st.ColumnInt64(0)
	}, b.Name)
	if err == nil && !found {
		err = engine.Fail(op, engine.KindNotFound, "see 'trivet group list'")
	}
	if err == nil {
		err = notTargeted(t, op, b.Name)
	}
	if err == nil {
		err = noteGroupVacated(t, b.Name)
	}
	if err != nil {
		return nil, err
	}
	return nil, clearMentions(t, b.Name, func() error {
		return t.ExecAll([]string{"DELETE FROM mail_group_member WHERE group_id = ?",
			"DELETE FROM mail_group_sender WHERE group_id = ?",
			"DELETE FROM mail_group WHERE id = ?"}, id)
	})
}

// GroupsOf lists the groups that contain a canonical address, directly or through nested groups.
func (s *People) GroupsOf(ctx context.Context, address string) ([]string, error) {
	return engine.List(ctx, s.engine, membership.Around("?1")+`SELECT address FROM around JOIN mail_group USING (address) WHERE address <> ?1 ORDER BY 1`,
		engine.FirstText, address)
}

type leaveGroup struct {
	Group  string `cbor:"1,keyasint"`
	Member string `cbor:"2,keyasint"`
}

// MemberOf returns group if member belongs to it, directly, by a wildcard or through a nested group.
// Otherwise it fails with KindNotFound.
func (s *Store) MemberOf(ctx context.Context, group, member string) (Group, error) {
	var g Group
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		sql := membership.Within + "SELECT " + groupColumns + ` FROM mail_group WHERE address = ?1
			AND EXISTS (
			SELECT 1 FROM within w JOIN mail_group_member m ON m.group_id = w.id
			AND m.address IN (?2, (SELECT wildcard FROM (` + membership.Wildcard + `) WHERE address = ?2)))`
		found, err := c.Row(sql, func(st *sqlite.Stmt) { g = scanGroup(st) }, group, member)
		if err == nil && !found {
			err = engine.Fail("find "+engine.Quote(member)+" in "+engine.Quote(group),
				engine.KindNotFound, "")
		}
		return err
	})
	return g, engine.ReadError("find a member", err)
}

// LeaveGroup removes member from a group and its nested groups. It is not an error if the address
// is not a member.
func (s *Store) LeaveGroup(ctx context.Context, group, member string) error {
	return s.engine.Decide(ctx, kindLeaveGroup, leaveGroup{group, member})
}

func applyLeaveGroup(t *engine.Tx, b leaveGroup) (any, error) {
	_, err := t.DB.Exec(membership.Within+`DELETE FROM mail_group_member
		WHERE address = ?2 AND group_id IN (SELECT id FROM within)`, b.Group, b.Member)
	return nil, err
}

// notTargeted fails if an alias points to address.
func notTargeted(t *engine.Tx, op, address string) error {
	used, err := t.DB.Row("SELECT 1 FROM alias_target WHERE target = ?", nil, address)
	if err == nil && used {
		err = engine.Fail(op, engine.KindInvalid, "an alias points to it; see 'trivet alias list'")
	}
	return err
}
