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
	say := func(key string, values int) {
		key = "finding." + key
		said[key] = true
		if texts[key] == "" || strings.Count(texts[key], "%s") != values {
			t.Errorf("%s is %q, want a text for %d values", key, texts[key], values)
		}
	}

	// put together in the accounts' warnings
	for key := range strings.FieldsSeq("mailbox-full sending-limit database-ownerless member-missing target-machine mail-unread capability-unknown " +
		"handler-unfed sender-disabled") {
		say(key, 1)
		say(key+"-found", 0)
		say(key+"-advice", 1)
	}

	for _, key := range []string{"queue-blocked", "queue-no-ipv4"} { // put together in outageFindings
		say(key, 1)
		say(key+"-advice", 0)
	}

	var files []string
	for _, folders := range []string{"../*", "../internal/*", "../../internal/feature/*/part", "../../internal/mail/sieve/part",
		"../../internal/node/publicdns", "../../internal/node/singlestack", "../../internal/node/zoneindex"} {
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
				say(key, len(call.Args)-1)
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
