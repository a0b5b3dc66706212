package emails

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/internal/mail/objectid"
	"trivet/internal/testkit/seeds"
	"trivet/storage"
	"trivet/storage/mailbox"
)

var folders = []string{"INBOX", "Trash", "Sent", "Junk"} // the first two are shared

// TestModel changes mail at random. The owner and a colleague each keep a cache by asking only for
// changes, and it must equal what a scan of the mailboxes gives.
func TestModel(t *testing.T) {
	for _, seed := range seeds.List(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := model{newFixture(t), rand.New(rand.NewPCG(seed, 0))}
			m.share("INBOX", "lr")
			m.share("Trash", "lr")
			clients := []*client{m.newClient(m.ann), m.newClient(m.bob)}
			for range 250 {
				m.change()
				if m.IntN(3) == 0 {
					clients[m.IntN(2)].check()
				}
			}
			m.want("a replay", m.Replayed(7).Sum, m.Sound().Sum)
		})
	}
}

type model struct {
	*fixture
	*rand.Rand
}

func (m model) change() {
	box, other := m.box(folders[m.IntN(4)]), m.box(folders[m.IntN(4)]).ID
	first := 1 + m.Uint32N(box.UIDNext)
	some, flags := []storage.Range{{First: first, Last: first + m.Uint32N(4)}}, storage.Flags(m.IntN(32)&m.IntN(32))
	keywords := []string{"X", "y"}[m.IntN(3):]
	switch n := m.IntN(50); {
	case n < 18:
		must(m.Append(m.ctx, box.ID, m.message(m.IntN(70)), flags, keywords, time.Unix(m.Int64N(30), 0)))
	case n < 21:
		must(m.Copy(m.ctx, box.ID, some, other))
	case n < 25:
		must(m.Move(m.ctx, box.ID, some, other))
	case n < 38:
		must(m.StoreFlags(m.ctx, box.ID, storage.FlagChange{UIDs: some, Op: storage.FlagOp(m.IntN(3)), Flags: flags, Keywords: keywords}))
	case n < 40:
		must(m.Expunge(m.ctx, box.ID, nil))
	case n < 41:
		m.Must(m.DeleteMailbox(m.ctx, m.ann, "Junk"))
		must(m.CreateMailbox(m.ctx, m.ann, "Junk", storage.UseNone))
	default:
		m.relabel(Labels{setOf([]int64{box.ID, other}), []string{"$seen", "x"}[m.IntN(3):]})
	}
}

func (m model) relabel(l Labels) {
	ed := m.view(m.ann).Edit(Emails, true)
	if e, ok := ed.View.emails.GetAt(m.IntN(40)); ok {
		m.Must(ed.Update(m.ctx, Update{e.ID, func(*Email) (Labels, error) { return l, nil }})[0])
		e = ed.View.Email(e.ID)
		m.want("labels", Labels{e.Mailboxes(), setOf(e.Keywords())}, l)
	}
}

func setOf[T cmp.Ordered](all []T) []T { return slices.Compact(slices.Sorted(slices.Values(all))) }

// scanned is an email as a scan of the mailboxes finds it.
type scanned struct {
	id, received, size int64
	thread             string
	Labels
}

func (s scanned) has(keyword string) bool { return slices.Contains(s.Keywords, keyword) }
func (s scanned) in(mailbox int64) bool   { return slices.Contains(s.Mailboxes, mailbox) }

