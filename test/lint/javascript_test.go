// Package lint checks the JavaScript, the workflows and the lists of tests, for `make lint`.
package lint

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

const scriptTools = "@biomejs/biome@2.6.13 typescript@7.1.2"

// Scripts are formatted and pass the linter, and those outside testdata pass the type check.
// biome.json excludes the scripts that are older than this test.
func TestJavaScript(t *testing.T) {
	t.Parallel()
	if err := checkScripts(t, "../..", newScripts(t)); err != nil {
		t.Errorf("%v\nTo format, run: npx %s check --write", err, strings.Fields(scriptTools)[0])
	}
}

func TestJavaScriptChecksFindFaults(t *testing.T) {
	t.Parallel()
	const header = "// @ts-check\n/** @param {number} n */\n"
	for script, want := range map[string]string{
		header + "export const twice = (n) => 2 * n;\n": "",
		header + "export const twice = (n)=>2 * n;\n":   "format",
		header + "export const same = (n) => n == 2;\n": "noDoubleEquals",
		header + "export const size = (n) => n.size;\n": "'size' does not exist",
		"// @ts-check\nexport const same = (n) => n;\n": "implicitly has an 'any' type",
		"export const size = (n) => n.size;\n":          "@ts-check",
	} {
		dir := t.TempDir()
		err := errors.Join(os.WriteFile(filepath.Join(dir, "new.js"), []byte(script), 0o600),
			os.WriteFile(filepath.Join(dir, "biome.json"), biomeConfig(t), 0o600))
		if err == nil {
			err = checkScripts(t, dir, []string{"new.js"})
		}
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s\ngives %v, want %q", script, err, want)
		}
	}
}

func biomeConfig(t *testing.T) []byte {
	t.Helper()
	config, err := os.ReadFile("../../biome.json")
	if err != nil {
		t.Fatal(err)
	}
	return config
}

// newScripts returns the scripts of the repository that biome.json does not exclude.
func newScripts(t *testing.T) (scripts []string) {
	var config struct{ Files struct{ Includes []string } }
	if err := json.Unmarshal(biomeConfig(t), &config); err != nil {
		t.Fatal(err)
	}
	err := filepath.WalkDir("../..", func(path string, entry os.DirEntry, err error) error {
		name := strings.TrimPrefix(path, "../../")
		if err == nil && entry.IsDir() && (name == "bin" || name == ".git") {
			return filepath.SkipDir
		}
		if slices.Contains([]string{".js", ".mjs", ".ts"}, filepath.Ext(name)) &&
			!slices.Contains(config.Files.Includes, "!"+name) {
			scripts = append(scripts, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return scripts
}

// checkScripts runs the formatter, the linter and the type check on scripts below dir.
func checkScripts(t *testing.T, dir string, scripts []string) (err error) {
	tools := filepath.Join(harness.NPMPackage(t, scriptTools), "node_modules", ".bin")
	run := func(tool string, args ...string) error {
		cmd := need.CommandContext(t.Context(), t, filepath.Join(tools, tool), args...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", tool, err, out)
		}
		return nil
	}
	// Each file opts in by a comment, so that the older scripts that it imports are not checked.
	typeCheck := strings.Fields("--noEmit --strict --allowJs --target es2023 --module preserve")
	for _, name := range scripts {
		if strings.HasSuffix(name, ".ts") {
			typeCheck = append(typeCheck, name)
		} else if !strings.Contains(name, "testdata/") {
			typeCheck = append(typeCheck, name)
			source, _ := os.ReadFile(filepath.Join(dir, name)) // the tools report a read error
			if !strings.HasPrefix(string(source), "// @ts-check\n") {
				err = errors.Join(err, fmt.Errorf("%s must begin with // @ts-check", name))
			}
		}
	}
	lint := append([]string{"ci", "--error-on-warnings", "--colors=off"}, scripts...)
	return errors.Join(err, run("biome", lint...), run("tsc", typeCheck...))
}
