package migrate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/storage"
)

// appender fills one mailbox.
//
// Two sessions alternate. While the server commits one batch, the other session sends the next,
// except for the final line break. The server thus parses and commits in parallel, but order is
// preserved and only one batch can be in doubt after a crash.
type appender struct {
	*copying
	unread    map[int64][]uint32             // UIDs of orphaned messages not yet read, by size
	unclaimed map[[sha256.Size]byte][]uint32 // UIDs of orphaned messages already read, by digest
	idle      chan *Session
}

// newAppender finds the orphans: target messages that the journal does not link to a source
// message. They may come from a batch whose response was lost or from another import, or have a new
// key at the source.
func (c *copying) newAppender() appender {
	c.owners = map[uint32]journalEntry{}
	a := appender{copying: c, idle: make(chan *Session, 2), unclaimed: map[[sha256.Size]byte][]uint32{}}
	claimed := map[uint32]bool{}
	for f, e := range c.entriesHere() {
		if c.obsolete(f) || f == c.folder && !c.keys[e.Key] {
			a.owners[e.UID] = e
		} else {
			claimed[e.UID] = true
		}
	}
	a.unread = c.present.bySize(func(uid uint32) bool { return !claimed[uid] })
	return a
}

// appendAll appends messages a batch at a time.
func (c *copying) appendAll(ctx context.Context, fresh []Message) error {
	c.progress.Begin(c.box.target, len(fresh))
	if len(fresh) == 0 {
		return nil
	}
	a := c.newAppender()
	a.idle <- c.session
	if len(fresh) > firstBatch && c.session.Another != nil {
		// One session will do where the server allows no more.
		if second, err := c.session.Another(); err == nil {
			defer second.conn.Close()
			if _, err := second.do("EXAMINE " + quoteIMAP(c.box.target)); err != nil {
				return err
			}
			a.idle <- second
		}
	}
	return readAhead(ctx, c.source, c.box, fresh, a.stage)
}

// stage sends the messages of a batch that the target lacks. commit completes the command and
// updates the journal and result.
func (a appender) stage(batch []loaded) (commit func() error, err error) {
	d := <-a.idle
	if err := a.lookUp(d, batch); err != nil {
		return nil, err
	}
	var unsent, sent []loaded
	size := int64(0)
	for _, m := range batch {
		// A source may have announced a smaller size.
		if m.err = cmp.Or(m.err, a.checkSize(int64(len(m.payload)))); m.err == nil {
			a.number(&m)
			if m.uid, err = a.adopt(d, m.payload); err != nil {
				return nil, err
			}
		}
		if m.err == nil && m.uid == 0 && m.copy > m.had {
			sent, size = append(sent, m), size+int64(len(m.payload))
		} else {
			unsent = append(unsent, m)
		}
	}
	complete := func() error { return a.oneByOne(d, sent) }
	if len(sent) > 1 && size <= a.appendLimit { // APPENDLIMIT applies to the whole command
		complete = a.beginBatch(d, sent)
	}
	return func() error {
		defer func() { a.idle <- d }()
		known := a.noteUnsent(unsent)
		if err := complete(); err != nil {
			return err
		}
		return a.remember(d, known) // only now, since the session was in the middle of its APPEND
	}, nil
}

// beginBatch is like begin but retries the messages one by one if the server refuses the batch.
func (a appender) beginBatch(d *Session, messages []loaded) (complete func() error) {
	together := a.begin(d, messages)
	return func() error {
		err := together()
		if refusedBut(err, "[UNAVAILABLE]", "[OVERQUOTA]") {
			return a.oneByOne(d, messages)
		}
		return err
	}
}

