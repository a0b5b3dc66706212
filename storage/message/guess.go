package message

import "bytes"

// If a multipart declares no boundary, or a different one from its parts, the scanner guesses it:
// the first line of the form "--boundary" that precedes a Content-* field or, at the start of the
// body, an empty line. The declared boundary still counts. If it occurs after all, the guessed
// parts are discarded.

// maxGuess is the longest valid boundary in bytes (RFC 2046, 5.1.1).
const maxGuess = 70

// boundaryChars marks the bytes allowed in a boundary (RFC 2046, 5.1.1).
var boundaryChars = func() (t [256]bool) {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	for _, c := range []byte(letters + "0123456789'()+_,-./:=? ") {
		t[c] = true
	}
	return t
}()

// seek starts looking for the first part of the innermost multipart. It samples the body for the
// preview, in case there are no parts.
func (s *Scanner) seek(f *frame) {
	s.seeking, f.before = true, counts{s.msg.Parts, s.sampled, s.retained}
	s.beginSample(f.part)
}

// stopGuessing ends the search that seek started, and discards the sampled preamble.
func (s *Scanner) stopGuessing() {
	if s.seeking {
		s.seeking, s.sampled, s.sample = false, s.stack[len(s.stack)-1].before.sampled, nil
	}
}

// noteCandidate remembers a line that starts with "--" as a possible boundary, until the next line.
func (s *Scanner) noteCandidate(line []byte) {
	text := bytes.TrimRight(line[2:], " \t\r\n")
	if len(text) == 0 || len(text) > maxGuess {
		return
	}
	for _, c := range text {
		if !boundaryChars[c] {
			return
		}
	}
	s.guess = append(s.guess, text...)
	s.guessFirst = s.off == s.stack[len(s.stack)-1].part.BodyOffset
}

// confirm accepts the candidate boundary and starts a part, if line can begin a part's header.
func (s *Scanner) confirm(line []byte) {
	const field = "content-"
	named := len(line) > len(field) && bytes.EqualFold(line[:len(field)], []byte(field))
	if named || s.guessFirst && emptyLine(line) {
		s.stopGuessing()
		at := len(s.stack) - 1
		s.stack[at].guessed = true
		s.bounds.push(string(s.guess), at, true)
		s.beginChild()
	}
	s.guess = s.guess[:0]
}

// forget discards the guessed parts of a multipart, because its declared boundary has occurred.
func (s *Scanner) forget(at int) {
	f := &s.stack[at]
	f.part.Children, f.guessed = nil, false
	s.msg.Parts, s.sampled, s.retained = f.before.parts, f.before.sampled, f.before.retained
	s.bounds.popGuess(at)
}
