package groupware

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/mail"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"trivet/format/calendar"
	"trivet/internal/base/textutil"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/storage/storagetest"
)

// TestSchedulingModel has an organizer, four guests and a group on two servers change a series at random.
// People join and leave the group meanwhile.
// TRIVET_SEED is the first seed, and TRIVET_MEETING_RUNS the number of meetings.
func TestSchedulingModel(t *testing.T) {
	need.FullRun(t)
	first := seeds.First()
	runs, err := strconv.ParseUint(os.Getenv("TRIVET_MEETING_RUNS"), 10, 64)
	if err != nil {
		runs = 9
	}
	w := newWorld(t)
	for seed := first; seed < first+runs && !t.Failed(); seed++ {
		m := &model{world: w, t: t, random: rand.New(rand.NewPCG(seed, 38)), post: post(seed % 3),
			uid: fmt.Sprint("meeting", seed), deleted: map[[2]string]bool{}}
		m.run()
		if t.Failed() {
			t.Logf("seed %d:\n%s", seed, m.log.String())
		}
	}
}

// post is the way in which mail arrives.
type post int

const (
	prompt   post = iota
	delayed       // late, but in order between two people
	shuffled      // in any order
)

// world is two servers and the mail between them.
type world struct {
	servers    []*storagetest.Fixture
	users      map[string]*User
	home       map[string]*storagetest.Fixture
	travelling []Message // each to one recipient
	members    []string  // of team
}

const organizer = "ann@here.example"

var guests = []string{"bob@here.example", "cat@here.example", "yan@far.example", "zoe@far.example"}

// team is a group beside the organizer. Its members are some of mates, of whom the first is a guest too.
const team = "team@here.example"

var mates = []string{guests[0], "dan@here.example", "eve@here.example"}

// everybody has all who can be invited.
var everybody = slices.Concat(guests, mates[1:])

func admitAll(context.Context, storage.Account, string) (bool, error) { return true, nil }

func newWorld(t *testing.T) *world {
	w := &world{users: map[string]*User{}, home: map[string]*storagetest.Fixture{}}
	for _, addresses := range [][]string{{organizer, guests[0], guests[1], mates[1], mates[2]}, guests[2:]} {
		f := storagetest.NewFixture(t)
		s := New(Config{Store: f.Store, Logger: slog.New(slog.DiscardHandler), Now: f.Clock.Now, Admits: admitAll,
			Submit: func(_ context.Context, m Message) ([]storage.Delivery, error) {
				if m.To[0] == team {
					m.To = w.members
				}
				if m.From == organizer && bytes.Contains(m.Text, []byte(mates[1])) {
					t.Errorf("mail names a member of the group:\n%s", m.Text)
				}
				for _, to := range m.To {
					w.travelling = append(w.travelling, Message{From: m.From, To: []string{to}, Text: m.Text})
				}
				return nil, nil
			}})
		for _, address := range addresses {
			a := f.AddAccount(address)
			w.users[address], w.home[address] = s.For(a), f
			f.Must(f.RememberSenders(t.Context(),
				[]storage.KnownSender{{Account: a.ID, Address: organizer, How: storage.SenderWritten}}))
		}
		w.servers = append(w.servers, f)
	}

	w.servers[0].Must(w.servers[0].CreateGroup(t.Context(), storage.Group{Address: team, Owner: organizer}))
	return w
}

// model is the life of one meeting.
type model struct {
	*world
	t       *testing.T
	random  *rand.Rand
	post    post
	uid     string
	deleted map[[2]string]bool // the guests and instances that they have deleted
	log     bytes.Buffer
}

func (m *model) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatalf("%s: %v\n%s", m.uid, err, m.log.String())
	}
}

func (m *model) note(what ...any) { fmt.Fprintln(&m.log, what...) }

func pick[T any](m *model, from []T) T { return from[m.random.IntN(len(from))] }

func (m *model) run() {
	ctx, ann := m.t.Context(), m.users[organizer]
	c, err := ann.Default(ctx, collection.Events)
	m.must(err)
	lines := []string{"UID:" + m.uid, "DTSTART;TZID=Europe/Berlin:20300311T100000", "DURATION:PT1H",
		"RRULE:FREQ=WEEKLY;COUNT=4", "LOCATION:Attic", "ORGANIZER:mailto:" + organizer}
	for _, guest := range append([]string{team}, guests[1:]...) {
		lines = append(lines, "ATTENDEE:mailto:"+guest)
	}
	m.setMembers(mates[:2])
	_, err = ann.Put(ctx, c.ID, m.uid, event("", lines...), Condition{})
	m.must(err)
	for step := range 24 {
		for _, f := range m.servers {
			f.Clock.Advance(time.Minute)
		}
		switch n := m.random.IntN(7); {
		case n < 3:
			m.organize(step)
		case n < 6:
			m.attend(pick(m, everybody))
		default:
			m.setMembers(slices.DeleteFunc(slices.Clone(mates), func(string) bool { return m.random.IntN(3) == 0 }))
		}
		if m.post == prompt || step%8 == 7 {
			m.deliver(len(m.travelling))
			m.compare()
		} else {
			m.deliver(m.random.IntN(3))
		}
		if m.t.Failed() {
			return
		}
	}

	m.must(ann.Delete(ctx, c.ID, m.uid, Condition{}))
	for _, who := range mates {
		if _, left := m.open(who); len(m.instances(left)) > 0 {
			m.t.Errorf("%s has the meeting after its end:\n%s", who, left.Bytes())
		}
	}
	m.travelling = nil
}

