package browser

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/harness"
)

// axe is the version of the checker of accessibility that the pages were mended with.
const axe = "axe-core@4.14.1"

// Checker is the script of axe-core.
func Checker(t *testing.T) string {
	t.Helper()
	script, err := os.ReadFile(filepath.Join(harness.NPMPackage(t, axe), "node_modules", "axe-core", "axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	return string(script)
}

// Accessible fails the test if a page has a serious finding against WCAG 2.2 AA: on a desk and on a phone, in light and in dark. With
// TRIVET_ARTIFACTS it keeps pictures of them. A page that is wider than the phone is a defect too.
func (b *Browser) Accessible(script, name string) {
	b.T.Helper()
	const check = `axe.run(document, {runOnly: %s, iframes: false, preload: false, resultTypes: ["violations"]}).then(r => JSON.stringify(r.violations
		.filter(v => ["serious", "critical"].includes(v.impact)).map(v => v.id + ": " + v.nodes.slice(0, 3).map(n => n.html + " " + (n.any[0]?.message ?? "")).join(" | "))))`
	b.Do("load the checker", chromedp.Evaluate[chromedp.Void](script))
	for _, l := range Looks {
		b.As(l, name)
		rules := `["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"]`
		if l.Theme == "dark" {
			rules = `["color-contrast"]` // all else is the same
		}
		text, err := chromedp.Run(b.Ctx, chromedp.Evaluate[string](fmt.Sprintf(check, rules), chromedp.EvalAwaitPromise))
		var findings []string
		if err := errors.Join(err, json.Unmarshal([]byte(text), &findings)); err != nil {
			b.T.Fatalf("check %s: %v", name, err)
		}
		for _, f := range findings {
			b.T.Errorf("%s, %s: %s", name, l, f)
		}
	}
	if os.Getenv("TRIVET_ARTIFACTS") != "" {
		b.As(Look{"wide", "dark", 1920}, name)
		b.As(Look{"wide", "light", 1920}, name)
	}
	b.Do("the size of before", chromedp.EmulateViewport(1280, 844))
}
