package report

import "trivet/storage/engine"

// Store gives access to DMARC and TLS reports and their counts.
type Store struct {
	engine *engine.Engine
}

// New registers the package's schema, tables and commands with e, and returns its Store.
func New(e *engine.Engine) *Store {
	s := &Store{engine: e}
	e.Register(engine.Part{
		Schema:   schema,
		Tables:   tables,
		Commands: commands,
	})
	return s
}

// commands lists the package's log commands with their numbers.
var commands engine.Commands

var kindCountTLS = engine.Declare(&commands, 89, applyCountTLS).Since(2)
var kindForgetTLS = engine.Declare(&commands, 90, applyForgetTLS).Since(2).Freeing()
var kindCountSenders = engine.Declare(&commands, 184, applyCountSenders).Since(2)
var kindForgetSenders = engine.Declare(&commands, 185, applyForgetSenders).Since(2).Freeing()
var kindAddDMARCReport = engine.Declare(&commands, 186, applyAddDMARCReport).Since(2)
var kindAddTLSReport = engine.Declare(&commands, 188, applyAddTLSReport).Since(3)
