package browser

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/harness"
)

// axe is the version of the accessibility checker.
const axe = "axe-core@4.14.2"

// Checker is the script of axe-core.
func Checker(t *testing.T) string {
	t.Helper()
	script, err := os.ReadFile(filepath.Join(harness.NPMPackage(t, axe), "node_modules", "axe-core", "axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	return string(script)
}

// Accessible fails the test if the page has a serious finding against WCAG 2.2 AA or is wider than
// the screen, in one of [Looks] or of more.
func (b *Browser) Accessible(script, name string, more ...Look) {
	b.T.Helper()
	const check = `axe.run(document, {runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"],
		iframes: false, preload: false, resultTypes: ["violations"]}).then(r => JSON.stringify(r.violations
		.filter(v => ["serious", "critical"].includes(v.impact)).map(v => v.id + ": " + v.nodes.slice(0, 3).map(n => n.html + " " + (n.any[0]?.message ?? "")).join(" | "))))`
	b.Do("load the checker", chromedp.Evaluate[chromedp.Void](script))
	b.inLooks(slices.Concat(Looks, more), name, func(l Look) {
		text, err := chromedp.Run(b.Ctx, chromedp.Evaluate[string](check, chromedp.EvalAwaitPromise))
		var findings []string
		if err := errors.Join(err, json.Unmarshal([]byte(text), &findings)); err != nil {
			b.T.Fatalf("check %s: %v", name, err)
		}
		for _, f := range findings {
			b.T.Errorf("%s, %s: %s", name, l, f)
		}
	})
}
