package forward

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"trivet/internal/base/crypt"
)

// maxDayBytes bounds the file of one day, so that no user can fill the disk that mail needs.
const maxDayBytes = 64 << 20

// Entry is a request in the log. It has no path and no query.
type Entry struct {
	Time    time.Time  `json:"time"` // when the request ended
	User    string     `json:"user"`
	Client  netip.Addr `json:"client"`
	Method  string     `json:"method"`
	Host    string     `json:"host"`
	Status  int        `json:"status"`
	Bytes   int64      `json:"bytes"`
	Problem string     `json:"problem,omitempty"`
}

// Log is a directory with a file of JSON lines for each day, in UTC.
type Log struct {
	Dir string
	mu  sync.Mutex
}

func (l *Log) file(day time.Time) string {
	return filepath.Join(l.Dir, day.UTC().Format(time.DateOnly)+".jsonl")
}

// files returns the paths of the daily files, oldest first.
func (l *Log) files() (names []string) {
	entries, _ := os.ReadDir(l.Dir) // there is none before the first entry
	for _, e := range entries {
		names = append(names, filepath.Join(l.Dir, e.Name()))
	}
	return names
}

// Add appends an entry.
func (l *Log) Add(e Entry) error {
	e.Method, e.Problem = e.Method[:min(len(e.Method), 20)], e.Problem[:min(len(e.Problem), 500)]
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := os.MkdirAll(l.Dir, 0o700); err != nil {
		return err
	}
	file, err := crypt.OpenFile(l.file(e.Time), os.O_WRONLY|os.O_APPEND|os.O_CREATE)
	if err != nil {
		return err
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && info.Size() > maxDayBytes {
		return errors.New("today's log file is full")
	}
	return json.NewEncoder(file).Encode(e)
}

// Prune deletes all but the last days files, counting today.
func (l *Log) Prune(now time.Time, days int) (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range l.files() {
		if name <= l.file(now.UTC().AddDate(0, 0, -days)) {
			err = errors.Join(err, os.Remove(name))
		}
	}
	return err
}

// Last returns the last n entries of a user, or of all users if user is empty.
func (l *Log) Last(user string, n int) (found []Entry, err error) {
	for _, name := range slices.Backward(l.files()) {
		if len(found) >= n {
			break
		}
		day, err := lastOfDay(name, user, n-len(found))
		if err != nil {
			return nil, err
		}
		found = append(day, found...)
	}
	return found, nil
}

func lastOfDay(name, user string, n int) (found []Entry, err error) {
	file, err := crypt.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		var e Entry // a crash may have cut a line short, or left zeros after it
		if json.Unmarshal(bytes.TrimLeft(lines.Bytes(), "\x00"), &e) == nil && (user == "" || e.User == user) {
			found = append(found[max(0, len(found)+1-n):], e)
		}
	}
	return found, lines.Err()
}
