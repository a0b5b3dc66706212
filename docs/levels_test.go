package docs

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"trivet/internal/testkit/reference"
)

// levelConstant is a constant that names a feature level.
type levelConstant struct {
	level   int
	name    string // with the folder of its package
	comment string
}

// boundsOfLevels lists the constants for the oldest, the minimum and the newest level, which stand for no feature.
var boundsOfLevels = []string{"storage/engine.firstLevel", "storage/engine.MinLevel", "storage/engine.Level"}

func TestReferenceOfFeatureLevels(t *testing.T) {
	all := levelConstants(t)
	slices.SortFunc(all, func(a, b levelConstant) int { return cmp.Or(b.level-a.level, cmp.Compare(a.name, b.name)) })

	var rows [][]string
	for _, c := range all {
		if slices.Contains(boundsOfLevels, c.name) {
			continue
		}
		if c.comment == "" {
			t.Errorf("%s has no comment, want one that says what the level brings", c.name)
		}
		rows = append(rows, []string{strconv.Itoa(c.level), reference.Text(c.brings()), reference.Code(c.name)})
	}
	reference.Table(t, "feature-levels.md", []string{"level", "brings", "constant"}, rows)
}

var (
	levelPreamble = regexp.MustCompile(`^(From \w+ on, |\w+ is (the|a) (first )?feature level ((from|at) which |of (the first release in which )?)|\w+ brings )`)
	docLink       = regexp.MustCompile(`\[([\w.]+)]`)
)

// brings returns the comment's first sentence, without "xLevel is the feature level from which".
func (c levelConstant) brings() string {
	sentence, _, _ := strings.Cut(strings.Join(strings.Fields(c.comment), " "), ". ")
	sentence = levelPreamble.ReplaceAllString(strings.TrimSuffix(sentence, "."), "")
	return docLink.ReplaceAllString(sentence, "`$1`")
}

// levelConstants reads all source of the product.
func levelConstants(t *testing.T) (all []levelConstant) {
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != ".." && (path == "../test" || entry.Name() == "testdata" || entry.Name()[0] == '.'):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}

		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}

		for _, declaration := range file.Decls {
			if group, ok := declaration.(*ast.GenDecl); ok && group.Tok == token.CONST {
				all = append(all, levelsIn(group, strings.TrimPrefix(filepath.Dir(path), "../"))...)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// levelsIn returns the constants of a declaration that are numbers, and are named "level" or end in "Level".
func levelsIn(group *ast.GenDecl, folder string) (found []levelConstant) {
	for _, spec := range group.Specs {
		constant := spec.(*ast.ValueSpec)
		name := constant.Names[0].Name
		if len(constant.Values) != 1 || name != "level" && !strings.HasSuffix(name, "Level") {
			continue
		}
		number, ok := constant.Values[0].(*ast.BasicLit)
		if !ok {
			continue
		}
		level, err := strconv.Atoi(number.Value)
		if err != nil {
			continue
		}

		comment := cmp.Or(constant.Doc.Text(), constant.Comment.Text())
		if len(group.Specs) == 1 {
			comment = cmp.Or(comment, group.Doc.Text())
		}
		found = append(found, levelConstant{level, folder + "." + name, comment})
	}
	return found
}
