package groupware

import (
	"cmp"
	"context"
	"errors"

	"trivet/format/calendar"
	"trivet/format/itip"
	"trivet/storage"
	"trivet/storage/collection"
)

// maxAttempts limits the retries of a change that conflicts with concurrent changes.
const maxAttempts = 50

// people caches address lookups for one request.
type people struct {
	itip.Scheduler
	*Service
	ctx     context.Context
	parties map[string]party
	groups  map[string][]string // see members
	err     error               // error of the first failed lookup
}

func (s *Service) newPeople(ctx context.Context) *people {
	p := &people{Service: s, ctx: ctx, parties: map[string]party{}, groups: map[string][]string{}}
	p.Scheduler = itip.Scheduler{Now: s.cfg.Now(), Identify: func(address string) string {
		return cmp.Or(p.party(address).account.Address, address)
	}}
	return p
}

func (p *people) party(address string) party {
	found, known := p.parties[address]
	if !known && p.err == nil {
		found, p.err = p.resolve(p.ctx, address)
		p.parties[address] = found
	}
	return found
}

// organizerOf returns the organizer of a stored event, whose parsed form is object. It returns ""
// if the address has passed to another account since the event was stored.
func (p *people) organizerOf(stored Object, object *calendar.Calendar) string {
	organizer := p.Organizer(object)
	account := p.party(organizer).account
	if account.ID == 0 || p.err != nil {
		return organizer
	}
	var since int64
	since, p.err = p.cfg.Store.People.HeldSince(p.ctx, account.ID,
		cmp.Or(object.Main().Organizer().Address(), organizer))
	if stored.ID < since {
		return ""
	}
	return organizer
}

func (p *people) status(e calendar.Event, who string) (status string, invited bool) {
	attendee, invited := p.Attendee(e, who)
	return attendee.Status(), invited
}

// transaction gathers one [collection.Change].
type transaction struct {
	*people
	change collection.Change
	silent bool // no mail is sent
	// postReply, if not nil, receives an attendee's reply instead of its being mailed with the
	// change.
	postReply func(*calendar.Calendar) error
}

// transact commits the change that plan builds, and reruns plan if the data that it read has
// changed.
func (s *Service) transact(ctx context.Context, plan func(*transaction) error) error {
	for range maxAttempts {
		t := &transaction{people: s.newPeople(ctx)}
		err := s.contained(func() error { return plan(t) })
		c := t.change
		if err = cmp.Or(t.err, err); err == nil &&
			len(c.Puts)+len(c.Settled)+len(c.Adopted)+len(c.Mail) > 0 {
			err = s.store.Commit(ctx, c)
		}
		t.withdrawMail(0)
		if !errors.Is(err, collection.ErrConflict) {
			return err
		}
	}
	return refuse(storage.KindUnavailable, collection.ErrConflict, "try again")
}

// slot returns the named object, or an empty slot with that name.
func (t *transaction) slot(c Collection, name string) (placed, error) {
	o, err := t.store.Find(t.ctx, c.ID, named(name))
	o.Name = name
	return placed{o, c}, err
}

// newSlot returns an empty slot with a random name.
func newSlot(c Collection) placed { return placed{Object{Name: NewName(c.Kind)}, c} }

// NewName returns a name for a new object.
func NewName(kind collection.Kind) string {
	if kind == collection.Cards {
		return NewUID() + ".vcf"
	}
	return NewUID() + ".ics"
}

// put validates data and adds a write of it to the transaction.
func (t *transaction) put(at placed, data []byte, minor bool) error {
	sum, err := t.summarize(at.in, data)
	if err == nil {
		t.add(at, data, sum, minor)
	}
	return err
}

func (t *transaction) add(at placed, data []byte, sum collection.Summary, minor bool) {
	t.change.Puts = append(t.change.Puts, collection.Put{Collection: at.in.ID, Name: at.Name,
		Expected: at.ETag, Data: data, Summary: sum, Minor: minor})
}

func (t *transaction) delete(at placed) { t.add(at, nil, collection.Summary{}, at.in.Subscribed) }
