package search

import (
	"errors"
	"slices"
	"strings"
	"time"

	"trivet/imap/internal/command"
	"trivet/imap/internal/selection"
	"trivet/imap/wire"
	"trivet/internal/mail/filter"
	"trivet/storage"
)

// searching is a SEARCH, SORT or ESEARCH command (RFC 9051 section 6.4.4, RFC 4731, RFC 5182, RFC 5256, RFC 5267).
type searching struct {
	options  map[string]bool // MIN, MAX, ALL, COUNT, SAVE, PARTIAL, UPDATE, CONTEXT
	partial  command.PartialRange
	esearch  bool      // the answer is ESEARCH rather than SEARCH
	order    []sortKey // SORT keys; empty: order by sequence number
	modseqs  bool      // a search key was MODSEQ, so the response includes the highest one found
	program  *searchProgram
	progress progress
	limited  *command.Call // the call whose message limit (RFC 9738) applies; nil: no limit
}

// result holds the matches of a search.
type result struct {
	numbers []uint32 // sequence numbers, ascending or in SORT order
	modseqs []uint64 // modification sequence of each match, if the search read them
	keys    []string // sort key of each match
}

// Search answers SEARCH and UID SEARCH.
func (s *Searcher) Search(c *command.Call) error {
	q, err := s.searchArguments(c)
	if err != nil {
		var refused *command.Status
		if errors.As(err, &refused) && refused.Word == "NO" && q.options["SAVE"] {
			s.View.Saved = nil // a BAD response would leave the saved result unchanged (RFC 5182 section 2.1)
		}
		return err
	}
	q.limited = c
	return s.answerSearch(c, q)
}

// answerSearch searches the selected mailbox and writes the result.
func (s *Searcher) answerSearch(c *command.Call, q *searching) error {
	if q.options["SAVE"] {
		s.View.Saved = nil // a failed search leaves an empty saved result (RFC 5182 section 2.1)
	}
	found, err := s.matching(s.View, q)
	q.limited = nil // q may outlive the command
	if err == nil && len(q.order) > 0 {
		found.numbers, found.keys, err = s.sortNumbers(s.View, q.order, found.numbers)
	}
	if err != nil {
		return err
	}
	if q.options["SAVE"] {
		s.save(q, found.numbers)
	}
	highest := q.highestOf(found)
	if q.options["UPDATE"] {
		s.keepContext(c, q, found)
	}
	if c.UID {
		for i, n := range found.numbers {
			found.numbers[i] = s.View.UIDs[n-1]
		}
	}
	switch {
	case !q.esearch:
		s.searchResponse(c, found.numbers, highest)
	case len(q.options) != 1 || !q.options["SAVE"]:
		s.esearchResponse(esearch{tag: c.Tag, uid: c.UID, query: q, numbers: found.numbers, modseq: highest})
	}
	return nil
}

func (s *Searcher) searchArguments(c *command.Call) (*searching, error) {
	q := &searching{options: map[string]bool{}, esearch: s.Rev2()}
	c.SP()
	if c.TryWord("RETURN") {
		s.returnOptions(c, q)
		c.SP()
	}
	if s.Rev2() && len(q.options) == 0 {
		q.options["ALL"] = true
	}
	p := &searchParser{Call: c, view: s.View, selection: s.Selection}
	if c.TryWord("CHARSET") {
		c.SP()
		if err := p.charset(c.AString()); err != nil {
			return q, err
		}
		c.SP()
	}
	return q, q.criteria(s, p)
}

// criteria reads the search keys, which end the command.
func (q *searching) criteria(s *Searcher, p *searchParser) error {
	keys := p.keys()
	if err := p.End(); err != nil {
		return err
	}
	q.program = s.compile(keys, p)
	q.modseqs = p.modseqs
	if p.modseqs {
		s.Enabled |= command.Condstore // RFC 7162 section 3.1
	}
	q.progress = s.newProgress(p.Call)
	return p.err
}

