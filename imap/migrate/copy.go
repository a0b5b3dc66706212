package migrate

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"trivet/internal/feature/imported"
)

// copying is the import of one mailbox.
type copying struct {
	*importing
	box     *Mailbox
	folder  *folder
	keys    map[string]bool // keys of the messages at the source
	present contents        // contents of the target mailbox before anything is appended

	owners map[uint32]journalEntry // entries of the orphans that an earlier run imported, by UID

	absent         int // messages that count as already here, and are not in the target
	found, skipped int
	count          Count
	drops          drops
}

func (c *copying) run(ctx context.Context) error {
	c.keys, c.found = c.box.keys(), len(c.box.Messages)
	if err := c.upgradeKeys(); err != nil {
		return err
	}
	if err := c.followRename(); err != nil {
		return err
	}
	if err := c.checkTarget(); err != nil {
		return err
	}
	if err := c.reviewJournal(); err != nil {
		return err
	}
	fresh, err := c.divide()
	if err != nil || c.box.All && len(fresh) == 0 && !c.folder.imported() {
		return err
	}
	fresh, needed, err := c.sift(ctx, fresh)
	if err != nil || !needed {
		return err
	}
	c.noteName(c.box)
	if c.options.DryRun {
		c.count.Messages = len(fresh)
		for _, m := range fresh {
			c.result.Octets += m.Size
			c.drops.add(m.describe(c.box), m.dropped)
		}
		return c.updateFlags()
	}
	switch err := c.prepare(); {
	case refusedBut(err, "[UNAVAILABLE]"):
		c.refuse(fresh, fmt.Errorf("the mailbox %q cannot be created: %w", c.box.target, err))
		return nil
	case err != nil:
		return err
	}
	if _, err := c.record(c.session, []imported.Item{c.folderItem()}); err != nil {
		return err
	}
	if err := c.keepClosed(); err != nil {
		return err
	}
	if err := c.appendFresh(ctx, fresh); err != nil {
		return err
	}
	return c.updateFlags()
}

// sift leaves out known messages where appending cannot: in a dry run, and before a target is created, which is not
// needed if the account has had all its mail. A server's messages are not downloaded for that on a first import.
func (c *copying) sift(ctx context.Context, fresh []Message) (rest []Message, needed bool, err error) {
	exists := c.tree.ids[c.box.target] != ""
	if exists && !c.options.DryRun || c.options.Delete || c.options.Restore {
		return fresh, true, nil
	}

	repeated, err := c.wasImported()
	if _, remote := c.source.(*IMAP); err == nil && (repeated || !remote) {
		fresh, err = c.withoutKnown(ctx, fresh)
	}

	isNewAndEmpty := c.absent == 0 && (!repeated || c.options.Again)
	return fresh, exists || len(fresh) > 0 || isNewAndEmpty, err
}

// upgradeKeys moves the entries that an earlier release wrote to today's keys.
func (c *copying) upgradeKeys() error {
	var entries []journalEntry
	for _, m := range c.box.Messages {
		if e, known := c.folder.entries[m.oldKey]; known {
			e.Key = m.Key
			entries = append(entries, c.folder.entry(journalEntry{Key: m.oldKey, Forget: true}), e)
		}
	}
	return c.journal.add(entries...)
}

// report adds the mailbox's counts to the result. Messages not tried because of an error count as
// skipped.
func (c *copying) report() {
	c.count.Source, c.count.Mailbox = c.box.Name, c.box.target
	c.result.Mailboxes = append(c.result.Mailboxes, c.count)
	c.result.Found += c.found
	c.result.Messages += c.count.Messages
	c.result.Already += c.count.Already
	c.result.SkippedMore += c.found - c.count.Messages - c.count.Already - c.skipped
	c.drops.report(&c.notes)
	switch {
	case c.absent == 0:
	case c.options.Again:
		c.notes.add("%s: %d messages are here already, in another folder", c.box.Name, c.absent)
	default:
		c.notes.add("%s: %d messages count as already here: they are in another folder, or were moved or deleted here since; "+
			"--again imports the deleted ones; on the page, tick \"Also import mail that was deleted here\"", c.box.Name, c.absent)
	}
}

func (c *copying) skip(m Message, reason error) {
	c.skipped++
	c.result.skip(m.describe(c.box), reason)
	c.progress.Step(1)
}

// refuse records the messages of a mailbox without a target as skipped, or the mailbox itself if it
// is empty.
func (c *copying) refuse(messages []Message, reason error) {
	c.incomplete = true // the failed mailbox may be a renamed one that was imported earlier
	for _, m := range messages {
		c.skip(m, reason)
	}
	if len(messages) == 0 {
		c.notes.add("%v", reason)
	}
}

