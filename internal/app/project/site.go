package project

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"path"

	"trivet/internal/app/workers"
)

// siteBinding is the KV namespace in which a Worker finds the files of Workers Sites.
const siteBinding = "__STATIC_CONTENT"

// laySite applies Workers Sites, the predecessor of assets, in which the Worker serves every file.
func (p *Project) laySite(s section) (err error) {
	if p.Entry, err = p.locate("main", s.Main); err != nil {
		return err
	}
	if p.assets, err = p.locate("site.bucket", s.Site.Bucket); err != nil {
		return err
	}
	p.Manifest.Routing = workers.Routing{HTML: workers.None, NotFound: workers.None, WorkerFirst: []string{"/*"}}
	index, err := p.siteIndex()
	p.Bundling.Define = map[string]string{workers.SiteIndex: index}
	maps.Copy(p.Bundling.Define, s.Define)
	return err
}

// siteIndex returns a string literal with the JSON that maps paths to keys. Workers cache files by
// their keys, and try an unknown path as a key. So each key begins with a token that is new in each
// deployment, and that site.js checks.
func (p *Project) siteIndex() (string, error) {
	keys := map[string]string{}
	err := p.addFolder(keys, "", p.assets, func(name string, _ bool) bool {
		return path.Base(name) == "node_modules"
	})
	p.siteSalt = rand.Text()
	for name := range keys {
		keys[name] = fmt.Sprintf("%.8x/%s", sha256.Sum256([]byte(p.siteSalt+name)), name)
	}
	index, _ := json.Marshal(keys) // strings cannot fail
	literal, _ := json.Marshal(string(index))
	return string(literal), err
}

func (s section) isSite() bool { return s.Site.Bucket != "" && s.Assets.Directory == "" }
