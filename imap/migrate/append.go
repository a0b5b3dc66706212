package migrate

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// appender fills one mailbox.
//
// Two sessions take turns. While the server commits the batch of one, the other sends the next, but
// for the line end that completes its command. So the server parses and commits at the same time,
// yet the order stays, and only one batch can be in doubt after a crash.
type appender struct {
	*importing
	box       *Mailbox
	here      string
	unread    orphans
	unclaimed map[[sha256.Size]byte][]uint32 // orphans that were read, by their digests
	idle      chan *Session
}

// appendAll appends messages a batch at a time.
func (im *importing) appendAll(
	ctx context.Context, box *Mailbox, here string, fresh []Message,
) (err error) {
	im.progress.Begin(here, len(fresh))
	a := appender{importing: im, box: box, here: here, idle: make(chan *Session, 2),
		unclaimed: map[[sha256.Size]byte][]uint32{}}
	if a.unread, err = im.orphans(box, here, fresh); err != nil {
		return err
	}
	a.idle <- im.session
	if len(fresh) > firstBatch && im.session.Another != nil {
		// One session will do where the server allows no more.
		if second, err := im.session.Another(); err == nil {
			defer second.conn.Close()
			if _, err := second.do("EXAMINE " + quoteIMAP(here)); err != nil {
				return err
			}
			a.idle <- second
		}
	}
	return readAhead(ctx, im.source, box, fresh, a.stage)
}

// stage sends those of a batch that are not here yet. It leaves journal and result to commit.
func (a appender) stage(batch []loaded) (commit func() error, err error) {
	d := <-a.idle
	var unsent, sent []loaded
	for _, m := range batch {
		if m.err == nil {
			if m.uid, err = a.adopt(d, m.octets); err != nil {
				return nil, err
			}
		}
		if m.err == nil && m.uid == 0 {
			sent = append(sent, m)
		} else {
			unsent = append(unsent, m)
		}
	}
	complete := a.begin(d, sent)
	return func() error {
		defer func() { a.idle <- d }()
		if err := a.noteUnsent(unsent); err != nil {
			return err
		}
		err := complete()
		if refusedBut(err, "[UNAVAILABLE]", "[OVERQUOTA]") {
			return a.oneByOne(d, sent)
		}
		return err
	}, nil
}

// adopt returns the UID of an orphan with the same bytes, or 0. Each is read at most once.
func (a appender) adopt(d *Session, octets []byte) (uint32, error) {
	size := int64(len(octets))
	if _, possible := a.unread[size]; !possible {
		return 0, nil
	}
	wanted := sha256.Sum256(octets)
	for len(a.unclaimed[wanted]) == 0 && len(a.unread[size]) > 0 {
		uid := a.unread[size][0]
		there, err := d.body(uid)
		if err != nil {
			return 0, err
		}
		sum := sha256.Sum256(there)
		a.unread[size], a.unclaimed[sum] = a.unread[size][1:], append(a.unclaimed[sum], uid)
	}
	same := a.unclaimed[wanted]
	if len(same) == 0 {
		return 0, nil
	}
	a.unclaimed[wanted] = same[1:]
	return same[0], nil
}

// noteUnsent notes messages that cannot be read, or are here already.
func (a appender) noteUnsent(messages []loaded) error {
	for _, m := range messages {
		if m.err != nil {
			a.skip(a.box, m.Message, m.err)
			continue
		}
		if err := a.done(a.box, []Message{m.Message}, []uint32{m.uid}); err != nil {
			return err
		}
		a.result.Messages--
		a.result.Mailboxes[len(a.result.Mailboxes)-1].Already++
	}
	return nil
}

// oneByOne appends a batch that was refused, without those that are to blame.
func (a appender) oneByOne(d *Session, messages []loaded) error {
	for _, m := range messages {
		switch err := a.begin(d, []loaded{m})(); {
		case refusedBut(err, "[UNAVAILABLE]"):
			a.skip(a.box, m.Message, err)
		case err != nil:
			return err
		}
	}
	return nil
}

// refusedBut reports whether err is a refusal with none of some response codes.
func refusedBut(err error, codes ...string) bool {
	var no *Refused
	return errors.As(err, &no) && !slices.ContainsFunc(codes,
		func(code string) bool { return strings.Contains(no.Answer, code) })
}

var appendUIDs = regexp.MustCompile(`\[APPENDUID \d+ ([0-9:,]+)\]`)

// begin sends an APPEND without its end. complete has the messages appended, all or none.
func (a appender) begin(d *Session, messages []loaded) (complete func() error) {
	if len(messages) == 0 {
		return func() error { return nil }
	}
	tag, list, size := d.tag(), make([]Message, len(messages)), 0
	fmt.Fprintf(d.w, "%s APPEND %s", tag, quoteIMAP(a.here))
	for i, m := range messages {
		fmt.Fprintf(d.w, " (%s) \"%s\" {%d+}\r\n", m.list(), m.Date.Format(imapDate), len(m.octets))
		d.w.Write(m.octets)
		list[i], size = m.Message, size+len(m.octets)
	}
	d.w.Flush() // the writer keeps its error for answer
	return func() error {
		fmt.Fprint(d.w, "\r\n")
		lines, err := d.answer(tag, "APPEND")
		if err != nil {
			return err
		}
		status := lines[len(lines)-1]
		match := appendUIDs.FindStringSubmatch(status)
		if match == nil {
			return fmt.Errorf("the server does not say what became of the messages: %s", status)
		}
		a.result.Octets += int64(size)
		return a.done(a.box, list, expandUIDs(match[1]))
	}
}
