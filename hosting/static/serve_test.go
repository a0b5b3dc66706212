package static

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"trivet/storage"
)

// folder is a [Source] of one file, served through a cache.
type folder struct {
	content []byte
	reads   int
	err     error
	file    *File
	cache   *Cache
}

func newFolder(name string, content []byte, cacheBytes int) *folder {
	f := &folder{content: content}
	f.cache = NewCache(f, cacheBytes)
	f.file = NewTree(map[string]storage.SiteFile{
		name: {Size: int64(len(content)), Hash: sha256.Sum256(content)}})[name]
	return f
}

func (f *folder) Read(_ context.Context, _ storage.SiteFile, offset, n int64) ([]byte, error) {
	f.reads++
	return f.content[offset:min(offset+n, f.file.Size)], f.err
}

// get sends header fields as names and values in turn.
func (f *folder) get(fields ...string) (*httptest.ResponseRecorder, error) {
	w, r := httptest.NewRecorder(), httptest.NewRequest("GET", f.file.Path, nil)
	for i := 0; i < len(fields); i += 2 {
		r.Header.Set(fields[i], fields[i+1])
	}
	return w, f.cache.Serve(w, r, f.file, http.StatusOK, time.Now())
}

func TestFileOfSeveralBlocks(t *testing.T) {
	var content []byte
	for i := 0; len(content) < 2*blockSize+100; i++ {
		content = strconv.AppendInt(content, int64(i), 10)
	}
	f := newFolder("/film.webm", content, blockSize+entryCost)
	if w, err := f.get(); err != nil || !bytes.Equal(w.Body.Bytes(), content) {
		t.Errorf("the whole file has %d bytes, error %v", w.Body.Len(), err)
	}
	w, err := f.get("Range", "bytes="+strconv.Itoa(blockSize-5)+"-"+strconv.Itoa(blockSize+4))
	if err != nil || w.Code != 206 || !bytes.Equal(w.Body.Bytes(), content[blockSize-5:][:10]) {
		t.Errorf("a range across blocks: %d %q, %v", w.Code, w.Body, err)
	}
	if w, _ := f.get("Range", "bytes=0-0"+strings.Repeat(",0-0", maxRanges)); w.Code != 200 {
		t.Errorf("too many ranges: %d", w.Code)
	}
}

func TestEachCodingHasItsOwnTag(t *testing.T) {
	text := bytes.Repeat([]byte("text "), 200)
	f := newFolder("/a.css", text, 1<<20)
	w, _ := f.get("Accept-Encoding", "zstd;q=0.5, gzip")
	unpacked, err := gzip.NewReader(w.Body)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(unpacked); err != nil || !bytes.Equal(got, text) {
		t.Errorf("gzip gives %d bytes, error %v", len(got), err)
	}
	etag := w.Header().Get("ETag")
	for coding, want := range map[string]int{"gzip": 304, "zstd": 200, "gzip;q=0": 200} {
		w, _ := f.get("Accept-Encoding", coding, "If-None-Match", etag)
		if w.Code != want || w.Header().Get("Vary") != "Accept-Encoding" {
			t.Errorf("%s: %d %v", coding, w.Code, w.Header())
		}
	}
}

func TestCacheKeepsContentButNoFailure(t *testing.T) {
	f := newFolder("/a.txt", []byte("text"), 1<<20)
	f.err = io.ErrUnexpectedEOF
	if w, err := f.get(); err == nil || len(w.Header()) > 0 {
		t.Errorf("header %v, error %v", w.Header(), err)
	}
	f.err = nil
	for range 2 {
		if w, err := f.get(); err != nil || w.Body.String() != "text" || f.reads != 2 {
			t.Errorf("%q after %d reads, error %v", w.Body, f.reads, err)
		}
	}
}