// setMembers changes the group, which always has the organizer too.
func (m *model) setMembers(members []string) {
	m.note("members:", members)
	m.members = members
	m.must(m.home[organizer].SetGroup(m.t.Context(),
		storage.Group{Address: team, Owner: organizer, Members: append([]string{organizer}, members...)}))
	m.must(m.users[organizer].service.FollowGroups(m.t.Context()))
}

// deliver lets up to n messages arrive.
func (m *model) deliver(n int) {
	for ; n > 0 && len(m.travelling) > 0; n-- {
		i := m.random.IntN(len(m.travelling))
		chosen := m.travelling[i]
		if m.post != shuffled {
			i = slices.IndexFunc(m.travelling,
				func(o Message) bool { return o.From == chosen.From && o.To[0] == chosen.To[0] })
		}
		msg := m.travelling[i]
		m.travelling = slices.Delete(m.travelling, i, i+1)
		ctx, to, f := m.t.Context(), m.users[msg.To[0]], m.home[msg.To[0]]
		d, err := f.Deliver(ctx, storage.Delivery{
			Transaction: sha256.Sum256(append([]byte(msg.To[0]), msg.Text...)),
			Content:     f.Content(msg.Text), Recipients: []int64{to.Account.ID},
			Trail: &storage.Trail{}, Proved: textutil.DomainOf(msg.From)})
		m.must(err)
		m.must(to.service.TakeMail(ctx))
		outcome, err := to.MailOutcome(ctx, d.MessageID)
		m.must(err)
		parsed, _ := mail.ReadMessage(bytes.NewReader(msg.Text))
		if m.home[msg.From] != f {
			m.note("  mail", msg.From, "→", msg.To, parsed.Header.Get("Date")[17:22],
				parsed.Header.Get("Subject"), outcome)
		}
	}
}

// open returns somebody's copy, or nil.
func (m *model) open(who string) (Object, *calendar.Calendar) {
	o, err := m.users[who].Event(m.t.Context(), m.uid)
	if storage.KindOf(err) != storage.KindNotFound {
		m.must(err)
	}
	return o, Parsed(o)
}

func (m *model) save(who string, o Object, c *calendar.Calendar) {
	_, err := m.users[who].Put(m.t.Context(), o.Collection, o.Name, c.Bytes(), IfMatch(o.ETag))
	m.must(err)
}

// instances returns, by id, the instances that take place.
func (m *model) instances(c *calendar.Calendar) map[string]calendar.Instance {
	live := map[string]calendar.Instance{}
	if c != nil {
		all, err := c.Instances(calendar.Earliest, calendar.Latest, 100)
		m.must(err)
		for _, i := range all {
			if !i.Event.Cancelled() {
				live[i.ID] = i
			}
		}
	}
	return live
}

// organize makes one change as a simple client does, which touches nothing but the chosen event.
func (m *model) organize(step int) {
	o, c := m.open(organizer)
	master, id := c.Master(), ""
	if ids := slices.Sorted(maps.Keys(m.instances(c))); len(ids) > 0 && m.random.IntN(2) == 0 {
		id = pick(m, ids)
	}
	e, guest := c.Detach(id), pick(m, append([]string{team}, guests...))
	do := pick(m, []string{"room", "room", "move", "guest", "guest", "end", "delete", "restore",
		"cancel", "bump"})
	m.note(m.servers[0].Clock.Now().Format("15:04"), "organizer:", do, id, guest)
	switch {
	case do == "room":
		e.SetText("LOCATION", fmt.Sprint("Room ", step))
	case do == "move":
		start, end := e.Start(), e.End()
		by := time.Duration(step+1) * time.Minute
		start.Wall, end.Wall = start.Wall.Add(by), end.Wall.Add(by)
		e.SetTimes(start, end)
	case do == "guest":
		m.toggle(e, guest)
	case do == "end":
		m.settle()
		o, c = m.open(organizer)
		c.Master().Set("RRULE", fmt.Sprint("FREQ=WEEKLY;COUNT=", 2+m.random.IntN(4)))
	case do == "delete" && id != "":
		c.Exclude(id)
	case do == "delete":
		m.must(m.users[organizer].Delete(m.t.Context(), o.Collection, o.Name, Condition{}))
		for _, f := range m.servers {
			f.Clock.Advance(time.Second)
		}
		o.ETag = "" // undo
	case do == "restore" && id != "":
		c.Drop(func(e calendar.Event) bool { return e.ID == id })
	case do == "restore":
		master.Remove("EXDATE", "STATUS")
	case do == "cancel":
		e.Set("STATUS", "CANCELLED")
	default:
		e.Set("SEQUENCE", strconv.Itoa(e.Sequence()+1))
	}
	m.save(organizer, o, c)
}

