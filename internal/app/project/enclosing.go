package project

import (
	"fmt"
	"io/fs"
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

// CheckWhole fails if a directory holds the assets of a project further up, whose code or bindings
// a deployment of the directory alone would drop. The search ends at the top of a repository.
func CheckWhole(dir string) error {
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return err
	}
	p := &Project{files: os.DirFS(dir)}
	if p.first(configNames...) != "" || p.ownEntry() != "" {
		return nil
	}
	for part := ""; p.first(".git") == "" && dir != filepath.Dir(dir); {
		part = path.Join(filepath.Base(dir), part)
		dir = filepath.Dir(dir)
		p = &Project{files: os.DirFS(dir)}
		if err := p.checkPart(part); err != nil {
			return fmt.Errorf("%s belongs to the project in %s: %w. "+
				"To publish only these files, deploy a copy of them from elsewhere", part, dir, err)
		}
	}
	return nil
}

// checkPart fails if a subfolder of the project cannot be deployed by itself.
func (p *Project) checkPart(part string) error {
	c, err := p.readConfig(p.first(configNames...), Options{})
	if err != nil {
		return err
	}
	built := p.builtWorkerIn(part) != ""
	for _, env := range append(slices.Sorted(maps.Keys(c.environments())), "") {
		s, err := c.section(env)
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", c.name, err)
		case !p.mayServe(s, part):
		case s.Main != "":
			return fmt.Errorf("the Worker of %s would not run; deploy the project's folder", c.name)
		case built && s.hasBindings():
			return fmt.Errorf("the bindings and variables of %s would be lost; deploy the project's "+
				"folder, with pages_build_output_dir = %q", c.name, part)
		case !built && p.hasFunctions():
			return errUncompiled(part)
		}
	}
	return nil
}

// mayServe reports whether a folder may have assets of a section. Pages needs no configuration.
func (p *Project) mayServe(s section, folder string) bool {
	site, _ := s.all["site"].(map[string]any)
	bucket, _ := site["bucket"].(string)
	for _, assets := range []string{s.Pages, s.Assets.Directory, bucket} {
		if assets != "" {
			assets = join(p.base, assets)
			return within(folder, assets) || within(assets, folder)
		}
	}
	return s.Main == "" || within(join(p.base, s.Main), folder)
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

// hasFunctions reports whether functions/ has a handler for Pages. Other hosts use that name too.
func (p *Project) hasFunctions() (found bool) {
	_ = fs.WalkDir(p.files, path.Join(p.home, "functions"), func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil, e.IsDir() && e.Name() == "node_modules":
			return fs.SkipDir
		case found:
			return fs.SkipAll
		case scriptFile.MatchString(name):
			script, _ := read(p.files, name, maxScript)
			found = strings.HasPrefix(e.Name(), "_middleware.") || workers.IsPagesFunction(script)
		}
		return nil
	})
	return found
}
