package syntax

func (p statementParser) table() *Table {
	from := p.At
	t := &Table{}
	p.Expect("(")

	for more := true; more; more = p.Accept(",") || p.seesConstraint() {
		switch {
		case p.seesConstraint():
			t.Constraints = append(t.Constraints, p.constraint(nil))
		case p.Sees("LIKE") && (p.Peek(2).Is("INCLUDING") || p.At == from+1 && p.Peek(2).Is(")")):
			refuse("CREATE TABLE (LIKE …)", "name the columns")
		default:
			t.Columns = append(t.Columns, p.column())
		}
	}

	p.Expect(")")
	t.Span = p.spanFrom(from)
	if p.SeesAny("PARTITION", "INHERITS") {
		refuse(p.Keyword(), "use one table")
	}

	p.storageClauses()
	from = p.At
	for p.AcceptAny("STRICT", "WITHOUT", "ROWID", ",") {
	}

	t.Options = p.spanFrom(from)
	return t
}

func (p statementParser) countPart() {
	p.parts++
	if p.parts > maxParts {
		p.Unexpected()
	}
}

func (p statementParser) seesConstraint() bool {
	return p.SeesAny("CONSTRAINT", "PRIMARY", "UNIQUE", "CHECK", "FOREIGN")
}

func (p statementParser) column() *Column {
	p.countPart()
	c := &Column{Name: p.name()}
	if p.seesTypeWord() || p.Peek(0).Kind == Quoted {
		c.Type = p.typeName(true)
	}

	for !p.atEnd() && !p.SeesAny(",", ")") {
		c.Constraints = append(c.Constraints, p.constraint([]string{c.Name.Name}))
	}

	c.Span = p.spanFrom(c.Name.From)
	return c
}

// constraint parses a column clause, or a table constraint if column is nil.
func (p statementParser) constraint(column []string) *Constraint {
	p.countPart()
	c := &Constraint{Columns: column}
	if p.Accept("CONSTRAINT") {
		c.Name = p.identifier()
	}

	from := p.At
	switch {
	case p.Accept("PRIMARY", "KEY"):
		p.key(c, PrimaryKey)
	case p.Accept("UNIQUE"):
		p.key(c, Unique)
	case p.Accept("FOREIGN", "KEY"):
		c.Columns = p.identifiers()
		fallthrough
	case p.Sees("REFERENCES"):
		c.Kind = ForeignKey
		c.Reference = p.reference()
	case p.Accept("CHECK"):
		c.Kind = Check
		c.X = p.row()
	case column == nil:
		p.Unexpected()
	case p.Accept("NOT", "NULL"):
		c.Kind = NotNull
	case p.Accept("NULL"):
		c.Kind = Null
	case p.Accept("DEFAULT"):
		c.Kind = Default
		c.X = p.defaultValue()
	case p.collation():
		c.Kind = Collate
	default:
		p.generated(c)
	}

	if p.Accept("ON", "CONFLICT") {
		p.Next()
	}

	c.Autoincrement = p.Accept("AUTOINCREMENT") || c.Autoincrement
	p.storageClauses()
	p.acceptNoise("NOT", "VALID")
	c.Span = p.spanFrom(from)
	return c
}

// defaultValue reads an expression that NOT NULL or COLLATE may follow.
func (p statementParser) defaultValue() Node {
	defer p.ascend(p.descend())

	x := p.operand()
	for p.nextLevel() > levelLess && !p.Sees("COLLATE") {
		p.descend()
		x = p.operation(x, p.nextLevel())
	}
	return x
}

func (p statementParser) key(c *Constraint, kind ConstraintKind) {
	c.Kind = kind
	if c.Columns != nil {
		p.AcceptAny("ASC", "DESC")
		return
	}

	c.Columns = parenList(p.parser, func() string {
		name := p.identifier()
		p.collation()
		p.AcceptAny("ASC", "DESC")
		c.Autoincrement = p.Accept("AUTOINCREMENT")
		return name
	})
}

func (p statementParser) reference() Reference {
	p.Expect("REFERENCES")
	r := Reference{Parent: p.name().Name, ParentColumns: p.identifiers()}
	for {
		switch {
		case p.Accept("ON", "UPDATE"):
			r.OnUpdate = p.referentialAction()
		case p.Accept("ON", "DELETE"):
			r.OnDelete = p.referentialAction()
		case p.Accept("MATCH"), p.Accept("INITIALLY"):
			r.Deferred = p.Next().Is("DEFERRED")
		case !p.Accept("DEFERRABLE") && !p.Accept("NOT", "DEFERRABLE"):
			return r
		}
	}
}

