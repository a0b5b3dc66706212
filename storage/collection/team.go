package collection

import (
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/membership"
	"trivet/storage/engine"
)

// teamLevel is the feature level from which collections know groups, and can change their owner.
const teamLevel = 18

// Members returns the addresses of the accounts in a group that attend its meetings: no rooms, resources or
// programs.
func (s *Store) Members(ctx context.Context, group string) ([]string, error) {
	return readAll(ctx, s, engine.FirstText, membership.Members+`SELECT address FROM member JOIN account a USING (address)
		WHERE NOT service AND NOT EXISTS (SELECT 1 FROM collection c
			JOIN collection_property p ON p.collection_id = c.id AND p.account_id = a.id AND p.name = ?2
			WHERE c.account_id = a.id AND c.slug = ?3) ORDER BY 1`, group, PropertyResource, MainCalendar)
}

// Holders returns the addresses of the accounts that have an event with a UID.
func (s *Store) Holders(ctx context.Context, uid string) ([]string, error) {
	return readAll(ctx, s, engine.FirstText, `SELECT DISTINCT a.address FROM collection c
		CROSS JOIN collection_object o ON o.collection_id = c.id AND o.uid = ?
		CROSS JOIN account a ON a.id = c.account_id WHERE c.kind = ? ORDER BY 1`, uid, Events)
}

// GroupsPrefix begins the [Summary.Addresses] of an event that depends on the members of groups. The rest
// describes those groups.
const GroupsPrefix = "* "

const invitesGroups = "substr(addresses, 1, 2) = '" + GroupsPrefix + "'"

// GroupEvent is an event that depends on the members of groups.
type GroupEvent struct {
	ID     int64
	Owner  string // an address
	Groups string // after [GroupsPrefix]
}

// GroupEvents returns those that are not over.
func (s *Store) GroupEvents(ctx context.Context, now time.Time) ([]GroupEvent, error) {
	return readAll(ctx, s, func(st *sqlite.Stmt) GroupEvent {
		return GroupEvent{st.ColumnInt64(0), st.ColumnText(1), st.ColumnText(2)[len(GroupsPrefix):]}
	}, `SELECT o.id, a.address, addresses FROM collection_object o INDEXED BY collection_object_groups
		CROSS JOIN collection c ON c.id = o.collection_id CROSS JOIN account a ON a.id = c.account_id
		WHERE `+invitesGroups+` AND last >= ? AND c.kind = ? AND c.source = ''`, now.Unix(), Events)
}