// returnOptions reads "(MIN PARTIAL -1:-100)" behind RETURN.
func (s *Searcher) returnOptions(c *command.Call, q *searching) {
	q.esearch = true
	c.SP()
	c.List(func() {
		switch word := c.Word(); word {
		case "MIN", "MAX", "ALL", "COUNT", "SAVE", "CONTEXT":
			q.options[word] = true
		case "UPDATE":
			q.options[word] = true
			if s.keepsContext(c.Tag) { // RFC 5267 section 4.3
				c.Fail("An updating search already uses this tag")
			}
		case "PARTIAL": // RFC 9394 section 3.1
			if q.options[word] {
				c.Fail("PARTIAL may be given once") // RFC 5267 section 4.4
			}
			q.options[word] = true
			c.SP()
			q.partial = command.ReadPartialRange(c.Decoder)
		default:
			c.Fail("Unknown SEARCH return option")
		}
	})
	if q.options["PARTIAL"] && q.options["ALL"] {
		c.Fail("PARTIAL and ALL exclude each other")
	}
	if !slices.ContainsFunc([]string{"MIN", "MAX", "ALL", "COUNT", "SAVE", "PARTIAL"}, func(o string) bool { return q.options[o] }) {
		q.options["ALL"] = true // RFC 4731 section 3.1
	}
}

// matching returns the messages that match. The view narrows what the index is asked about, and the
// index narrows what is read. The result is exact although the index lags, typically by 20 s.
func (s *Searcher) matching(v *selection.View, q *searching) (result, error) {
	program := q.program
	found := result{numbers: program.candidates(v)}
	if q.limited != nil {
		found.numbers = s.LimitSearch(q.limited, v, found.numbers)
	}
	if program.matcher.Needs() == filter.NeedUID {
		return found, nil
	}
	numbers := s.narrowByIndex(v, program.matcher.Index(), wire.Compact(found.numbers))
	found.numbers = found.numbers[:0]
	q.progress.goal = command.Count(numbers)
	err := s.EachOf(v, numbers, program.fields, func(n uint32, it *storage.Item) error {
		s.tellProgress(&q.progress)
		matches, err := program.matches(s.Ctx, v, it)
		if matches {
			found.numbers = append(found.numbers, n)
			if q.modseqs {
				found.modseqs = append(found.modseqs, it.ModSeq)
			}
		}
		return err
	})
	return found, err
}

// highestOf returns the highest modification sequence of the returned messages (RFC 7162 section
// 3.1.5), or 0.
func (q *searching) highestOf(found result) uint64 {
	if len(found.modseqs) == 0 {
		return 0
	}
	if len(q.order) > 0 || !q.esearch || q.options["ALL"] || q.options["COUNT"] || q.options["PARTIAL"] || !q.options["MIN"] && !q.options["MAX"] {
		return slices.Max(found.modseqs)
	}
	highest := uint64(0)
	if q.options["MIN"] {
		highest = found.modseqs[0]
	}
	if q.options["MAX"] {
		highest = max(highest, found.modseqs[len(found.modseqs)-1])
	}
	return highest
}

// save stores the result for "$", limited to MIN and MAX (RFC 5182 section 2.4) or the PARTIAL
// range (RFC 9394 section 3.2) if only those were requested.
func (s *Searcher) save(q *searching, found []uint32) {
	switch {
	case q.options["PARTIAL"]:
		lo, hi := q.partial.Bounds(len(found))
		found = found[lo:hi]
	case len(found) > 0 && !q.options["ALL"] && !q.options["COUNT"] && (q.options["MIN"] || q.options["MAX"]):
		var ends []uint32
		if q.options["MIN"] {
			ends = append(ends, found[0])
		}
		if q.options["MAX"] {
			ends = append(ends, found[len(found)-1])
		}
		found = ends
	}
	found = slices.Clone(found)
	slices.Sort(found)
	for _, r := range wire.Compact(slices.Compact(found)) {
		s.View.Saved = append(s.View.Saved, wire.Range{Lo: s.View.UIDs[r.Lo-1], Hi: s.View.UIDs[r.Hi-1]})
	}
}

