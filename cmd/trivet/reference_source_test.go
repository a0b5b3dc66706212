package main

import (
	"go/ast"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/go/types/typeutil"

	"trivet/internal/testkit/reference"
)

// commandSource holds the type-checked source of all commands.
type commandSource struct {
	info      types.Info
	functions map[types.Object]ast.Node // also function literals, by their variables
	creations map[string][]ast.Node     // the code of each call that returns a command, by [callSite]
	variables map[types.Object]string   // the call whose command a variable has
}

func loadCommandSource(t *testing.T) *commandSource {
	config := &packages.Config{Context: t.Context(), Mode: packages.LoadSyntax}
	loaded, err := packages.Load(config, "./...", "../../internal/feature/.../cmd")
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatalf("the commands' source does not load: %v", err)
	}

	s := &commandSource{
		info: types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{},
			Instances: map[*ast.Ident]types.Instance{}},
		functions: map[types.Object]ast.Node{},
		creations: map[string][]ast.Node{},
		variables: map[types.Object]string{},
	}
	for _, p := range loaded {
		s.add(p)
	}
	return s
}

func (s *commandSource) add(p *packages.Package) {
	maps.Copy(s.info.Types, p.TypesInfo.Types)
	maps.Copy(s.info.Uses, p.TypesInfo.Uses)
	maps.Copy(s.info.Instances, p.TypesInfo.Instances)

	for _, file := range p.Syntax {
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.FuncDecl:
				s.functions[p.TypesInfo.Defs[node.Name]] = node
			case *ast.AssignStmt:
				s.addAssignment(p, node.Lhs[0], node.Rhs[0])
			case *ast.CallExpr:
				s.addCall(p, node)
			}
		}
	}
}

// addCall records a call that returns a command, also for each command that it wraps.
func (s *commandSource) addCall(p *packages.Package, call *ast.CallExpr) {
	if creationSite(p, call) == "" {
		return
	}

	for _, value := range append([]ast.Expr{call}, call.Args...) {
		if site := creationSite(p, value); site != "" {
			s.creations[site] = append(s.creations[site], call)
		}
	}
}

// addAssignment records `run := func…`, `cmd := cli.Command(…)` and `cmd.RunE = …`.
func (s *commandSource) addAssignment(p *packages.Package, target, value ast.Expr) {
	switch target := target.(type) {
	case *ast.Ident:
		variable := p.TypesInfo.ObjectOf(target)
		s.variables[variable] = creationSite(p, value)
		if _, ok := value.(*ast.FuncLit); ok {
			s.functions[variable] = value
		}
	case *ast.SelectorExpr:
		if cmd, ok := target.X.(*ast.Ident); ok && target.Sel.Name == "RunE" {
			site := s.variables[p.TypesInfo.ObjectOf(cmd)]
			s.creations[site] = append(s.creations[site], value)
		}
	}
}

// creationSite returns the [callSite] of a call that returns a command, and "" for any other value.
func creationSite(p *packages.Package, value ast.Expr) string {
	call, ok := value.(*ast.CallExpr)
	if !ok || p.TypesInfo.TypeOf(call).String() != "*github.com/spf13/cobra.Command" {
		return ""
	}

	callee := ""
	if function := typeutil.StaticCallee(p.TypesInfo, call); function != nil {
		callee = function.Name()
	}
	at := p.Fset.Position(call.Lparen)
	return callSite(at.Filename, at.Line, callee)
}

// resultsAt returns the keys of each value that is printed by the innermost call of stack that
// prints any. It gives up at a call that creates a whole group of commands.
func (s *commandSource) resultsAt(stack []string) []string {
	for _, site := range stack {
		search := printSearch{commandSource: s, visited: map[ast.Node]bool{}}
		for _, call := range s.creations[site] {
			search.walk(call, nil)
		}

		if search.group {
			return nil
		}
		if search.results != nil {
			return search.results
		}
	}
	return nil
}

// printSearch finds the calls of Print in some code, and in the functions that the code names.
type printSearch struct {
	*commandSource
	visited map[ast.Node]bool
	results []string
	group   bool
}

// typeArguments maps the type parameters of a function to their types in one use.
type typeArguments map[types.Type]types.Type

func (a typeArguments) resolve(t types.Type) types.Type {
	if list, ok := t.(*types.Slice); ok {
		return types.NewSlice(a.resolve(list.Elem()))
	}
	if bound, ok := a[t]; ok {
		return bound
	}
	return t
}

func (s *printSearch) walk(code ast.Node, bound typeArguments) {
	for node := range ast.Preorder(code) {
		switch node := node.(type) {
		case *ast.Ident:
			s.follow(node, bound)
		case *ast.CallExpr:
			s.inspect(node, bound)
		}
	}
}

// follow searches the function with this name, if it belongs to the commands.
func (s *printSearch) follow(name *ast.Ident, bound typeArguments) {
	function := s.info.Uses[name]
	declaration := s.functions[function]
	if declaration == nil || s.visited[declaration] {
		return
	}

	parameters := function.Type().Underlying().(*types.Signature).TypeParams()
	inner := typeArguments{}
	for i := range parameters.Len() {
		inner[parameters.At(i)] = bound.resolve(s.info.Instances[name].TypeArgs.At(i))
	}

	s.visited[declaration] = true
	s.walk(declaration, inner)
	s.visited[declaration] = parameters.Len() == 0 // a generic function may come again with other types
}

func (s *printSearch) inspect(call *ast.CallExpr, bound typeArguments) {
	function := typeutil.StaticCallee(&s.info, call)
	if function == nil {
		return
	}

	switch function.FullName() {
	case "trivet/cmd/trivet/cli.Group":
		s.group = true
	case "(*trivet/cmd/trivet/cli.Invocation).Print":
		if keys := s.keysOf(call.Args[0], bound); keys != "" && !slices.Contains(s.results, keys) {
			s.results = append(s.results, keys)
		}
	}
}

// keysOf returns the keys of a map literal or of a value's type, or "" if they are unknown.
func (s *printSearch) keysOf(value ast.Expr, bound typeArguments) string {
	t := bound.resolve(s.info.TypeOf(value))
	if object, ok := t.Underlying().(*types.Struct); ok && object.NumFields() == 0 {
		return "none"
	}

	literal, isLiteral := value.(*ast.CompositeLit)
	if _, isMap := t.(*types.Map); !isMap || !isLiteral {
		return typeKeys(t)
	}

	var keys []string
	for _, element := range literal.Elts {
		key := types.ExprString(element.(*ast.KeyValueExpr).Key)
		keys = append(keys, reference.Code(strings.Trim(key, `"`)))
	}
	return strings.Join(keys, ", ")
}
