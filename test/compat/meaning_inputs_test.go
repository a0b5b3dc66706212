package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// inputs has the files of a release's source by path, and those of testdata/meaning below "more/".
// An archive, or a page of the manual that prints files, is also a directory.
type inputs map[string]string

func readInputs(t *testing.T, source string) inputs {
	in := inputs{}
	for prefix, dir := range map[string]string{"": source, "more/": "testdata/meaning/more"} {
		err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
			if strings.HasSuffix(name, "testdata/meaning") {
				return fs.SkipDir // today's version replaces it
			}
			if err != nil || !entry.Type().IsRegular() {
				return err
			}

			content, err := os.ReadFile(path.Join(dir, name))
			in.add(prefix+name, content)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return in
}

var printedFile = regexp.MustCompile("(?s)\n`(\\S+)`\n\n```\\w+\n(.*?)```")

func (in inputs) add(name string, content []byte) {
	in[name] = string(content)

	switch path.Ext(name) {
	case ".txtar":
		for _, file := range txtar.Parse(content).Files {
			in[name+"/"+file.Name] = string(file.Data)
		}
	case ".md":
		for _, file := range printedFile.FindAllStringSubmatch(in[name], -1) {
			in[name+"/"+file[1]] = file[2]
		}
	}
}

// find returns the paths that match any of the expressions. Each must match one, so that inputs are
// not lost when a release moves them.
func (in inputs) find(t *testing.T, expressions ...string) []string {
	t.Helper()
	var paths []string
	for _, expression := range expressions {
		pattern := regexp.MustCompile("^(" + expression + ")$")
		found := slices.DeleteFunc(slices.Collect(maps.Keys(in)), func(name string) bool { return !pattern.MatchString(name) })
		if len(found) == 0 {
			t.Fatalf("no input matches %s", expression)
		}
		paths = append(paths, found...)
	}

	slices.Sort(paths)
	return slices.Compact(paths)
}

// below returns the files of a directory.
func (in inputs) below(dir string) map[string]string {
	files := map[string]string{}
	for name, content := range in {
		if inner, ok := strings.CutPrefix(name, dir+"/"); ok {
			files[inner] = content
		}
	}
	return files
}

// goFile parses the Go file that matches an expression. Many cases exist only as tables of tests.
func (in inputs) goFile(t *testing.T, expression string) *ast.File {
	name := in.find(t, expression)[0]
	file, err := parser.ParseFile(token.NewFileSet(), name, in[name], parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// valueOf returns the expression of a variable or constant.
func valueOf(t *testing.T, file *ast.File, name string) ast.Expr {
	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.ValueSpec); ok && spec.Names[0].Name == name {
			return spec.Values[0]
		}
	}

	t.Fatalf("the release's package %s does not declare %s", file.Name, name)
	return nil
}

// literalsIn returns the string literals below a node, in their order.
func literalsIn(root ast.Node) (texts []string) {
	for node := range ast.Preorder(root) {
		if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			text, _ := strconv.Unquote(literal.Value) // the parser has checked it
			texts = append(texts, text)
		}
	}
	return texts
}
