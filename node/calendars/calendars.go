package calendars

import (
	"bytes"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"trivet/groupware"
	"trivet/internal/base/work"
	"trivet/internal/mail/submit"
	"trivet/node/journal"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/smtp"
	"trivet/storage"
)

// How often the leader looks for work.
const (
	remindInterval  = 5 * time.Second
	refreshInterval = time.Minute
)

// Config holds the dependencies of a [Part].
type Config struct {
	Journal *journal.Journal
	// Submission returns nil while the node is starting.
	Submission func() *smtp.Server
	Remind     func(context.Context, groupware.Reminder) error
	Translate  func(ctx context.Context, account int64, key string) string
}

// Part runs calendars and contacts on a node.
type Part struct {
	*replica.Replica
	Service *groupware.Service
	Metrics *Metrics
	cfg     Config
	alone   atomic.Int64 // seconds without a quorum
}

// New returns the Part for a replica.
func New(r *replica.Replica, cfg Config) *Part {
	p := &Part{Replica: r, Metrics: newMetrics(r), cfg: cfg}
	p.Service = groupware.New(groupware.Config{
		Store: r.Store, Logger: r.Log, Now: r.Now, Submit: p.submit, Client: r.Egress().Client(),
		Audit: cfg.Journal.NoteChange, Translate: cfg.Translate, Admits: p.admits,
	})
	return p
}

// submit prepares an invitation with the same checks, limits and signatures as other user mail.
func (p *Part) submit(ctx context.Context, m groupware.Message) ([]storage.Delivery, error) {
	failure := &storage.Error{Op: "notify the attendees", Kind: storage.KindUnavailable}
	submitter := p.cfg.Submission().Submitter()
	if submitter == nil {
		return nil, failure
	}
	all, err := submitter.Prepare(ctx, submit.Request{
		User: submit.User{ID: m.Account.ID, Address: m.Account.Address},
		Via:  "HTTP", Sender: m.From, To: m.To, Message: bytes.NewReader(m.Text), FollowsUp: m.FollowsUp,
	})
	if refused, ok := errors.AsType[*submit.Error](err); ok {
		failure.Err = err
		if !refused.Temporary() {
			failure.Kind = storage.KindInvalid
		}
		return nil, failure
	}
	return all, err
}

// admits reports whether a group takes an account's mail.
func (p *Part) admits(ctx context.Context, a storage.Account, group string) (bool, error) {
	submitter := p.cfg.Submission().Submitter()
	if submitter == nil {
		return false, &storage.Error{Op: "invite " + group, Kind: storage.KindUnavailable}
	}
	return submitter.Admits(ctx, submit.User{ID: a.ID, Address: a.Address}, group)
}

func (p *Part) backgroundJobs() []work.Job {
	job := func(name string, effect work.Effect, every time.Duration, run func(context.Context) error) work.Job {
		return work.Job{Name: name, Effect: effect, Every: every, Run: run}
	}
	remind := func(ctx context.Context) error { return p.Service.Remind(ctx, p.cfg.Remind) }
	repair := func(ctx context.Context) error { return repairCards(ctx, p.Store, p.Service) }
	invitations := job("read invitations", work.External, remindInterval, p.Service.TakeMail)
	invitations.Wake = p.Store.Collections.MailCame()
	return []work.Job{
		{Name: "watch the quorum", Effect: work.Internal,
			EveryNode: true, Every: time.Second, Run: work.Func(p.watchQuorum)},
		job("send reminders", work.External, remindInterval, remind),
		job("convert contacts to vCards", work.Internal, remindInterval, p.Service.AdoptContacts),
		job("update the meetings of groups", work.Internal, remindInterval, p.Service.FollowGroups),
		job("fetch subscriptions", work.External, refreshInterval, p.Service.RefreshStale),
		job("repair contacts", work.Internal, remindInterval, repair),
		invitations,
	}
}

func (p *Part) lacksQuorum() bool { return errors.Is(p.Raft.Ready(), raft.ErrNoQuorum) }

func (p *Part) watchQuorum(context.Context) {
	if p.lacksQuorum() {
		p.alone.Add(1)
	} else {
		p.alone.Store(0)
	}
}

// CutOff reports whether this node has had no quorum for longer than an election takes.
func (p *Part) CutOff() bool {
	const seconds = 15
	return p.alone.Load() >= seconds && p.lacksQuorum()
}
