package docs

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	code      = regexp.MustCompile("(?ms)^```.*?^```|`[^`\n]*`")
	link      = regexp.MustCompile(`(?:\]\(|<img src=")([^)"#:]*)(?:#([^)]*))?[)"]`)
	heading   = regexp.MustCompile(`(?m)^#+ (.*)$`)
	nonAnchor = regexp.MustCompile(`[^\pL\d _-]`)
)

// Every relative link in the repository's Markdown leads to a file, and to a heading of it.
func TestLinks(t *testing.T) {
	root, links := os.DirFS(".."), 0
	err := fs.WalkDir(root, ".", func(name string, _ fs.DirEntry, err error) error {
		if name == "bin" {
			return fs.SkipDir
		} else if err != nil || path.Ext(name) != ".md" {
			return err
		}
		text, err := fs.ReadFile(root, name)
		for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(string(text), ""), -1) {
			target := name
			links++
			if m[1] != "" {
				target = path.Join(path.Dir(name), m[1])
			}
			if _, err := fs.Stat(root, target); err != nil {
				t.Errorf("%s: %v", name, err)
			} else if m[2] != "" && !slices.Contains(anchors(root, target), m[2]) {
				t.Errorf("%s: %s has no heading #%s", name, target, m[2])
			}
		}
		return err
	})
	if err != nil || links == 0 {
		t.Fatalf("%d links: %v", links, err)
	}
}

func anchors(root fs.FS, name string) (all []string) {
	text, _ := fs.ReadFile(root, name) // a directory has no headings
	for _, m := range heading.FindAllStringSubmatch(string(text), -1) {
		words := nonAnchor.ReplaceAllString(strings.ToLower(m[1]), "")
		all = append(all, strings.ReplaceAll(words, " ", "-"))
	}
	return all
}