// checkTarget lists the target's messages. If the mailbox that an earlier run filled no longer
// exists, its journal entries are discarded.
func (c *copying) checkTarget() (err error) {
	id, f := c.tree.ids[c.box.target], c.folder
	if f.imported() && (id == "" || f.target != "" && f.target != id) {
		if c.options.Delete {
			c.notes.add("mailbox %q was deleted or replaced here, so %q is imported again",
				c.box.target, c.box.Name)
		}
		for _, e := range f.entries {
			c.uncount(e)
		}
		err = c.journal.add(f.entry(journalEntry{Forget: true}))
	}
	if err == nil && id != "" {
		if c.present, err = c.session.open("EXAMINE", c.box.target); err == nil {
			err = c.bind()
		}
	}
	for key, e := range f.entries {
		if !c.keys[key] {
			f.gone = append(f.gone, key)
			if c.present.has(e.UID) {
				f.staying++
			}
		}
	}
	return err
}

// bind records the target in the journal.
func (c *copying) bind() error {
	id, source := c.tree.ids[c.box.target], c.source.String()
	if f := c.folder; f.target == id && f.source == source && c.journal.latest[f.name] == f {
		return nil
	}
	return c.journal.add(c.folder.entry(journalEntry{Source: source, Target: id}))
}

// prepare creates the target if need be.
func (c *copying) prepare() error {
	if c.tree.ids[c.box.target] != "" {
		return nil
	}
	if err := c.session.create(c.tree, c.box.target); err != nil {
		return err
	}
	return c.bind()
}

// divide returns the messages that are to be appended, and accounts for the others.
func (c *copying) divide() (fresh []Message, err error) {
	var elsewhere []journalEntry
	shown := 0
	for _, m := range c.box.Messages {
		e, known := c.folder.entries[m.Key]
		switch {
		case m.err != nil:
			c.incomplete = true
			c.skip(m, m.err)
		case e.UID != 0 || e.hasDigest():
			c.count.Already++
			if !c.present.has(e.UID) {
				c.absent++
			}
			c.drops.add(m.describe(c.box), m.dropped)
		case m.Elsewhere:
			shown++
			if !known {
				elsewhere = append(elsewhere, c.folder.entry(journalEntry{Key: m.Key}))
			}
		case known && c.box.All && !c.options.Delete: // the message is still in the mailbox from which it was removed at the source
			c.count.Already++
		case c.checkSize(m.Size) != nil:
			c.skip(m, c.checkSize(m.Size))
		default:
			fresh = append(fresh, m)
		}
	}
	c.found -= shown
	if shown > 0 {
		c.notes.add("%s: %d messages are not counted again: other mailboxes of the source hold them",
			c.box.Name, shown)
	}
	return fresh, c.journal.add(elsewhere...)
}

// appendFresh appends messages, and removes what an interrupted run appended twice.
func (c *copying) appendFresh(ctx context.Context, fresh []Message) error {
	cut := c.folder.appending
	if len(fresh) > 0 && cut == 0 {
		if err := c.mark(slices.Max(append(c.present.uids(), 0)) + 1); err != nil {
			return err
		}
	}
	if err := c.appendAll(ctx, fresh); err != nil {
		return err
	}
	return c.sweep(cut)
}

// entriesHere yields the entries of all messages that were imported into the target.
func (c *copying) entriesHere() iter.Seq2[*folder, journalEntry] {
	return func(yield func(*folder, journalEntry) bool) {
		for _, f := range c.journal.folders {
			if f.target != c.folder.target {
				continue
			}
			for _, e := range f.entries {
				if e.UID != 0 && !yield(f, e) {
					return
				}
			}
		}
	}
}

// flagChange holds the flags that a message gained and lost at the source since the last run.
type flagChange struct{ added, removed string }

// without returns the flags of one list that another lacks.
func without(list, other string) string {
	others := strings.Fields(strings.ToLower(other))
	return strings.Join(slices.DeleteFunc(strings.Fields(list), func(flag string) bool {
		return slices.Contains(others, strings.ToLower(flag))
	}), " ")
}

// updateFlags repeats the source's changes of flags. Flags that changed only here stay as they are.
func (c *copying) updateFlags() error {
	changes := map[flagChange][]journalEntry{}
	for _, m := range c.box.Messages {
		e, now := c.folder.entries[m.Key], m.list()
		if m.err == nil && c.present.has(e.UID) && e.Flags != now {
			change := flagChange{without(now, e.Flags), without(e.Flags, now)}
			e.Flags, e.Size = now, m.Size
			changes[change] = append(changes[change], c.folder.entry(e))
		}
	}
	if len(changes) > 0 {
		if _, err := c.session.do("SELECT " + quoteIMAP(c.box.target)); err != nil {
			return err
		}
	}
	for change, entries := range changes {
		switch err := c.changeFlags(change, entries); {
		case refusedBut(err, "[UNAVAILABLE]"):
			c.notes.add("%s: %d messages did not get the flags %s: %v",
				c.box.Name, len(entries), change.added, err)
		case err != nil:
			return err
		default:
			c.result.Flags += len(entries)
		}
	}
	return nil
}

func (c *copying) changeFlags(change flagChange, entries []journalEntry) error {
	if c.options.DryRun {
		return nil
	}
	var uids []uint32
	for _, e := range entries {
		uids = append(uids, e.UID)
	}
	if err := c.session.store(uids, '-', change.removed); err != nil {
		return err
	}
	if err := c.session.store(uids, '+', change.added); err != nil {
		return err
	}
	return c.journal.add(entries...)
}
