package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/emersion/go-imap/v2"

	"trivet/internal/feature/mirror"
	"trivet/storage"
)

// MirrorOptions configures a mirror.
type MirrorOptions struct {
	Force  bool     // follow the source even where it was emptied or renumbered
	Shared []string // mirror these folders of other namespaces, in place of the user's own
	Follow bool     // follow the source for the messages that came from it, even if the mail was changed here
}

// Mirrored is the part of a result that only a mirror has.
type Mirrored struct {
	// Following is false once the account's mail was changed here. Passes then only add, unless they have
	// [MirrorOptions.Follow].
	Following bool `json:"following"`
	// Complete says that another pass would have nothing to do.
	Complete   bool `json:"complete"`
	Renumbered int  `json:"renumbered"` // imported messages that could not keep their UIDs
	// Doubts name what is emptied, unreadable or renumbered at the source. With any, nothing is deleted.
	Doubts      []string `json:"doubts"`
	Differences []string `json:"differences"` // between the two sides, after the pass
	Shares      []Share  `json:"shares"`      // other users' access to the mirrored folders
	Public      []Share  `json:"public"`      // the user's access to public folders, which were left out
	// Commands is for the caller to fill: the command lines that import and share those folders.
	Commands []string `json:"commands,omitempty"`
}

// Mirror makes an unused account a copy of the source with the same names, UIDVALIDITY, UIDs and subscriptions, or
// brings such a copy up to date. It ignores o.Into and o.Delete.
func Mirror(ctx context.Context, to mirror.Target, src *IMAP, o Options, mo MirrorOptions, progress Progress) (Imported, error) {
	m := &mirroring{options: o, MirrorOptions: mo, target: to, source: src, progress: progress, arriving: map[shape]bool{},
		result: Imported{DryRun: o.DryRun, Mailboxes: []Count{}, Skipped: []string{}},
		out:    Mirrored{Doubts: []string{}, Differences: []string{}, Shares: []Share{}, Public: []Share{}}}

	err := m.run(ctx)
	progress.End()

	m.out.Following = m.follows()
	m.out.Complete = err == nil && !m.behind && len(m.out.Doubts) == 0 && len(m.result.Skipped) == 0
	m.result.Notes, m.result.Mirror = m.notes.list(), &m.out
	return m.result, err
}

// mirroring holds the state of a pass.
type mirroring struct {
	MirrorOptions
	options  Options
	target   mirror.Target
	source   *IMAP
	progress Progress
	result   Imported
	out      Mirrored
	notes    notes

	folders []*sourceFolder
	listed  nameSet // the names here of folders, and of excluded ones
	behind  bool    // the comparison found what another pass would mend

	arriving map[shape]bool // the messages that a dry run would import

	// These hold the account's state, as refresh has last read it.
	changed   bool
	records   map[string]mirror.Folder
	mailboxes map[int64]mirror.Mailbox
}

// sourceFolder is a folder of the source during a pass.
type sourceFolder struct {
	Mailbox
	subscribed bool
	status     folderStatus // when it was last examined
	failed     bool         // it is left alone, and the report says why
	equal      bool         // both sides were the same, so only a new status needs a comparison
	gone       []mirror.Item
}

// folderStatus changes with a folder's contents, and with its flags if modSeq is not 0.
type folderStatus struct {
	validity, next, messages uint32
	modSeq                   uint64
}

func statusOf(s *imap.SelectData) folderStatus {
	return folderStatus{s.UIDValidity, uint32(s.UIDNext), s.NumMessages, s.HighestModSeq}
}

// run binds all folders before it copies any, so that mail which arrives here meanwhile cannot take their UIDs.
// It deletes last, when moved messages have arrived in their new place.
func (m *mirroring) run(ctx context.Context) error {
	if err := m.begin(ctx); err != nil {
		return err
	}
	if err := m.plan(ctx); err != nil {
		return err
	}
	if err := m.each(ctx, m.bind); err != nil {
		return err
	}
	if err := m.each(ctx, m.copy); err != nil {
		return err
	}
	if err := m.delete(ctx); err != nil || m.options.DryRun {
		return err
	}
	return m.compareAll(ctx)
}

// each does a step for the folders that have not failed, and then reads the account's state again.
func (m *mirroring) each(ctx context.Context, step func(context.Context, *sourceFolder) error) error {
	for _, f := range m.folders {
		if f.failed {
			continue
		}

		err := step(ctx, f)
		f.Messages = nil
		if _, alone := errors.AsType[unreadable](err); alone {
			m.giveUp(f, "cannot be read: %v", m.source.adviseOn(f.Name, err))
		} else if err != nil {
			return fmt.Errorf("mailbox %q: %w", f.Name, err)
		}
	}

	_, err := m.refresh(ctx)
	return err
}

