package migrate

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/feature/imported"
)

// Identify returns the question that asks the record for a message. Its digest survives another export, which may
// change line ends, empty lines at the end, and the fields that hold flags.
func Identify(text []byte) imported.Question {
	stable := withoutFields(text, slices.Concat(statusFields, changingFields))
	stable = slices.DeleteFunc(stable, func(c byte) bool { return c == '\r' })
	return imported.Question{Digest: imported.Sum(bytes.TrimRight(stable, "\n")), Hash: sha256.Sum256(text)}
}

// ask reads the account's record. A server of release 0.7.0 has none, and so knows no message.
func (d *Session) ask(questions []imported.Question) (answers []imported.Answer, _ error) {
	for batch := range slices.Chunk(questions, imported.MaxBatch) {
		var pairs []string
		for _, q := range batch {
			pairs = append(pairs, fmt.Sprintf("%x %x", q.Digest, q.Hash))
		}

		var lines []string
		var err error
		if !d.recordless {
			lines, err = d.do("XGETIMPORTED (" + strings.Join(pairs, " ") + ")")
		}
		if no, is := errors.AsType[*Refused](err); d.recordless || is && strings.HasPrefix(no.Answer, "BAD") {
			d.recordless = true
			return make([]imported.Answer, len(questions)), nil
		}
		if err != nil {
			return nil, err
		}

		for _, line := range lines {
			var a imported.Answer
			if _, err := fmt.Sscanf(line, "* XIMPORTED %d %d", &a.Recorded, &a.Present); err == nil {
				answers = append(answers, a)
			}
		}
	}

	if len(answers) != len(questions) {
		return nil, fmt.Errorf("the server answered for %d of %d messages", len(answers), len(questions))
	}
	return answers, nil
}

// record adds at most [imported.MaxBatch] items to the account's record, and reports whether the server keeps them.
func (im *importing) record(d *Session, items []imported.Item) (bool, error) {
	if im.options.Restore || im.options.DryRun || im.unrecorded || len(items) == 0 {
		return false, nil
	}

	var pairs []string
	for _, item := range items {
		pairs = append(pairs, fmt.Sprintf("%x %d", item.Digest, item.Copies))
	}

	_, err := d.do("XSETIMPORTED (" + strings.Join(pairs, " ") + ")")
	if refusedBut(err) {
		im.unrecorded = true
		im.notes.add("only the journal records this import, so repeat it with the same command on the same machine: %v", err)
		return false, nil
	}
	return err == nil, err
}

// remember writes messages that the account has or had into its record, and then into the journal.
func (c *copying) remember(d *Session, messages []loaded) error {
	var items []imported.Item
	for _, m := range messages {
		items = append(items, imported.Item{Digest: m.id.Digest, Copies: m.copy})
	}
	recorded, err := c.record(d, items)
	if err != nil {
		return err
	}

	var entries []journalEntry
	for _, m := range messages {
		e := c.folder.entry(journalEntry{Key: m.Key, UID: m.uid, Flags: m.list(), Size: m.Size,
			Digest: m.id.Digest[:], Recorded: recorded})
		if owner, ok := c.owners[m.uid]; ok {
			e.Flags = owner.Flags // so that a change at the source is carried over
			owner.UID, owner.Forget = 0, true
			entries = append(entries, owner)
		}
		entries = append(entries, e)
	}
	return c.journal.add(entries...)
}

// lookUp identifies the readable messages of a batch, and finds out how many copies of each count as imported.
func (c *copying) lookUp(d *Session, batch []loaded) error {
	var questions []imported.Question
	for i := range batch {
		batch[i].id = Identify(batch[i].payload)
		questions = append(questions, batch[i].id)
	}
	if c.options.Delete || c.options.Restore {
		return nil
	}

	answers, err := d.ask(questions)
	for i, a := range answers {
		if batch[i].had = a.Present; !c.options.Again {
			batch[i].had = max(a.Present, a.Recorded)
		}
	}
	return err
}

// number makes a message the source's next copy of its text. If the source has one text in Work and in INBOX, and the
// account has had it once, the first copy is left out and the second is imported.
func (c *copying) number(m *loaded) {
	c.copies[m.id.Digest]++
	m.copy = c.copies[m.id.Digest]
}

// countKnown counts the copies that the journal knows, since this run will not read them.
func (im *importing) countKnown() {
	for _, f := range im.journal.folders {
		for _, e := range f.entries {
			if e.hasDigest() && !im.obsolete(f) {
				im.copies[imported.Digest(e.Digest)]++
			}
		}
	}
}