// searchResponse writes the SEARCH response of RFC 3501, or SORT's of RFC 5256.
func (s *Searcher) searchResponse(c *command.Call, found []uint32, modseq uint64) {
	s.W.Raw("* " + strings.TrimPrefix(c.Name, "UID ")) // SEARCH or SORT
	for _, n := range found {
		s.W.SP()
		s.W.Uint32(n)
	}
	if modseq > 0 {
		s.W.Raw(" (MODSEQ ")
		s.W.Number(int64(modseq))
		s.W.Byte(')')
	}
	s.W.CRLF()
}

// esearch is an ESEARCH response (RFC 9051 section 7.3.4).
type esearch struct {
	tag     string
	source  *storage.Mailbox // the mailbox that an ESEARCH command searched; nil: the selected mailbox
	name    string           // the mailbox name as the client sees it
	uid     bool
	query   *searching
	numbers []uint32
	modseq  uint64
}

func (s *Searcher) esearchResponse(e esearch) {
	q, found := e.query, e.numbers
	s.W.Raw("* ESEARCH (TAG ")
	s.W.String(e.tag)
	if e.source != nil { // RFC 7377 section 2.1
		s.W.Raw(" MAILBOX ")
		s.W.Mailbox(e.name)
		s.W.Raw(" UIDVALIDITY ")
		s.W.Uint32(e.source.UIDValidity)
	}
	s.W.Byte(')')
	if e.uid {
		s.W.Raw(" UID")
	}
	if len(found) > 0 {
		s.returned(q, "MIN", found[:1])
		s.returned(q, "MAX", found[len(found)-1:])
	}
	if q.options["COUNT"] {
		s.W.Raw(" COUNT ")
		s.W.Number(int64(len(found)))
	}
	if len(found) > 0 {
		s.returned(q, "ALL", found)
	}
	if q.options["PARTIAL"] {
		s.partialResult(q, found)
	}
	if e.modseq > 0 {
		s.W.Raw(" MODSEQ ")
		s.W.Number(int64(e.modseq))
	}
	s.W.CRLF()
}

func (s *Searcher) returned(q *searching, option string, numbers []uint32) {
	if q.options[option] {
		s.W.SP()
		s.W.Raw(option)
		s.W.SP()
		s.W.Ranges(wire.Compact(numbers))
	}
}

// partialResult writes PARTIAL (range set), or NIL for a range that nothing is in.
func (s *Searcher) partialResult(q *searching, found []uint32) {
	s.W.Raw(" PARTIAL (")
	s.W.Raw(string(q.partial.Append(nil)))
	s.W.SP()
	if lo, hi := q.partial.Bounds(len(found)); lo < hi {
		s.W.Ranges(wire.Compact(found[lo:hi]))
	} else {
		s.W.Raw("NIL")
	}
	s.W.Byte(')')
}

// progress tracks a long-running command (RFC 9585).
type progress struct {
	tag        string
	done, goal int
	next       time.Time // time of the next progress response
}

// progressEvery is the interval between INPROGRESS responses.
const progressEvery = 5 * time.Second

func (s *Searcher) newProgress(c *command.Call) progress {
	return progress{tag: c.Tag, next: time.Now().Add(progressEvery)}
}

// tellProgress counts one step, and from time to time tells the client.
func (s *Searcher) tellProgress(p *progress) {
	p.done++
	if p.done%64 != 0 || p.tag == "" || time.Now().Before(p.next) {
		return
	}
	p.next = time.Now().Add(progressEvery)
	s.W.Raw("* OK [INPROGRESS (")
	s.W.String(p.tag)
	s.W.SP()
	s.W.Number(int64(min(p.done, p.goal)))
	s.W.SP()
	s.W.Number(int64(max(p.goal, p.done)))
	s.W.Raw(")] Still searching\r\n")
	_ = s.W.Flush() // the Writer remembers its error
}
