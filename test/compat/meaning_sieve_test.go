package compat

import (
	"errors"
	"fmt"
	"go/ast"
	"maps"
	"net/textproto"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	sieveTests = `internal/(mail/)?sieve/sieve_test\.go`
	sieveCode  = `internal/(mail/)?sieve/sieve\.go`
)

func sievePrograms(t *testing.T, in inputs) (programs []program) {
	tests := in.goFile(t, sieveTests)
	messages := sampleMessages(t, in)
	extensions := literalsIn(valueOf(t, in.goFile(t, sieveCode), "extensions"))
	requireAll := `require ["` + strings.Join(extensions, `", "`) + `"]; `

	library := map[string]string{}
	for pair := range slices.Chunk(literalsIn(valueOf(t, tests, "included")), 2) {
		library[pair[0]] = requireAll + pair[1]
	}

	own := map[string]string{"sample": messages["sample"]}
	for _, source := range sieveCases(t, tests) {
		programs = append(programs, sieveProgram(strconv.Quote(source), requireAll+source, library, own))
	}
	for _, name := range in.find(t, `cmd/.+\.sieve`, `.+\.sieve`) {
		programs = append(programs, sieveProgram(name, in[name], library, messages))
	}
	return programs
}

// sieveCases returns the scripts in the tables of the interpreter's tests. Of a script that a test
// computes, it returns the literal parts.
func sieveCases(t *testing.T, tests *ast.File) (scripts []string) {
	for _, test := range literalsIn(valueOf(t, tests, "trueTests")) {
		scripts = append(scripts, "if "+test+" { discard; }")
	}
	for _, row := range valueOf(t, tests, "outcomes").(*ast.CompositeLit).Elts {
		scripts = append(scripts, strings.Join(literalsIn(row.(*ast.CompositeLit).Elts[0]), ""))
	}
	return scripts
}

// sampleMessages returns the message of the Sieve tests and the further ones, by name.
func sampleMessages(t *testing.T, in inputs) map[string]string {
	messages := map[string]string{"sample": literalsIn(valueOf(t, in.goFile(t, sieveTests), "sample"))[0]}
	for _, name := range in.find(t, `more/messages/.+`) {
		messages[path.Base(name)] = in[name]
	}
	return messages
}

// sieveProgram makes a script the active one of an account, which then receives the messages.
func sieveProgram(name, source string, library, messages map[string]string) program {
	save := func(s *session) {
		_, status := s.try(source, "sieve", "set", s.address(), "main", "-", "--activate")
		s.observe("save", status)
	}

	store := func(s *session) {
		s.addAccount()
		for included, text := range library {
			if strings.Contains(source, strconv.Quote(included)) {
				s.Command(text, "sieve", "set", s.address(), included, "-")
			}
		}
		save(s)
	}

	run := func(s *session) {
		for _, message := range slices.Sorted(maps.Keys(messages)) {
			s.observe("actions for "+message, s.sieveActions(messages[message]))
			s.observe("delivery of "+message, s.deliver(messages[message]))
		}
		s.observeMail("message", "mailbox, subject")
		save(s)
	}
	return program{name, store, run}
}

const sampleSender = "jo@far.example"

func (s *session) sieveActions(message string) string {
	out, status := s.try(message, "sieve", "test", s.address(), "-", "--from", sampleSender, "--to", "ann+shop@example.org")
	if status != succeeded {
		return status
	}

	type action struct {
		Verb, Target, Text string
		Flags              []string
	}
	return fmt.Sprintf("%q", decode[struct{ Actions []action }](s.T, out).Actions)
}

// deliver sends a message to the program's account, and returns the code of the reply.
func (s *session) deliver(message string) string {
	return s.replyCode(s.Inbound(sampleSender, s.address(), []byte(strings.ReplaceAll(message, "\n", "\r\n"))))
}

// replyCode returns the SMTP code for the result of a delivery.
func (s *session) replyCode(err error) string {
	if refusal, ok := errors.AsType[*textproto.Error](err); ok {
		return strconv.Itoa(refusal.Code)
	}

	s.must(err)
	return "250"
}
