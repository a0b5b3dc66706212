package syntax

import (
	"strings"

	"trivet/pgsql"
)

// maxWritten limits the total bytes of all replacements, since each may repeat the ones nested in
// it.
const maxWritten = 64 * MaxSize

// Writer writes a tree with some nodes replaced. Replace nodes from the leaves up: once a node is
// replaced, changes to the nodes inside it have no effect. It aborts if the statement grows too
// large. It is not safe for concurrent use.
type Writer struct {
	tree    *Tree
	edits   map[int]edit // by the first token
	written int
}

// edit replaces the tokens from its key in Writer.edits up to, but not including, the index to.
type edit struct {
	to   int
	text string
}

// NewWriter returns a writer that omits the spans in [Tree.Noise].
func NewWriter(tree *Tree) *Writer {
	w := &Writer{tree: tree, edits: map[int]edit{}}
	for _, span := range tree.Noise {
		w.Replace(span, "")
	}
	return w
}

// Replace makes the writer emit text in place of n.
func (w *Writer) Replace(n Node, text string) {
	w.count(text)
	if s := n.Extent(); !s.Empty() {
		w.edits[s.From] = edit{s.To, text}
	}
}

// count adds text to the bytes written, aborts if they exceed the limits, and returns text.
func (w *Writer) count(text string) string {
	w.written += len(text)
	if w.written > maxWritten || len(text) > 2*MaxSize {
		pgsql.Abort(pgsql.Errorf("54001", "the statement is too complex"))
	}
	return text
}

// Wrap makes the writer emit before and after around n.
func (w *Writer) Wrap(before string, n Node, after string) { w.Replace(n, before+w.Text(n)+after) }

// Changed reports whether a node's output differs from its source.
func (w *Writer) Changed(n Node) bool { return len(w.edits) > 0 && w.Text(n) != w.tree.Text(n) }

// Text returns a node's text with the replacements applied.
func (w *Writer) Text(n Node) string {
	if len(w.edits) == 0 {
		return w.tree.Text(n)
	}
	return w.count(w.write(n.Extent(), func(int, int) {}))
}

// String returns the whole statement with the replacements applied.
func (w *Writer) String() string {
	if len(w.edits) == 0 {
		return w.tree.Source
	}
	return w.Text(Span{0, len(w.tree.Tokens)})
}

// Origin maps a position in the output of String to the position in the source.
func (w *Writer) Origin(position int) int {
	origin := position
	if len(w.edits) > 0 {
		w.write(Span{0, len(w.tree.Tokens)}, func(written, read int) {
			if written <= position {
				origin = read
			}
		})
	}
	return origin
}

// write returns the output for s, and calls onPiece with each piece's output and source position.
func (w *Writer) write(s Span, onPiece func(written, read int)) string {
	var out []byte
	tokens := w.tree.Tokens
	replaced := false
	for i := s.From; i < s.To; {
		if i > s.From {
			out = append(out, w.tree.Source[tokens[i-1].End():tokens[i].Pos]...)
		}

		piece, found := w.edits[i]
		if !found {
			piece = edit{i + 1, tokens[i].Text}
		}
		if (found || replaced) && needsSpace(out, piece.text) {
			out = append(out, ' ')
		}

		onPiece(len(out), tokens[i].Pos)
		out = append(out, piece.text...)
		i = piece.to
		replaced = found
	}
	return string(out)
}

// needsSpace reports whether two texts might become one token, or a comment, without a space.
func needsSpace(before []byte, after string) bool {
	canJoin := func(c byte) bool { return isNameByte(c) || strings.IndexByte(`'"-`, c) >= 0 }
	return len(before) > 0 && after != "" && canJoin(before[len(before)-1]) && canJoin(after[0])
}

// PrependWith returns a statement with further definitions at the beginning of its WITH clause.
func PrependWith(definitions, sql string) string {
	rest := ""
	for t := range Scan(sql) {
		if t.Is("WITH") && rest == "" || t.Is("RECURSIVE") && rest != "" {
			rest = sql[t.End():]
			continue
		}
		break
	}

	if rest == "" {
		return "WITH " + definitions + " " + sql
	}
	keywords := sql[:len(sql)-len(rest)]
	return keywords + " " + definitions + "," + rest
}
