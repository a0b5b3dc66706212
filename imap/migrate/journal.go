package migrate

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"trivet/internal/base/crypt"
	"trivet/internal/feature/imported"
)

// journal records an import's progress, one JSON line per message, so that the import can be
// resumed or repeated for new mail.
type journal struct {
	file    crypt.File
	w       *bufio.Writer
	folders map[folderKey]*folder
	latest  map[string]*folder // by name, the folder that was last assigned a target
}

// folderKey identifies a mailbox of the source.
type folderKey struct{ name, validity string }

// folder holds the journal's records of one source mailbox.
type folder struct {
	folderKey
	source    string // the folder's source, in case several imports share a journal
	target    string // identity of the local mailbox; empty in journals of older releases
	appending uint32 // first UID of a run that has not finished appending; 0: all finished
	entries   map[string]journalEntry

	gone    []string // keys of entries whose messages this run did not find at the source
	staying int      // how many of those are still here
}

// journalEntry records the outcome for a message or, if Key is empty, for its mailbox.
type journalEntry struct {
	Mailbox  string `json:"m,omitempty"` // name of the source mailbox
	Validity string `json:"v,omitempty"`
	Key      string `json:"k,omitempty"`
	// UID is the local message's UID, or 0 if the message came from another mailbox. In an entry
	// without a key it holds folder.appending.
	UID    uint32 `json:"u"`
	Flags  string `json:"f,omitempty"` // the message's flags at the source
	Size   int64  `json:"s,omitempty"` // the message's size at the source
	Source string `json:"from,omitempty"`
	Target string `json:"to,omitempty"`
	Forget bool   `json:"x,omitempty"` // cancels the earlier entries of the message or mailbox

	// Digest identifies the message in the account's record, and Recorded says that it was written there. A message
	// with a digest and no UID was left out, because the account had it.
	Digest   []byte `json:"d,omitempty"`
	Recorded bool   `json:"r,omitempty"`
}

func (e journalEntry) hasDigest() bool { return len(e.Digest) == len(imported.Digest{}) }

// entry returns an entry for the folder.
func (f *folder) entry(e journalEntry) journalEntry {
	e.Mailbox, e.Validity = f.name, f.validity
	return e
}

// imported reports whether any message was stored from the folder.
func (f *folder) imported() bool {
	for _, e := range f.entries {
		if e.UID != 0 {
			return true
		}
	}
	return false
}

// openJournal reads an existing journal, ignoring a truncated last line. If readOnly is set, new
// entries are discarded.
func openJournal(path string, readOnly bool) (*journal, error) {
	j := &journal{folders: map[folderKey]*folder{}, latest: map[string]*folder{}}
	if err := j.read(path); err != nil {
		return nil, err
	}
	if readOnly {
		j.w = bufio.NewWriter(io.Discard)
		return j, nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	f, err := crypt.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_APPEND)
	if err != nil {
		return nil, fmt.Errorf("open the journal: %w", err)
	}
	j.file, j.w = f, bufio.NewWriter(f)
	_, err = io.WriteString(f, "\n") // ends a line that was cut short
	return j, err
}

func (j *journal) read(path string) error {
	f, err := crypt.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("open the journal: %w", err)
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var e journalEntry
		if len(lines.Bytes()) > 0 && json.Unmarshal(lines.Bytes(), &e) == nil {
			j.remember(e)
		}
	}
	return lines.Err()
}

func (j *journal) remember(e journalEntry) {
	f := j.folder(e.Mailbox, e.Validity)
	if last := j.latest[f.name]; last == nil || last.target == "" || e.Target != "" {
		j.latest[f.name] = f
	}
	switch {
	case e.Key != "" && e.Forget:
		delete(f.entries, e.Key)
	case e.Key != "":
		f.entries[e.Key] = e
	case e.Forget:
		f.source, f.target, f.appending = "", "", 0
		clear(f.entries)
	case e.Target != "":
		f.source, f.target = e.Source, e.Target
	default:
		f.appending = e.UID
	}
}

// folder returns the journal's records of a source mailbox, which are empty for a new one.
func (j *journal) folder(name, validity string) *folder {
	key := folderKey{name, validity}
	if j.folders[key] == nil {
		j.folders[key] = &folder{folderKey: key, entries: map[string]journalEntry{}}
	}
	return j.folders[key]
}

// add writes entries; they are on their way to disk when it returns.
func (j *journal) add(entries ...journalEntry) error {
	for _, e := range entries {
		j.remember(e)
		line, err := json.Marshal(e)
		if err != nil {
			return err
		}
		if _, err := j.w.Write(append(line, '\n')); err != nil {
			return fmt.Errorf("write the journal: %w", err)
		}
	}
	return j.w.Flush()
}

func (j *journal) close() {
	if j.file != nil {
		_ = j.file.Close()
	}
}
