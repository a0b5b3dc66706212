package backup

import (
	"bufio"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/s3test"
)

// cupboard is as much of S3 as a backup uses.
type cupboard struct {
	mu      sync.Mutex
	objects map[string][]byte // by path
}

func (c *cupboard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !strings.Contains(r.Header.Get("Authorization"), "Credential=testkey/") {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	name, isObject := strings.CutPrefix(r.URL.Path, "/shelf/")
	data, known := c.objects[name]
	switch {
	case !isObject || name == "":
		c.list(w, r)
	case r.Method == http.MethodPut:
		body, err := unsigned(r)
		if err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		c.objects[name] = body
		w.Header().Set("ETag", `"0"`)
	case r.Method == http.MethodDelete:
		delete(c.objects, name)
		w.WriteHeader(http.StatusNoContent)
	case !known:
		w.WriteHeader(http.StatusNotFound)
		_, _ = io.WriteString(w, `<Error><Code>NoSuchKey</Code></Error>`)
	default:
		w.Header().Set("ETag", `"0"`)
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		_, _ = w.Write(data)
	}
}

// unsigned reads a body, which without TLS comes in signed chunks: SIZE;chunk-signature=…, the octets.
func unsigned(r *http.Request) (body []byte, err error) {
	if !strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING-") {
		return io.ReadAll(r.Body)
	}
	for in := bufio.NewReader(r.Body); ; {
		var size int
		line, err := in.ReadString('\n')
		if _, scanErr := fmt.Sscanf(line, "%x;", &size); err != nil || scanErr != nil || size == 0 {
			return body, errors.Join(err, scanErr)
		}
		chunk := make([]byte, size+len("\r\n"))
		if _, err := io.ReadFull(in, chunk); err != nil {
			return nil, err
		}
		body = append(body, chunk[:size]...)
	}
}

// list answers with two objects at a time, so that whoever asks has to go on.
func (c *cupboard) list(w http.ResponseWriter, r *http.Request) {
	type object struct {
		Key          string
		Size         int
		LastModified string
	}
	answer := struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		IsTruncated           bool
		NextContinuationToken string
		Contents              []object
	}{}
	query := r.URL.Query()
	for name, data := range c.objects {
		if strings.HasPrefix(name, query.Get("prefix")) && name > max(query.Get("continuation-token"), query.Get("start-after")) {
			answer.Contents = append(answer.Contents, object{name, len(data), time.Now().UTC().Format(time.RFC3339)})
		}
	}
	slices.SortFunc(answer.Contents, func(a, b object) int { return cmp.Compare(a.Key, b.Key) })
	if len(answer.Contents) > 2 {
		answer.Contents, answer.IsTruncated = answer.Contents[:2], true
		answer.NextContinuationToken = answer.Contents[1].Key
	}
	_ = xml.NewEncoder(w).Encode(answer)
}

// s3Servers start a server and return its URL.
var s3Servers = map[string]func(t *testing.T) string{
	"small": func(t *testing.T) string {
		server := httptest.NewServer(&cupboard{objects: map[string][]byte{}})
		t.Cleanup(server.Close)
		return server.URL
	},
	"versitygw": func(t *testing.T) string { return s3test.Start(t).URL },
}

func TestS3(t *testing.T) {
	need.FullRun(t)
	for name, serve := range s3Servers {
		t.Run(name, func(t *testing.T) {
			access := &Access{Endpoint: serve(t), Region: "us-east-1", Key: "testkey", Secret: "testsecret"}
			w := &world{T: t, time: time.Now(), store: must[Store](t)(Open("s3://shelf/some/where/", access))}
			first, second := state{"a": random(1, 5<<20)}, state{"a": random(2, 5<<20)}
			a := w.backUp(first)
			b := w.backUp(second)
			w.restores(a, first)
			w.restores(b, second)
			if pruned := must[Pruned](t)(w.repository().Prune(t.Context(), Keep{Months: 1})); len(pruned.Backups) != 1 || pruned.Octets < 5<<20 {
				t.Errorf("%+v", pruned)
			}
			w.restores(b, second)
			if _, err := w.store.Get(t.Context(), "data/nothing", 10); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("what is not there: %v", err)
			}
			access.Key = "other"
			if _, err := list(must[*Repository](t)(NewRepository(must[Store](t)(Open("s3://shelf", access)), Keys{}, time.Now))); err == nil || strings.Contains(err.Error(), "testsecret") {
				t.Errorf("with a wrong key: %v", err)
			}
		})
	}
}