func (m *mirroring) refresh(ctx context.Context) (user string, _ error) {
	state, err := m.target.State(ctx)
	if err != nil {
		return "", err
	}

	m.changed, m.records, m.mailboxes = state.Changed, map[string]mirror.Folder{}, map[int64]mirror.Mailbox{}
	for _, f := range state.Folders {
		m.records[f.Name] = f
	}
	for _, box := range state.Mailboxes {
		m.mailboxes[box.ID] = box
	}
	return state.User, nil
}

// user identifies what is mirrored. The server is no part of that, because its name and port change during a switch.
func (m *mirroring) user() string {
	if len(m.Shared) > 0 {
		return "shared folders"
	}
	return m.source.owner()
}

func (m *mirroring) begin(ctx context.Context) error {
	switch user, err := m.refresh(ctx); {
	case err != nil:
		return err
	case user == "" && m.changed:
		return &storage.Error{Op: "begin a mirror", Kind: storage.KindExists,
			Hint: "the account has, or once had, messages, so it cannot take the source's UIDs; use a new account, or import without --mirror"}
	case user != "" && user != m.user():
		return &storage.Error{Op: "continue the mirror", Kind: storage.KindExists,
			Hint: fmt.Sprintf("the account mirrors %q, not %q; check --account and --user", user, m.user())}
	}
	return nil
}

// follows reports whether the pass repeats the source's moves, flags and deletions.
func (m *mirroring) follows() bool { return !m.changed || m.Follow }

// doubt names a reason not to delete.
func (m *mirroring) doubt(format string, args ...any) {
	if len(m.out.Doubts) < maxListed {
		m.out.Doubts = append(m.out.Doubts, shorten(fmt.Sprintf(format, args...)))
	}
}

// giveUp leaves a folder as it is here.
func (m *mirroring) giveUp(f *sourceFolder, format string, args ...any) {
	f.failed = true
	m.result.Found++
	m.result.skip(fmt.Sprintf("mailbox %q", f.Name), fmt.Errorf("it "+format, args...))
	m.doubt("%s at the source "+format, append([]any{f.Name}, args...)...)
}

// mirrorName returns the name here for a mailbox of the source.
func mirrorName(box Mailbox) string { return new(importing).nameHere(box.Name) }

// plan lists the folders to mirror, with their names here and their special uses.
func (m *mirroring) plan(ctx context.Context) error {
	boxes, err := m.source.mailboxes(ctx, true)
	if err != nil {
		return err
	}
	if boxes, err = m.choose(ctx, boxes); err != nil {
		return err
	}

	subscribed, err := m.source.subscriptions(ctx)
	if err != nil {
		return err
	}
	if subscribed == nil {
		m.notes.add("the source cannot list its subscriptions (LIST-EXTENDED), so all folders are subscribed")
	}

	// Of two folders that need the same name, one that has it at the source comes first.
	slices.SortStableFunc(boxes, func(a, b Mailbox) int {
		return cmp.Or(strings.Compare(mirrorName(a), mirrorName(b)), compareBool(isRenamed(a), isRenamed(b)), strings.Compare(a.origin, b.origin))
	})

	m.listed = nameSet{}
	for _, box := range boxes {
		box.target = m.listed.claimNumbered(mirrorName(box))
		if m.excluded(box.Name) {
			m.notes.add("mailbox %q was left out: it is excluded", box.Name)
			continue
		}

		if box.original != "" || box.target != box.Name {
			m.notes.add("mailbox %q goes to %q: its name is taken or not valid here", cmp.Or(box.original, box.Name), box.target)
		}
		if box.All {
			box.Use = storage.UseNone
			m.notes.add("mailbox %q shows the mail of other folders, and becomes a copy that stands still; see --exclude", box.Name)
		}
		m.folders = append(m.folders, &sourceFolder{Mailbox: box, subscribed: subscribed == nil || subscribed[box.origin]})
	}

	noteUnmatched(m.options.Exclude, boxes, &m.notes)
	m.assignUses()
	return nil
}

func isRenamed(box Mailbox) bool { return box.original != "" || mirrorName(box) != box.Name }

// compareBool orders false before true.
func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

func (m *mirroring) excluded(name string) bool {
	return slices.ContainsFunc(m.options.Exclude, func(p string) bool { return matches(p, name) })
}

