package migrate

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"trivet/storage"
)

// Options say what an import does.
type Options struct {
	DryRun  bool     // only say what would be done
	Delete  bool     // expunge what was imported earlier and is gone from the source
	Into    string   // mailbox to import below; empty: the top
	Exclude []string // mailboxes of the source to leave out, with * for anything
	Largest int64    // octets of a message; larger ones are skipped
}

// MaxMessage is what a message may have, in octets: what is larger is no mail.
const MaxMessage = 256 << 20

// Import brings in what a source has and the journal does not know, and ends the session. What came before an error stays, and is in the
// result: the same again goes on there.
func Import(ctx context.Context, d *Session, src Source, journal string, o Options, progress Progress) (Imported, error) {
	defer d.conn.Close()
	im := &importing{options: o, source: src, session: d, progress: progress, result: Imported{DryRun: o.DryRun, Mailboxes: []Count{}, Skipped: []string{}}}
	var err error
	if im.journal, err = openJournal(journal, o.DryRun); err != nil {
		return im.result, err
	}
	defer im.journal.close()
	err = im.run(ctx)
	progress.End()
	if err == nil {
		err = d.close()
	}
	return im.result, err
}

// importing is an import that runs.
type importing struct {
	options  Options
	source   Source
	session  *Session
	journal  *journal
	progress Progress
	result   Imported
	uses     map[storage.SpecialUse]string // mailboxes here by their special use
	names    map[string]bool               // mailboxes here
}

func (im *importing) run(ctx context.Context) error {
	if err := im.listHere(); err != nil {
		return err
	}
	boxes, err := im.source.Mailboxes(ctx)
	if err != nil {
		return err
	}
	if len(boxes) > 0 {
		im.result.Omitted = boxes[0].omitted
	}
	slices.SortFunc(boxes, func(a, b Mailbox) int {
		if a.All != b.All {
			return map[bool]int{true: 1, false: -1}[a.All]
		}
		return strings.Compare(a.Name, b.Name)
	})
	for i := range boxes {
		box := &boxes[i]
		if slices.ContainsFunc(im.options.Exclude, func(p string) bool { ok, _ := path.Match(p, box.Name); return ok || p == box.Name }) {
			if !box.All && boxes[len(boxes)-1].All { // or else it would come from there
				if err := im.source.Load(ctx, box); err != nil {
					return fmt.Errorf("mailbox %q: %w", box.Name, err)
				}
				box.Messages = nil
			}
			continue
		}
		if err := im.mailbox(ctx, box); err != nil {
			return fmt.Errorf("mailbox %q: %w", box.Name, err)
		}
		box.Messages = nil
	}
	return nil
}

var listLine = regexp.MustCompile(`^\* LIST \(([^)]*)\) "/" (?:"((?:[^"\\]|\\.)*)"|(\S+))`)

