package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// webmailStoreMethods are all that the webmail's pages may call on a store. Mailboxes and messages
// are reached through internal/mail, which checks rights.
var webmailStoreMethods = []string{
	"Preferences", "SetPreference", "Vacation", "SetVacation", "Rules", "SetRules",
	"Contacts", "SetContacts", "SnippetNames", "Snippet", "SetSnippet",
}

func TestArchitectureOfTheWebmail(t *testing.T) {
	paths, err := filepath.Glob("../../web/mail/*.go")
	if err != nil || len(paths) < 10 {
		t.Fatalf("found %d files: %v, want at least 10", len(paths), err)
	}

	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		for _, use := range forbiddenStoreUses(t, path, nil) {
			t.Errorf("%s uses %s; go through internal/mail", path, use)
		}
	}
}

// forbiddenStoreUses returns the other methods that a file selects on a field or variable named
// store, and its uses of the types that have them all. source is as for parser.ParseFile.
func forbiddenStoreUses(t *testing.T, path string, source any) (uses []string) {
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}

	for node := range ast.Preorder(file) {
		if n, ok := node.(*ast.SelectorExpr); ok {
			receiver, member := lastName(n.X), n.Sel.Name
			if strings.EqualFold(receiver, "store") && !slices.Contains(webmailStoreMethods, member) ||
				(receiver == "storage" || receiver == "service") && member == "Store" {
				uses = append(uses, receiver+"."+member)
			}
		}
	}
	return uses
}

// lastName returns b for the expressions b and a.b.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

func TestArchitectureOfTheWebmailFailsOnMessageCalls(t *testing.T) {
	for code, want := range map[string]int{
		"m.store.Preferences()": 0, "m.user(v).Move()": 0,
		"m.store.Move()": 1, "cfg.Store.Items()": 1, "store.Select()": 1,
		"m.store.(*storage.Store).Move()": 1,
	} {
		if uses := forbiddenStoreUses(t, "x.go", "package x; func f() { "+code+" }"); len(uses) != want {
			t.Errorf("%s: found %v, want length %v", code, uses, want)
		}
	}
}
