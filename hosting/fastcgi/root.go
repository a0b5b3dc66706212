package fastcgi

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path"
	"regexp"
	"strings"
)

const index = "index.php"

// private matches hidden files, and sources and their backups such as wp-config.php.bak.
var private = regexp.MustCompile(`(?i)/\.|\.(php|pht|phar)|(\.(inc|bak|old|orig|save|swp)|~)$`)

// ServeAsset serves a non-script file below root, or redirects a folder's path to add the trailing
// slash. It reports whether it wrote a response.
func ServeAsset(w http.ResponseWriter, r *http.Request, root, name string) bool {
	switch {
	case r.Method != http.MethodGet && r.Method != http.MethodHead,
		private.MatchString(strings.TrimPrefix(path.Clean("/"+name), "/.well-known")):
		return false
	case !strings.HasSuffix(r.URL.Path, "/") && isFile(root, name+"/"+index):
		to := url.URL{Path: path.Clean(r.URL.Path) + "/", RawQuery: r.URL.RawQuery}
		http.Redirect(w, r, to.String(), http.StatusPermanentRedirect)
		return true
	case !isFile(root, name):
		return false
	}
	file, err := open(root, path.Clean("/"+name))
	if err != nil {
		return false
	}
	defer file.Close()
	info, err := file.Stat()
	if err == nil {
		http.ServeContent(w, r, name, info.ModTime(), file)
	}
	return err == nil
}

// open opens a file below root. It follows a symlink out of root, as Debian's packages need, only
// to a world-readable file, because a script can create links and this process can read mail.
func open(root, name string) (*os.File, error) {
	if file, err := os.OpenInRoot(root, "."+name); err == nil {
		return file, nil
	}
	file, err := os.Open(root + name)
	if err != nil {
		return nil, err
	}
	opened, err := os.Readlink(fmt.Sprint("/proc/self/fd/", file.Fd()))
	if err != nil || !worldReadable(opened) {
		file.Close()
		return nil, os.ErrPermission
	}
	return file, nil
}

func worldReadable(name string) bool {
	const read, search os.FileMode = 0o004, 0o001
	for need := read; name != "/"; name, need = path.Dir(name), search {
		info, err := os.Stat(name)
		if err != nil || info.Mode()&need == 0 || name == "/proc" || !path.IsAbs(name) {
			return false
		}
	}
	return true
}

func isFile(root, name string) bool {
	info, err := os.Stat(path.Join(root, path.Clean("/"+name)))
	return err == nil && info.Mode().IsRegular()
}

// Locate returns the script for a path and the PATH_INFO after it: the named script, or else the
// folder's index.php, or else "". It returns only existing scripts, because PHP would run
// /upload.jpg for /upload.jpg/x.php.
func Locate(root, asked string) (script, pathInfo string) {
	script = path.Join(asked, index)
	if i := strings.Index(asked+"/", ".php/"); i >= 0 {
		script, pathInfo = path.Clean(asked[:i+len(".php")]), asked[i+len(".php"):]
	}
	if strings.Contains(script, "/.") || !isFile(root, script) {
		return "", ""
	}
	return script, pathInfo
}
