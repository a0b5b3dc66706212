package health

import (
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	gotoken "go/token"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// Each text that a check says is in the catalogue, with as many gaps as are filled in, and the
// catalogue has no other.
func TestFindingsAreInTheCatalogue(t *testing.T) {
	var texts map[string]string
	catalogues, _ := filepath.Glob("../../web/messages/*.en.json")
	for _, name := range catalogues {
		data, err := os.ReadFile(name)
		if err := errors.Join(err, json.Unmarshal(data, &texts)); err != nil {
			t.Fatal(err)
		}
	}
	// put together in checkKeyOf
	said := map[string]bool{
		"finding.dkim-active":  true,
		"finding.dkim-next":    true,
		"finding.dkim-retired": true,
	}
	var files []string
	for _, folders := range []string{"../*", "../internal/*", "../../internal/feature/*/part", "../../internal/mail/sieve/part"} {
		found, _ := filepath.Glob(folders + "/*.go")
		files = append(files, found...)
	}
	for _, name := range files {
		file, err := parser.ParseFile(gotoken.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			if f, named := call.Fun.(*ast.SelectorExpr); !named || f.Sel.Name != "Say" {
				return true
			}
			if code, literal := call.Args[0].(*ast.BasicLit); literal {
				key, _ := strconv.Unquote(code.Value)
				key = "finding." + key
				if said[key] = true; texts[key] == "" || strings.Count(texts[key],
					"%s") != len(call.Args)-1 {
					t.Errorf("%s: %s with %d values is %q", name, key, len(call.Args)-1, texts[key])
				}
			}
			return true
		})
	}
	for key := range texts {
		if strings.HasPrefix(key, "finding.") && !said[key] {
			t.Errorf("nobody says %s", key)
		}
	}
}
