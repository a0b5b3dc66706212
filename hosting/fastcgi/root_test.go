package fastcgi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/fcgi"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func newRoot(t *testing.T) string {
	root := t.TempDir()
	for _, name := range []string{
		"index.php", "wiki/index.php", "page.php", "config.php.bak", "upload.jpg", ".git/a.php",
	} {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700),
			os.WriteFile(path, []byte(name), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestLocate(t *testing.T) {
	root := newRoot(t)
	for asked, want := range map[string][2]string{
		"/": {"/index.php"}, "/wiki/": {"/wiki/index.php"}, "/page.php/a/b": {"/page.php", "/a/b"},
		"/upload.jpg/x.php": {}, "/absent.php": {}, "/.git/a.php": {},
	} {
		if script, info := Locate(root, asked); [2]string{script, info} != want {
			t.Errorf("%s runs %q with %q", asked, script, info)
		}
	}
}

func TestServeAsset(t *testing.T) {
	root, outside := newRoot(t), newRoot(t)
	if err := os.Symlink(outside+"/upload.jpg", root+"/private-link.jpg"); err != nil {
		t.Fatal(err)
	}
	const unanswered = 0
	for path, want := range map[string]int{
		"/upload.jpg": 200, "/wiki": 308, "/wiki/": unanswered, "/page.php": unanswered,
		"/config.php.bak": unanswered, "/private-link.jpg": unanswered,
	} {
		w := httptest.NewRecorder()
		if !ServeAsset(w, httptest.NewRequest("GET", path, nil), root, path) {
			w.Code = unanswered
		}
		if w.Code != want {
			t.Errorf("%s: status %d, want %d", path, w.Code, want)
		}
	}
}

// The other side is the FastCGI server of the standard library.
func TestScriptGetsTheRequest(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go fcgi.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		env := fcgi.ProcessEnv(r)
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintln(w, r.URL, env["SCRIPT_FILENAME"], env["REMOTE_USER"], r.Header["X-Key"],
			len(body))
	}))
	php := &Transport{Root: newRoot(t), Dial: func(context.Context) (net.Conn, error) {
		return net.Dial("tcp", listener.Addr().String())
	}}
	r := httptest.NewRequest("POST", "/page.php/a?b",
		strings.NewReader(strings.Repeat("x", 70_000)))
	r.Header = http.Header{"X-Forwarded-Proto": {"https"}, "X-Forwarded-Prefix": {"/app"},
		"X-Trivet-User": {"ann@example.org"}, "X_key": {"forged"}}
	response, err := php.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	want := "https://example.com/app/page.php/a?b " + php.Root +
		"/page.php ann@example.org [] 70000\n"
	if err != nil || response.StatusCode != http.StatusCreated || string(got) != want {
		t.Errorf("status %d, body %q, error %v", response.StatusCode, got, err)
	}
}
