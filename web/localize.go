package web

import (
	"bytes"
	"html/template"
	"io"
	"regexp"
	"sync/atomic"
	"text/template/parse"

	"trivet/internal/base/concurrent"
)

// templateCache caches a copy of each page template for each language, with constants folded. Most
// template actions are fixed texts, icons and asset URLs, and each would cost several reflective
// calls. It is safe for concurrent use; simultaneous requests may each make the same copy.
type templateCache struct {
	parsers concurrent.Map // keyed by the placeholders of [Shell.LazyPage]
	copies  concurrent.Map // from localizedKey to *template.Template
	made    atomic.Int64
}

// maxLocalized bounds the cache, in case a caller creates templates dynamically.
const maxLocalized = 1000

type localizedKey struct {
	page     *template.Template
	language string
	single   bool
}

// page returns the copy of a page for the texts that a visitor reads.
func (c *templateCache) page(page *template.Template, v *Visit) (*template.Template, error) {
	key := localizedKey{page, v.Language, v.single}
	known, ok := c.copies.Load(key)
	if ok {
		return known.(*template.Template), nil
	}

	clone, err := page.Clone()
	if err != nil { // the caller has already executed the template
		return page, nil
	}

	if parser, lazy := c.parsers.Load(page); lazy {
		if clone, err = parser.(func() (*template.Template, error))(); err != nil {
			return nil, err
		}
	}

	foldConstants(clone, &Visit{Language: v.Language, single: v.single})
	if c.made.Add(1)%maxLocalized == 0 {
		c.copies.Clear()
	}

	c.copies.Store(key, clone)
	return clone, nil
}

// constantAction matches an escaped action whose output depends on the language alone.
var constantAction = regexp.MustCompile(
	`^\{\{(\$?\.T|sign|asset) "[\w./-]+"( \| _html_template_\w+)+\}\}$`)

// foldConstants replaces constant actions by their output. It first lets html/template add the
// escapers for each action's context, then executes each action through the page.
func foldConstants(page *template.Template, v *Visit) {
	_ = page.ExecuteTemplate(io.Discard, layoutName, struct{}{}) // adds the escapers, then fails
	layout := page.Lookup(layoutName)
	if layout == nil || layout.Tree == nil {
		return // rendering will report the error
	}

	root := layout.Tree.Root
	fold := func(action *parse.ActionNode) parse.Node {
		if !constantAction.MatchString(action.String()) {
			return action
		}

		layout.Tree.Root = &parse.ListNode{NodeType: parse.NodeList, Nodes: []parse.Node{action}}
		defer func() { layout.Tree.Root = root }()

		var out bytes.Buffer
		if layout.Execute(&out, v) != nil {
			return action
		}
		return &parse.TextNode{NodeType: parse.NodeText, Text: out.Bytes()}
	}

	for _, t := range page.Templates() {
		if t.Tree != nil {
			replaceActions(fold, t.Tree.Root)
		}
	}
}

func replaceActions(by func(*parse.ActionNode) parse.Node, lists ...*parse.ListNode) {
	for _, list := range lists {
		if list == nil {
			continue
		}

		for i, node := range list.Nodes {
			switch n := node.(type) {
			case *parse.ActionNode:
				list.Nodes[i] = by(n)
			case *parse.IfNode:
				replaceActions(by, n.List, n.ElseList)
			case *parse.RangeNode:
				replaceActions(by, n.List, n.ElseList)
			case *parse.WithNode:
				replaceActions(by, n.List, n.ElseList)
			}
		}
	}
}
