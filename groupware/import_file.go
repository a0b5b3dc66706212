package groupware

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/format/contacts"
	"trivet/format/textfile"
	"trivet/internal/base/xlsx"
	"trivet/storage"
	"trivet/storage/collection"
)

// MaxFile is the size limit in bytes of a calendar file or an archive, both packed and unpacked.
// A file of contacts may also take half of the free disk.
const MaxFile = 64 << 20

// importTimeout limits the time spent on a file full of expensive recurrence rules.
const importTimeout = 15 * time.Minute

// Import imports iCalendar, vCard, contacts in CSV or a workbook, or a ZIP archive of such files. An object
// updates an older one with its UID; broken objects are skipped. If an object would lose data, nothing is imported.
// Tasks among events go to the
// default task list, and events among tasks to the default calendar. No invitations are sent.
// The charset is for a file that is not UTF-8; see [textfile].
func (u *User) Import(ctx context.Context, id int64, file io.Reader, charset string) (Imported, error) {
	return u.importInto(ctx, id, file, charset, nil)
}

// ImportByName is like [User.Import], but each named calendar of an archive goes into the user's
// calendar of that name, which is created if necessary.
func (u *User) ImportByName(ctx context.Context, id int64, file io.Reader, charset string) (Imported, error) {
	return u.importInto(ctx, id, file, charset, &Names{})
}

// Partial returns the user with imports that, if on is set, also take objects which lose data.
func (u *User) Partial(on bool) *User {
	changed := *u
	changed.partial = on
	return &changed
}

// fileImport is the import of one file or archive.
type fileImport struct {
	Imported
	ctx     context.Context
	user    *User
	into    Collection
	names   *Names // nil: all calendars of an archive go into one
	charset string
	trial   bool   // only collect the problems
	member  string // the file of the archive that is being read
	// namesakes numbers the different cards that have no UID and the same fingerprint.
	namesakes map[string]map[string]int
}

// unreadableError marks an error caused by the input file rather than the store.
type unreadableError struct{ error }

func (e unreadableError) Unwrap() error { return e.error }

func (u *User) importInto(
	ctx context.Context, id int64, stream io.Reader, charset string, names *Names,
) (Imported, error) {
	ctx, cancel := context.WithTimeout(ctx, importTimeout)
	defer cancel()
	c, err := u.need(ctx, id, collection.Write)
	if err != nil {
		return Imported{}, err
	}

	limit, disk := int64(MaxFile+1), u.service.cfg.Store.SQLEngine().Disk
	if c.Kind == collection.Cards {
		limit = max(MaxFile, disk.Available()/2)
	}
	file, done, err := textfile.Seekable(http.MaxBytesReader(nil, io.NopCloser(stream), limit), disk.Dir)
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return Imported{}, errTooLarge(limit)
	}
	if err != nil {
		return Imported{}, err
	}
	defer done()

	f := fileImport{ctx: ctx, user: u, into: c, names: names, charset: charset}
	if !u.partial {
		err = f.refuseLosses(file)
	}
	if err == nil {
		err = f.read(file)
	}
	if _, known := errors.AsType[*storage.Error](err); err != nil && !known {
		err = refuse(storage.KindInvalid, err, "")
	}
	return f.Imported, err
}

// maxLosses limits the losses that a refusal names.
const maxLosses = 20

// refuseLosses reads the file without storing anything, and fails if an object would lose data.
func (f fileImport) refuseLosses(file io.ReadSeeker) error {
	f.trial = true
	if err := f.read(file); err != nil || f.losses == nil {
		return err
	}

	named := strings.Join(f.losses[:min(len(f.losses), maxLosses)], "; ")
	if more := len(f.losses) - maxLosses; more > 0 {
		named += fmt.Sprintf("; and %d more", more)
	}
	return invalid("nothing was imported, because data would be lost: " + named +
		`. Correct the file; --partial accepts the loss; on the page, tick "Import even if details are lost"`)
}

// read imports a file or an archive from its beginning.
func (f *fileImport) read(file io.ReadSeeker) error {
	f.namesakes = map[string]map[string]int{}
	head := make([]byte, len(xlsx.Signature))
	_, err := file.Seek(0, io.SeekStart)
	if err == nil {
		_, _ = io.ReadFull(file, head) // a shorter file is no archive
		_, err = file.Seek(0, io.SeekStart)
	}

	switch {
	case err != nil:
		return err
	case string(head) == xlsx.Signature:
		return f.importArchive(file)
	}
	return f.importFile(file)
}

func errTooLarge(limit int64) error {
	return refuse(storage.KindTooLarge, nil, fmt.Sprintf("the limit is %d MiB", limit>>20))
}

func readAtMost(r io.Reader, limit int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if int64(len(data)) > limit {
		return nil, errTooLarge(limit)
	}
	return data, err
}

func (f *fileImport) importFile(file io.ReadSeeker) error {
	s := f.user.service
	if f.into.Kind == collection.Cards {
		return f.importCards(f.user.newImporter(f.ctx, f.into, &f.Imported), file)
	}
	data, err := readAtMost(file, MaxFile)
	if err != nil {
		return err
	}
	if err := s.importing.Acquire(f.ctx, int64(len(data))); err != nil {
		return err
	}
	defer s.importing.Release(int64(len(data)))
	c, err := calendar.ReadFile(bytes.NewReader(data), f.charset)
	if err != nil {
		return unreadableError{err}
	}
	return f.importCalendar(c)
}

func (f *fileImport) importCards(in *importer, file io.ReadSeeker) error {
	var saveErr error
	err := contacts.Read(file, f.charset, func(c contacts.Card) error {
		saveErr = f.addCard(in, c)
		return saveErr
	})
	if saveErr == nil {
		saveErr = in.flush()
	}
	if err != nil && saveErr == nil {
		return unreadableError{err}
	}
	return saveErr
}

func (f *fileImport) addCard(in *importer, c contacts.Card) error {
	what := fmt.Sprintf("%s line %d %s", f.member, c.Line, c.Name)
	c.Complete()
	switch {
	case c.Problem == contacts.Damaged:
		in.Skip(what, "the card is cut off, too large, or has a stray quotation mark")
		return nil
	case c.Text("FN") == "":
		in.Skip(what, "the card has no name, email address or phone number")
		return nil
	case c.UID() == "":
		c.SetText("UID", f.uidFor(&c))
	}
	if len(c.Bytes()) > collection.MaxObjectSize {
		c.Remove("PHOTO")
		c.Shortened = true
	}
	if c.Shortened {
		in.warn(what, "a photo or another property is too large, so it is left out")
	}
	for _, omission := range c.Omissions {
		if c.Flawed {
			in.warn(what, omission)
		} else {
			in.mention(what, omission)
		}
	}
	if f.trial {
		return f.ctx.Err()
	}
	return in.add(what, c.Bytes())
}

// uidFor derives a UID that is stable across imports and differs between distinct cards.
func (f *fileImport) uidFor(c *contacts.Card) string {
	uid, content := collection.ETag(c.Fingerprint()), collection.ETag(c.Bytes())
	if f.namesakes[uid] == nil {
		f.namesakes[uid] = map[string]int{}
	}
	numbers := f.namesakes[uid]
	if numbers[content] == 0 {
		numbers[content] = len(numbers) + 1
	}
	if numbers[content] == 1 {
		return uid
	}
	return fmt.Sprint(uid, "-", numbers[content])
}
