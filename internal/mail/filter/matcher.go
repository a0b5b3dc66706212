package filter

import (
	"cmp"
	"slices"

	"trivet/storage/search"
)

// Matcher is a compiled filter. It does not change, so goroutines can share it.
type Matcher struct {
	root    node
	terms   []term         // what is looked for in the body
	queries []search.Query // for the index; node.query counts them from 1
}

// node is a compiled filter with its negations moved to the leaves.
type node struct {
	needs Need
	index search.Query // satisfied by every message that matches
	query int          // the place of index in Matcher.queries; 0: it is not asked by itself

	// A branch has its parts in ascending order of cost.
	branch bool
	or     bool
	parts  []node

	// A leaf has a test or, if it needs the body, the number of a term.
	test func(*Message) bool
	term int
	not  bool
}

// Compile prepares a filter for matching.
func Compile(f Filter) *Matcher {
	m := &Matcher{}
	m.root = f.compile(m, false)
	m.ask(&m.root)
	m.askAlternatives(&m.root)
	return m
}

func (m *Matcher) compileAll(filters []Filter, not bool) []node {
	nodes := make([]node, len(filters))
	for i, f := range filters {
		nodes[i] = f.compile(m, not)
	}
	return nodes
}

// join returns the disjunction or the conjunction of some nodes.
func join(or bool, parts []node) node {
	if len(parts) == 1 {
		return parts[0]
	}
	slices.SortStableFunc(parts, func(a, b node) int { return cmp.Compare(a.needs, b.needs) })
	n := node{branch: true, or: or, parts: parts}
	for _, part := range parts {
		n.needs = part.needs
		if or {
			n.index.Any = append(n.index.Any, part.index)
		} else if part.index.Narrows() {
			n.index.All = append(n.index.All, part.index)
		}
	}
	return n
}

// maxQueries bounds the queries of one filter: each costs a pass over every mailbox searched.
const maxQueries = 8

func (m *Matcher) ask(n *node) {
	if n.index.Narrows() && len(m.queries) < maxQueries {
		m.queries = append(m.queries, n.index)
		n.query = len(m.queries)
	}
}

// askAlternatives adds queries for the alternatives that the query of the whole filter cannot
// use. The index knows nothing about "invoice or flagged", but it saves reading the messages that
// are not flagged.
func (m *Matcher) askAlternatives(n *node) {
	for i := range n.parts {
		if n.or && !n.index.Narrows() {
			m.ask(&n.parts[i])
		}
		m.askAlternatives(&n.parts[i])
	}
}

// Needs returns the most that the filter looks at.
func (m *Matcher) Needs() Need { return m.root.needs }

// Index returns a query that every matching message satisfies. It may rule out none.
func (m *Matcher) Index() search.Query { return m.root.index }

// Queries returns the queries whose answers [Matcher.Decide] can use.
func (m *Matcher) Queries() []search.Query { return slices.Clone(m.queries) }

// Narrowed holds the answers of the index for one mailbox: the ascending UIDs that may satisfy
// each of [Matcher.Queries], by its position. A query that is missing rules out none.
type Narrowed map[int][]uint32

// Candidates returns the UIDs that the index leaves of all those in a mailbox.
func (m *Matcher) Candidates(all []uint32, n Narrowed) []uint32 {
	if uids, known := n[m.root.query-1]; known {
		return uids
	}
	return all
}

// Verdict says whether a message matches, does not match, or is still undecided.
type Verdict uint8

// The verdicts, ordered so that "and" is their minimum and "or" their maximum.
const (
	No Verdict = iota
	Maybe
	Yes
)

// Decide judges a message by the index's answers, which may be nil, and by what is known of it:
// NeedUID or NeedMetadata. It reads no content.
func (m *Matcher) Decide(msg *Message, known Need, n Narrowed) Verdict {
	e := evaluation{message: msg, known: known, narrowed: n}
	return e.decide(&m.root)
}

// Match reports whether a message matches. It reads the body only if nothing cheaper decides, and
// only until the answer is known. An error is one of the message's [Content].
func (m *Matcher) Match(msg *Message) (bool, error) {
	e := evaluation{message: msg, known: NeedHeader}
	v := e.decide(&m.root)
	if v == Maybe && msg.err() == nil {
		v = m.decideByBody(msg)
	}
	return v == Yes && msg.err() == nil, msg.err()
}

func (m *Matcher) decideByBody(msg *Message) Verdict {
	e := evaluation{message: msg, known: NeedHeader, found: make([]bool, len(m.terms))}
	msg.fail(scanBody(msg, m.terms, e.found, func() bool { return e.decide(&m.root) != Maybe }))
	e.known = NeedBody
	return e.decide(&m.root)
}

// evaluation is the state of judging one message.
type evaluation struct {
	message  *Message
	known    Need
	narrowed Narrowed
	found    []bool // by term; nil until the body is read
}

func (e *evaluation) decide(n *node) Verdict {
	v := Maybe
	switch {
	case n.branch:
		v = e.decideBranch(n)
	case n.needs == NeedBody:
		if found := e.found != nil && e.found[n.term]; found || e.known == NeedBody {
			v = verdict(found != n.not)
		}
	case n.needs <= e.known:
		v = verdict(n.test(e.message) != n.not)
	}
	if v == Maybe && n.query != 0 {
		if uids, known := e.narrowed[n.query-1]; known {
			if _, may := slices.BinarySearch(uids, e.message.UID); !may {
				return No
			}
		}
	}
	return v
}

func (e *evaluation) decideBranch(n *node) Verdict {
	decisive := verdict(n.or)
	v := Yes - decisive
	for i := range n.parts {
		switch e.decide(&n.parts[i]) {
		case decisive:
			return decisive
		case Maybe:
			v = Maybe
		}
	}
	return v
}

func verdict(matches bool) Verdict {
	if matches {
		return Yes
	}
	return No
}
