package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/pipenet"
)

// cutting returns the URL of a proxy that breaks off every other response halfway.
func cutting(t *testing.T, upstream string) string {
	var responses atomic.Int64
	proxy := httputil.NewSingleHostReverseProxy(must[*url.URL](t)(url.Parse(upstream)))
	proxy.FlushInterval = -1
	proxy.ModifyResponse = func(r *http.Response) error {
		body, err := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		if responses.Add(1)%2 == 1 {
			r.Body = io.NopCloser(io.MultiReader(bytes.NewReader(body[:len(body)/2]),
				iotest.ErrReader(context.Canceled)))
		}
		return err
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

func TestS3CutConnections(t *testing.T) {
	need.FullRun(t)
	for name, serve := range s3Servers { // the small one ignores ranges
		t.Run(name, func(t *testing.T) {
			access := &Access{Endpoint: serve(t), Region: "us-east-1", Key: "testkey", Secret: "testsecret"}
			w := &world{T: t, time: time.Now(), store: must[Store](t)(Open("s3://shelf", access))}
			s := state{"a": random(1, 200_000)}
			for range 3 {
				w.backUp(s)
			}
			access.Endpoint = cutting(t, access.Endpoint)
			w.store = must[Store](t)(Open("s3://shelf", access))
			all := must[[]Backup](t)(list(w.repository()))
			if len(all) != 3 {
				t.Fatalf("%d backups are listed", len(all))
			}
			w.restores(all[2], s)
		})
	}
}

func TestS3Outages(t *testing.T) {
	stall := func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}
	refuse := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }
	for name, fault := range map[string]http.HandlerFunc{"stalled": stall, "unavailable": refuse} {
		for _, outage := range []time.Duration{90 * time.Second, time.Hour} {
			synctest.Test(t, func(t *testing.T) {
				end := time.Now().Add(outage)
				store := bucketOn(t, func(w http.ResponseWriter, r *http.Request) {
					w.Header().Set("Last-Modified", end.UTC().Format(http.TimeFormat))
					if time.Now().Before(end) {
						fault(w, r)
						return
					}
					http.ServeContent(w, r, "", end, strings.NewReader("content"))
				})
				data, err := store.Get(t.Context(), "object", 100)
				if (err == nil && string(data) == "content") != (outage < time.Hour) {
					t.Errorf("%s for %v: %q, %v", name, outage, data, err)
				}
			})
		}
	}
}

// bucketOn returns a bucket whose server runs in memory.
func bucketOn(t *testing.T, handler http.HandlerFunc) Store {
	listener, server := pipenet.Listen(), &http.Server{Handler: handler}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	dial := func(context.Context, string, string) (net.Conn, error) { return listener.Dial() }
	return &bucket{name: "shelf", client: must[*minio.Client](t)(minio.New("127.0.0.1",
		&minio.Options{Region: "us-east-1", Transport: &http.Transport{DialContext: dial}}))}
}

// rationedStore fails once it has served a number of objects.
type rationedStore struct {
	Store
	left atomic.Int64
}

func (s *rationedStore) Get(ctx context.Context, name string, limit int64) ([]byte, error) {
	if s.left.Add(-1) < 0 {
		return nil, errors.New("the network is down")
	}
	return s.Store.Get(context.WithoutCancel(ctx), name, limit)
}

func TestDownloadResumes(t *testing.T) {
	w, dir, data := newWorld(t), folder(t.TempDir()), random(1, 9<<20) // three blobs
	b, store := w.backUp(state{"a": data}), &rationedStore{Store: w.store}
	w.store = store
	download := func(blobs int64) (*Contents, error) {
		store.left.Store(1 + blobs)
		contents := must[*Contents](t)(w.repository().Read(t.Context(), b, t.TempDir()))
		return contents, contents.Download(string(dir)).Run(t.Context(), func(int64, int64) {})
	}
	if _, err := download(2); err == nil {
		t.Fatal("an incomplete download succeeded")
	}
	contents := must[*Contents](t)(download(1))

	w.store = dir
	if err := dir.Put(t.Context(), w.objects(dataPrefix)[0], []byte("damaged")); err != nil {
		t.Fatal(err)
	}
	store.left.Store(1)
	if !bytes.Equal(must[[]byte](t)(io.ReadAll(contents)), data) {
		t.Error("the contents differ")
	}
	if left := w.objects(dataPrefix); len(left) > 0 {
		t.Errorf("%q still take up space", left)
	}
}