// uncount takes back what countKnown counted for an entry whose message will be read, or has a new key.
func (im *importing) uncount(e journalEntry) {
	if e.hasDigest() && im.copies[imported.Digest(e.Digest)] > 0 {
		im.copies[imported.Digest(e.Digest)]--
	}
}

// uncountGone takes back, once, what countKnown counted for the messages that a mailbox no longer has under these keys.
func (im *importing) uncountGone(box *Mailbox, keys map[string]bool) {
	for _, f := range im.journal.folders {
		if f.name != box.Name {
			continue
		}

		for key, e := range f.entries {
			if f.validity != box.Validity || !keys[key] {
				im.uncount(e)
				e.Digest = nil
				f.entries[key] = e
			}
		}
	}
}

// uncountMoved looks through some mailboxes ahead of their turn, so that a message which has left one of them is not
// taken for a second copy elsewhere.
func (im *importing) uncountMoved(ctx context.Context, boxes []Mailbox) {
	if len(im.copies) == 0 || im.options.Delete || im.options.Restore {
		return
	}

	for _, box := range boxes {
		// A view of all mail shows only what no earlier Load has had.
		if box.target != "" && !box.All && box.err == nil && im.source.Load(ctx, &box) == nil { // its turn reports an error
			im.uncountGone(&box, box.keys())
		}
	}
}

// keys returns those of the mailbox's messages.
func (box *Mailbox) keys() map[string]bool {
	keys := map[string]bool{}
	for _, m := range box.Messages {
		keys[m.Key] = true
	}
	return keys
}

// reviewJournal forgets the messages that are not in the target and must be looked at again: all with
// [Options].Again, and otherwise those that a restore has taken out of the record.
func (c *copying) reviewJournal() error {
	c.uncountGone(c.box, c.keys)

	var absent []journalEntry
	var questions []imported.Question
	for key, e := range c.folder.entries {
		switch {
		case !c.keys[key] || c.present.has(e.UID):
		case c.options.Again && (e.UID != 0 || e.hasDigest()), c.options.Delete && e.UID == 0 && e.hasDigest():
			absent, questions = append(absent, e), append(questions, imported.Question{})
		case e.Recorded && e.hasDigest():
			absent, questions = append(absent, e), append(questions, imported.Question{Digest: imported.Digest(e.Digest)})
		}
	}

	answers, err := c.session.ask(questions)
	if err != nil {
		return err
	}

	var forget []journalEntry
	for i, e := range absent {
		if questions[i] == (imported.Question{}) || answers[i].Recorded == 0 {
			c.uncount(e)
			forget = append(forget, c.folder.entry(journalEntry{Key: e.Key, Forget: true}))
		}
	}
	return c.journal.add(forget...)
}

// folderItem stands in the record for the mailbox itself.
func (c *copying) folderItem() imported.Item {
	return imported.Item{Digest: imported.Sum([]byte("mailbox\x00" + c.belowInto(c.box.Name))), Copies: 1}
}

// wasImported reports whether the record has the mailbox, so that a missing target was deleted or renamed here.
func (c *copying) wasImported() (bool, error) {
	if c.options.Delete || c.options.Restore {
		return false, nil
	}

	answers, err := c.session.ask([]imported.Question{{Digest: c.folderItem().Digest}})
	return err == nil && answers[0].Recorded > 0, err
}

var errEnough = errors.New("a new message was found")

// withoutKnown reads messages without appending any, and returns those that the account has not had. Unless this is a
// dry run, it stops at the first of them, and returns all that follow too.
func (c *copying) withoutKnown(ctx context.Context, fresh []Message) (rest []Message, _ error) {
	read := 0
	err := readBatches(ctx, c.source, c.box, fresh, func(batch []loaded) error {
		if err := c.lookUp(c.session, batch); err != nil {
			return err
		}

		var known []loaded
		var enough error
		for _, m := range batch {
			if c.number(&m); m.err == nil && m.copy <= m.had {
				known = append(known, m)
			} else if c.options.DryRun {
				rest = append(rest, m.Message)
			} else {
				c.copies[m.id.Digest]-- // it will be read again
				enough = errEnough
				break
			}
			read++
		}

		c.count.Already, c.absent = c.count.Already+len(known), c.absent+len(known)
		if err := c.remember(c.session, known); err != nil {
			return err
		}
		return enough
	})
	if err != nil && !errors.Is(err, errEnough) {
		return nil, err
	}
	return append(rest, fresh[read:]...), nil
}
