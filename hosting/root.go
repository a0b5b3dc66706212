package hosting

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"trivet/hosting/fastcgi"
	"trivet/hosting/internal/docroot"
	"trivet/hosting/internal/mediatype"
	"trivet/hosting/proxy"
	"trivet/hosting/rules"
)

// This file serves the rules that have a root, which is a folder on the node's disk.

// admitBelow enforces the rules for the file or script that a request leads to within a rule's root.
func (v *Visit) admitBelow(r *http.Request, pool *proxy.Pool, name string) error {
	prefix, _ := pool.Split(r.URL.Path)
	err := v.admit(r, v.release, target{rules.Spellings(prefix + name), r.URL, prefix + name})
	if strip := strings.TrimSuffix(pool.Rule.Strip, "/"); err == nil && prefix != strip {
		return v.admit(r, v.release, target{rules.Spellings(strip + name), below(strip, r.URL), strip + name})
	}
	return err
}

// serveBesideScripts serves a static file from the root of FastCGI, or enforces the rules for the script that
// will run: /uploads/a/ runs /uploads/a/index.php.
func (v *Visit) serveBesideScripts(w http.ResponseWriter, r *http.Request, pool *proxy.Pool) (bool, error) {
	root := pool.Rule.Root
	_, name := pool.Split(r.URL.Path)
	script, _ := fastcgi.Locate(root, name)
	if err := v.obeyHtaccess(r, pool, cmp.Or(script, name)); err != nil {
		return false, err
	}

	if fastcgi.ServeAsset(w, r, root, name) {
		return true, nil
	}
	if script != "" {
		return false, v.admitBelow(r, pool, script)
	}
	if err := v.admitToIndex(r, pool); err != nil {
		return false, err
	}
	if err := v.obeyHtaccess(r, pool, "/index.php"); err != nil {
		return false, err
	}

	if r.Method == http.MethodGet {
		v.note = cmp.Or(whyNotServed(root, name), v.note)
	}
	return false, nil
}

// admitToIndex enforces the rules for index.php, which is about to answer for another path, if that path is exempt
// only as a file. Otherwise /assets/absent?p=1 would show a guarded page.
func (v *Visit) admitToIndex(r *http.Request, pool *proxy.Pool) error {
	strip := strings.TrimSuffix(pool.Rule.Strip, "/")
	exists := func(path string) bool {
		_, name := pool.Split(path)
		return docroot.Has(pool.Rule.Root, name)
	}

	_, name := pool.Split(r.URL.Path)
	if slices.ContainsFunc(v.matched, func(rule *rules.Rule) bool { return rule.ExemptsOnlyFiles(strip+name, exists) }) {
		return v.admit(r, v.release, fileTarget(strip+"/index.php"))
	}
	return nil
}

// whyNotServed says why index.php gets the request for something that exists, or returns "".
func whyNotServed(root, name string) string {
	if err := docroot.Withheld(root, name); err != nil {
		return "index.php answers: " + err.Error()
	}
	if docroot.IsFile(root, name+"/"+indexPage) {
		return "index.php answers: index.html is not served beside PHP; give the folder a rule with root alone"
	}
	return ""
}

const indexPage = "index.html"

// serveFolder answers for a rule that has a root and no upstream.
func (v *Visit) serveFolder(w http.ResponseWriter, r *http.Request, pool *proxy.Pool) error {
	root := pool.Rule.Root
	_, name := pool.Split(r.URL.Path)
	slash := strings.HasSuffix(r.URL.Path, "/")
	if slash {
		name += "/" + indexPage
	} else if docroot.IsFile(root, name+"/"+indexPage) {
		http.Redirect(w, r, canonicalURL(r.URL.Path+"/", r.URL.RawQuery).String(), http.StatusPermanentRedirect)
		return nil
	}

	if err := v.admitBelow(r, pool, cleanPath(name)); err != nil {
		return err
	}
	if err := v.obeyHtaccess(r, pool, name); err != nil {
		return err
	}

	file, info, err := docroot.Open(root, name)
	if err != nil {
		return &refusal{http.StatusNotFound, "not found", docroot.Withheld(root, name)}
	}
	defer file.Close()

	if err := onlyReading(w, r); err != nil {
		return err
	}
	// Visitors may have uploaded the file, so its content must not decide its type.
	w.Header().Set("Content-Type", mediatype.Of(name))
	w.Header().Set("X-Content-Type-Options", "nosniff")
	http.ServeContent(w, r, name, info.ModTime(), file)
	return nil
}

// Roots returns the document roots that are in use, sorted.
func (s *Server) Roots(ctx context.Context) (roots []string) {
	for _, e := range s.table(ctx).hosts {
		current, err := e.load(ctx, 0)
		if err != nil {
			continue
		}
		for _, rule := range current.rules {
			if rule.Root != "" {
				roots = append(roots, rule.Root)
			}
		}
	}
	slices.Sort(roots)
	return slices.Compact(roots)
}
