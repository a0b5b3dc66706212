package schema

import (
	"encoding/json"

	"trivet/internal/pgsql/correction"
	"trivet/pgsql/syntax"
)

// DomainNote is the kind of note whose Value is a [Domain] in JSON.
const DomainNote = "DOMAIN"

// Domain is a type with constraints. Its texts are PostgreSQL's.
type Domain struct {
	Name    string        `json:"-"`
	Base    string        // a built-in type, an enum or another domain
	Default string        `json:",omitempty"`
	NotNull bool          `json:",omitempty"`
	Checks  []DomainCheck `json:",omitempty"`
}

// DomainCheck is a CHECK constraint of a domain.
type DomainCheck struct {
	Name, Source string
	NotValid     bool `json:",omitempty"`
}

// On returns the condition with an expression in place of VALUE.
func (c DomainCheck) On(value string) string {
	tree := &syntax.Tree{Source: c.Source, Tokens: syntax.Tokens(c.Source)}
	w := syntax.NewWriter(tree)
	for i, t := range tree.Tokens {
		if t.Is("VALUE") {
			w.Replace(syntax.Span{From: i, To: i + 1}, value)
		}
	}
	return correction.RoundOf(c.Source).Mark(w.String())
}

// Note returns the note that stores the domain.
func (d *Domain) Note() Note {
	value, _ := json.Marshal(d) // it has only strings and booleans
	return Note{Kind: DomainNote, Name: d.Name, Value: string(value)}
}

// Domains returns all domains.
func (s *Schema) Domains() ([]*Domain, error) {
	notes, err := s.Notes(DomainNote)
	domains := make([]*Domain, len(notes))
	for i, n := range notes {
		domains[i] = &Domain{Name: n.Name}
		if err := json.Unmarshal([]byte(n.Value), domains[i]); err != nil {
			return nil, err
		}
	}
	return domains, err
}

// Domain returns the named domain, or nil.
func (s *Schema) Domain(name string) (*Domain, error) {
	domains, err := s.Domains()
	return find(domains, func(d *Domain) bool { return d.Name == name }), err
}

// Lineage returns the named domain, followed by the domains that it is based on. It is empty if
// name is not a domain.
func (s *Schema) Lineage(name string) (lineage []*Domain, err error) {
	domains, err := s.Domains()
	for range domains {
		d := find(domains, func(d *Domain) bool { return d.Name == name })
		if d == nil {
			break
		}
		lineage, name = append(lineage, d), d.Base
	}
	return lineage, err
}

// Violation returns the message for a value of the domain d that fails the check.
func (c DomainCheck) Violation(d *Domain) string {
	return "value for domain " + d.Name + " violates check constraint " + syntax.QuoteName(c.Name)
}

// DefaultOf returns the default of a column, which may be that of its domain, or "".
func (s *Schema) DefaultOf(c *Column) (string, error) {
	if c.Default != "" || c.Domain == "" || c.Generated != "" {
		return c.Default, nil
	}
	lineage, err := s.Lineage(c.Domain)
	for _, d := range lineage {
		if d.Default != "" {
			return d.Default, nil
		}
	}
	return "", err
}