// settle lets all mail arrive before the series changes its length. An answer to an instance that
// is cut off and added again while the answer travels is not attributable.
func (m *model) settle() {
	if m.post == delayed {
		m.deliver(len(m.travelling))
	}
}

func (m *model) toggle(e calendar.Event, guest string) {
	var list []mail.Address
	for _, p := range e.Attendees() {
		if p.Address() != guest {
			list = append(list, p.Mailbox())
		}
	}
	if len(list) == len(e.Attendees()) {
		list = append(list, mail.Address{Address: guest})
	}
	e.SetAttendees(list)
}

// attend has a guest answer or delete, in the browser or with a client that raises SEQUENCE and
// drops the fields that it does not know.
func (m *model) attend(guest string) {
	o, c := m.open(guest)
	ids := slices.Sorted(maps.Keys(m.instances(c)))
	if len(ids) == 0 {
		return
	}
	id := pick(m, ids)
	if master := c.Master(); master.Exists() && !master.Cancelled() && m.random.IntN(2) == 0 {
		id = ""
	}
	do := pick(m, []string{"browser", "client", "client", "delete"})
	status := pick(m, []string{calendar.Accepted, calendar.Tentative, calendar.Declined})
	m.note(m.servers[0].Clock.Now().Format("15:04"), guest+":", do, id, status)
	switch {
	case do == "browser":
		m.must(m.users[guest].Answer(m.t.Context(), o.Collection, o.Name, id, status))
		return
	case do == "delete" && id != "" && c.Master().Exists() && !c.Master().Cancelled():
		c.Exclude(id)
		m.deleted[[2]string{guest, id}] = true
	default:
		m.attendee(c.Detach(id), guest).SetStatus(status)
	}
	for _, e := range c.Events() {
		e.Set("SEQUENCE", strconv.Itoa(e.Sequence()+3))
		for _, p := range e.Attendees() {
			p.SetParam(groupParam)
		}
		e.Remove("X-TRIVET-DTSTAMP", "X-TRIVET-DELETED", "X-TRIVET-COMPLETE")
	}
	m.save(guest, o, c)
}

func (m *model) attendee(e calendar.Event, guest string) calendar.Person {
	for _, p := range e.Attendees() {
		if p.Address() == guest {
			return p
		}
	}
	return calendar.Person{}
}

// isInvited reports whether the organizer's event names somebody, or the group while they are in it.
func (m *model) isInvited(e calendar.Event, who string) bool {
	own := m.attendee(e, who)
	return own.Property != nil && !viaGroup(own) || m.attendee(e, team).Property != nil && slices.Contains(m.members, who)
}

// compare checks that each guest has exactly the instances that they are invited to, and that the
// organizer has their answers. If mail is late, a guest may have been asked again for an answer that
// the organizer has; if it overtakes other mail, answers are not compared.
func (m *model) compare() {
	_, hers := m.open(organizer)
	all := m.instances(hers)
	for _, guest := range everybody {
		_, theirs := m.open(guest)
		seen, exact := m.instances(theirs), m.post == prompt || m.home[guest] == m.home[organizer]
		fail := func(id string, problem ...any) {
			if !m.t.Failed() {
				m.t.Errorf("%s, %s: %v\n%s\n%s", guest, id, problem, hers.Bytes(), theirs.Bytes())
			}
		}
		if theirs != nil && guest != mates[1] && bytes.Contains(theirs.Bytes(), []byte(mates[1])) {
			fail("", "sees a member of the group")
		}
		for id, want := range all {
			invited, got := m.attendee(want.Event, guest), seen[id]
			delete(seen, id)
			switch deleted := m.deleted[[2]string{guest, id}]; {
			case deleted && m.post == shuffled && !exact:
			case !m.isInvited(want.Event, guest):
				if got.ID != "" {
					fail(id, "is not invited")
				}
			case got.ID == "":
				if !deleted || exact && invited.Status() != calendar.Declined {
					fail(id, "is missing")
				}
			case !got.Start.Equal(want.Start) || !got.End.Equal(want.End) ||
				got.Event.Text("LOCATION") != want.Event.Text("LOCATION"):
				fail(id, "differs")
			default:
				if status := m.attendee(got.Event, guest).Status(); status != invited.Status() &&
					(exact || m.post == delayed && status != calendar.NeedsAction) {
					fail(id, "has answered", status, "but the organizer has", invited.Status())
				}
			}
		}
		for id := range seen {
			fail(id, "does not take place")
		}
	}
}
