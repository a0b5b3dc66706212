package migrate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/storage"
)

// Target is the destination of an export.
type Target interface {
	// begin starts a mailbox. all has the names of the account's mailboxes.
	begin(mailbox string, all []string, to *notes) error
	// add records in m what the format cannot keep.
	add(m *outgoing, payload io.Reader) error
	// end finishes the mailbox; unless it is complete, an earlier export of it is kept.
	end(complete bool) error
}

// outgoing holds the metadata of an exported message.
type outgoing struct {
	uid  uint32
	size int64
	date time.Time
	State
}

// Exported is the result of an export.
type Exported struct {
	Mailboxes []Count `json:"mailboxes"`
	Messages  int     `json:"messages"`
	Octets    int64   `json:"octets"`
	// Notes name what the format could not keep, with the reason.
	Notes []string `json:"notes"`
}

// Export writes mailboxes, all if none is named, and ends the session.
func Export(ctx context.Context, d *Session, to Target, only []string, progress Progress) (Exported, error) {
	defer d.conn.Close()
	defer context.AfterFunc(ctx, func() { d.conn.Close() })() // cancellation also interrupts the current mailbox
	ex := &exporting{session: d, target: to, only: only, progress: progress, result: Exported{Mailboxes: []Count{}}}
	err := ex.run(ctx)
	ex.result.Notes = ex.notes.list()
	return ex.result, err
}

// exporting holds the state of a running export.
type exporting struct {
	session  *Session
	target   Target
	only     []string
	all      []string // the account's own mailboxes
	progress Progress
	result   Exported
	notes    notes
}

func (ex *exporting) run(ctx context.Context) error {
	all, err := ex.session.tree()
	if err != nil {
		return err
	}
	var names []string
	for _, given := range ex.only {
		name, _ := storage.CanonicalMailbox(given) // an invalid name is not found
		if isSpam(name) && !slices.ContainsFunc(slices.Collect(maps.Keys(all.ids)), isSpam) {
			name = all.uses[storage.UseJunk]
		}
		if all.ids[name] == "" {
			return &storage.Error{Op: "export " + given, Kind: storage.KindNotFound, Hint: "there is no such folder"}
		}
		names = append(names, name)
	}
	ex.all = slices.DeleteFunc(slices.Collect(maps.Keys(all.ids)), isShared)
	if len(ex.only) == 0 {
		names = ex.all
	}
	slices.Sort(names)
	if files, ok := ex.target.(*mboxTarget); ok {
		if err := files.own(all, names); err != nil {
			return err
		}
	}
	for _, name := range slices.Compact(names) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := ex.mailbox(name); err != nil {
			return fmt.Errorf("export %s: %w", name, err)
		}
	}
	return nil
}

// isSpam reports whether a name is the one under which many mail programs show Junk.
func isSpam(name string) bool { return strings.EqualFold(name, "Spam") }

func (ex *exporting) mailbox(name string) error {
	left, err := ex.session.open("EXAMINE", name)
	if err != nil {
		return err
	}
	if err := ex.target.begin(name, ex.all, &ex.notes); err != nil {
		return err
	}
	ex.progress.Begin(name, len(left))
	count, dropped := Count{Source: name, Mailbox: name}, drops{}
	write := func(m outgoing, r io.Reader) error {
		delete(left, m.uid)
		count.Messages++
		ex.result.Octets += m.size
		ex.progress.Step(1)
		err := ex.target.add(&m, r)
		dropped.add(fmt.Sprintf("%d of %s", m.uid, name), m.dropped)
		return err
	}
	for _, set := range uidSets(left.uids()) {
		if err == nil {
			err = ex.session.fetchBodies(set, write)
		}
	}
	if err == nil && len(left) > 0 {
		err = ex.checkDeleted(name, left.uids())
	}
	ex.progress.End()
	dropped.report(&ex.notes)
	ex.result.Messages += count.Messages
	ex.result.Mailboxes = append(ex.result.Mailboxes, count)
	return cmp.Or(err, ex.target.end(err == nil))
}

// checkDeleted returns an error unless the messages that did not come were deleted meanwhile.
func (ex *exporting) checkDeleted(name string, missing []uint32) error {
	now, err := ex.session.open("EXAMINE", name)
	if at := slices.IndexFunc(missing, now.has); at >= 0 {
		return fmt.Errorf("the server did not send the message with UID %d", missing[at])
	}
	ex.notes.add("%s: %d messages were moved or deleted during the export", name, len(missing))
	return err
}

// escapedDot stands for a dot that would have a meaning in a file name. No mailbox name has a %.
const escapedDot = "%2E"

// fileName shortens a name that is too long for file systems, keeping it unique.
func fileName(name, mailbox string, to *notes) string {
	const longest = 245 // bytes; file systems allow 255, and an extension may follow
	if len(name) <= longest {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	name = fmt.Sprintf("%s~%x", clip(name, longest-17), sum[:8])
	to.add("mailbox %q is written as %q: its name is too long for a file", mailbox, name)
	return name
}

// written has the paths that an export has written, by their lower case.
type written map[string]string

// claim returns an error if the file system ignores case, and path is that of another mailbox.
func (w written) claim(path string) error {
	other := w[strings.ToLower(path)]
	w[strings.ToLower(path)] = path
	if isSameFile(path, other) {
		return fmt.Errorf("%s and %s are the same on this file system; rename one of the "+
			"mailboxes, or export to another disk", other, path)
	}
	return nil
}

func isSameFile(path, other string) bool {
	a, errA := os.Stat(path)
	b, errB := os.Stat(other)
	return errA == nil && errB == nil && os.SameFile(a, b)
}

var bodyLine = lazyregexp.New(`^\* \d+ FETCH \(UID (\d+) FLAGS \(([^)]*)\) INTERNALDATE "([^"]*)" RFC822\.SIZE (\d+) BODY\[\] \{(\d+)\}$`)

// fetchBodies hands each message of a set of UIDs of the selected mailbox to f as it comes.
func (d *Session) fetchBodies(set string, f func(outgoing, io.Reader) error) error {
	tag := d.tag()
	fmt.Fprintf(d.w, "%s UID FETCH %s (UID FLAGS INTERNALDATE RFC822.SIZE BODY.PEEK[])\r\n", tag, set)
	if err := d.w.Flush(); err != nil {
		return err
	}
	for {
		line, err := d.line()
		if err != nil {
			return err
		}
		if rest, tagged := strings.CutPrefix(line, tag+" "); tagged {
			if !strings.HasPrefix(rest, "OK") {
				return &Refused{"FETCH", rest}
			}
			return nil
		}
		match := bodyLine.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		m := outgoing{State: stateOf(strings.Fields(match[2]))}
		uid, _ := strconv.ParseUint(match[1], 10, 32)
		m.uid = uint32(uid)
		m.size, _ = strconv.ParseInt(match[5], 10, 64)
		m.date, _ = time.Parse(imapDate, match[3])
		payload := io.LimitReader(d.r, m.size)
		if err := f(m, payload); err != nil {
			return err
		}
		if _, err := io.Copy(io.Discard, payload); err != nil {
			return err
		}
		if _, err := d.line(); err != nil {
			return err
		}
	}
}
