package syntax

func (p definitions) table() *Table {
	from, t := p.at, &Table{}
	p.expect("(")
	for more := true; more; more = p.accept(",") || p.seesConstraint() {
		switch {
		case p.seesConstraint():
			t.Constraints = append(t.Constraints, p.constraint(nil))
		case p.sees("LIKE") && (p.peek(2).Is("INCLUDING") || p.at == from+1 && p.peek(2).Is(")")):
			refuse("CREATE TABLE (LIKE …)", "name the columns")
		default:
			t.Columns = append(t.Columns, p.column())
		}
	}
	p.expect(")")
	t.Span = p.since(from)
	if p.seesAny("PARTITION", "INHERITS") {
		refuse(p.keyword(), "use one table")
	}
	p.storage()
	from = p.at
	for p.acceptAny("STRICT", "WITHOUT", "ROWID", ",") {
	}
	t.Options = p.since(from)
	return t
}

func (p definitions) countPart() {
	if p.parts++; p.parts > maxParts {
		p.fail()
	}
}

func (p definitions) seesConstraint() bool {
	return p.seesAny("CONSTRAINT", "PRIMARY", "UNIQUE", "CHECK", "FOREIGN")
}

func (p definitions) column() *Column {
	p.countPart()
	c := &Column{Name: p.name()}
	if p.seesTypeWord() || p.peek(0).Kind == Quoted {
		c.Type = p.typeName(true)
	}
	for !p.atEnd() && !p.seesAny(",", ")") {
		c.Constraints = append(c.Constraints, p.constraint([]string{c.Name.Name}))
	}
	c.Span = p.since(c.Name.From)
	return c
}

// constraint parses a column clause, or a table constraint if column is nil.
func (p definitions) constraint(column []string) *Constraint {
	p.countPart()
	c := &Constraint{Columns: column}
	if p.accept("CONSTRAINT") {
		c.Name = p.identifier()
	}
	from := p.at
	switch {
	case p.accept("PRIMARY", "KEY"):
		p.key(c, PrimaryKey)
	case p.accept("UNIQUE"):
		p.key(c, Unique)
	case p.accept("FOREIGN", "KEY"):
		c.Columns = p.identifiers()
		fallthrough
	case p.sees("REFERENCES"):
		c.Kind, c.Reference = ForeignKey, p.reference()
	case p.accept("CHECK"):
		c.Kind, c.X = Check, p.row()
	case column == nil:
		p.fail()
	case p.accept("NOT", "NULL"):
		c.Kind = NotNull
	case p.accept("NULL"):
		c.Kind = Null
	case p.accept("DEFAULT"):
		c.Kind, c.X = Default, p.defaultValue()
	case p.collation():
		c.Kind = Collate
	default:
		p.generated(c)
	}
	if p.accept("ON", "CONFLICT") {
		p.next()
	}
	c.Autoincrement = p.accept("AUTOINCREMENT") || c.Autoincrement
	p.storage()
	p.acceptNoise("NOT", "VALID")
	c.Span = p.since(from)
	return c
}

// defaultValue reads an expression that NOT NULL or COLLATE may follow.
func (p definitions) defaultValue() Node {
	defer p.ascend(p.descend())
	x := p.operand()
	for p.level() > levelLess && !p.sees("COLLATE") {
		p.descend()
		x = p.operation(x, p.level())
	}
	return x
}

func (p definitions) key(c *Constraint, kind ConstraintKind) {
	if c.Kind = kind; c.Columns != nil {
		p.acceptAny("ASC", "DESC")
		return
	}
	c.Columns = enclosed(p.parser, func() string {
		name := p.identifier()
		p.collation()
		p.acceptAny("ASC", "DESC")
		c.Autoincrement = p.accept("AUTOINCREMENT")
		return name
	})
}

func (p definitions) reference() Reference {
	p.expect("REFERENCES")
	r := Reference{Parent: p.name().Name, ParentColumns: p.identifiers()}
	for {
		switch {
		case p.accept("ON", "UPDATE"):
			r.OnUpdate = p.referentialAction()
		case p.accept("ON", "DELETE"):
			r.OnDelete = p.referentialAction()
		case p.accept("MATCH"), p.accept("INITIALLY"):
			r.Deferred = p.next().Is("DEFERRED")
		case !p.accept("DEFERRABLE") && !p.accept("NOT", "DEFERRABLE"):
			return r
		}
	}
}