// referentialAction parses the action of ON DELETE or ON UPDATE. NO ACTION gives "".
func (p statementParser) referentialAction() string {
	switch {
	case p.Accept("NO", "ACTION"):
		return ""
	case p.Accept("SET"):
		return "SET " + p.Keyword()
	}
	return p.Keyword()
}

func (p statementParser) generated(c *Constraint) {
	if p.Accept("GENERATED") && !p.Accept("ALWAYS") {
		p.Expect("BY", "DEFAULT")
	}

	p.Expect("AS")
	if !p.Accept("IDENTITY") {
		c.Kind = Generated
		c.X = p.row()
		p.AcceptAny("STORED", "VIRTUAL")
		return
	}

	c.Kind = Identity
	if p.Accept("(") {
		p.sequenceOptions()
		p.Expect(")")
	}
}

func (p statementParser) action(object string) *Action {
	from := p.At
	a := &Action{}
	switch {
	case p.Accept("OWNER", "TO"), p.Accept("VALIDATE", "CONSTRAINT"):
		p.name()
	case p.Sees("SET", "("), p.Sees("RESET", "("): // storage parameters
		p.skipPast(")")
	case object == "SEQUENCE" && !p.Sees("RENAME"):
		p.sequenceOptions()
	case p.Accept("RENAME", "TO"):
		a.Kind = Rename
		a.NewName = p.identifier()
	case object == "TYPE" && p.Accept("ADD", "VALUE"):
		a.Kind = AddLabel
		a.Optional = p.ifExists()
		a.Name = p.identifier()
		if p.Accept("BEFORE") {
			a.Before = p.identifier()
		} else if p.Accept("AFTER") {
			a.After = p.identifier()
		}
	case object != "TABLE":
		refuse("this form of ALTER "+object, "drop it and create it anew")
	default:
		p.tableAction(a)
	}

	a.Span = p.spanFrom(from)
	return a
}

func (p statementParser) tableAction(a *Action) {
	switch {
	case p.Accept("RENAME"):
		a.Kind = p.columnOrConstraint(RenameColumn, RenameConstraint)
		a.Name = p.identifier()
		p.Expect("TO")
		a.NewName = p.identifier()
	case p.Accept("DROP"):
		a.Kind = p.columnOrConstraint(DropColumn, DropConstraint)
		a.Optional = p.ifExists()
		a.Name = p.identifier()
		a.Cascade = p.cascade()
	case p.Accept("ALTER"):
		p.Accept("COLUMN")
		a.Name = p.identifier()
		p.columnAction(a)
	default:
		p.Expect("ADD")
		if p.seesConstraint() {
			a.Kind = AddConstraint
			a.Constraint = p.constraint(nil)
			return
		}
		p.Accept("COLUMN")
		a.Kind = AddColumn
		a.Optional = p.ifExists()
		a.Column = p.column()
	}
}

// columnOrConstraint parses whether an action applies to a column or a constraint, and returns the matching kind.
func (p statementParser) columnOrConstraint(column, constraint ActionKind) ActionKind {
	if !p.Accept("COLUMN") && p.Accept("CONSTRAINT") {
		return constraint
	}
	return column
}

func (p statementParser) columnAction(a *Action) {
	switch {
	case p.Accept("TYPE"), p.Accept("SET", "DATA", "TYPE"):
		a.Kind = SetType
		a.Type = p.typeName(false)
		if p.Sees("COLLATE") {
			a.Constraint = p.constraint([]string{a.Name})
		}
		if p.Accept("USING") {
			a.Using = p.expr()
		}
	case p.Accept("SET", "STATISTICS"), p.Accept("SET", "STORAGE"):
		p.Next()
	case p.AcceptAny("SET", "ADD"):
		a.Kind = SetClause
		a.Constraint = p.constraint([]string{a.Name})
	case p.Accept("DROP", "NOT", "NULL"):
		a.Kind = DropClause
		a.Constraint = &Constraint{Kind: NotNull}
	case p.Accept("DROP", "DEFAULT"):
		a.Kind = DropClause
		a.Constraint = &Constraint{Kind: Default}
	default:
		p.Expect("DROP", "IDENTITY")
		a.Kind = DropClause
		a.Constraint = &Constraint{Kind: Identity}
		a.Optional = p.ifExists()
	}
}
