package project

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"trivet/internal/app/workers"
)

// maxScript is the size limit in bytes of a script that is searched for handlers.
const maxScript = 32 << 20

// Find returns the folder and the options with which to open the project that dir belongs to. That
// folder is further up if dir holds only the project's assets or code, or if the configuration
// refers to files beside dir.
func Find(dir string, o Options) (string, Options, error) {
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return "", o, err
	}
	if p := at(dir); o.Config+o.assets+p.first(configNames...)+p.ownEntry() == "" {
		if dir, o.assets, err = enclosing(dir); err != nil {
			return "", o, err
		}
	}
	dir, o = widen(dir, o)
	return dir, o, nil
}

func at(dir string) *Project { return &Project{files: os.DirFS(dir), Manifest: new(workers.Manifest)} }

// above yields the folders above dir, each with the path from there to dir. It ends at the top of
// a repository.
func above(dir string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for part := ""; at(dir).first(".git") == "" && dir != filepath.Dir(dir); {
			part = path.Join(filepath.Base(dir), part)
			dir = filepath.Dir(dir)
			if !yield(dir, part) {
				return
			}
		}
	}
}

// isCommonPlace reports whether a folder has the files of many projects or users, as /tmp does.
func isCommonPlace(dir string) bool {
	home, _ := os.UserHomeDir()
	info, err := os.Stat(dir)
	return err != nil || info.Mode()&fs.ModeSticky != 0 || dir == home || dir == filepath.Dir(dir)
}

// enclosing returns the project whose code or bindings a deployment of dir alone would drop, and
// dir's path in it. If there is none, it returns dir.
func enclosing(dir string) (root, part string, err error) {
	for root, part := range above(dir) {
		s, err := at(root).sectionNeededBy(part)
		switch {
		case err != nil:
		case s == nil:
			continue
		case !isCommonPlace(root) && s.standsFor(root, part):
			return root, part, nil
		default:
			err = errors.New("its Worker, functions/ or bindings would be lost; deploy the project's folder")
		}
		return "", "", fmt.Errorf("%s belongs to the project in %s: %w. "+
			"To publish only these files, deploy a copy of them from elsewhere", part, root, err)
	}
	return dir, "", nil
}

// places holds the paths that a section names, relative to the project. Each may be empty.
type places struct{ main, assets string }

func (p *Project) placesOf(s section) (named places) {
	if s.Main != "" {
		named.main = join(p.base, s.Main)
	}
	if assets := cmp.Or(s.Pages, s.Assets.Directory, s.Site.Bucket); assets != "" {
		named.assets = join(p.base, assets)
	}
	return named
}

// overlap reports whether a folder may have assets or code of the project. Pages needs no
// configuration.
func (named places) overlap(folder string) bool {
	if named.assets != "" {
		return within(folder, named.assets) || within(named.assets, folder)
	}
	return named.main == "" || within(named.main, folder)
}

// standsFor reports whether deploying a part can only mean the project, which then publishes no
// other files. Like wrangler, it takes the functions of Pages from the working directory.
func (named places) standsFor(root, part string) bool {
	if named.assets != "" {
		return named.assets == part
	}
	current, _ := os.Getwd()
	return named.main != "" || !within(part, "functions") && (current == root || path.Dir(part) == ".")
}

// sectionNeededBy returns the places of a section whose code or bindings belong to a subfolder, or nil.
func (p *Project) sectionNeededBy(part string) (*places, error) {
	p.config = p.first(configNames...)
	c, err := p.readConfig(p.config, Options{})
	if err != nil {
		return nil, err
	}
	built := p.builtWorkerIn(part) != ""
	for _, env := range append(slices.Sorted(maps.Keys(c.environments())), "") {
		s, err := c.section(env)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}
		p.applyDeployScript(&s)
		named := p.placesOf(s)
		hasHandler := s.Main != "" || named.assets != "" && p.handlerOption(s) != ""
		if named.overlap(part) && (hasHandler || built && s.hasBindings() || !built && p.functions() != nil) {
			return &named, nil
		}
	}
	return nil, nil
}

// widen returns the repository or npm workspace that contains all that a configuration refers to,
// and the options for opening it. Somebody else's project so cannot publish arbitrary files.
func widen(dir string, o Options) (string, Options) {
	if _, err := Open(os.DirFS(dir), o); !errors.Is(err, errOutside) {
		return dir, o
	}
	name := cmp.Or(o.Config, at(dir).first(configNames...))
	for root, part := range above(dir) {
		if isCommonPlace(root) {
			break
		}
		wider := Options{Config: path.Join(part, name), Env: o.Env, Target: o.Target}
		if o.assets != "" {
			wider.assets = path.Join(part, o.assets)
		}
		_, err := Open(os.DirFS(root), wider)
		if at(root).first(".git", "package.json") != "" && !errors.Is(err, errOutside) {
			return root, wider
		}
	}
	return dir, o
}

// within reports whether a path is a folder, or lies in it.
func within(name, folder string) bool {
	return folder == "." || strings.HasPrefix(name+"/", folder+"/")
}

func (s section) hasBindings() bool {
	for key, value := range s.all {
		if isBinding(key, value) && !isEmpty(value) {
			return true
		}
	}
	return len(s.Vars) > 0
}

// checkChosen fails if the target's section serves another folder than the one that was deployed.
func (p *Project) checkChosen() error {
	if p.assets != "" && p.assets != p.chosenAssets {
		return fmt.Errorf("this environment serves %s, not %s; deploy the project's folder", p.assets, p.chosenAssets)
	}
	p.note("%s is deployed with the code and configuration of the project above it", p.chosenAssets)
	return nil
}
