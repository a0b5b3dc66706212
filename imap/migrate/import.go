package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/feature/imported"
	"trivet/storage"
)

// Options configures an import.
type Options struct {
	DryRun  bool     // only report what would be done
	Delete  bool     // delete what was imported earlier and is gone from the source
	Into    string   // parent mailbox for the import; empty: the top level
	Exclude []string // source mailboxes to leave out; * matches any text
	Largest int64    // maximum message size in bytes; larger messages are skipped
	// Again also imports the messages that were imported before and have been deleted here.
	Again bool
	// Restore neither reads nor extends the account's record of imports.
	Restore bool
}

// MaxMessage is the maximum size of an imported message, in bytes.
const MaxMessage = 256 << 20

// Import copies the source's messages that the account has not had, and closes the session. Messages
// imported before an error are kept and counted in the result, and repeating the call resumes the
// import.
func Import(ctx context.Context, d *Session, src Source, journal string, o Options, progress Progress) (Imported, error) {
	defer d.conn.Close()
	im := &importing{options: o, source: src, session: d, progress: progress,
		listed: map[string]bool{}, validities: map[string]string{}, targets: nameSet{}, copies: map[imported.Digest]int{},
		result: Imported{DryRun: o.DryRun, Mailboxes: []Count{}, Skipped: []string{}}}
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
	im.result.Notes = im.notes.list()
	return im.result, err
}

// importing holds the state of a running import.
type importing struct {
	options  Options
	source   Source
	session  *Session
	journal  *journal
	progress Progress
	result   Imported
	notes    notes

	tree        *tree
	appendLimit int64
	listed      map[string]bool   // names of the source's mailboxes
	validities  map[string]string // validity of each loaded source mailbox, by name
	targets     nameSet           // local mailboxes that source mailboxes are imported into
	vanished    []*folder         // folders imported earlier that the source no longer has
	vacated     []string          // local mailboxes that may no longer be needed
	incomplete  bool              // a part of the source could not be read

	copies     map[imported.Digest]int // how often the source has had each text so far
	unrecorded bool                    // the server has refused to extend the record
}

func (im *importing) run(ctx context.Context) (err error) {
	if im.tree, err = im.session.tree(); err != nil {
		return err
	}
	if im.appendLimit, err = im.session.appendLimit(); err != nil {
		return err
	}
	boxes, err := im.source.Mailboxes(ctx)
	if err != nil {
		return err
	}
	if s, is := im.source.(*IMAP); is && s.isGmail() && !s.Unfiltered {
		im.notes.add(gmailFilters)
	}
	im.plan(boxes)
	im.uncountMoved(ctx, boxes[min(1, len(boxes)):])
	for i := range boxes {
		box := &boxes[i]
		// Load excluded mailboxes too, or their messages would be imported from an all-mail view.
		if box.target != "" || boxes[len(boxes)-1].All {
			err = im.mailbox(ctx, box)
		}
		box.Messages = nil
		if err != nil {
			im.notes.add("the import stopped in mailbox %q; %d more mailboxes were not read",
				box.Name, len(boxes)-i-1)
			return fmt.Errorf("mailbox %q: %w", box.Name, err)
		}
	}
	if im.options.DryRun {
		if err := im.compareWithQuota(); err != nil {
			return err
		}
	}
	return im.mirrorDeletions()
}

// plan puts the mailboxes in order and chooses their targets; excluded ones get none.
func (im *importing) plan(boxes []Mailbox) {
	im.incomplete = len(boxes) == 0
	if len(boxes) > 0 {
		im.result.Omitted = boxes[0].omitted
	}
	makeNamesUnique(boxes)
	slices.SortFunc(boxes, func(a, b Mailbox) int {
		if a.rank() != b.rank() {
			return a.rank() - b.rank()
		}
		return strings.Compare(a.Name, b.Name)
	})
	var wanted []*Mailbox
	for i, box := range boxes {
		im.listed[box.Name] = true
		if im.excluded(box.Name) {
			im.notes.add("mailbox %q was left out: it is excluded", box.Name)
		} else {
			wanted = append(wanted, &boxes[i])
		}
	}
	noteUnmatched(im.options.Exclude, boxes, &im.notes)
	im.chooseTargets(wanted)
	im.findVanished()
	im.countKnown()

	for _, box := range wanted {
		if box.namespace != personal {
			im.notes.add("mailbox %q is shared at the source, but becomes a private copy that gets no new mail; "+
				"--exclude or --mirror leaves it out", box.Name)
		}
	}
}

func noteUnmatched(exclusions []string, boxes []Mailbox, to *notes) {
	for _, pattern := range exclusions {
		if !slices.ContainsFunc(boxes, func(b Mailbox) bool { return matches(pattern, b.Name) }) {
			to.add("no mailbox of the source matches the exclusion %q", pattern)
		}
	}
}

// rank orders mailboxes so that a message is imported from the one that holds it: the view of all
// messages follows the real mailboxes, and views such as \Flagged come last.
func (box Mailbox) rank() int {
	switch {
	case !box.All:
		return 0
	case box.Use == storage.UseArchive:
		return 1
	}
	return 2
}

func (im *importing) excluded(name string) bool {
	return slices.ContainsFunc(im.options.Exclude, func(p string) bool { return matches(p, name) })
}

// mailbox loads a mailbox and, unless it is excluded, imports it.
func (im *importing) mailbox(ctx context.Context, box *Mailbox) error {
	var err error = unreadable{box.err}
	if box.err == nil {
		err = im.source.Load(ctx, box)
	}
	switch _, alone := errors.AsType[unreadable](err); {
	case err != nil && !alone:
		return err
	case box.target == "":
		return nil
	case alone:
		if s, is := im.source.(*IMAP); is {
			err = s.adviseOn(box.Name, err)
		}
		im.result.Found++
		im.result.skip(fmt.Sprintf("mailbox %q", box.Name), err)
		im.incomplete = true
		return nil
	}
	for _, note := range box.notes {
		im.notes.add("%s: %s", box.Name, note)
	}
	im.validities[box.Name] = box.Validity
	c := &copying{importing: im, box: box, folder: im.journal.folder(box.Name, box.Validity)}
	defer c.report()
	return c.run(ctx)
}

var errLarge = errors.New("the message is larger")

func checkSize(size, largest int64) error {
	if size > largest {
		return fmt.Errorf("%w than %d bytes", errLarge, largest)
	}
	return nil
}

// checkSize returns an error for a message that the import or the server does not take.
func (im *importing) checkSize(size int64) error {
	if err := checkSize(size, im.options.Largest); err != nil {
		return err
	}
	if err := checkSize(size, im.appendLimit); err != nil {
		return fmt.Errorf("%w, the server's max-message-size; import it on a node, without --server",
			err)
	}
	return nil
}
