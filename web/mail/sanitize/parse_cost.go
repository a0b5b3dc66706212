package sanitize

import (
	"bytes"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// Estimates of the HTML parser's memory, in bytes.
const (
	maxParseCost = 64 << 20
	nodeCost     = 100
)

var (
	// repeated lists the elements that the parser copies or revisits as long as they are not closed.
	repeated = strings.Fields("a b big code em font i nobr s small strike strong tt u body html")
	void     = strings.Fields("br hr img wbr")
	// After these elements, the parser may find tags where the tokenizer alone sees text.
	contextual = strings.Fields("svg math select frameset template")
)

// Parsable reports whether a tree can be built from untrusted HTML within bounded memory. The parser
// copies every unclosed formatting element into each following block, so that half a megabyte can
// become gigabytes. The estimate errs on the high side: only a properly nested end tag closes one.
func Parsable(document string) bool {
	var e costEstimate
	z := html.NewTokenizer(strings.NewReader(document))
	for kind := z.Next(); kind != html.ErrorToken && e.total <= maxParseCost; kind = z.Next() {
		raw := z.Raw()
		if e.ambiguous && (kind == html.TextToken && bytes.Contains(raw, []byte("<")) ||
			bytes.HasPrefix(raw, []byte("<![CDATA["))) {
			return false
		}
		name, _ := z.TagName()
		switch kind {
		case html.StartTagToken, html.SelfClosingTagToken:
			e.start(string(name), len(raw))
		case html.EndTagToken:
			e.end(string(name))
		}
	}
	return e.total <= maxParseCost
}

type costEstimate struct {
	open      []openTag
	unclosed  int // the cost of copying the unclosed elements once
	total     int
	ambiguous bool // a contextual element has been seen
}

type openTag struct {
	name string
	cost int
}

func (e *costEstimate) start(name string, size int) {
	e.ambiguous = e.ambiguous || slices.Contains(contextual, name)
	e.total += e.unclosed
	tag := openTag{name: name}
	if slices.Contains(repeated, name) {
		tag.cost = size + nodeCost
	}
	if !slices.Contains(void, name) {
		e.open, e.unclosed = append(e.open, tag), e.unclosed+tag.cost
	}
}

func (e *costEstimate) end(name string) {
	if last := len(e.open) - 1; last >= 0 && e.open[last].name == name {
		e.open, e.unclosed = e.open[:last], e.unclosed-e.open[last].cost
	} else {
		e.open, e.total = e.open[:0], e.total+e.unclosed
	}
}
