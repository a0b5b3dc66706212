package fetch

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"trivet/imap/migrate"
	"trivet/internal/feature/fetch/state"
	"trivet/internal/feature/imported"
	"trivet/internal/mail/submit"
	"trivet/storage"
	"trivet/storage/message"
)

const (
	turnTime  = 2 * time.Minute  // after this, a pass lets other sources have their turn
	passTime  = 15 * time.Minute // after this, it is cut off
	perTurn   = 5000             // messages
	maxSeen   = maxMessages + 10*perTurn
	maxListed = 5 // skipped messages that are named
)

// sourceField tells rules where a message was fetched, and reveals one that comes round again.
const sourceField = "X-Fetched-From"

// pass fetches what is new at one source.
type pass struct {
	*Service
	source *Source
	remote *remote

	seen       map[uint32]string      // digests by UID
	unverified map[uint32]string      // those from earlier passes, if the messages are to be deleted
	renumbered map[string][]state.Key // the marks of messages that may return with another key, by digest
	skipped    []string               // the reasons
	more       bool                   // the turn ended before the last message

	copies map[string]int  // how many messages of the source are marked with each digest
	taken  []imported.Item // what is still to be written into the account's record of imports
}

// fetch makes a pass, and reports whether another should follow at once.
func (s *Service) fetch(ctx context.Context, source *Source) (more bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, passTime)
	defer cancel()
	p := &pass{Service: s, source: source, seen: map[uint32]string{}, unverified: map[uint32]string{},
		renumbered: map[string][]state.Key{}, copies: map[string]int{}}
	if p.remote, err = s.open(ctx, source); err != nil {
		return false, err
	}
	defer p.remote.Close()
	for _, step := range []func(context.Context) error{p.loadSeen, p.takePending, p.deleteFetched} {
		if err := step(ctx); err != nil {
			return false, err
		}
	}
	if n := len(p.skipped); n > 0 && !p.more {
		return false, &Failure{ProblemSkipped, fmt.Errorf("messages not fetched: %d; %s", n,
			strings.Join(p.skipped[:min(n, maxListed)], "; "))}
	}
	return p.more, nil
}

// loadSeen reads the marks. Those of vanished messages are dropped only above maxSeen, because a
// server that is being repaired may show its messages again.
func (p *pass) loadSeen(ctx context.Context) error {
	marks, err := p.state.Seen(ctx, p.source.Ref)
	var forget []state.Key
	for _, m := range marks {
		p.copies[m.Digest]++
		switch current := m.Key == p.remote.key(m.UID); {
		case current && p.remote.has(m.UID) && p.source.Delete && m.Digest != "":
			p.unverified[m.UID] = m.Digest
		case current && p.remote.has(m.UID):
			p.seen[m.UID] = m.Digest
		case len(marks)-len(forget) > maxSeen:
			forget = append(forget, m.Key)
		default:
			p.renumbered[m.Digest] = append(p.renumbered[m.Digest], m.Key)
		}
	}
	if err != nil || forget == nil {
		return err
	}
	return p.state.Record(ctx, p.source.Ref, state.Progress{Forget: forget})
}

// pending returns the UIDs to read. The unverified ones come last, so that they do not delay new mail.
func (p *pass) pending() []uint32 {
	var fresh, again []uint32
	start := p.source.Start
	for _, uid := range p.remote.uids {
		switch _, seen := p.seen[uid]; {
		case p.unverified[uid] != "":
			again = append(again, uid)
		case !seen && (p.remote.key(uid).Validity != start.Validity || uid > start.UID):
			fresh = append(fresh, uid)
		}
	}
	return append(fresh, again...)
}

func (p *pass) takePending(ctx context.Context) (err error) {
	defer func() { err = cmp.Or(err, p.recordTaken(ctx)) }()
	begun, before := time.Now(), len(p.seen)
	for _, uid := range p.pending() {
		if taken := len(p.seen) - before; taken == perTurn || taken > 0 && time.Since(begun) > turnTime {
			p.more = true
			break
		}
		if err := p.take(ctx, p.remote.key(uid)); err != nil {
			return err
		}
	}
	return nil
}

// take fetches one message. If only that message is at fault, it is left for the next pass.
func (p *pass) take(ctx context.Context, key state.Key) error {
	m, err := p.remote.Message(ctx, &p.remote.box, key.UID, p.cfg.Largest())
	if err != nil {
		return remoteFailure(err)
	}
	text, unreadable := read(m)
	sum := sha256.Sum256(text)
	mark := state.Seen{Key: key, Digest: base64.RawStdEncoding.EncodeToString(sum[:16])}
	switch known := p.renumbered[mark.Digest]; {
	case unreadable == nil && mark.Digest == p.unverified[key.UID]:
		p.seen[key.UID] = mark.Digest
		return nil
	case unreadable == nil && len(known) > 0:
		p.renumbered[mark.Digest] = known[1:]
		return p.record(ctx, mark, state.Progress{Forget: known[:1]})
	case p.predatesStart(key, m.Date), p.cameFromHere(text):
		return p.record(ctx, state.Seen{Key: key}, state.Progress{})
	case unreadable != nil:
		p.skip(m, unreadable)
		return nil
	}
	return p.deliverUnlessKnown(ctx, mark, m, text)
}

