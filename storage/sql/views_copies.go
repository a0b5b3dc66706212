package sql

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"unsafe"

	"trivet/internal/storage/summary"
	"trivet/storage/database"
	"trivet/storage/mailbox"
)

// accountMail holds what the view email must know of an account's other messages. It covers only the
// mailboxes that the viewer may read, and lives for one statement.
type accountMail struct {
	v   *viewer
	ctx context.Context // the statement's, for the columns that read further messages

	addresses []string        // that lead only to the account
	boxes     []viewedMailbox // by [viewedMailbox.rank]
	copies    []messageCopy   // of the messages that have several, by message and box
	hasFlags  bool            // those of copies are up to date

	sent, came replies
	teams      map[string]bool // see [accountMail.isTeam]
}

// messageCopy is a message in one mailbox.
type messageCopy struct {
	message int64
	box     int32 // an index of [accountMail.boxes]
	uid     uint32
	flags   mailbox.Flags
}

const copyBytes = int(unsafe.Sizeof(messageCopy{}))

var errTooMuchMail = &SQLError{State: database.StateMemory, Message: "the view email needs more memory than this statement can get",
	Hint: "select one account or a shorter time, or use the view message"}

// rank orders mailboxes by how much they tell about a message. Its copy in the first one leads.
func (m *viewedMailbox) rank() int {
	ranks := []bool{m.use == mailbox.UseSent, m.name == "INBOX", m.use == mailbox.UseDrafts, m.use == mailbox.UseJunk,
		m.use != mailbox.UseTrash, true}
	return slices.Index(ranks, true)
}

// mailOf returns the accountMail of an address.
func (v *viewer) mailOf(ctx context.Context, address string, flags bool) (a *accountMail, err error) {
	if a = v.statement.accounts[address]; a != nil && (a.hasFlags || !flags) {
		return a, nil
	}

	a = &accountMail{v: v, ctx: ctx, hasFlags: flags, teams: map[string]bool{}}
	a.sent.direction = directionOut
	a.came.direction = directionIn
	if a.addresses, err = v.aliasesOf(ctx, address); err != nil {
		return nil, err
	}
	a.addresses = append(a.addresses, address)

	q := viewQuery{columns: viewItemColumns}
	q.Constraints = []database.Constraint{{Column: q.column("account"), Op: database.OpEqual, Value: address}}
	if a.boxes, err = v.mailboxes(ctx, q); err != nil {
		return nil, err
	}
	slices.SortStableFunc(a.boxes, func(x, y viewedMailbox) int { return x.rank() - y.rank() })

	v.statement.accounts[address] = a
	return a, a.findCopies()
}

// findCopies fills a.copies. No index leads from a message to its copies, so it sorts those of all messages.
func (a *accountMail) findCopies() (err error) {
	count := 0
	for _, box := range a.boxes {
		count += int(box.messages)
	}
	if !a.v.reserve(count * copyBytes) {
		return errTooMuchMail
	}

	all := make([]messageCopy, 0, count)
	for box := range a.boxes {
		if all, err = a.appendCopies(all, box); err != nil {
			return err
		}
	}

	slices.SortFunc(all, func(x, y messageCopy) int {
		if x.message != y.message {
			return cmp.Compare(x.message, y.message)
		}
		return cmp.Or(cmp.Compare(x.box, y.box), cmp.Compare(x.uid, y.uid))
	})
	for i, c := range all {
		if i > 0 && all[i-1].message == c.message || i+1 < len(all) && all[i+1].message == c.message {
			a.copies = append(a.copies, c)
		}
	}

	a.v.release((count - len(a.copies)) * copyBytes)
	return nil
}

// appendCopies appends the messages of a mailbox: from its summaries, and what those lack from mail.db.
func (a *accountMail) appendCopies(all []messageCopy, box int) ([]messageCopy, error) {
	rest := &itemScan{v: a.v, first: 1, last: math.MaxUint32, boxes: a.boxes[box : box+1]}
	for rest.first < rest.last {
		rows, err := a.v.store.summaries.Read(a.ctx, a.boxes[box].id, uint32(rest.first), math.MaxUint32, summary.Needs{Flags: a.hasFlags})
		if err != nil {
			return nil, err
		}
		if len(rows) == 0 {
			break
		}

		for _, r := range rows {
			all = append(all, messageCopy{r.Message, int32(box), r.UID, mailbox.Flags(r.Flags)})
		}
		rest.first = int64(rows[len(rows)-1].UID) + 1
	}

	err := rest.each(a.ctx, func(it *viewedItem) error {
		all = append(all, messageCopy{it.MessageID, int32(box), it.UID, it.Flags})
		return nil
	})
	return all, err
}

// adopt reports whether an item is the copy that stands for its message, and then links it with the others. That is
// the first of those that fit the named mailboxes best.
func (a *accountMail) adopt(it *viewedItem, named namedMailboxes) bool {
	it.of = a
	first, found := slices.BinarySearchFunc(a.copies, it.MessageID,
		func(c messageCopy, id int64) int { return cmp.Compare(c.message, id) })
	if !found {
		return true
	}

	end := first + 1
	for end < len(a.copies) && a.copies[end].message == it.MessageID {
		end++
	}
	it.copies = a.copies[first:end]

	chosen := slices.MaxFunc(it.copies, func(x, y messageCopy) int {
		return named.fit(a.boxes[x.box].name) - named.fit(a.boxes[y.box].name)
	})
	return chosen.uid == it.UID && a.boxes[chosen.box].id == it.in.id
}

// leader returns the mailbox of the leading copy of an adopted item.
func (it *viewedItem) leader() *viewedMailbox {
	if it.copies == nil {
		return it.in
	}
	return &it.of.boxes[it.copies[0].box]
}

// namedMailboxes are the values with which a query compares the mailbox of a message. nil stands for any.
type namedMailboxes []SQLValue

func (q viewQuery) namedMailboxes() namedMailboxes {
	for _, c := range q.Constraints {
		list, _ := c.Value.([]SQLValue)
		switch {
		case q.columns[c.Column].name != "mailbox":
		case c.Op == database.OpHas:
			return namedMailboxes{c.Value}
		case c.Op == database.OpIn:
			return append(namedMailboxes{}, list...)
		}
	}
	return nil
}

// How well a mailbox fits some names. SQLite checks the row again, so its collation decides about case.
const (
	noFit = iota
	fitsWithoutCase
	fitsExactly
)

func (names namedMailboxes) fit(name string) (best int) {
	if names == nil {
		return fitsExactly
	}

	for _, value := range names {
		if text := fmt.Sprint(value); text == name { // 2026 names a mailbox too
			return fitsExactly
		} else if strings.EqualFold(text, name) {
			best = fitsWithoutCase
		}
	}
	return best
}

// isOwn reports whether an address is the account's, in any case and with any +tag.
func (a *accountMail) isOwn(address string) bool {
	address = strings.ToLower(address)
	plus, at := strings.IndexByte(address, '+'), strings.LastIndexByte(address, '@')
	return slices.Contains(a.addresses, address) ||
		plus > 0 && plus < at && slices.Contains(a.addresses, address[:plus]+address[at:])
}
