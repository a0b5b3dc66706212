// Package lazyregexp compiles regular expressions at their first use, so that the patterns of a
// feature that nobody uses cost neither memory nor time at start.
package lazyregexp

import (
	"regexp"
	"sync"
	"testing"
)

// Regexp has some of the methods of [regexp.Regexp]. It is safe for concurrent use.
type Regexp struct {
	pattern string
	// Compiled returns the compiled expression.
	Compiled func() *regexp.Regexp
}

// New returns the expression for a constant pattern. If the pattern is invalid, its first use
// panics. In tests New itself panics, so that such a pattern cannot go unnoticed.
func New(pattern string) *Regexp {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
	if testing.Testing() {
		compiled()
	}
	return &Regexp{pattern, compiled}
}

// String returns the pattern, without compiling it.
func (r *Regexp) String() string { return r.pattern }

// Find calls [regexp.Regexp.Find].
func (r *Regexp) Find(b []byte) []byte {
	return r.Compiled().Find(b)
}

// FindAllString calls [regexp.Regexp.FindAllString].
func (r *Regexp) FindAllString(s string, n int) []string {
	return r.Compiled().FindAllString(s, n)
}

// FindAllStringIndex calls [regexp.Regexp.FindAllStringIndex].
func (r *Regexp) FindAllStringIndex(s string, n int) [][]int {
	return r.Compiled().FindAllStringIndex(s, n)
}

// FindAllStringSubmatch calls [regexp.Regexp.FindAllStringSubmatch].
func (r *Regexp) FindAllStringSubmatch(s string, n int) [][]string {
	return r.Compiled().FindAllStringSubmatch(s, n)
}

// FindAllSubmatch calls [regexp.Regexp.FindAllSubmatch].
func (r *Regexp) FindAllSubmatch(b []byte, n int) [][][]byte {
	return r.Compiled().FindAllSubmatch(b, n)
}

// FindString calls [regexp.Regexp.FindString].
func (r *Regexp) FindString(s string) string {
	return r.Compiled().FindString(s)
}

// FindStringIndex calls [regexp.Regexp.FindStringIndex].
func (r *Regexp) FindStringIndex(s string) []int {
	return r.Compiled().FindStringIndex(s)
}

// FindStringSubmatch calls [regexp.Regexp.FindStringSubmatch].
func (r *Regexp) FindStringSubmatch(s string) []string {
	return r.Compiled().FindStringSubmatch(s)
}

// FindSubmatch calls [regexp.Regexp.FindSubmatch].
func (r *Regexp) FindSubmatch(b []byte) [][]byte {
	return r.Compiled().FindSubmatch(b)
}

// Match calls [regexp.Regexp.Match].
func (r *Regexp) Match(b []byte) bool {
	return r.Compiled().Match(b)
}

// MatchString calls [regexp.Regexp.MatchString].
func (r *Regexp) MatchString(s string) bool {
	return r.Compiled().MatchString(s)
}

// ReplaceAllString calls [regexp.Regexp.ReplaceAllString].
func (r *Regexp) ReplaceAllString(s, replacement string) string {
	return r.Compiled().ReplaceAllString(s, replacement)
}

// ReplaceAllStringFunc calls [regexp.Regexp.ReplaceAllStringFunc].
func (r *Regexp) ReplaceAllStringFunc(s string, replace func(string) string) string {
	return r.Compiled().ReplaceAllStringFunc(s, replace)
}

// Split calls [regexp.Regexp.Split].
func (r *Regexp) Split(s string, n int) []string {
	return r.Compiled().Split(s, n)
}
