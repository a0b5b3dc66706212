package backup

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/s3test"
)

func TestReadRange(t *testing.T) {
	need.FullRun(t)
	server, data := s3test.Start(t), random(1, 100_000)
	access := &Access{Endpoint: server.URL, Region: s3test.Region, Key: s3test.Key, Secret: s3test.Secret}
	for _, location := range []string{t.TempDir(), "s3://shelf/mail"} {
		store := must[Store](t)(Open(location, access))
		if err := store.Put(t.Context(), "a", data); err != nil {
			t.Fatal(err)
		}
		read := store.(RangeReader).ReadRange
		for _, err := range []error{read(t.Context(), "b", 0, 1, io.Discard),
			read(t.Context(), "a", 99_999, 2, io.Discard), read(t.Context(), "a", 100_000, 1, io.Discard)} {
			if !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s, a missing range: %v", location, err)
			}
		}
		server.Inject(s3test.Every(2, s3test.Cut))
		for range 2 {
			var got bytes.Buffer
			if err := read(t.Context(), "a", 7, 90_000, &got); err != nil || !bytes.Equal(got.Bytes(), data[7:90_007]) {
				t.Errorf("%s: %d bytes, %v", location, got.Len(), err)
			}
		}
		server.Inject(nil)
	}
}