// listHere finds out what mailboxes there are.
func (im *importing) listHere() error {
	im.uses, im.names = map[storage.SpecialUse]string{}, map[string]bool{}
	lines, err := im.session.do(`LIST "" "*"`)
	if err != nil {
		return err
	}
	for _, line := range lines {
		m := listLine.FindStringSubmatch(line)
		if m == nil || strings.Contains(m[1], `\NonExistent`) {
			continue
		}
		name := m[3] + strings.NewReplacer(`\\`, `\`, `\"`, `"`).Replace(m[2])
		im.names[name] = true
		for _, attribute := range strings.Fields(m[1]) {
			im.uses[storage.SpecialUse(attribute)] = name
		}
	}
	return nil
}

// nameHere is the mailbox that one of the source goes to: for Sent, Drafts and the like the one that has that use here.
func (im *importing) nameHere(box *Mailbox) string {
	name := box.Name
	if here, ok := im.uses[box.Use]; ok && box.Use != storage.UseNone {
		name = here
	}
	if im.options.Into != "" {
		name = im.options.Into + storage.Delimiter + name
	}
	levels := strings.Split(name, storage.Delimiter)
	for i, l := range levels {
		l = strings.Map(func(r rune) rune {
			if r == '%' || r == '*' || r < ' ' || r == 0x7f {
				return '_'
			}
			return r
		}, l)
		if levels[i] = l; l == "" {
			levels[i] = "_"
		}
	}
	return strings.Join(levels, storage.Delimiter)
}

// divide tells what is to come of a mailbox from what came already, and from what came from another one, which is to be noted.
func (im *importing) divide(box *Mailbox, known map[string]journalEntry) (fresh, old []Message, elsewhere []journalEntry) {
	for _, m := range box.Messages {
		e, done := known[m.Key]
		switch done = done && m.Key != appending; {
		case m.Elsewhere && e.UID == 0:
			if !done {
				elsewhere = append(elsewhere, journalEntry{Mailbox: box.Name, Validity: box.Validity, Key: m.Key})
			}
		case done && (e.UID != 0 || !box.All || !im.options.Delete): // what left the other mailbox was expunged here, if that was asked for
			old = append(old, m)
		case m.Size > im.options.Largest:
			im.skip(box, m, checkSize(m.Size, im.options.Largest))
		default:
			fresh = append(fresh, m)
		}
	}
	return fresh, old, elsewhere
}

func checkSize(size, largest int64) error {
	if size > largest {
		return fmt.Errorf("it is larger than %d octets", largest)
	}
	return nil
}

func (im *importing) mailbox(ctx context.Context, box *Mailbox) error {
	if err := im.source.Load(ctx, box); err != nil {
		return err
	}
	here := im.nameHere(box)
	known := im.journal.of(box)
	fresh, old, elsewhere := im.divide(box, known)
	at := len(im.result.Mailboxes)
	im.result.Mailboxes = append(im.result.Mailboxes, Count{Source: box.Name, Mailbox: here, Already: len(old)})
	if im.options.DryRun {
		im.result.Mailboxes[at].Messages = len(fresh)
		im.result.Messages += len(fresh)
		for _, m := range fresh {
			im.result.Octets += m.Size
		}
		return nil
	}
	if err := im.journal.add(elsewhere...); err != nil {
		return err
	}
	if box.All && len(fresh) == 0 && lastUID(known) == 0 {
		return nil
	}
	if err := im.prepare(here); err != nil {
		return err
	}
	before := im.result.Messages
	cut := known[appending].UID
	if len(fresh) > 0 && cut == 0 {
		if err := im.mark(box, lastUID(known)+1); err != nil {
			return err
		}
	}
	if err := im.appendAll(ctx, box, here, fresh); err != nil {
		return err
	}
	if err := im.sweep(box, here, cut); err != nil {
		return err
	}
	known = im.journal.of(box)
	im.result.Mailboxes[at].Messages = im.result.Messages - before
	return im.update(box, here, old, known)
}

// prepare makes a mailbox if need be.
func (im *importing) prepare(here string) error {
	if im.names[here] || strings.EqualFold(here, storage.Inbox) {
		return nil
	}
	if _, err := im.session.do("CREATE " + quoteIMAP(here)); err != nil {
		return err
	}
	im.names[here] = true
	_, err := im.session.do("SUBSCRIBE " + quoteIMAP(here))
	return err
}

func (im *importing) skip(box *Mailbox, m Message, err error) {
	if len(im.result.Skipped) < maxSkipped {
		im.result.Skipped = append(im.result.Skipped, fmt.Sprintf("%s of %s: %v", m.Key, box.Name, err))
	} else {
		im.result.SkippedMore++
	}
	im.progress.Step(1)
}

const imapDate = "_2-Jan-2006 15:04:05 -0700"

// done notes messages that are here.
func (im *importing) done(box *Mailbox, messages []Message, uids []uint32) error {
	if len(uids) != len(messages) {
		return fmt.Errorf("%d messages were appended, the server names %d", len(messages), len(uids))
	}
	var entries []journalEntry
	for i, m := range messages {
		entries = append(entries, journalEntry{Mailbox: box.Name, Validity: box.Validity, Key: m.Key, UID: uids[i], Flags: m.list()})
	}
	im.result.Messages += len(messages)
	im.progress.Step(len(messages))
	return im.journal.add(entries...)
}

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

// orphans are messages here that no journal knows, by size: those of a batch whose answer was lost.
type orphans map[int64][]uint32

var sizeLine = regexp.MustCompile(`^\* \d+ FETCH \(UID (\d+) RFC822\.SIZE (\d+)\)`)

// orphans looks for them behind the last message of the journal, if anything was imported before.
func (im *importing) orphans(box *Mailbox, here string, fresh []Message) (orphans, error) {
	known := im.journal.of(box)
	if len(fresh) == 0 {
		return nil, nil
	}
	if _, err := im.session.do("EXAMINE " + quoteIMAP(here)); err != nil {
		return nil, err
	}
	return im.session.sizesFrom(lastUID(known) + 1)
}

// sizesFrom lists the messages of the selected mailbox from a UID on, by their sizes.
func (d *Session) sizesFrom(first uint32) (orphans, error) {
	lines, err := d.do(fmt.Sprintf("UID FETCH %d:* (RFC822.SIZE)", first))
	found := orphans{}
	for _, line := range lines {
		if m := sizeLine.FindStringSubmatch(line); m != nil {
			uid, _ := strconv.ParseUint(m[1], 10, 32)
			octets, _ := strconv.ParseInt(m[2], 10, 64)
			if uint32(uid) >= first { // "*" is the last one even if it is below
				found[octets] = append(found[octets], uint32(uid))
			}
		}
	}
	return found, err
}

func lastUID(known map[string]journalEntry) (last uint32) {
	for key, e := range known {
		if key != appending {
			last = max(last, e.UID)
		}
	}
	return last
}

// body reads a message of the selected mailbox.
func (d *Session) body(uid uint32) ([]byte, error) {
	var out bytes.Buffer
	err := d.fetchBodies(strconv.Itoa(int(uid)), func(_ outgoing, r io.Reader) error {
		_, err := out.ReadFrom(r)
		return err
	})
	return out.Bytes(), err
}

// update brings flags up to date of messages that an earlier run imported, and expunges those that are gone.
func (im *importing) update(box *Mailbox, here string, old []Message, known map[string]journalEntry) error {
	changed := map[string][]journalEntry{}
	there := map[string]bool{}
	for _, m := range box.Messages {
		there[m.Key] = true
	}
	for _, m := range old {
		if e := known[m.Key]; e.UID != 0 && e.Flags != m.list() {
			e.Flags = m.list()
			changed[m.list()] = append(changed[m.list()], e)
		}
	}
	var gone []journalEntry
	for key, e := range known {
		if im.options.Delete && key != appending && !there[key] && e.UID != 0 {
			gone = append(gone, e)
		}
	}
	if len(changed) == 0 && len(gone) == 0 {
		return nil
	}
	if _, err := im.session.do("SELECT " + quoteIMAP(here)); err != nil {
		return err
	}
	for flags, entries := range changed {
		if err := im.eachChunk(entries, "UID STORE %s FLAGS.SILENT ("+strings.ReplaceAll(flags, "%", "%%")+")", ""); err != nil {
			return err
		}
		im.result.Flags += len(entries)
	}
	if err := im.eachChunk(gone, `UID STORE %s +FLAGS.SILENT (\Deleted)`, "UID EXPUNGE %s"); err != nil {
		return err
	}
	im.result.Expunged += len(gone)
	for i := range gone {
		gone[i].UID = 0
	}
	return im.journal.add(gone...)
}

// eachChunk gives commands with the UIDs of entries, a thousand at a time.
func (im *importing) eachChunk(entries []journalEntry, commands ...string) error {
	for chunk := range slices.Chunk(entries, 1000) {
		var uids []string
		for _, e := range chunk {
			uids = append(uids, strconv.Itoa(int(e.UID)))
		}
		for _, command := range commands {
			if command == "" {
				continue
			}
			if _, err := im.session.do(fmt.Sprintf(command, strings.Join(uids, ","))); err != nil {
				return err
			}
		}
		if err := im.journal.add(chunk...); err != nil {
			return err
		}
	}
	return nil
}