// adopt returns the UID of an orphan with the same bytes, or 0. Each is read at most once.
func (a appender) adopt(d *Session, payload []byte) (uint32, error) {
	size := int64(len(payload))
	if _, possible := a.unread[size]; !possible {
		return 0, nil
	}
	wanted := sha256.Sum256(payload)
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

// noteUnsent counts messages that are unreadable or known, and returns the latter.
func (a appender) noteUnsent(messages []loaded) (known []loaded) {
	for _, m := range messages {
		if m.err != nil {
			a.skip(m.Message, m.err)
			// With files, a message that cannot be read looks like one that was deleted.
			a.incomplete = a.incomplete || !errors.Is(m.err, errEmpty) && !errors.Is(m.err, errLarge)
			continue
		}
		if m.uid == 0 {
			a.absent++
		}
		known = append(known, m)
		a.count.Already++
		a.drops.add(m.describe(a.box), m.dropped)
		a.progress.Step(1)
	}
	return known
}

// oneByOne appends messages singly, and skips those that are refused. A full account ends the
// import, unless the message is so large that others may still fit.
func (a appender) oneByOne(d *Session, messages []loaded) error {
	for _, m := range messages {
		switch err := a.begin(d, []loaded{m})(); {
		case refusedBut(err, "[UNAVAILABLE]", "[OVERQUOTA]"),
			refusedBut(err, "[UNAVAILABLE]") && len(m.payload) > batchBytes:
			a.skip(m.Message, err)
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

var appendUIDs = lazyregexp.New(`\[APPENDUID \d+ ([0-9:,]+)\]`)

// begin sends an APPEND without the final line break. complete finishes the atomic command.
func (a appender) begin(d *Session, messages []loaded) (complete func() error) {
	tag, size := d.tag(), 0
	fmt.Fprintf(d.w, "%s APPEND %s", tag, quoteIMAP(a.box.target))
	for _, m := range messages {
		fmt.Fprintf(d.w, " (%s)", m.list())
		if validDate(m.Date) {
			fmt.Fprintf(d.w, " %q", m.Date.Format(imapDate))
		}
		fmt.Fprintf(d.w, " {%d+}\r\n", len(m.payload))
		d.w.Write(m.payload)
		size += len(m.payload)
	}
	d.w.Flush() // the writer keeps its error, which answer reports
	return func() error {
		fmt.Fprint(d.w, "\r\n")
		lines, err := d.answer(tag, "APPEND")
		if err != nil {
			return err
		}
		status := lines[len(lines)-1]
		match := appendUIDs.FindStringSubmatch(status)
		if match == nil {
			return fmt.Errorf("the server did not return the UIDs of the appended messages: %s", status)
		}
		a.result.Octets += int64(size)
		return a.done(d, messages, expandUIDs(match[1]))
	}
}

// done notes messages that were appended.
func (a appender) done(d *Session, messages []loaded, uids []uint32) error {
	if len(uids) != len(messages) {
		return fmt.Errorf("%d messages were appended, but the server returned %d UIDs", len(messages), len(uids))
	}
	for i, m := range messages {
		messages[i].uid = uids[i]
		if !validDate(m.Date) {
			m.drop("the source has no valid date, so the time of the import is used")
		}
		a.drops.add(m.describe(a.box), m.dropped)
	}
	a.count.Messages += len(messages)
	a.progress.Step(len(messages))
	return a.remember(d, messages)
}

const imapDate = "_2-Jan-2006 15:04:05 -0700"

func validDate(t time.Time) bool { return t.Year() > 1 && t.Year() <= 9999 }

// expandUIDs reads a set of UIDs.
func expandUIDs(set string) []uint32 {
	var out []uint32
	for part := range strings.SplitSeq(set, ",") {
		lo, hi, ranged := strings.Cut(part, ":")
		first, err := strconv.ParseUint(lo, 10, 32)
		last := first
		if ranged && err == nil {
			last, err = strconv.ParseUint(hi, 10, 32)
		}
		if err != nil || last < first || last-first > storage.MaxAppend {
			return nil
		}
		for ; first <= last; first++ {
			out = append(out, uint32(first))
		}
	}
	return out
}