// scan returns the emails in the mailboxes of a view, newest first.
func (m model) scan(v *View) []scanned {
	all := map[int64]scanned{}
	for _, b := range v.Mailboxes {
		for _, it := range m.AllItems(m.box(b.Path), mailbox.FieldThreadID) {
			if it.Flags&storage.FlagDeleted != 0 {
				continue
			}
			s, known := all[it.MessageID]
			if !known {
				s = scanned{it.MessageID, it.InternalDate.Unix(), it.Size, it.Thread.ID, Labels{}}
			}
			unseen := known && !s.has("$seen") || it.Flags&storage.FlagSeen == 0
			for _, k := range it.Flags.Names(strings.Fields(it.Keywords)) {
				s.Keywords = append(s.Keywords, strings.ToLower(strings.ReplaceAll(k, `\`, "$")))
			}
			s.Keywords = slices.DeleteFunc(setOf(s.Keywords), func(k string) bool { return unseen && k == "$seen" })
			s.Mailboxes, s.received = setOf(append(s.Mailboxes, b.ID)), min(s.received, it.InternalDate.Unix())
			all[s.id] = s
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b scanned) int { return int(cmp.Or(b.received-a.received, b.id-a.id)) })
}

// count follows RFC 8621 section 2.
func count(all []scanned, mailbox, trash int64) (n Counts) {
	threads, unread := map[string]bool{}, map[string]bool{}
	for _, s := range all {
		isUnread := !s.has("$seen") && !s.has("$draft")
		if s.in(mailbox) {
			n.Emails, n.UnreadEmails, threads[s.thread] = n.Emails+1, n.UnreadEmails+oneIf(isUnread), true
		}
		if isUnread && (mailbox == trash && s.in(trash) || mailbox != trash && !slices.Equal(s.Mailboxes, []int64{trash})) {
			unread[s.thread] = true
		}
	}
	for id := range threads {
		n.Threads, n.UnreadThreads = n.Threads+1, n.UnreadThreads+oneIf(unread[id])
	}
	return n
}

const queries = 4 * 3 * 2 // conditions, orders, collapsed or not

type client struct {
	model
	user        int64
	states      [Deliveries]string
	objects     map[string]any
	lists       [queries][]int64
	queryStates [queries]string
}

func (m model) newClient(user int64) *client {
	c, v := &client{model: m, user: user, objects: map[string]any{}}, m.view(user)
	for of := range Deliveries {
		c.states[of] = v.State(of)
	}
	for i := range queries {
		c.queryStates[i] = v.State(Threads)
	}
	for _, b := range v.Mailboxes {
		c.objects[objectid.Mailbox(b.ID)] = Counts{}
	}
	return c
}

func fetch(v *View, id string) any {
	if e := v.Email(objectid.ParseEmail(id)); e != nil {
		return scanned{e.ID, e.Received, e.Size, e.Thread, Labels{e.Mailboxes(), setOf(e.Keywords())}}
	}
	if b := objectid.ParseMailbox(id); b != 0 {
		return v.Counts(b)
	}
	var ids []int64
	for _, e := range slices.Backward(v.Thread(id)) {
		ids = append(ids, e.ID)
	}
	return ids
}

// page follows one page of changes, and reports whether there are more.
func (c *client) page(v *View, of Topic) bool {
	changes := must(v.Changes(c.ctx, of, c.states[of], 1+c.IntN(4)))
	for _, o := range changes.Objects {
		c.want(o.ID+" existed", o.Existed, c.objects[o.ID] != nil)
		delete(c.objects, o.ID)
		if o.Exists {
			c.objects[o.ID] = fetch(v, o.ID)
		}
	}
	c.states[of] = changes.State
	return changes.More
}

func (c *client) check() {
	c.page(c.view(c.user), Topic(c.IntN(3)))
	c.change() // between two pages
	v, elsewhere := c.view(c.user), must(NewViews(c.MailIndex, c.Store).View(c.ctx, c.user, c.ann))
	all, want := c.scan(v), map[string]any{}
	c.change() // after the views were made
	for of := range Deliveries {
		for more := true; more; {
			more = c.page([]*View{v, elsewhere}[c.IntN(2)], of)
		}
		c.want("states", []string{v.State(of), elsewhere.State(of)}, []string{c.states[of], c.states[of]})
	}
	for _, s := range all {
		members, _ := want[s.thread].([]int64)
		want[objectid.Email(s.id)], want[s.thread] = s, append(members, s.id)
	}
	for _, b := range v.Mailboxes {
		want[objectid.Mailbox(b.ID)] = count(all, b.ID, c.box("Trash").ID)
	}
	c.want("the cache", c.objects, want)
	for i := range queries {
		c.checkQuery(v, i, slices.Clone(all))
	}
}

func (c *client) checkQuery(v *View, i int, all []scanned) {
	inbox, q := c.box("INBOX").ID, Query{Collapse: i >= queries/2}
	q.Condition = []Condition{{}, v.InMailbox(inbox), All(v.InMailbox(inbox), v.Where(v.HasKeyword("x"))),
		All(v.InMailbox(inbox), v.Where(v.SomeInThread("$seen")))}[i%4]
	switch i % 3 {
	case 1:
		q.Orders = []Order{{}}
		slices.Reverse(all)
	case 2:
		q.Orders = []Order{ByProperty(v.HasKeyword("y")), BySize()}
		slices.SortStableFunc(all, func(a, b scanned) int { return cmp.Or(oneIf(a.has("y"))-oneIf(b.has("y")), int(a.size-b.size)) })
	}
	want, threads := []int64{}, map[string]bool{}
	for _, s := range all {
		seen := slices.ContainsFunc(all, func(o scanned) bool { return o.thread == s.thread && o.has("$seen") })
		if []bool{true, s.in(inbox), s.in(inbox) && s.has("x"), s.in(inbox) && seen}[i%4] && !threads[s.thread] {
			want, threads[s.thread] = append(want, s.id), q.Collapse
		}
	}
	r := must(v.Query(c.ctx, q))
	removed, added, err := r.Changes(c.ctx, c.queryStates[i], 0)
	c.Must(err)
	list := slices.DeleteFunc(c.lists[i], func(id int64) bool { return slices.Contains(removed, id) })
	for _, a := range added {
		list = slices.Insert(list, a.Index, a.ID)
	}
	c.lists[i], c.queryStates[i] = list, r.State()
	c.want(fmt.Sprint("query ", i), []any{list, must(r.Total(c.ctx))}, []any{want, len(want)})
}
