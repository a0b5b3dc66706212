package sql

import (
	"bytes"
	"context"
	"errors"
	"mime/multipart"
	"os"
	"strings"
	"testing"

	"trivet/internal/storage/importtrial"
	"trivet/storage"
)

// sizeFiles is a [Files] that reports a file's size as its number of rows. Package node tests the real one.
type sizeFiles struct{ dir string }

func (c sizeFiles) Folder(int64) (string, error) { return os.MkdirTemp(c.dir, "") }

func (c sizeFiles) Import(_ context.Context, _ storage.SQLSession, f File) (Copied, error) {
	info, err := os.Stat(f.Path)
	if err != nil {
		return Copied{}, err
	}
	return Copied{Tables: 1, Rows: info.Size()}, nil
}

func (c sizeFiles) Try(context.Context, storage.SQLSession, File) (*importtrial.Report, error) {
	return nil, nil
}

func (c sizeFiles) Export(context.Context, storage.SQLSession, File) error {
	return errors.New("nothing is exported here")
}

func (c *consoleFixture) upload(status int, name string, octets int) string {
	c.t.Helper()
	var b bytes.Buffer
	form := multipart.NewWriter(&b)

	part, err := form.CreateFormFile("file", name)
	if err == nil {
		_, err = part.Write(make([]byte, octets))
	}
	if err = errors.Join(err, form.Close()); err != nil {
		c.t.Fatal(err)
	}

	response, body := c.read(c.client.Post(c.url+"/sql/shop/files", form.FormDataContentType(), &b))
	if response.StatusCode != status {
		c.t.Fatalf("%d bytes: got %s, want %d\n%s", octets, response.Status, status, body)
	}
	return body
}

// An imported file may have at most MaxImport bytes.
func TestImportIsLimited(t *testing.T) {
	c := newConsoleFixture(t).as("ann")
	c.has(c.get("/sql/shop/files", 200), "up to 268 MB", `data-limit="268435456"`)
	c.console.maxImport = 1000
	c.has(c.upload(200, "a.sqlite", 1000), "1000 rows")
	c.has(c.upload(413, "a.sqlite", 1001), "larger than 1.0 kB", "Nothing was imported")
}

// Without a quorum, an import is refused before it begins.
func TestImportWithoutQuorum(t *testing.T) {
	c := newConsoleFixture(t).as("ann")
	*c.problem = errors.New("no majority")
	c.has(c.upload(503, "a.sqlite", 10), "cannot be changed at the moment", "Nothing was imported")
}

func TestCopiesAreLimited(t *testing.T) {
	c := transferSlots{own: map[int64]int{}}
	var ends []func()
	for account := range int64(MaxCopies / MaxOwnCopies) {
		for range MaxOwnCopies {
			done, err := c.begin(account)
			if err != nil {
				t.Fatal(err)
			}
			ends = append(ends, done)
		}

		if _, err := c.begin(account); err == nil || !strings.Contains(err.Error(), "wait until") {
			t.Errorf("one more of the same account: %v", err)
		}
	}

	if _, err := c.begin(99); storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("one more: %v, want kind %v", err, storage.KindUnavailable)
	}

	for _, done := range ends {
		done()
	}

	if c.all != 0 || len(c.own) != 0 {
		t.Errorf("left: %d %v, want no slot in use", c.all, c.own)
	}
}
