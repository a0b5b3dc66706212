package syntax

// Definition is a statement that changes the schema.
type Definition struct {
	Span
	Verb     string // CREATE, ALTER, DROP, TRUNCATE, COMMENT, DO
	Object   string // TABLE, INDEX, VIEW, TRIGGER, TYPE, …
	Names    []*Name
	Optional bool // IF EXISTS, IF NOT EXISTS
	Replace  bool // OR REPLACE
	Cascade  bool
	Routine  bool // it concerns functions or their triggers, and only Verb and Object are set
	Restart  bool // RESTART IDENTITY
	Outline  bool // only Verb, Object and the names of tables have been read

	On      *Name // the table of DROP TRIGGER; nil: it is not named
	Table   *Table
	Query   *Query // of a view, and of CREATE TABLE … AS
	Index   *Index
	Trigger *Trigger
	Actions []*Action // of ALTER
	Texts   []string  // the labels of an enum, a comment, the statements of DO
	Ignored []string  // the conditions that DO handles by doing nothing
}

// Table is the body of CREATE TABLE.
type Table struct {
	Span        // with its parentheses
	Columns     []*Column
	Constraints []*Constraint
	Options     Span // STRICT, WITHOUT ROWID
}

// Column is a column definition.
type Column struct {
	Span
	Name        *Name
	Type        TypeName
	Constraints []*Constraint
}

// ConstraintKind identifies a constraint by its leading keywords.
type ConstraintKind string

// The kinds of constraints, and of other clauses of a column.
const (
	PrimaryKey ConstraintKind = "PRIMARY KEY"
	Unique     ConstraintKind = "UNIQUE"
	ForeignKey ConstraintKind = "FOREIGN KEY"
	Check      ConstraintKind = "CHECK"
	NotNull    ConstraintKind = "NOT NULL"
	Null       ConstraintKind = "NULL"
	Default    ConstraintKind = "DEFAULT"
	Collate    ConstraintKind = "COLLATE"
	Generated  ConstraintKind = "AS"
	Identity   ConstraintKind = "IDENTITY"
)

// Constraint is a table constraint or a column clause.
type Constraint struct {
	Span          // without CONSTRAINT name
	Kind          ConstraintKind
	Name          string
	Columns       []string
	X             Node // of CHECK, DEFAULT and AS
	Autoincrement bool
	Reference
}

// Reference is the target of a foreign key, with its actions.
type Reference struct {
	Parent             string
	ParentColumns      []string
	OnUpdate, OnDelete string
	Deferred           bool
}

// Index is the body of CREATE INDEX.
type Index struct {
	Unique bool
	On     Span // the keyword
	Table  *Name
	Keys   []*Ordering
	Where  Node
}

// Trigger is the body of CREATE TRIGGER, in SQLite's form.
type Trigger struct {
	Table *Name
	When  Node
	Body  []Node
}

// ActionKind identifies the change that an [Action] makes.
type ActionKind uint8

// The kinds of actions.
const (
	NoAction ActionKind = iota // OWNER TO and the like
	AddColumn
	DropColumn
	RenameColumn
	SetType
	SetClause  // of a column: DEFAULT, NOT NULL, IDENTITY
	DropClause // the same
	AddConstraint
	DropConstraint
	RenameConstraint
	Rename
	AddLabel // of an enum
)

// Action is one change of ALTER.
type Action struct {
	Span
	Kind       ActionKind
	Optional   bool
	Cascade    bool
	Name       string // of the column, constraint or label
	NewName    string
	Column     *Column
	Constraint *Constraint
	Type       TypeName
	Using      Node
	Before     string // the label that the new one goes before
	After      string
}
