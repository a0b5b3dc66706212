package project

import (
	"path"

	"trivet/internal/base/lazyregexp"
)

// Many projects name their entry point or their assets only on wrangler's command line.
var (
	deploysWorker = lazyregexp.New(`\bwrangler (?:deploy|publish) (?:[^&;|]* )?([\w./-]+\.m?[jt]sx?)(?: |$)`)
	deploysPages  = lazyregexp.New(`\bwrangler pages (?:deploy|publish) (?:--[\w-]+[= ]\S+ )*([\w.][\w./-]*)(?: |$)`)
)

// deployArgument returns the path that a command gets in the script "deploy" of package.json, or "".
func (p *Project) deployArgument(command *lazyregexp.Regexp) string {
	m := command.FindStringSubmatch(p.npmScript("deploy"))
	if m == nil {
		return ""
	}
	return m[1]
}

// applyDeployScript completes a section that names no code with the arguments of that script.
func (p *Project) applyDeployScript(s *section) {
	if s.Main+s.Pages != "" {
		return
	}
	if main := p.deployArgument(deploysWorker); main != "" && p.config != "" {
		s.Main = main
		p.note("main is %s, as in the script deploy of package.json", main)
		return
	}
	assets := p.deployArgument(deploysPages)
	if assets == "" || s.Assets.Directory+p.chosenAssets != "" {
		return
	}
	if p.functions() != nil || p.builtWorkerIn(join(p.home, assets)) != "" {
		s.Pages = assets
		p.note("the assets are %s, as in the script deploy of package.json", assets)
	}
}

// npmPackage holds what matters of package.json.
type npmPackage struct {
	Main    string
	Scripts map[string]string
}

func (p *Project) npmPackage() (npm npmPackage) {
	_ = p.decode(path.Join(p.home, "package.json"), &npm) // the file is optional
	return npm
}

// npmScript returns a script of package.json, or "".
func (p *Project) npmScript(name string) string { return p.npmPackage().Scripts[name] }
