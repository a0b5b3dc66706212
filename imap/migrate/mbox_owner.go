package migrate

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/durable"
	"trivet/storage"
)

// ownerFile says whose mail a directory holds, by the identity of the account's inbox, which survives a rename
// of the account. Its first line has the owner of all files but those of the further lines, "OWNER FILE".
const ownerFile = ".trivet-export"

// owners has the lines of ownerFile by their files. That of the first line is "".
type owners map[string]string

func readOwners(record string) (owners, error) {
	text, err := os.ReadFile(record)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	all := owners{}
	for line := range strings.Lines(string(text)) {
		owner, file, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		all[file] = owner
	}
	return all, nil
}

func (o owners) write(record string) error {
	var lines []string
	for _, file := range slices.Sorted(maps.Keys(o)) {
		lines = append(lines, strings.TrimSpace(o[file]+" "+file))
	}

	if err := writeSynced(record+".%", strings.NewReader(strings.Join(lines, "\n")), time.Time{}); err != nil {
		return err
	}
	return durable.Replace(record+".%", record)
}

// of returns the owner of a file below root, or "" if there is none, or no such file.
func (o owners) of(root, file string) string {
	path := filepath.Join(root, file)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	if owner, listed := o[file]; listed {
		return owner
	}

	for listed, owner := range o { // the file system may ignore case
		if strings.EqualFold(listed, file) && isSameFile(filepath.Join(root, listed), path) {
			return owner
		}
	}
	return o[""]
}

// own records whose the files of some mailboxes are. It refuses to replace one of another account.
func (t *mboxTarget) own(account *tree, mailboxes []string) error {
	record := filepath.Join(t.root, ownerFile)
	all, err := readOwners(record)
	if err != nil {
		return err
	}

	isOther := func(owner string) bool {
		name := account.names[owner]
		return owner != "" && (name == "" || isShared(name))
	}
	if !isOther(all[""]) {
		all[""] = account.ids[storage.Inbox]
	}

	for _, mailbox := range mailboxes {
		file := mboxName(mailbox, &notes{})
		if isOther(all.of(t.root, file)) {
			return fmt.Errorf("%s is the export of another account; choose another directory, "+
				"or delete that file to replace its mail", filepath.Join(t.root, file))
		}

		delete(all, file)
		if isOther(all[""]) {
			all[file] = account.ids[storage.Inbox]
		}
	}
	return all.write(record)
}
