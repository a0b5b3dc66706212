// Package s3test runs a real S3 server (versitygw) for tests, behind a proxy that counts requests
// and injects faults.
package s3test

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
)

// The server's only bucket, and its credentials.
const (
	Bucket = "shelf"
	Key    = "testkey"
	Secret = "testsecret"
	Region = "us-east-1"
)

// Server is a running S3 server.
type Server struct {
	URL      string       // of the proxy
	Dir      string       // holds the bucket's objects as files
	Requests atomic.Int64 // received by the proxy

	fault atomic.Pointer[Fault]
}

// Fault handles a request in place of the server, which it may call.
type Fault func(w http.ResponseWriter, r *http.Request, server http.Handler)

// Start runs a server until the test ends.
func Start(t testing.TB) *Server { return start(t) }

// StartVersioned is like [Start] for a bucket that keeps old versions.
func StartVersioned(t testing.TB) *Server {
	s := start(t, "--versioning-dir", t.TempDir())
	client, err := minio.New(strings.TrimPrefix(s.URL, "http://"),
		&minio.Options{Creds: credentials.NewStaticV4(Key, Secret, ""), Region: Region})
	if err == nil {
		err = client.EnableVersioning(t.Context(), Bucket)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func start(t testing.TB, options ...string) *Server {
	t.Helper()
	root := t.TempDir()
	s := &Server{Dir: filepath.Join(root, Bucket)}
	if err := os.Mkdir(s.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	server := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: run(t, append(options, root))})
	server.ErrorLog = log.New(io.Discard, "", 0)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.Requests.Add(1)
		if fault := s.fault.Load(); fault != nil && *fault != nil {
			(*fault)(w, r, server)
		} else {
			server.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(func() {
		proxy.CloseClientConnections()
		proxy.Close()
	})
	s.URL = proxy.URL
	return s
}

// run starts versitygw with the arguments of its file backend, and returns its address.
func run(t testing.TB, backend []string) string {
	address := freeport.Addr(t)
	cmd := need.Command(t, "versitygw", append([]string{"--port", address, "--access", Key, "--secret", Secret,
		"--region", Region, "posix"}, backend...)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	await.Success(t, "versitygw listens", func() error {
		c, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return c.Close()
	})
	return address
}

// Env returns the environment variables that lead a command to the server.
func (s *Server) Env() []string {
	return []string{"AWS_ENDPOINT_URL_S3=" + s.URL, "AWS_REGION=" + Region,
		"AWS_ACCESS_KEY_ID=" + Key, "AWS_SECRET_ACCESS_KEY=" + Secret}
}

// Inject applies a fault to all later requests. nil ends it.
func (s *Server) Inject(f Fault) { s.fault.Store(&f) }

// Down answers with 503.
func Down(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
	w.WriteHeader(http.StatusServiceUnavailable)
}

// Hang never answers.
func Hang(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
	_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice a closed connection
	<-r.Context().Done()
}

// Cut lets the request take effect, and closes the connection in the middle of the response.
func Cut(w http.ResponseWriter, r *http.Request, server http.Handler) {
	whole := httptest.NewRecorder()
	server.ServeHTTP(whole, r)
	if half := whole.Body.Next(whole.Body.Len() / 2); len(half) > 0 {
		for name, values := range whole.Header() {
			w.Header()[name] = values
		}
		w.WriteHeader(whole.Code)
		_, _ = w.Write(half)
		_ = http.NewResponseController(w).Flush()
	}
	panic(http.ErrAbortHandler)
}

// Every returns a fault that applies f to every nth request.
func Every(n int64, f Fault) Fault {
	var count atomic.Int64
	return func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if count.Add(1)%n == 0 {
			f(w, r, server)
		} else {
			server.ServeHTTP(w, r)
		}
	}
}