// choose returns the user's own mailboxes, or else those of [MirrorOptions.Shared].
func (m *mirroring) choose(ctx context.Context, all []Mailbox) (chosen []Mailbox, _ error) {
	for _, name := range m.Shared {
		i := slices.IndexFunc(all, func(b Mailbox) bool { return b.namespace != personal && (b.Name == name || mirrorName(b) == name) })
		if i < 0 {
			return nil, &storage.Error{Op: fmt.Sprintf("find the shared folder %q", name), Kind: storage.KindNotFound,
				Hint: "separate its levels by /, and give a --user who may read it"}
		}
		all[i].Use = storage.UseNone
		chosen = append(chosen, all[i])
		all = slices.Delete(all, i, i+1)
	}
	if len(m.Shared) > 0 {
		return chosen, nil
	}

	for _, box := range all {
		switch box.namespace {
		case personal:
			chosen = append(chosen, box)
		case otherUsers:
			m.notes.add("mailbox %q was left out: it is another user's, whose mirror prints the command that shares it", box.Name)
		case public:
			if err := m.notePublic(ctx, box); err != nil {
				return nil, err
			}
		}
	}

	if !slices.ContainsFunc(chosen, func(b Mailbox) bool { return b.Name == storage.Inbox }) {
		m.doubt("the source lists no INBOX%s", m.source.inboxAdvice())
	}
	return chosen, nil
}

// assignUses leaves each special use with one folder. It prefers one that the source marks to one with a usual name,
// and then "Trash" to "Deleted Messages".
func (m *mirroring) assignUses() {
	holders := map[storage.SpecialUse]*sourceFolder{}
	for _, f := range m.folders {
		if h := holders[f.Use]; h == nil || h.guessed && !f.guessed || h.guessed == f.guessed && f.isNamedAsUse() && !h.isNamedAsUse() {
			holders[f.Use] = f
		}
	}

	for _, f := range m.folders {
		if holders[f.Use] != f || f.target == storage.Inbox {
			f.Use = storage.UseNone
		}
	}
}

func (f *sourceFolder) isNamedAsUse() bool {
	return strings.EqualFold(`\`+strings.TrimPrefix(f.target, storage.Inbox+storage.Delimiter), string(f.Use))
}

const renumberedAdvice = "nothing of it was changed; if the source is right, --force replaces the copy here"

// bind examines a folder, and gives it its mailbox here.
func (m *mirroring) bind(ctx context.Context, f *sourceFolder) error {
	if _, err := m.source.examine(ctx, &f.Mailbox); err != nil {
		return err
	}
	if f.status = m.source.status; f.status.validity == 0 {
		return unreadable{errors.New("it has no UIDVALIDITY; import without --mirror")}
	}
	if len(m.Shared) == 0 {
		if err := m.findShares(ctx, f); err != nil {
			return err
		}
	}

	record, known := m.records[f.target]
	box := m.mailboxes[record.Mailbox]
	renumbered := known && record.Validity != f.status.validity

	switch {
	case renumbered && m.changed && m.Follow && !m.Force && box.Messages > 0:
		m.giveUp(f, "was renumbered (UIDVALIDITY %d, before %d); nothing of it was changed; if the source is right, "+
			"--force adds the messages that are not here", f.status.validity, record.Validity)
		return nil
	case renumbered && m.changed:
		m.notes.add("%s was renumbered at the source; the messages that are not here are added", f.Name)
	case renumbered && !m.Force && box.Messages > 0:
		m.giveUp(f, "was renumbered (UIDVALIDITY %d, before %d); %s", f.status.validity, record.Validity, renumberedAdvice)
		return nil
	case renumbered:
		m.notes.add("%s was renumbered at the source, and is mirrored anew", f.Name)
	case known && (m.changed || box.Subscribed == f.subscribed && (f.Use == storage.UseNone || box.Use == string(f.Use))):
		return nil
	}
	return m.sendBinding(ctx, f, renumbered)
}

func (m *mirroring) sendBinding(ctx context.Context, f *sourceFolder, replace bool) error {
	if m.options.DryRun {
		return nil
	}

	b := mirror.Binding{User: m.user(), Name: f.target, Use: string(f.Use), Subscribed: f.subscribed,
		Validity: f.status.validity, Next: f.status.next, ModSeq: f.status.modSeq, Replace: replace}
	if f.target == storage.Inbox && strings.HasSuffix(m.source.prefix, storage.Delimiter) {
		b.Prefix = validName(strings.TrimSuffix(m.source.prefix, storage.Delimiter)) + storage.Delimiter
	}

	if f.target == storage.Inbox && m.source.dotted {
		b.Separator = "."
	}

	err := m.target.Bind(ctx, b)
	if err != nil && storage.KindOf(err) == storage.KindOverQuota {
		m.giveUp(f, "cannot be created here: %v", err)
		return nil
	}
	return err
}

// items lists the messages of a mailbox here, by UID.
func (m *mirroring) items(ctx context.Context, box mirror.Mailbox) (all []mirror.Item, _ error) {
	for from := uint32(1); box.ID != 0; {
		page, err := m.target.Items(ctx, box.ID, from)
		if err != nil || len(page) == 0 {
			return all, err
		}

		if !m.changed && !m.Follow { // all are the source's, though release 0.6.0 has not recorded that for all
			for i := range page {
				page[i].Origin = page[i].UID
			}
		}
		all, from = append(all, page...), page[len(page)-1].UID+1
	}
	return nil, nil
}
