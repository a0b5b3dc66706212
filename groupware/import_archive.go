package groupware

import (
	"archive/zip"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"trivet/format/calendar"
	"trivet/format/contacts"
	"trivet/format/textfile"
	"trivet/internal/base/xlsx"
	"trivet/storage/collection"
)

// Names assigns distinct names to the collections of one import.
type Names struct{ asked map[string]int }

// Unique returns name the first time, and later one like "Work (2)".
func (n *Names) Unique(name string) string {
	if n.asked == nil {
		n.asked = map[string]int{}
	}
	if n.asked[name]++; n.asked[name] == 1 {
		return name
	}
	return n.Unique(fmt.Sprintf("%s (%d)", name, n.asked[name]))
}

// importArchive imports each file of a ZIP archive, skipping unreadable files.
func (f *fileImport) importArchive(file io.Reader) error {
	data, err := readAtMost(file, MaxFile)
	if err != nil {
		return err
	}
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return err
	}
	if f.into.Kind == collection.Cards && xlsx.IsPackage(archive) {
		return f.importFile(bytes.NewReader(data))
	}

	members, err := f.membersOf(archive)
	if err != nil {
		return err
	}
	for _, member := range members {
		if err := f.checkCharset(member); err != nil {
			return fmt.Errorf("%s: %w", member.Name, err)
		}
	}
	for _, member := range members {
		f.member = member.Name
		err := f.importMember(member)
		if unreadable, ok := errors.AsType[unreadableError](err); ok {
			f.Skip(member.Name, unreadable.Error())
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (f *fileImport) importMember(member *zip.File) error {
	content, err := unpack(member)
	if err != nil {
		return unreadableError{err}
	}
	return f.importFile(content)
}

// unpack reads a file of an archive whole, so that its checksum is verified first.
func unpack(member *zip.File) (*bytes.Reader, error) {
	content, err := member.Open()
	if err != nil {
		return nil, err
	}
	defer content.Close()

	data, err := io.ReadAll(content)
	return bytes.NewReader(data), err
}

// checkCharset fails for an ambiguous file, which stops the whole archive. Its import reports all other faults.
func (f *fileImport) checkCharset(member *zip.File) error {
	content, err := unpack(member)
	switch {
	case err != nil:
	case f.into.Kind == collection.Cards:
		err = contacts.Read(content, f.charset, func(contacts.Card) error { return nil })
	default:
		_, err = calendar.FileText(content, f.charset)
	}

	if _, ambiguous := errors.AsType[*textfile.Error](err); ambiguous {
		return err
	}
	return nil
}

// membersOf returns the archive's files that match the collection's kind, and reports the others.
func (f *fileImport) membersOf(archive *zip.Reader) (members []*zip.File, _ error) {
	wanted, unpacked := path.Ext(NewName(f.into.Kind)), uint64(0)
	for _, member := range archive.File {
		switch {
		case member.FileInfo().IsDir(), path.Base(member.Name)[0] == '.':
		case !strings.EqualFold(path.Ext(member.Name), wanted):
			f.Note(member.Name, "not read, because it is not a "+wanted+" file")
		default:
			members = append(members, member)
			if unpacked += min(member.UncompressedSize64, MaxFile+1); unpacked > MaxFile {
				return nil, errTooLarge(MaxFile)
			}
		}
	}
	if len(members) == 0 {
		return nil, invalid("the archive has no " + wanted + " file")
	}
	return members, nil
}

// calendarFor returns the collection for a file's items, and the items that remain to be imported.
// Calendars with the same name stay separate, but single-event files with the same calendar name
// share one.
func (f *fileImport) calendarFor(file *calendar.Calendar, items []item, single bool) (Collection, []item, error) {
	name := title(file.Text("X-WR-CALNAME"))
	if f.member == "" || checkName(name) != nil {
		return f.into, items, nil
	}
	into := f.into
	isWhole := !single || strings.HasPrefix(path.Base(f.member), name)
	if f.names != nil {
		if isWhole {
			name = f.names.Unique(name)
		}
		rest, err := f.claimItems(name, items)
		belongs := func(it item) bool { return it.Main().Kind == Component(into.Kind) }
		if err != nil || len(rest) < len(items) && !slices.ContainsFunc(rest, belongs) {
			return into, rest, err // the named calendar would stay empty
		}
		items = rest
		if into, err = f.user.Named(f.ctx, into.Kind, propertiesOf(file, name)); err != nil {
			return into, nil, err
		}
	}
	if isWhole {
		f.Note(f.member, fmt.Sprintf("imported into %q", into.Name()))
	}
	return into, items, nil
}

func propertiesOf(file *calendar.Calendar, name string) map[string]string {
	all := map[string]string{collection.PropertyName: name}
	for ours, value := range map[string]string{
		collection.PropertyDescription: cmp.Or(file.Text("X-WR-CALDESC"), file.Text("DESCRIPTION")),
		collection.PropertyColor:       file.Text("X-APPLE-CALENDAR-COLOR"),
		collection.PropertyZone:        file.Text("X-WR-TIMEZONE"),
	} {
		if value != "" && CheckProperty(ours, value) == nil {
			all[ours] = value
		}
	}
	return all
}
