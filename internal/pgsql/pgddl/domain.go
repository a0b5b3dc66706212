package pgddl

import (
	"cmp"
	"slices"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// maxLineage limits the domains that are based on one another.
const maxLineage = 32

func readDomain(r *reader, name string) statement {
	r.Accept("AS")
	definition := &columnDefinition{name: name, typeName: r.typeName(clauseWords...)}
	r.seeColumn("value", definition.typeName)
	readColumnClauses(r, definition)
	if definition.Generated+definition.Identity != "" {
		fail("42601", "a domain cannot be generated")
	}
	return func(m *migration) {
		name := m.claimType(name)
		if hides(name, definition.typeName) {
			refuse("a domain with the name of its base type", "choose another name")
		}
		if len(pgsql.Must(m.schema().Lineage(definition.typeName))) >= maxLineage {
			fail("54001", "at most %d domains can be based on one another", maxLineage)
		}
		d := &schema.Domain{Name: name, Base: definition.typeName, Default: nonNull(definition.Default),
			NotNull: definition.notNull}
		for _, c := range definition.constraints {
			addDomainCheck(d, c)
		}
		m.saveDomain(d)
		m.touch()
	}
}

func checkIndex(d *schema.Domain, name string) int {
	return slices.IndexFunc(d.Checks, func(c schema.DomainCheck) bool { return c.Name == name })
}

func addDomainCheck(d *schema.Domain, c *constraint) {
	taken := func(name string) bool { return checkIndex(d, name) >= 0 }
	if c.Kind != syntax.Check {
		fail("42601", "%s constraints are not possible for domains", c.Kind)
	} else if taken(c.Name) {
		fail("42710", "constraint %q for domain %q already exists", c.Name, d.Name)
	}
	d.Checks = append(d.Checks, schema.DomainCheck{Source: c.Source, NotValid: c.NotValid,
		Name: cmp.Or(c.Name, chooseName(d.Name, "", "check", taken))})
}

// saveDomain stores a domain, and translates it for a column to find errors.
func (m *migration) saveDomain(d *schema.Domain) {
	t := m.newTable("domain")
	c := t.appendColumn("value")
	m.declare(c, d.Base)
	if c.Type.CompositeName() != "" {
		refuse("a domain over a composite type", "put its checks on the columns")
	}
	for i := range d.Checks {
		t.settleMark(&d.Checks[i].Source)
	}

	m.notes().Put(d.Note())
	c.Domain = d.Name
	t.render()
}

func readAlterDomain(r *reader, name string) statement {
	if s := readTypeChange(r, name); s != nil {
		return s
	}
	r.seeColumn("value", r.storedType(name))
	change := readDomainChange(r)
	return func(m *migration) {
		if m.typeNote(name).Kind != schema.DomainNote {
			fail("42809", "%s is not a domain", name)
		}
		d := m.domain(name)
		change(m, d)
		m.saveDomain(d)
		m.retype(name, func(*table) {})
	}
}

func readDomainChange(r *reader) func(*migration, *schema.Domain) {
	const missing = "constraint %q of domain %q does not exist"
	sets := r.Sees("SET")
	switch {
	case r.Accept("SET", "DEFAULT"), r.Accept("DROP", "DEFAULT"):
		source := ""
		if sets {
			source = nonNull(r.resolved(r.until()))
		}
		return func(_ *migration, d *schema.Domain) { d.Default = source }
	case r.Accept("SET", "NOT", "NULL"), r.Accept("DROP", "NOT", "NULL"):
		return func(_ *migration, d *schema.Domain) { d.NotNull = sets }
	case r.Accept("ADD"):
		c := readConstraint(r, nil)
		return func(_ *migration, d *schema.Domain) { addDomainCheck(d, c) }
	case r.Accept("DROP", "CONSTRAINT"):
		optional, name, _ := r.Accept("IF", "EXISTS"), r.partName(), r.cascade()
		return func(m *migration, d *schema.Domain) {
			if i := checkIndex(d, name); i >= 0 {
				d.Checks = slices.Delete(d.Checks, i, i+1)
			} else {
				m.skip(optional, "42704", missing, name, d.Name)
			}
		}
	}
	renames := r.Accept("RENAME")
	if !renames {
		r.Expect("VALIDATE")
	}
	r.Expect("CONSTRAINT")
	name, to := r.partName(), ""
	if renames {
		r.Expect("TO")
		to = r.partName()
	}
	return func(_ *migration, d *schema.Domain) {
		switch i := checkIndex(d, name); {
		case i < 0:
			fail("42704", missing, name, d.Name)
		case !renames:
			d.Checks[i].NotValid = false
		case checkIndex(d, to) >= 0:
			fail("42710", "constraint %q for domain %q already exists", to, d.Name)
		default:
			d.Checks[i].Name = to
		}
	}
}
