package migrate

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"trivet/internal/base/durable"
	"trivet/storage"
)

// ownerFile has the identity of the exported account's inbox, which survives a rename of the account.
const ownerFile = ".trivet-export"

// own records whose mail the directory holds. It refuses one that still has files of another account.
func (t *mboxTarget) own(account *tree) error {
	record := filepath.Join(t.root, ownerFile)
	earlier, err := os.ReadFile(record)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	if name := account.names[string(earlier)]; len(earlier) > 0 && (name == "" || isShared(name)) {
		err := fs.WalkDir(os.DirFS(t.root), ".", func(path string, _ fs.DirEntry, _ error) error {
			if filepath.Ext(path) != ".mbox" {
				return nil
			}
			return fmt.Errorf("%s has the export of another account; choose another directory, "+
				"or delete %s to replace that mail", t.root, record)
		})
		if err != nil {
			return err
		}
	}

	if err := writeSynced(record+".%", strings.NewReader(account.ids[storage.Inbox]), time.Time{}); err != nil {
		return err
	}
	return durable.Replace(record+".%", record)
}