// referentialAction parses the action of ON DELETE or ON UPDATE. NO ACTION gives "".
func (p definitions) referentialAction() string {
	switch {
	case p.accept("NO", "ACTION"):
		return ""
	case p.accept("SET"):
		return "SET " + p.keyword()
	}
	return p.keyword()
}

func (p definitions) generated(c *Constraint) {
	if p.accept("GENERATED") && !p.accept("ALWAYS") {
		p.expect("BY", "DEFAULT")
	}
	if p.expect("AS"); !p.accept("IDENTITY") {
		c.Kind, c.X = Generated, p.row()
		p.acceptAny("STORED", "VIRTUAL")
	} else if c.Kind = Identity; p.accept("(") {
		p.sequenceOptions()
		p.expect(")")
	}
}

func (p definitions) action(object string) *Action {
	from, a := p.at, &Action{}
	switch {
	case p.accept("OWNER", "TO"), p.accept("VALIDATE", "CONSTRAINT"):
		p.name()
	case p.sees("SET", "("), p.sees("RESET", "("): // storage parameters
		for !p.next().Is(")") {
		}
	case object == "SEQUENCE" && !p.sees("RENAME"):
		p.sequenceOptions()
	case p.accept("RENAME", "TO"):
		a.Kind, a.NewName = Rename, p.identifier()
	case object == "TYPE" && p.accept("ADD", "VALUE"):
		a.Kind, a.Optional, a.Name = AddLabel, p.optional(), p.identifier()
		if p.accept("BEFORE") {
			a.Before = p.identifier()
		} else if p.accept("AFTER") {
			a.After = p.identifier()
		}
	case object != "TABLE":
		refuse("this form of ALTER "+object, "drop it and create it anew")
	default:
		p.tableAction(a)
	}
	a.Span = p.since(from)
	return a
}

func (p definitions) tableAction(a *Action) {
	switch {
	case p.accept("RENAME"):
		a.Kind, a.Name = p.part(RenameColumn, RenameConstraint), p.identifier()
		p.expect("TO")
		a.NewName = p.identifier()
	case p.accept("DROP"):
		a.Kind, a.Optional = p.part(DropColumn, DropConstraint), p.optional()
		a.Name, a.Cascade = p.identifier(), p.cascade()
	case p.accept("ALTER"):
		p.accept("COLUMN")
		a.Name = p.identifier()
		p.columnAction(a)
	default:
		if p.expect("ADD"); p.seesConstraint() {
			a.Kind, a.Constraint = AddConstraint, p.constraint(nil)
			return
		}
		p.accept("COLUMN")
		a.Kind, a.Optional, a.Column = AddColumn, p.optional(), p.column()
	}
}

// part parses whether an action applies to a column or a constraint, and returns the matching kind.
func (p definitions) part(column, constraint ActionKind) ActionKind {
	if !p.accept("COLUMN") && p.accept("CONSTRAINT") {
		return constraint
	}
	return column
}

func (p definitions) columnAction(a *Action) {
	switch {
	case p.accept("TYPE"), p.accept("SET", "DATA", "TYPE"):
		a.Kind, a.Type = SetType, p.typeName(false)
		if p.sees("COLLATE") {
			a.Constraint = p.constraint([]string{a.Name})
		}
		if p.accept("USING") {
			a.Using = p.expr()
		}
	case p.accept("SET", "STATISTICS"), p.accept("SET", "STORAGE"):
		p.next()
	case p.acceptAny("SET", "ADD"):
		a.Kind, a.Constraint = SetClause, p.constraint([]string{a.Name})
	case p.accept("DROP", "NOT", "NULL"):
		a.Kind, a.Constraint = DropClause, &Constraint{Kind: NotNull}
	case p.accept("DROP", "DEFAULT"):
		a.Kind, a.Constraint = DropClause, &Constraint{Kind: Default}
	default:
		p.expect("DROP", "IDENTITY")
		a.Kind, a.Constraint, a.Optional = DropClause, &Constraint{Kind: Identity}, p.optional()
	}
}