// deliverUnlessKnown passes over a message that the account has, or has imported before. Unless the account still has
// those very bytes, the mark gets no digest, so the source keeps what may be the last copy.
func (p *pass) deliverUnlessKnown(ctx context.Context, mark state.Seen, m migrate.Message, text []byte) error {
	id, number := migrate.Identify(text), p.copies[mark.Digest]+1
	had, err := p.ask(ctx, id, number)
	if err != nil {
		return err
	}

	switch {
	case number <= had.Present:
		err = p.record(ctx, mark, state.Progress{})
	case number <= had.Recorded:
		err = p.record(ctx, state.Seen{Key: mark.Key}, state.Progress{})
	default:
		err = p.deliver(ctx, mark, m, text)
	}

	if _, marked := p.seen[mark.UID]; marked {
		p.copies[mark.Digest] = number
		p.taken = append(p.taken, imported.Item{Digest: id.Digest, Copies: number})
	}
	return err
}

// ask returns how many copies of a message the account has had. Counting those that are present reads all its
// mailboxes, so that is left out if the record settles the matter.
func (p *pass) ask(ctx context.Context, id imported.Question, number int) (imported.Answer, error) {
	record := p.cfg.Store.Imported
	answers, err := record.Ask(ctx, p.source.Account, []imported.Question{{Digest: id.Digest}})
	if err == nil && (answers[0].Recorded < number || p.source.Delete) {
		answers, err = record.Ask(ctx, p.source.Account, []imported.Question{id})
	}
	return answers[0], err
}

// recordTaken tells later imports of the messages of this pass. A full record does not stop fetching, which has its marks.
func (p *pass) recordTaken(ctx context.Context) error {
	record := p.cfg.Store.Imported
	if !record.Records() {
		return nil
	}

	for items := range slices.Chunk(p.taken, imported.MaxBatch) {
		if err := record.Record(ctx, p.source.Account, items); err != nil && storage.KindOf(err) != storage.KindTooLarge {
			return err
		}
	}
	return nil
}

func read(m migrate.Message) ([]byte, error) {
	r, err := m.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

func (p *pass) predatesStart(key state.Key, date time.Time) bool {
	return p.source.StartTime != 0 && key.Validity != p.source.Start.Validity && !date.IsZero() &&
		date.Unix() < p.source.StartTime/1000
}

func (p *pass) tag() string { return fmt.Sprintf("; id=%d", p.source.ID) }

// cameFromHere reports whether the message is a copy of one that was fetched from this source.
// Such a copy, which a rule has forwarded back, is left at the source.
func (p *pass) cameFromHere(text []byte) bool {
	for f := range message.Fields(text) {
		if f.Is(sourceField) && strings.HasSuffix(f.Value(), p.tag()) {
			return true
		}
	}
	return false
}

func (p *pass) deliver(ctx context.Context, mark state.Seen, m migrate.Message, text []byte) error {
	host := p.remote.Server.Host
	field := fmt.Appendf(nil, "%s: %.200s at %s%s\r\n", sourceField, p.source.User, host, p.tag())
	mail, err := p.cfg.Prepare(ctx, submit.Fetched{Host: host, Text: slices.Concat(field, text),
		User: submit.User{ID: p.source.Account, Address: p.source.Address}})
	if _, refused := errors.AsType[*submit.Error](err); refused {
		p.skip(m, err)
		return nil
	}
	if err != nil {
		return err
	}
	for _, d := range mail {
		defer d.Content.Close()
	}
	if m.Date.Unix() > 0 && m.Date.Before(mail[0].Received) {
		mail[0].Received = m.Date
	}
	return p.record(ctx, mark, state.Progress{Mail: mail})
}

func (p *pass) record(ctx context.Context, mark state.Seen, step state.Progress) error {
	step.Seen = []state.Seen{mark}
	if err := p.state.Record(ctx, p.source.Ref, step); err != nil {
		return err
	}
	p.seen[mark.UID] = mark.Digest
	return nil
}

func (p *pass) skip(m migrate.Message, reason error) {
	name := "UID " + m.Key
	if !m.Date.IsZero() {
		name += " of " + m.Date.Format("2006-01-02 15:04 -0700")
	}
	p.skipped = append(p.skipped, fmt.Sprintf("%s: %.150s", name, reason))
}

// deleteFetched deletes the messages that this pass has delivered, or recognized by their digests.
func (p *pass) deleteFetched(ctx context.Context) error {
	if !p.source.Delete {
		return nil
	}
	uids := slices.DeleteFunc(slices.Clone(p.remote.uids), func(uid uint32) bool { return p.seen[uid] == "" })
	if len(uids) == 0 {
		return nil
	}
	// An empty step fails if the owner has changed the source meanwhile.
	if err := p.state.Record(ctx, p.source.Ref, state.Progress{}); err != nil {
		return err
	}
	return p.remote.delete(ctx, uids)
}
